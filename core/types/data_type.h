// The interface between the data types and the code that stores and replicates them. A key consists
// of entries (core/crdt/entry.h), which all types replicate and merge in the same way. A DataType
// decides which entries a request needs, how a mutation changes them, what a read returns, and when
// they are garbage. It has no state and performs no I/O.
//
// A subkey identifies an entry within its key. An Hlc is a hybrid logical clock timestamp. A causal
// context lists the writes that a client has seen. The members of a Redis key are its set elements
// or hash fields, and its header consists of its other entries.
//
// docs/internals/architecture.md explains how to add a type. Labels such as D11 refer to rules in
// docs/internals/replication.md, and those such as C16 to rules in membership.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "core/api/messages.h"
#include "core/api/selection.h"
#include "core/cluster/config/configuration.h"
#include "core/crdt/causal_past.h"
#include "core/crdt/key_state.h"
#include "core/env/clock.h"
#include "core/env/random.h"
#include "core/types/edit.h"

namespace vordb::types {

// The arrangement of a key's entries, which determines how the vnode loads them.
enum class Layout : uint8_t {
  // One entry with the empty subkey. It holds its own expiration time, and timestamps order its
  // writes.
  kSingleEntry,
  // Any number of entries and, in a bucket with a TTL, one with the expiration time (collection.h).
  kCollection,
  // A header that is always loaded, and members that a Selection names (redis/data/key_layout.h).
  kHeaderAndMembers,
};

// The entries that a task needs. An empty plan loads nothing.
struct LoadPlan {
  enum class Range : uint8_t {
    kNone,
    kPage,  // as many entries as one step may change
    kAll,
  };

  std::vector<std::string> subkeys;  // individual entries
  Range range = Range::kNone;        // consecutive entries that follow `range_after`
  std::optional<std::string> range_after;
  std::optional<Selection> selection;  // replaces the fields above for Layout::kHeaderAndMembers
  uint64_t seed = 0;                   // determines random choices; returned in WriteContext
};

// The result of a LoadPlan, including uncommitted writes. An edit modifies `state`.
struct LoadedKey {
  KeyState& state;
  bool has_more = false;              // the range or scan ended before the end of the key
  std::string_view last_subkey = {};  // if so, the last subkey that it read

  // ---- for Layout::kHeaderAndMembers
  const Selection* selection = nullptr;
  std::string_view page_end = {};  // with `has_more`, the subkey at which the next page starts
  uint64_t member_bytes = 0;       // the total size of the loaded members
  bool is_too_large = false;       // the load was abandoned at the node's size limit
};

struct PlanContext {
  const Bucket& bucket;
  const std::optional<std::string>& resume_after;  // Edit::resume_after of the previous step
  // Whether an entry may be overwritten without being loaded. Otherwise the new entry must name the
  // writes that it supersedes.
  bool allows_blind_writes;
  Random& random;
  const ScriptProgress* script = nullptr;  // Edit::next_run of the previous attempt
};

struct CheckContext {
  bool is_first_step;
  bool is_sole_owner;  // no other node stores the key
  // Returns whether the vnode has applied all the given mutations.
  absl::FunctionRef<bool(const crdt::CausalPast&)> has_applied;
};

// The identity of a mutation that is about to be applied.
struct Stamp {
  crdt::Dot dot;
  Hlc hlc;                        // higher than every timestamp in the key
  const crdt::VnodeClock& clock;  // the mutations that the vnode has merged, excluding `dot`
  // Whether the vnode has every mutation that its earlier generations will ever deliver (D9).
  bool are_predecessors_sealed = false;
};

// Adds a member to LoadedKey::state and its selection, if that needs no wait for the disk. After it
// has returned false, it must not be called again, and Edit::next_run must be set.
using MemberLoader = absl::FunctionRef<bool(const std::string& member)>;

struct WriteContext {
  const Bucket& bucket;
  Stamp stamp;
  const std::optional<std::string>& resume_after;  // Edit::resume_after of the previous step
  bool has_earlier_edits;                          // an earlier step has changed the key
  bool is_sole_owner;                              // no other node stores the key
  uint64_t seed;                                   // LoadPlan::seed

  // Set if another owner may be extending the TTL of a Redis key that has expired here. Expiration
  // times before this one are certain (R9).
  std::optional<Hlc> certain_expiry_time = {};
  bool is_purged = false;  // Edit::needs_purge of an earlier attempt has been carried out

  // ---- for Redis scripts
  Clock* clock = nullptr;
  const MemberLoader* load_member = nullptr;
  ScriptCost script_cost = {};  // that of the previous attempts
  bool allows_blind_writes = false;
  bool is_disk_low = false;
};

// The parameters of a read that determine its response.
struct ReadQuery {
  Operation operation = Operation::kGet;
  uint64_t now_ms = 0;                // the Unix time at which expiry is evaluated
  uint32_t limit = 0;                 // the page size; 0: unlimited
  bool has_more = false;              // the entries are one page, and the key continues
  std::string_view last_subkey = {};  // the last subkey that the owners have read

  // ---- for Redis
  std::string_view commands = {};
  bool is_resp3 = false;
  uint64_t seed = 0;
  std::string_view page_begin = {};  // the subkey at which the page starts; empty: first page
};

// The stable times, which tell how far the merging of mutations has progressed (D10).
struct Stability {
  Hlc local;   // this owner has merged all mutations up to this time
  Hlc global;  // all owners have merged all mutations up to this time
  // The vnode lacks a mutation that may be lost, and the owners have not agreed on that yet (D9).
  bool has_unsealed_gaps = false;
};

// A type must implement the pure virtual functions. The defaults of the others suit most types.
class DataType {
 public:
  Layout layout() const { return layout_; }

  // ---- requests, on the coordinator

  // Returns the key's partition, from 0 to `ring_size` - 1. `key_hash` is its ring_hash().
  virtual uint16_t partition_of(std::string_view key, uint64_t key_hash, uint32_t ring_size) const;
  // Returns an error if the arguments do not suit the operation.
  virtual std::optional<ClientError> validate(const ClientRequest& request) const;
  // Narrows `read`, which initially covers the whole key, to the entries that the request needs.
  // Returns ReadQuery::seed.
  virtual uint64_t plan_read(const ClientRequest& request, Random& random, KeyRead& read) const;
  // Builds the response from the merged entries of the owners.
  virtual ClientReply read(const ReadQuery& query, const KeyState& state) const = 0;
  // Whether the mutation's effect depends on earlier writes, so that the owner must have them
  // before it applies the mutation (C16, D19).
  virtual bool depends_on_state(const KeyMutation& mutation, const Bucket& bucket) const;
  // Returns the sorted subkeys of the entries that hold those writes. Empty means the whole key.
  virtual std::vector<std::string> dependencies(const KeyMutation& mutation,
                                                const Bucket& bucket) const;

  // ---- mutations, on the owner that executes them. A mutation of a large key takes several steps,
  // each of which calls plan_write(), check() and apply().

  // Whether the mutation can add data, and is therefore rejected if the disk is nearly full.
  virtual bool adds_data(const KeyMutation& mutation) const;
  // Whether the stored data or the result can be much larger than the request.
  virtual bool may_expand(const KeyMutation& mutation) const;
  virtual LoadPlan plan_write(const KeyMutation& mutation, const PlanContext& context) const = 0;
  // Returns an error if the loaded entries are insufficient to apply the mutation.
  virtual std::optional<ClientError> check(const KeyMutation& mutation, const LoadedKey& key,
                                           const CheckContext& context) const;
  // May move the value out of `mutation`.
  virtual Edit apply(KeyMutation& mutation, const LoadedKey& key,
                     const WriteContext& context) const = 0;

  // ---- changes that are not mutations, such as merges

  // Returns the plan that loads enough of the key to replace the entries at `subkeys`.
  virtual LoadPlan plan_replace(std::vector<std::string> subkeys) const;
  // Overwrites entries, and updates the entries that are derived from them.
  using Replacements = absl::InlinedVector<std::pair<std::string_view, crdt::Entry>, 1>;
  virtual Edit replace(KeyState& state, Replacements&& entries) const;

  // ---- listings

  // Whether the entry shows that its key exists, provided that the key has not expired as a whole.
  virtual bool is_visible(std::string_view subkey, const crdt::Entry& entry,
                          uint64_t now_ms) const = 0;
  // Replaces is_visible() for Layout::kHeaderAndMembers.
  virtual bool exists(const KeyState& header, uint64_t now_ms) const;

  // ---- garbage collection of single entries, which each owner performs on its own (D11, D13)

  // Returns the time from which can_drop() may hold, or nullopt if only a mutation removes the
  // entry. For the expiration time of a collection, it is the time from which the key is purged.
  virtual std::optional<Hlc> due_time(std::string_view subkey, const crdt::Entry& entry) const;
  // Whether an entry that is due can be deleted without allowing older data to return.
  virtual bool can_drop(const crdt::Entry& entry, const Stability& stability) const;
  // Whether another owner may have deleted or changed the entry by `time` without a mutation.
  // For Layout::kHeaderAndMembers, `key` has the key's entries up to this one, or else none.
  virtual bool may_be_dropped(crdt::EntryKind kind, const crdt::Entry& entry, const KeyState& key,
                              Hlc time) const;

  // ---- garbage collection of whole keys (D12)

  // Returns the time at which a key with a header has garbage, or nullopt.
  virtual std::optional<Hlc> key_due_time(const KeyState& header) const;
  // Plans and performs one step of a purge: a mutation that removes expired and obsolete entries.
  // `stable_time` is Stability::local.
  virtual LoadPlan plan_purge(const std::optional<std::string>& resume_after) const;
  virtual Edit purge(const LoadedKey& key, const Stamp& stamp, Hlc stable_time) const;
  // Deletes the obsolete entries of a header on this owner only. The caller guarantees that no
  // write that they supersede can still arrive.
  virtual Edit drop_header(KeyState& header, const crdt::VnodeClock& clock, Hlc stable_time) const;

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

// Whether the operation removes data of a native (not Redis) type.
constexpr bool is_removal(Operation operation) {
  return operation == Operation::kDelete || operation == Operation::kSetRemove;
}

// The error for a request whose causal context has writes that the replica lacks.
ClientError replica_behind();

// Returns the Unix time at which a native key expires after a mutation at `hlc`, or 0 if the bucket
// has no TTL.
uint64_t expiration_ms(const KeyMutation& mutation, const Bucket& bucket, Hlc hlc);

}  // namespace vordb::types
