// The receiver of a snapshot (D16), which a vnode needs when it lacks dots that are in no log, so
// that gossip cannot bring them.
#pragma once

#include "core/vnode/part.h"
#include "core/vnode/state/tasks.h"

namespace vordb::pb {
class KeyUpdate;
class SnapshotPart;
}  // namespace vordb::pb

namespace vordb::vnode {

class SnapshotReceiver : Part {
 public:
  explicit SnapshotReceiver(const Part& part) : Part(part) {}

  // Requests a snapshot, if this vnode lacks anything that `from` has announced: some of it is in
  // no log there.
  void consider(NodeNumber from);
  void take_in(const pb::SnapshotPart& part, const crdt::ReplicaId& from);
  // Every tick of the shard: sends requests that are due, and repeats those that were not answered.
  void pulse();
  // Once all parts have come and nothing is being committed: begins to compare the entries held
  // here with the snapshot.
  void advance();
  void go_on(FetchScanTask task, ReadResult* arrived);

 private:
  void ask();
  void finish();
  void settle_merged(const pb::KeyUpdate& update);
  void settle_log(const SnapshotRest& rest);
  void end();
};

}  // namespace vordb::vnode
