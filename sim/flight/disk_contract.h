// Detects stale reads by the storage engine while a flight recording is replayed (shard_replay.h).
// The replay alone cannot detect them, because it takes recorded read results as given.
//
// A read must return either the newest version that was durable when the read began, or a later
// version that was submitted before the read ended (core/env/disk.h). Only keys that were durably
// written during the replay can be checked.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "core/env/disk.h"

namespace vordb::sim {

struct DiskContractResult {
  uint64_t reads = 0;
  uint64_t checked_reads = 0;  // reads that covered at least one key that can be checked
  uint64_t wrong_reads = 0;
  std::vector<std::string> examples;  // the first few wrong reads, each with the write it missed
};

// Checks the disk operations of one shard. `actor` and `op` together identify an operation. `call`
// is the sequence number of the recorded input that the shard is handling, for error messages.
class DiskContract {
 public:
  explicit DiskContract(DiskContractResult& result) : result_(result) {}

  void record_commit(ActorId actor, OpId op, const Batch& batch, uint64_t call);
  void record_durable(ActorId actor, OpId op);
  void open_snapshot(SnapshotId id) { snapshots_[id] = {durable_, queued_}; }
  void close_snapshot(SnapshotId id) { snapshots_.erase(id); }
  void begin_read(ActorId actor, OpId op, const ReadRequest& request);
  void end_read(ActorId actor, OpId op, const ReadResult& result, uint64_t call);
  // Discards all known versions. Call when another shard has changed the data, as by erasing it.
  void forget_writes() { families_.clear(); }

 private:
  struct Version {
    uint64_t batch = 0;   // the number of the batch that wrote this version
    uint64_t digest = 0;  // the hash of the value, or 0 for a deletion
    uint64_t call = 0;
  };
  // Batches are numbered in commit order. A read must see all batches up to number `durable`, and
  // must not see any after number `queued`.
  struct Visibility {
    uint64_t durable = 0;
    uint64_t queued = 0;
  };
  struct PendingRead {
    ReadRequest request;
    Visibility visibility;
  };
  using Operation = std::pair<ActorId, OpId>;

  // If a read that returned the value with hash `digest` is stale, returns the durable version that
  // it should have seen. Otherwise returns null.
  static const Version* find_missed(const std::vector<Version>& versions, uint64_t digest,
                                    const Visibility& visibility);

  DiskContractResult& result_;
  uint64_t queued_ = 0;   // the number of the last submitted batch
  uint64_t durable_ = 0;  // the number of the last durable batch
  std::map<Family, std::map<std::string, std::vector<Version>>> families_;
  std::map<Operation, uint64_t> pending_commits_;  // the batch number of each commit
  std::map<Operation, PendingRead> pending_reads_;
  std::map<SnapshotId, Visibility> snapshots_;
};

}  // namespace vordb::sim
