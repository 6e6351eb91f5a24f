// The interface between the data types and the code that stores and replicates them. A key consists
// of entries (core/crdt/entry.h), which all types replicate and merge in the same way. A DataType
// decides which entries a request needs, how a mutation changes them, what a read returns, and when
// they are garbage. It has no state and performs no I/O.
//
// A subkey identifies an entry within its key. An Hlc is a hybrid logical clock timestamp. A key
// consists of a header, which may include a summary, and members (layout.h). A program is a request
// in the type's own language, such as a list of Redis commands.
//
// docs/internals/architecture.md explains how to add a type. Labels such as D11 refer to rules in
// docs/internals/replication.md, C16 to membership.md, and R9 to redis.md.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "core/api/key_interest.h"
#include "core/api/messages.h"
#include "core/api/selection.h"
#include "core/cluster/config/configuration.h"
#include "core/crdt/causal_past.h"
#include "core/crdt/key_state.h"
#include "core/env/clock.h"
#include "core/env/random.h"
#include "core/types/edit.h"
#include "core/types/layout.h"

namespace vordb::types {

// The entries that a task needs. An empty plan loads nothing.
struct LoadPlan {
  bool needs_header = false;
  Selection selection = {};   // without `needs_header`, it may include entries of the header
  uint64_t seed = 0;          // determines random choices; returned in WriteContext and ReadQuery
  KeyInterest interest = {};  // of a read
};

// The result of a LoadPlan. For a write, it includes uncommitted writes, and the edit modifies
// `state`.
struct LoadedKey {
  KeyState& state;
  const Selection& selection;
  std::string_view page_end = {};     // the first subkey that the scan left out; empty: complete
  std::string_view last_subkey = {};  // with `page_end`, the last subkey that it has read
  uint64_t member_bytes = 0;          // the size of the members that were read from the disk
  bool is_too_large = false;          // the load was abandoned at the node's size limit
  RangeLoad ranges = {};              // the loaded ranges of a list or sorted set

  bool has_more() const { return !page_end.empty(); }
};

// The inputs of DataType::plan_members().
struct MemberContext {
  const KeyState* header = nullptr;  // null if the plan did not need it
  uint64_t now_ms = 0;
  Hlc stable_time;            // this owner has merged all mutations up to this time
  uint64_t step_entries = 0;  // the number of members that one step of a mutation may change
  // A removed entry can stay stored for its causal context, and a summary does not count it. True
  // if the vnode has no such entries, so that a summary accounts for all stored members.
  bool has_no_removed_entries = false;
};

struct MutationTraits {
  // The effect depends on earlier writes, so the coordinator may have to fetch them for the owner
  // first (C16, D19). Ignored for programs.
  bool depends_on_state = true;
  bool adds_data = true;  // it is rejected if the disk is nearly full
  // The stored data or the result can be much larger than the request. Such a mutation waits while
  // the shard's budget for Edit::expanded_bytes is used up.
  bool may_expand = false;
};

// The inputs of DataType::plan_write().
struct PlanContext {
  const Bucket& bucket;
  const std::optional<std::string>& resume_after;  // Edit::resume_after of the previous step
  // Whether an entry may be overwritten without being loaded. Otherwise the new entry must name the
  // writes that it supersedes.
  bool allows_blind_writes;
  Random& random;
  const ScriptProgress* script = nullptr;  // Edit::next_run, if a script runs again
  bool may_hide_members = false;  // a deletion may write a tombstone instead of removing them (R12)
};

// The identity of a mutation that is about to be applied.
struct Stamp {
  crdt::Dot dot;
  Hlc hlc;                        // higher than every timestamp in the key
  const crdt::VnodeClock& clock;  // the mutations that the vnode has merged, excluding `dot`
  // Whether the vnode's retired replica IDs are sealed, so that it has all their mutations (D9) and
  // may continue their counter entries (D13).
  bool are_predecessors_sealed = false;
};

// Adds a member to LoadedKey::state and its selection, or returns false if that needs a wait for
// the disk. It must then not be called again, and Edit::next_run must be set.
using MemberLoader = absl::FunctionRef<bool(const std::string& member)>;

// The inputs of DataType::apply().
struct WriteContext {
  const Bucket& bucket;
  Stamp stamp;
  const std::optional<std::string>& resume_after;  // Edit::resume_after of the previous step
  bool has_earlier_edits;                          // an earlier step has changed the key
  bool is_sole_owner;                              // no other node stores the key
  uint64_t seed;                                   // LoadPlan::seed

  // Set if another owner may be extending the TTL of a key that has expired here. Only expiration
  // times before this one are certain to have taken effect (R9 in redis.md).
  std::optional<Hlc> certain_expiry_time = {};
  // This owner may lack the tombstones that another home has written before this time (R12).
  Hlc unseen_tombstones_before = {};
  bool is_purged = false;  // this mutation has purged the key, so Edit::needs_purge must stay false

  // ---- for scripts
  Clock* clock = nullptr;  // measures their CPU time
  const MemberLoader* load_member = nullptr;
  ScriptCost script_cost = {};       // of the earlier runs, which lacked members and were discarded
  bool allows_blind_writes = false;  // as in PlanContext
  bool is_disk_low = false;          // a command that adds data aborts the script

  uint64_t watch_id = 0;  // of the key's watch, which ends with each visible change; 0: none
};

// The parameters of a read that determine its response.
struct ReadQuery {
  Operation operation = Operation::kGet;
  uint64_t now_ms = 0;                         // the Unix time at which expiry is evaluated
  uint32_t limit = 0;                          // the page size; 0: unlimited
  std::optional<std::string_view> after = {};  // ClientReply::next of the previous page
  std::span<const std::string> subkeys = {};   // if not empty, only these members are read

  std::string_view program = {};
  const ParseMemo* parsed = nullptr;  // caches the parsed form of `program`
  bool is_resp3 = false;              // replies use version 3 of the Redis protocol, not 2

  // ---- known after the load
  uint64_t seed = 0;                  // LoadPlan::seed
  bool has_more = false;              // the entries are one page, and the key continues
  std::string_view last_subkey = {};  // if so, the last subkey that the owners have read
  std::string_view page_end = {};     // for a program: LoadedKey::page_end
  bool is_too_large = false;          // LoadedKey::is_too_large
  uint64_t watch_id = 0;              // of the watch that the read has begun or joined
  RangeLoad ranges = {};              // LoadedKey::ranges
  // Receives the ranges that a read needs and the state lacks. The response is then void, and the
  // caller loads them and repeats the read. May be null if the state has all members.
  std::vector<Fetch>* missing_ranges = nullptr;

  static ReadQuery of(const KeyRead& read);
};

// The stable times, which tell how far the merging of mutations has progressed (D10).
struct Stability {
  Hlc local;   // this owner has merged all mutations up to this time
  Hlc global;  // all owners have merged all mutations up to this time
  // The vnode lacks a mutation that a lost disk may have destroyed, but that may still arrive (D9).
  bool has_unsealed_gaps = false;
  const crdt::VnodeClock* clock = nullptr;  // the merged mutations; set only to drop a header
};

// A type must implement the pure virtual functions. The defaults of the others suit most types.
class DataType {
 public:
  const Layout& layout() const { return layout_; }
  // Whether the operation or the kind of entry is of this type's family, Redis or native. The vnode
  // rejects the requests and entries that are not.
  bool accepts(Operation operation) const { return is_redis(operation) == layout_.runs_programs; }
  bool accepts(crdt::EntryKind kind) const { return crdt::is_redis(kind) == layout_.runs_programs; }

  // ---- requests

  // Returns the key's partition, from 0 to `ring_size` - 1. `key_hash` is its ring_hash().
  virtual uint16_t partition_of(std::string_view key, uint64_t key_hash, uint32_t ring_size) const;
  // Returns an error if the arguments do not suit the operation.
  virtual std::optional<ClientError> validate(const ClientRequest& request) const;
  // Turns the selection of a LoadPlan, from any function below, into storage reads.
  virtual MemberPlan plan_members(const Selection& selection, const MemberContext& context) const;

  // ---- reads

  // Returns the entries that read() needs. The default is the header.
  virtual LoadPlan plan_read(const ReadQuery& query, Random& random) const;
  // Builds the response: from one owner's entries for a program, and otherwise from the entries
  // that the coordinator has merged.
  virtual ClientReply read(const ReadQuery& query, const KeyState& state) const = 0;
  // Whether the key exists and has not expired, as for a listing of keys. `state` needs the header
  // and, if the type has members but no summaries, one member that is not removed, if any.
  virtual bool is_visible(const KeyState& state, uint64_t now_ms) const = 0;

  // Returns the number of live writes of members according to the summary, or 0 if there is none.
  // Owners with the same entries agree on it.
  virtual uint64_t count_members(const KeyState& /*header*/) const { return 0; }

  // ---- mutations, on the owner that executes them. The deletion of a large key takes several
  // steps, each of which calls plan_write() and apply().

  virtual MutationTraits traits(const KeyMutation& mutation, const Bucket& bucket) const;
  virtual LoadPlan plan_write(const KeyMutation& mutation, const PlanContext& context) const = 0;
  // Measures the data in `state` that the mutation builds on or removes, if `executor` applies it.
  // A lost or reverted record lowers the weight, and among mutations only removals do (D24).
  virtual crdt::CounterTotal weigh_inputs(const KeyMutation& /*mutation*/,
                                          const KeyState& /*state*/,
                                          NodeNumber /*executor*/) const {
    return 0;
  }
  // Changes `key.state`, which holds the planned entries, and returns the changes for the vnode to
  // store. May move the value out of `mutation`.
  virtual Edit apply(KeyMutation& mutation, const LoadedKey& key,
                     const WriteContext& context) const = 0;

  // ---- changes that are not mutations, such as merges

  // Returns the plan that loads enough of the key to replace the entries at `subkeys`.
  LoadPlan plan_replace(std::vector<std::string> subkeys) const;
  using Replacements = absl::InlinedVector<std::pair<std::string_view, crdt::Entry>, 1>;
  // Overwrites each given subkey with its entry, and updates the summary.
  virtual Edit replace(KeyState& state, Replacements&& entries) const;

  // Whether a client could notice `edit`, which ends a watch of the key. `state` has the header.
  virtual bool is_visible_change(const KeyState& state, const Edit& edit, uint64_t now_ms) const;

  // ---- garbage collection of single entries, which each owner performs on its own (D11, D13)

  // Returns the time from which drop() may succeed, or nullopt if the entry is not collected on its
  // own. For the entry with a set's or counter's expiration time, it is when the key may be purged.
  virtual std::optional<Hlc> due_time(std::string_view subkey, const crdt::Entry& entry) const;
  // Deletes the entry at `subkey`, which is due, on this owner only. The edit is empty if that is
  // not safe yet. For the summary's subkey, it deletes the header entries that are no longer
  // needed, and the caller guarantees that no write that they supersede can still arrive (R6).
  virtual Edit drop(KeyState& state, std::string_view subkey, const Stability& stability) const;
  // Whether another owner may have deleted or changed the entry by `time` without a mutation. If
  // so, repairs and scrubs do not treat a difference in it as lost data (D24). Only types with
  // summaries use `key`, which holds the key's header if the caller has it.
  virtual bool may_be_dropped(crdt::EntryKind kind, const crdt::Entry& entry, const KeyState& key,
                              Hlc time) const;

  // ---- garbage collection of whole keys (D12, R5)

  // For a type with summaries: returns the time from which the key has garbage, or nullopt.
  virtual std::optional<Hlc> key_due_time(const KeyState& header) const;
  // Plans and performs one step of a purge: a mutation that removes expired and overwritten data.
  // Despite its name, `resume_after` is inclusive here. `stable_time` is Stability::local.
  static LoadPlan plan_purge(const std::optional<std::string>& resume_after);
  virtual Edit purge(const LoadedKey& key, const Stamp& stamp, Hlc stable_time) const;

 protected:
  constexpr explicit DataType(Layout layout) : layout_(layout) {}
  ~DataType() = default;

 private:
  Layout layout_;
};

// Each type is defined in the file of the same name.
const DataType& register_type();
const DataType& set_type();
const DataType& counter_type();
const DataType& redis_type();

inline const DataType& data_type(BucketType type) {
  switch (type) {
    case BucketType::kLww:
      break;
    case BucketType::kOrswot:
      return set_type();
    case BucketType::kPnCounter:
      return counter_type();
    case BucketType::kRedis:
      return redis_type();
  }
  return register_type();
}
inline const DataType& data_type(const Bucket& bucket) { return data_type(bucket.config.type); }

// Returns the edit that deletes an existing entry, except for the record of the writes that it has
// seen (Entry::context), which stays until the vnode clock makes it redundant (D6).
Edit drop_entry(const DataType& type, KeyState& state, std::string_view subkey);

// Whether the operation removes data of a native (not Redis) type.
constexpr bool is_removal(Operation operation) {
  return operation == Operation::kDelete || operation == Operation::kSetRemove;
}

// The error for a request whose client has seen writes that the replica lacks.
ClientError replica_behind();

// Returns the Unix time at which a native key expires after a mutation at `hlc`, or 0 if the bucket
// has no TTL.
uint64_t expiration_ms(const KeyMutation& mutation, const Bucket& bucket, Hlc hlc);

}  // namespace vordb::types
