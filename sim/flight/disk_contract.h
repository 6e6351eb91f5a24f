// Checks the recorded reads of a shard against the batches that it commits during a replay. A read
// must show the last version that was reported durable when it began, or one that was queued before
// it ended (core/env/disk.h). This finds faults of the storage engine, which a replay would
// otherwise accept as inputs. Only keys with a durable write within the replay can be checked.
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
  uint64_t checked_reads = 0;
  uint64_t wrong_reads = 0;
  std::vector<std::string> examples;  // the first few wrong reads, each with the write it missed
};

// `call` is always the number of the call during which the operation occurs.
class DiskContract {
 public:
  explicit DiskContract(DiskContractResult& result) : result_(result) {}

  void record_commit(ActorId actor, OpId op, const Batch& batch, uint64_t call);
  void record_durable(ActorId actor, OpId op);
  void open_snapshot(SnapshotId id) { snapshots_[id] = {durable_, queued_}; }
  void close_snapshot(SnapshotId id) { snapshots_.erase(id); }
  void begin_read(ActorId actor, OpId op, const ReadRequest& request);
  void end_read(ActorId actor, OpId op, const ReadResult& result, uint64_t call);
  // For changes that another shard made, such as erasing the store.
  void forget_writes() { families_.clear(); }

 private:
  struct Version {
    uint64_t batch = 0;
    uint64_t digest = 0;  // of the value; 0: deleted
    uint64_t call = 0;
  };
  // Batches are numbered in commit order. A read sees all up to `durable`, and none after `queued`.
  struct Visibility {
    uint64_t durable = 0;
    uint64_t queued = 0;
  };
  struct PendingRead {
    ReadRequest request;
    Visibility visibility;
  };
  using Operation = std::pair<ActorId, OpId>;

  // Returns the durable version that a read with this digest has missed, or null.
  static const Version* find_missed(const std::vector<Version>& versions, uint64_t digest,
                                    const Visibility& visibility);

  DiskContractResult& result_;
  uint64_t queued_ = 0;
  uint64_t durable_ = 0;
  std::map<Family, std::map<std::string, std::vector<Version>>> families_;
  std::map<Operation, uint64_t> pending_commits_;
  std::map<Operation, PendingRead> pending_reads_;
  std::map<SnapshotId, Visibility> snapshots_;
};

}  // namespace vordb::sim
