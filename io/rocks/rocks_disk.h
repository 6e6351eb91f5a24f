// The production implementation of Disk: one shard's (event loop thread's) view of the RocksStore.
//
// Commits go to the store's commit thread (io/rocks/group_commit.h). A point read is first tried in
// memory on the shard's thread. Cache misses and range reads go to the store's read pool; without a
// snapshot, they see the data that is durable when a pool thread runs them.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "core/env/disk.h"
#include "io/rocks/cache_hit_predictor.h"
#include "io/rocks/group_commit.h"
#include "io/rocks/rocks_store.h"

namespace rocksdb {
class Snapshot;
}

namespace vordb::io {

class RocksDisk : public Disk {
 public:
  // `store` must outlive the disk. `deliver` is called on the store's threads, once per commit
  // group and once per asynchronous read. It should only forward the events to the shard, and must
  // not destroy the disk.
  RocksDisk(RocksStore& store, DiskChannel::DeliverCallback deliver);
  // Pending commits are still written, but no further events are delivered.
  ~RocksDisk() override;
  RocksDisk(const RocksDisk&) = delete;
  RocksDisk& operator=(const RocksDisk&) = delete;

  void commit(ActorId actor, OpId op, Batch batch) override;
  void end_turn() override;
  std::optional<ReadResult> read(ActorId actor, OpId op, const ReadRequest& request) override;
  ReadResult read_at_start(const ReadRequest& request) override;
  absl::Status commit_at_start(const Batch& batch) override;
  SnapshotId open_snapshot() override;
  void close_snapshot(SnapshotId snapshot) override;
  FreeSpace free_space() override;
  DiskBacklog backlog() override;
  bool has_corruption() override;
  uint64_t position() override;

 private:
  std::shared_ptr<const rocksdb::Snapshot> snapshot(SnapshotId id) const;

  RocksStore& store_;
  std::shared_ptr<DiskChannel> channel_;
  std::vector<GroupCommit::Commit> pending_commits_;  // since the last end_turn()
  // Shared with the asynchronous reads that use them.
  std::map<SnapshotId, std::shared_ptr<const rocksdb::Snapshot>> snapshots_;
  SnapshotId last_snapshot_ = 0;
  CacheHitPredictor cache_predictor_;
};

}  // namespace vordb::io
