// Applies Redis writes to the in-memory copy of a key (R4, R5, R8). A key is stored as several
// entries, each identified by a subkey. KeyWriter translates an operation such as "set this field"
// into new entries. KeyEditor puts them into the key, records the changes for the replica to store,
// and keeps the derived entries up to date: the summary, which counts the members, and the score
// index of a sorted set.
//
// A member is an element or a hash field, and the header is the rest of the key. The string is
// the entry that SET writes, whose timestamp makes all earlier instances obsolete. A subtotal
// holds one replica's increments of a value. An instance is one lifetime of the key, identified by
// its creation timestamp, and is obsolete once it was overwritten or has expired. The expiry entry
// holds the time that EXPIRE sets, and a cutoff timestamp: instances before it stay obsolete, so
// that a new TTL cannot revive them. An entry's live dots are the writes that are in effect in it.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "core/crdt/key_state.h"
#include "core/crdt/vnode_clock.h"
#include "core/types/redis/data/gaps.h"
#include "core/types/redis/data/key_view.h"
#include "core/types/redis/data/summary.h"

namespace vordb::redis {

class KeyEditor {
 public:
  struct Change {
    std::string subkey;
    SharedEntry before;      // null if the entry was absent
    bool was_loaded = true;  // otherwise `before` is known from the score index or its member
  };

  // `state` must hold the whole header, and all entries of every member that will be modified.
  explicit KeyEditor(KeyState& state);

  const KeyState& state() const { return state_; }
  // Replaces the entry at `subkey`, or removes it if `entry` is empty.
  void put(std::string_view subkey, crdt::Entry entry);
  // Like put(), for a sorted set's member that need not be loaded. `stored` is its index row's
  // entry.
  void put_indexed(const std::string& member, const SharedEntry& stored, crdt::Entry entry);
  // Returns true if the state has the current entry of a sorted set's member, or can take it from a
  // loaded row. The member then needs no load, which could undo a change.
  bool try_find_indexed(const std::string& member);
  // Records that an instance has just been created, so that none of its rows needs a load.
  void begin_rows(Type type, Hlc instance);
  // Adds an unmodified entry to the changes, so that replicas receive it together with them.
  // It may be absent; they then learn that this owner no longer has it.
  void attach(std::string_view subkey);
  // Updates the summary entry. Required before a new KeyView of the state is created.
  void update_summary();

  bool has_changes() const { return !changes_.empty(); }
  // Returns the changed and attached entries, including the summary, sorted by subkey.
  std::span<const Change> finish();
  // Restores the entries that the state had before the changes. Not allowed after finish().
  void roll_back();
  // The number of list elements and members of sorted sets that were added.
  uint64_t added_elements() const { return added_elements_; }
  // KeyView::due_time() of the key before the changes.
  std::optional<Hlc> previous_due_time() const { return previous_due_time_; }

 private:
  // Changes a list element or a member of a sorted set. Null entries are absent.
  void put_element(const std::string& subkey, const SharedEntry& before, const SharedEntry& after);
  // Records the change of such an entry or of an index row, and applies it to the state.
  void apply(const std::string& subkey, const SharedEntry& before, const SharedEntry& after);

  KeyState& state_;
  Summary summary_;
  std::optional<Hlc> previous_due_time_;
  absl::InlinedVector<Change, 2> changes_;
  uint64_t added_elements_ = 0;
  // The rows that have changed since the last update_summary().
  std::vector<std::string> added_rows_, removed_rows_;
};

// Writes the entries of one mutation, and tags new values with its unique ID (its dot). A `key`
// argument must be a view of the key as it was before the current command.
class KeyWriter {
 public:
  // `clock` is the set of dots that the vnode has merged, and must not contain `dot` yet. `hlc` is
  // the mutation's timestamp, and must be higher than every timestamp in the key. With
  // `are_predecessors_sealed`, the vnode has all mutations of its own retired replica IDs, so
  // increments may continue their subtotals (D13).
  KeyWriter(KeyEditor& editor, const crdt::VnodeClock& clock, const crdt::Dot& dot, Hlc hlc,
            bool are_predecessors_sealed = false)
      : editor_(editor),
        clock_(clock),
        dot_(dot),
        hlc_(hlc),
        are_predecessors_sealed_(are_predecessors_sealed) {}

  const KeyState& state() const { return editor_.state(); }
  KeyEditor& editor() { return editor_; }
  const crdt::Dot& dot() const { return dot_; }
  // The highest timestamp used so far. Each added hash field takes one, to record their order.
  Hlc hlc() const { return Hlc{std::min(hlc_.word + added_fields_, Hlc::kMaxWord)}; }
  // Call between the commands of a transaction, which need distinct timestamps.
  void begin_next_command();

  // Both functions take the expiration time as a Unix time, or 0 for none. A time in the past takes
  // effect now. set_expiry() implements EXPIRE and PERSIST: it keeps the value, and stores the time
  // with a cutoff above all obsolete instances.
  void set_string(std::string_view value, uint64_t expires_at_ms);
  void set_expiry(const KeyView& key, uint64_t expires_at_ms, bool is_default = false);
  // Call after all commands. If they have left the key without an expiration time, sets this one.
  void apply_default_expiry(uint64_t now_ms, uint64_t expires_at_ms);
  // Makes set_string() use this time instead of none, which saves the expiry entry.
  void set_default_string_expiry(uint64_t expires_at_ms) { string_expiry_ms_ = expires_at_ms; }
  // Call before set_expiry() if another owner may have extended a TTL that has passed here: the
  // full cutoff would hide that owner's later writes too (R9). The cutoff then covers only the
  // instances that are obsolete at `stable_time`, before which expirations are certain. The entries
  // of other expired instances are removed instead. If they include members, needs_purge() tells
  // the caller to discard the edits, purge the key and start again. If members cannot be purged
  // (`may_purge` is false, or there are too many), the full cutoff is used.
  void limit_cutoff(Hlc stable_time, bool may_purge) {
    stable_time_ = stable_time;
    may_purge_ = may_purge;
  }
  bool needs_purge() const { return needs_purge_; }
  // `member` is a member_subkey(). `value` is empty in a set, and as in kScoreBytes in a sorted
  // set.
  void set_member(const KeyView& key, std::string_view member, std::string_view value);
  void remove_member(std::string_view member);
  // Adds a list element. No element may ever have had this sort key.
  void add_element(const KeyView& key, std::string_view sort_key, std::string_view value);
  // `row` is a copy of a visible, loaded row. replace_element() requires a list.
  void replace_element(const KeyEntry& row, std::string_view value);
  void remove_row(const KeyEntry& row);
  // Increments the string (`prefix` is kStringSubtotalPrefix) or a hash field (`prefix` is its
  // subkey). Returns false, with no effect, if this replica's total would exceed kMaxCounterTotal.
  bool increment(const KeyView& key, std::string_view prefix, int64_t amount);
  // Removes the string, its subtotals and all loaded members, and cancels a pending expiration.
  // has_removed_key() is then true, and the caller must delete any further pages of members.
  void remove_key();
  bool has_removed_key() const { return has_removed_key_; }
  // Makes remove_key() write a tombstone instead, which hides all older data of the key, even data
  // that is not loaded or not yet received here. No further pages need to be deleted.
  void delete_with_tombstones() { uses_tombstones_ = true; }
  // Puts new members into a new instance, which an earlier tombstone in transit cannot hide (R12).
  void avoid_earlier_instances() { min_instance_ = hlc_; }

  // Garbage-collects the header and the members in [begin, end), which must be fully loaded (R5).
  // `now` is the current view of the key, and `stable` is the view at the time up to which this
  // owner has merged all mutations. Removes the entries that are obsolete in `stable`, and those
  // that are hidden in `now` because a concurrent write gave the key another type.
  void purge(const KeyView& now, const KeyView& stable, std::string_view begin,
             std::string_view end);
  // Removes the string and its subtotals if they are obsolete in `key`. This includes a string
  // whose TTL from SET has passed, which purge() skips because each owner drops it locally (R6).
  void purge_header(const KeyView& key);

 private:
  bool joins_instance(const KeyView& key) const {
    return key.exists() && key.instance() >= min_instance_;
  }
  Hlc instance_for(const KeyView& key) const { return joins_instance(key) ? key.instance() : hlc_; }
  Hlc prepare_cutoff(const KeyView& key);
  // Returns the time at which the field was added, or the next unused timestamp if it is absent.
  Hlc assign_added_at(const KeyView& key, std::string_view field);
  void delete_expiry();
  uint64_t clamp_expiry_to_now(uint64_t time_ms) const;
  // Returns an empty entry that supersedes all writes in the current entry at `subkey`.
  crdt::Entry make_superseding_entry(std::string_view subkey) const {
    return make_superseding_entry(state().find(subkey));
  }
  crdt::Entry make_superseding_entry(const crdt::Entry* current) const;
  // Returns the payload for a new value of a member. Prepares the key if that creates it.
  crdt::Payload make_member_payload(const KeyView& key, Type type, std::string_view value);
  void replace(std::string_view subkey, crdt::Payload payload);
  void replace_with_tombstone();
  void remove(const KeyEntry& e);
  void reset_subtotals(std::string_view field);
  const KeyEntry* find_inherited_subtotal(std::string_view prefix, Hlc instance) const;
  void purge_entry(const KeyEntry& e, const KeyView& stable, bool is_hidden_by_other_type);

  KeyEditor& editor_;
  const crdt::VnodeClock& clock_;
  const crdt::Dot dot_;
  Hlc hlc_;
  uint64_t added_fields_ = 0;  // by the current command; each takes a timestamp after `hlc_`
  const bool are_predecessors_sealed_;
  uint64_t string_expiry_ms_ = 0;
  bool has_removed_key_ = false;
  bool uses_tombstones_ = false;
  Hlc min_instance_;
  std::optional<Hlc> stable_time_;
  bool may_purge_ = false;
  bool needs_purge_ = false;
};

}  // namespace vordb::redis
