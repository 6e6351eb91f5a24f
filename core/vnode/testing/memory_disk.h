// An in-memory Disk for tests that control every step. Batches become durable in order, on each
// call of make_durable(), and a crash loses the pending ones. It injects no faults by itself;
// randomized runs use sim/machine/sim_disk.h.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/base/cow.h"
#include "core/base/fingerprint.h"
#include "core/env/disk.h"

namespace vordb::sim {

class MemoryDisk : public Disk {
 public:
  using Records = std::map<std::pair<Family, std::string>, std::string>;

  // If true, reads complete in take_reads() instead of immediately.
  bool async_reads = false;
  // The number of upcoming reads that fail with an I/O error. Does not affect read_at_start().
  uint32_t reads_to_fail = 0;
  FreeSpace space = FreeSpace::kEnough;
  // Counts the calls of read().
  uint64_t point_reads = 0, range_reads = 0;

  void commit(ActorId actor, OpId op, Batch batch) override {
    pending_batches_.push_back({actor, op, std::move(batch)});
  }
  void end_turn() override {}
  std::optional<ReadResult> read(ActorId actor, OpId op, const ReadRequest& request) override;
  ReadResult read_at_start(const ReadRequest& request) override { return read_records(request); }
  absl::Status commit_at_start(const Batch& batch) override;
  SnapshotId open_snapshot() override;
  void close_snapshot(SnapshotId snapshot) override { snapshots_.erase(snapshot); }
  FreeSpace free_space() override { return space; }
  bool has_corruption() override { return false; }
  uint64_t position() override { return position_; }

  size_t pending_batches() const { return pending_batches_.size(); }
  // The number of writes in the newest pending batch; 0 if there is none.
  uint32_t newest_batch_writes() const {
    return pending_batches_.empty() ? 0 : pending_batches_.back().batch.writes();
  }
  // Makes the oldest pending batch durable.
  DiskEvent make_durable();
  std::vector<ReadRequest> pending_reads() const {
    std::vector<ReadRequest> requests;
    requests.reserve(pending_reads_.size());
    for (const PendingRead& read : pending_reads_) requests.push_back(read.request);
    return requests;
  }
  // Executes the pending reads against the current state and returns their completion events.
  std::vector<DiskEvent> take_reads();
  // Simulates a process crash: discards pending batches, pending reads and snapshots.
  void crash();
  // Simulates replacing the device with an empty one.
  void wipe();

  // Hashes the stored records and the pending batches.
  void add_to(Fingerprint& fingerprint) const;

  const Records& records() const { return *records_; }
  Records& records() { return records_.edit(); }

 private:
  struct PendingBatch {
    ActorId actor;
    OpId op;
    Batch batch;
  };
  struct PendingRead {
    ActorId actor;
    OpId op;
    ReadRequest request;
  };

  ReadResult read_or_fail(const ReadRequest& request);
  ReadResult read_records(const ReadRequest& request) const;
  void apply(const Batch& batch);

  Cow<Records> records_;
  std::deque<PendingBatch> pending_batches_;
  std::vector<PendingRead> pending_reads_;
  std::map<SnapshotId, Cow<Records>> snapshots_;
  SnapshotId next_snapshot_ = 1;
  uint64_t position_ = 0;  // the number of batches applied
};

}  // namespace vordb::sim
