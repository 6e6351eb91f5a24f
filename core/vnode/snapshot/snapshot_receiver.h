// Requests and merges a snapshot, a full copy of another owner's vnode (D16). A vnode needs one
// when it lacks mutations that are no longer in the peer's replication log (dot log), so that
// anti-entropy cannot supply them.
//
// The vnode clock is the set of merged dots, and its base is the gap-free prefix. A removal leaves
// no tombstone: an absent entry means that all its writes within the base were removed.
#pragma once

#include "core/vnode/common/component.h"
#include "core/vnode/gc/garbage_collector.h"
#include "core/vnode/replication/merger.h"
#include "core/vnode/snapshot/snapshot_state.h"

namespace vordb::pb {
class KeyUpdate;
class SnapshotPart;
}  // namespace vordb::pb

namespace vordb::vnode {

class SnapshotReceiver : Component {
 public:
  SnapshotReceiver(const Component& component, SnapshotState& state, const Merger& merger,
                   const GarbageCollector& collector)
      : Component(component), state_(state), merger_(merger), collector_(collector) {}

  // Requests a snapshot from `offered`, or queues the request, if this vnode lacks any mutation
  // that `offered` has reported, or if both are incomplete. A new owner prefers the owner that it
  // replaces as its source.
  void maybe_fetch(NodeNumber offered);
  void receive(const pb::SnapshotPart& part, const crdt::ReplicaId& from);
  // Called every shard tick. Sends scheduled requests and retries those that timed out.
  void poll();
  // Begins comparing the local entries with the snapshot, once all parts have arrived and no commit
  // is pending.
  void advance();
  // Continues the comparison, which has waited for the disk operation `op`.
  void resume(OpId op, ReadResult& result) {
    scan_local_entries(state_.scans_.unpark(op), &result);
  }

 private:
  NodeNumber choose_source(NodeNumber fallback) const;
  // Acquires or renews the slot that a request to a distant `source` needs.
  bool try_acquire_slot(NodeNumber source);
  void request_part();
  void record_copied_dots(NodeNumber source);
  void scan_local_entries(SnapshotScanTask task, ReadResult* read_result);
  // Buffers a scanned record of a key with a summary, because changing one entry requires the key's
  // header (metadata entries) and the other entries of the same member (set element or hash field).
  // Returns false for the key's summary, which is never replicated and so must not be compared.
  bool track_summarized_record(SnapshotScanTask& task, const Record& record, bool is_local_only,
                               absl::Status* status);
  // Saves the buffered records for finish() if the snapshot lacks one of them.
  void save_summarized_records(SnapshotScanTask& task, absl::Status* status);
  // Builds the final write batch, which applies the snapshot's removals and its vnode clock.
  void finish();
  // Removes those entries from `tail.local_only_entries` that the sender must have lost.
  void keep_unexplained_entries(SnapshotTail& tail);
  void merge_local_only_entries(SnapshotTail& tail, const crdt::VersionVector& base_before);
  // These two functions add dots (mutation IDs) to the vnode clock and the replication log. The
  // first adds those whose entries are already merged, and the second adds the rest at the end.
  void add_merged_dots(const pb::KeyUpdate& update);
  void add_logged_dots(const SnapshotTail& tail);
  void abort_session();

  SnapshotState& state_;
  Merger merger_;
  GarbageCollector collector_;
};

}  // namespace vordb::vnode
