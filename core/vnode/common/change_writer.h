// Adds changes to a vnode's current write batch, and keeps the indexes consistent with them. Each
// mutation is identified by a *dot*. The dot is added to the vnode clock, the set of all merged
// dots, and to the replication log, which records the entries that the mutation changed.
// Rules such as D17 are in docs/internals/replication.md, and those such as C22 in membership.md.
#pragma once

#include <optional>
#include <string>

#include "core/vnode/common/component.h"
#include "core/vnode/state/commit_group.h"
#include "core/vnode/state/key_task.h"

namespace vordb::vnode {

class ChangeWriter : Component {
 public:
  explicit ChangeWriter(const Component& component) : Component(component) {}

  crdt::Dot next_dot() const { return {vnode.self, vnode.clock.highest_of(vnode.self) + 1}; }
  // Returns the identity of the next local mutation, with the timestamp `hlc`.
  types::Stamp next_stamp(Hlc hlc) const {
    return {next_dot(), hlc, vnode.clock, vnode.durable.status.seals.are_sealed_below(vnode.self)};
  }
  // Commits a local mutation. Adds the dot of `stamp` to the vnode clock, and the changed entries,
  // the request's `result` and the log record to the batch.
  // A sole owner writes no log record. Any other must pass the returned record to replicate().
  [[nodiscard]] LoggedDot commit(const KeyTask& task, const types::DataType& type,
                                 const types::Edit& edit, const types::Stamp& stamp,
                                 std::optional<KeyedResult> result = std::nullopt);
  // Sends a committed mutation to the other owners once it is durable. They acknowledge it to the
  // coordinator in `ack_request`. `needs_dependencies` adds the earlier mutations of the key that
  // they must merge with it (D3).
  void replicate(const KeyTask& task, LoggedDot&& logged_dot,
                 const std::optional<AckRequest>& ack_request = std::nullopt,
                 bool needs_dependencies = false);

  // Stores an edit that is not a new mutation: the result of a merge, or local garbage collection.
  void store(const KeyTask& task, const types::DataType& type, const types::Edit& edit);
  // Stores the result of a request under its idempotency key, for retries (D17).
  void store_result(const KeyedResult& result);
  // Adds next_dot() to the vnode clock, without a log record.
  void add_own_dot(const crdt::Dot& dot);
  // Adds another owner's dot to the vnode clock. The caller must also call write_log().
  void add_remote_dot(const crdt::Dot& dot);
  // Adds a dot that has no effect, because its bucket was dropped, to the vnode clock and the log.
  void add_noop_dot(const crdt::Dot& dot);
  // Writes the log record of a local or remote dot.
  void write_log(const KeyTask& task, const LoggedDot& logged_dot);
  // Whether an uncommitted write batch has log rows for the task's key with `flag` set.
  // Always false unless the bucket has expiry entries or is a Redis database.
  bool has_uncommitted_log(const KeyTask& task, bool LoggedKey::* flag) const;
  // Whether the log has a mutation of the key's data that a read of the disk could miss.
  bool has_log_in_memory(const KeyTask& task);

 private:
  void write_entry(const KeyTask& task, const types::DataType& type,
                   const types::EntryChange& change, const SharedEntry& entry);
  // Ends the key's watch if the edit is visible, and wakes a waiter for each added element.
  void notify_observers(const KeyTask& task, const types::DataType& type, const types::Edit& edit);
  // Reschedules an entry in the garbage collection queue, so that it has a row at or before the
  // time `after`. A time of nullopt means "not queued".
  void move_gc_queue_row(const std::string& name, std::optional<Hlc> before,
                         std::optional<Hlc> after);
  // Adds the bucket to one of the lists in the vnode's state record, unless it is there already.
  void register_bucket(BucketId bucket, std::vector<BucketId> ReplicaStatus::* list);
  // Updates the index of *unstripped* entries: those that still store a causal context, the dots
  // that they have seen beyond the gap-free prefix (*base*) of the vnode clock (D6).
  void index_unstripped(const std::string& name, const crdt::Entry* old_entry,
                        const crdt::Entry& new_entry);
};

}  // namespace vordb::vnode
