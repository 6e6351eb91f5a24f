// The base class of the types whose keys consist of any number of entries, such as sets and
// counters. It implements deletion and expiry. In a bucket with a TTL, a key has an additional
// entry with its expiration time (the "meta" entry), which each update that changes the key renews,
// except for a removal from an expired key. A purge is the mutation that removes the entries of an
// expired key. To attach an entry is to replicate it with a mutation that does not change it. A
// large key is deleted in steps: one mutation per page.
#pragma once

#include <span>

#include "core/storage/causal_token.h"
#include "core/types/data_type.h"

namespace vordb::types {

class Collection : public DataType {
 public:
  ClientReply read(const ReadQuery& query, const KeyState& state) const final;
  bool is_visible(const KeyState& state, uint64_t now_ms) const final;
  MutationTraits traits(const KeyMutation& mutation, const Bucket& bucket) const final;
  LoadPlan plan_write(const KeyMutation& mutation, const PlanContext& context) const final;
  Edit apply(KeyMutation& mutation, const LoadedKey& key, const WriteContext& context) const final;
  std::optional<Hlc> due_time(std::string_view subkey, const crdt::Entry& entry) const final;
  Edit purge(const LoadedKey& key, const Stamp& stamp, Hlc stable_time) const final;

 protected:
  // A subclass passes its Layout. Members are deleted page by page, and the header in one step. A
  // type such as a counter, whose value would be wrong in between, must therefore have no members.
  using DataType::DataType;
  ~Collection() = default;

  // Whether an entry other than the meta entry has data.
  virtual bool is_present(const crdt::Entry& entry) const = 0;
  // Builds the response to a read. `entries` excludes the meta entry, and is empty if the key has
  // expired.
  virtual ClientReply read_entries(const ReadQuery& query,
                                   std::span<const KeyEntry> entries) const = 0;
  // An update is any mutation except a deletion. plan_update() adds the entries that it needs to
  // `plan`, and update() applies it.
  virtual void plan_update(const KeyMutation& mutation, const PlanContext& context,
                           LoadPlan& plan) const = 0;
  virtual Edit update(const KeyMutation& mutation, KeyState& state, const Stamp& stamp) const = 0;
  // Returns the delta that removes the entry's data, or nullopt if there is none. If `seen` is not
  // null, it removes only writes in `seen`.
  virtual std::optional<crdt::Entry> removal(const crdt::Entry& entry, const CausalToken* seen,
                                             Hlc hlc) const = 0;
  // Implements due_time() for an entry with live dots other than the meta entry. Default: nullopt.
  virtual std::optional<Hlc> entry_due_time(const crdt::Entry& entry) const;

 private:
  Edit delete_page(const KeyMutation& mutation, const LoadedKey& key,
                   const WriteContext& context) const;
  Edit remove_entries(const LoadedKey& key, const CausalToken* seen, const Stamp& stamp) const;
};

// Returns the key's meta entry if the key has expired at `now_ms`, otherwise null.
const crdt::Entry* expired_meta(const KeyState& state, uint64_t now_ms);

// Removes the meta entry of a key that was purged. `state` must contain that entry.
Edit remove_expiry(KeyState& state, const crdt::VnodeClock& clock);

}  // namespace vordb::types
