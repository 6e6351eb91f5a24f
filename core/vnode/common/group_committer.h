// Implements group commit. A vnode's accumulated changes, a CommitGroup, are written as one batch.
// The replies and replication messages that depend on them are sent once the batch is durable (D1).
// The *vnode clock* is the set of merged dots. A *sole owner* has no other replicas.
// Rules such as D1 are in docs/internals/replication.md.
#pragma once

#include "core/vnode/common/component.h"
#include "core/vnode/state/commit_group.h"

namespace vordb::vnode {

class GroupCommitter : Component {
 public:
  explicit GroupCommitter(const Component& component) : Component(component) {}

  // Commits the current group, if it is in use, together with the vnode's changed metadata.
  void flush();
  // Schedules a commit that raises the persisted bound on the hybrid logical clock (HLC), if it
  // would soon block an owner's garbage collection (state/hlc_upper_bound.h).
  void renew_upper_bound();
  // After a configuration change that gives the vnode its first peer, replaces the preallocated
  // mutation counter on disk with the exact one (state/own_clock_row.h).
  void end_sole_ownership();
  // Returns true if a disk snapshot that is opened now has the whole log and clock as rows. If not,
  // a batch that writes them is in progress, and the caller must wait for it (D20).
  [[nodiscard]] bool require_log_rows();
  // Stops using the journal if an owner that lacks its records is suspected.
  void spill_if_peer_is_down();
  // Writes the rows that make the previous segment of the journal unnecessary for this vnode.
  void checkpoint();
  // Erases the data of dropped buckets with the next batch.
  void erase_dropped_buckets();
  // Advances the durable state and the cache after the oldest group in flight has become durable.
  void record_durable(const CommitGroup& group);
  // Clears the state in memory once the group that erases the vnode is durable.
  void finish_erase();

 private:
  // Stops using the journal, and writes the records that only the journal has as rows.
  void spill();
  // Writes the changed rows of the vnode clock, one per replica ID.
  void put_clock(CommitGroup& group);
};

}  // namespace vordb::vnode
