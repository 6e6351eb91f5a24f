// A test fixture that drives one node's disk, simulated or RocksDB, with two shards from a single
// thread. The Disk contract tests run against both implementations through it.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/env/disk.h"

namespace vordb::properties {

class DiskFixture {
 public:
  static constexpr uint16_t kShards = 2;
  static constexpr uint16_t kFamilies = 4;  // including the meta family

  struct Event {
    uint16_t shard;
    DiskEvent event;
  };

  virtual ~DiskFixture() = default;
  virtual std::string name() const = 0;
  virtual Disk& disk(uint16_t shard) = 0;
  // Simulates a clean restart. No operation may be in flight.
  virtual void reopen() = 0;

  // Returns the oldest unconsumed event, waiting if necessary. An operation must be in flight.
  Event next_event();

  // Submits the batch and flushes it, as at the end of an event loop iteration.
  void commit(uint16_t shard, OpId op, Batch batch);
  // Like commit(), and waits for the batch's event, which must be the next one.
  void commit_and_wait(uint16_t shard, Batch batch);
  // Waits for the result if the read is asynchronous. Other events remain queued for next_event().
  ReadResult read(uint16_t shard, const ReadRequest& request);
  uint64_t async_reads() const { return async_reads_; }

  static ReadRequest point_request(Family family, std::string key, SnapshotId snapshot = 0);
  static ReadRequest range_request(Family family, std::string begin, std::string end,
                                   SnapshotId snapshot = 0);
  // Returns all records of the family with keys less than "\xff\xff".
  std::vector<Record> all_records(uint16_t shard, Family family);

 protected:
  // Waits for at least one event and appends it to `events_`.
  virtual void wait() = 0;

  std::deque<Event> events_;

 private:
  OpId last_op_ = 1'000'000;  // for the helpers; tests number their operations from 1
  uint64_t async_reads_ = 0;
};

// Returns n if the disk contains exactly the result of the first n numbered batches (disk_model.h),
// where n is read from the disk. Otherwise returns nullopt.
std::optional<uint64_t> numbered_prefix(DiskFixture& fixture, uint64_t seed);

std::unique_ptr<DiskFixture> make_sim_fixture(uint64_t seed);
// Uses a new temporary directory. If `buffered`, commits do not wait for fsync.
std::unique_ptr<DiskFixture> make_rocks_fixture(bool buffered);
// Returns the fixtures that each contract test runs on: the simulated disk with several seeds, and
// RocksDB in both durability modes.
std::vector<std::unique_ptr<DiskFixture>> make_all_fixtures();

}  // namespace vordb::properties
