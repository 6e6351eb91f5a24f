// Tests that each fault of the simulated disk behaves as documented in
// sim/machine/sim_disk_image.h, that it is counted when injected and when seen, and that the disk
// is deterministic. The contract shared with RocksDB is tested in properties/disk_contract_test.cc.
#include "sim/machine/sim_disk.h"

#include <algorithm>
#include <bit>
#include <memory>

#include <doctest/doctest.h>

namespace vordb::sim::sim_disk_test {
namespace {

using Crash = SimDiskImage::CrashKind;
using Space = SimDiskImage::SpaceLevel;

Batch put(std::string_view key, std::string_view value, Family family = 1) {
  Batch batch;
  batch.put(family, key, value);
  return batch;
}

ReadRequest point(std::string key, Family family = 1) {
  ReadRequest request;
  request.family = family;
  request.begin = std::move(key);
  return request;
}

ReadRequest full_range(Family family = 1) {
  ReadRequest request = point("", family);
  request.end = "\xff";
  request.limit_records = UINT32_MAX;
  return request;
}

// A disk with one shard, a virtual clock and a Chooser.
struct Node {
  explicit Node(uint64_t seed = 1, bool buffered = false)
      : chooser(seed), image({.column_families = 2, .is_buffered = buffered}, chooser, now_us) {
    image.knobs().async_reads = 0;
    disk = std::make_unique<SimDisk>(image, uint16_t{0});
  }

  void commit(Batch batch) {
    disk->commit(ActorId{}, ++op, std::move(batch));
    disk->end_turn();
  }
  // Advances time to the next completion.
  bool advance() {
    now_us = std::max(now_us, image.next_due_us());
    return image.advance(events);
  }
  void commit_durably(Batch batch) {
    commit(std::move(batch));
    while (image.is_writing()) REQUIRE(advance());
  }
  void restart(Crash kind) {
    image.crash(kind);
    disk = std::make_unique<SimDisk>(image, uint16_t{0});
  }
  void restart_keeping(Crash kind, size_t kept, bool torn) {
    image.crash_with_outcome(kind, kept, torn);
    disk = std::make_unique<SimDisk>(image, uint16_t{0});
  }
  std::string value(const std::string& key) {
    const ReadResult result = disk->read_at_start(point(key));
    REQUIRE(result.status.ok());
    return result.records.empty() ? "absent" : result.records[0].value;
  }
  DiskFaultCount count(DiskFault fault) { return image.fault_counts()[fault]; }

  Chooser chooser;
  uint64_t now_us = 0;
  SimDiskImage image;
  std::unique_ptr<SimDisk> disk;
  OpId op = 0;
  std::vector<SimDiskEvent> events;
};

TEST_CASE("sim disk: batches committed during a write form the next group") {
  Node node;
  node.commit(put("a", "1"));
  node.commit(put("b", "2"));
  node.commit(put("c", "3"));
  CHECK(node.value("a") == "absent");
  REQUIRE(node.advance());
  CHECK(node.events.size() == 1);
  CHECK(node.value("a") == "1");
  CHECK(node.value("b") == "absent");
  REQUIRE(node.advance());
  CHECK(node.events.size() == 3);
  CHECK(node.value("c") == "3");
  CHECK(node.image.next_due_us() == SimDiskImage::kNever);
}

TEST_CASE("sim disk: a group does not complete before its write latency has passed") {
  Node node;
  node.image.knobs().min_write_us = 500;
  node.image.knobs().max_write_us = 500;
  node.commit(put("a", "1"));
  CHECK(node.image.next_due_us() == 500);
  node.now_us = 499;
  REQUIRE(node.image.advance(node.events));
  CHECK(node.events.empty());
  node.now_us = 500;
  REQUIRE(node.image.advance(node.events));
  CHECK(node.events.size() == 1);
}

TEST_CASE("sim disk: a crash keeps, loses or tears the group in flight, and drops queued batches") {
  for (const int outcome : {0, 1, 2}) {
    Node node;
    node.commit_durably(put("a", "old"));
    node.commit(put("a", "new"));
    node.commit(put("b", "waits"));
    CHECK(node.image.groups_at_risk(Crash::kKill) == 1);
    node.restart_keeping(Crash::kKill, outcome == 0 ? 1 : 0, outcome == 2);
    const DiskFault fault = outcome == 0   ? DiskFault::kKeptGroup
                            : outcome == 1 ? DiskFault::kLostGroup
                                           : DiskFault::kTornGroup;
    CHECK(node.count(fault) == DiskFaultCount{1, 0});
    CHECK(node.value("a") == (outcome == 0 ? "new" : "old"));
    CHECK(node.value("b") == "absent");
    CHECK(node.count(fault) == DiskFaultCount{1, 1});
    CHECK(node.value("a") == (outcome == 0 ? "new" : "old"));
    CHECK(node.count(fault) == DiskFaultCount{1, 1});
  }
}

TEST_CASE("sim disk: a lost group that changes no record is not counted as seen") {
  Node node;
  node.commit_durably(put("a", "same"));
  node.commit(put("a", "same"));
  node.restart_keeping(Crash::kKill, 0, false);
  CHECK(node.value("a") == "same");
  CHECK(node.count(DiskFault::kLostGroup) == DiskFaultCount{1, 0});
}

TEST_CASE("sim disk: synced writes survive a power loss, buffered writes only a kill") {
  for (const bool buffered : {false, true}) {
    for (const Crash kind : {Crash::kKill, Crash::kPowerLoss}) {
      Node node(1, buffered);
      node.commit_durably(put("a", "1"));
      const bool at_risk = buffered && kind == Crash::kPowerLoss;
      CHECK(node.image.groups_at_risk(kind) == (at_risk ? 1 : 0));
      node.restart_keeping(kind, 0, false);
      CHECK(node.value("a") == (at_risk ? "absent" : "1"));
      CHECK(node.count(DiskFault::kLostAcknowledgedGroup).observed == (at_risk ? 1 : 0));
    }
  }
  Node node(1, true);
  node.commit_durably(put("a", "1"));
  REQUIRE(node.advance());  // the sync
  CHECK(node.image.groups_at_risk(Crash::kPowerLoss) == 0);
  node.commit_durably(put("a", "2"));
  node.restart_keeping(Crash::kPowerLoss, 0, false);
  CHECK(node.value("a") == "1");
}

TEST_CASE("sim disk: a power loss rolls back buffered groups exactly, including range deletes") {
  Node node(1, true);
  node.commit_durably(put("a", "1"));
  node.commit_durably(put("b", "1"));
  REQUIRE(node.advance());
  const SimRecordStore synced = node.image.copy();
  Batch batch;
  batch.put(1, "c", "2");
  batch.erase_range(1, "a", "z");
  batch.put(1, "b", "3");
  batch.erase(1, "b");
  node.commit_durably(batch);
  node.commit_durably(put("a", "4"));
  CHECK(node.image.groups_at_risk(Crash::kPowerLoss) == 2);
  SimDiskImage one_kept = node.image;
  one_kept.crash_with_outcome(Crash::kPowerLoss, 1, true);
  CHECK(one_kept.records().size() == 0);
  node.restart_keeping(Crash::kPowerLoss, 0, false);
  CHECK(node.image.records().digest() == synced.digest());
  CHECK(node.disk->read_at_start(full_range()).records.size() == 2);
  CHECK(node.value("b") == "1");
}

TEST_CASE("sim disk: a restart after a kill makes unsynced groups durable") {
  Node node(1, true);
  node.commit_durably(put("a", "1"));
  node.restart(Crash::kKill);
  CHECK(node.image.groups_at_risk(Crash::kPowerLoss) == 0);
}

TEST_CASE("sim disk: a failed sync is fatal, and its group may or may not survive") {
  int survived = 0;
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    Node node(seed);
    node.commit(put("a", "1"));
    node.image.fail_next_write();
    CHECK_FALSE(node.advance());
    CHECK(node.events.empty());
    node.restart(Crash::kKill);
    if (node.value("a") == "1") ++survived;
    CHECK(node.count(DiskFault::kSyncFailure) == DiskFaultCount{1, 1});
    node.commit_durably(put("a", "2"));
    CHECK(node.value("a") == "2");
  }
  CHECK(survived > 0);
  CHECK(survived < 50);
}

TEST_CASE("sim disk: a failed periodic sync puts unsynced groups at risk") {
  Node node(1, true);
  node.commit_durably(put("a", "1"));
  node.image.fail_next_write();
  CHECK_FALSE(node.advance());
  CHECK(node.image.groups_at_risk(Crash::kKill) == 1);
}

TEST_CASE("sim disk: below the reserve writes still succeed, on a full device they are fatal") {
  Node node;
  CHECK(node.disk->free_space() == FreeSpace::kEnough);
  node.image.set_space(Space::kBelowReserve);
  CHECK(node.disk->free_space() == FreeSpace::kLow);
  node.image.set_space(Space::kBelowHalfReserve);
  CHECK(node.disk->free_space() == FreeSpace::kCritical);
  node.commit_durably(put("a", "1"));
  node.image.set_space(Space::kFull);
  CHECK(node.disk->free_space() == FreeSpace::kCritical);
  node.commit(put("a", "2"));
  CHECK_FALSE(node.advance());
  node.restart(Crash::kKill);
  CHECK(absl::IsUnavailable(node.image.open()));
  node.image.set_space(Space::kSufficient);
  CHECK(node.image.open().ok());
  CHECK(node.disk->free_space() == FreeSpace::kEnough);
  CHECK(node.count(DiskFault::kNoSpace).injected == 1);
  CHECK(node.count(DiskFault::kNoSpace).observed >= 2);
}

TEST_CASE(
    "sim disk: a failed read completes asynchronously with Unavailable and affects no other") {
  Node node;
  node.commit_durably(put("a", "1"));
  node.events.clear();
  node.image.fail_next_read();
  CHECK_FALSE(node.disk->read(ActorId{}, 77, point("a")).has_value());
  CHECK(node.disk->read(ActorId{}, 78, point("a"))->status.ok());
  REQUIRE(node.advance());
  REQUIRE(node.events.size() == 1);
  CHECK(node.events[0].event.op == 77);
  CHECK(absl::IsUnavailable(node.events[0].event.result.status));
  CHECK(node.events[0].event.result.records.empty());
  CHECK(node.count(DiskFault::kReadError) == DiskFaultCount{1, 1});
}

TEST_CASE("sim disk: point and range reads report a corrupt record until it is overwritten") {
  Node node;
  node.commit_durably(put("a", "1"));
  CHECK(node.image.inject_corruption(true));
  CHECK(node.count(DiskFault::kCorruption) == DiskFaultCount{1, 0});
  CHECK(absl::IsDataLoss(node.disk->read_at_start(point("a")).status));
  CHECK(node.count(DiskFault::kCorruption) == DiskFaultCount{1, 1});
  const ReadResult range = node.disk->read_at_start(full_range());
  CHECK(absl::IsDataLoss(range.status));
  CHECK(range.records.empty());
  CHECK(node.image.records().find(1, "a")->corruption == RecordCorruption::kDetectable);
  node.commit_durably(put("a", "2"));
  CHECK(node.value("a") == "2");
}

TEST_CASE("sim disk: silent rot flips one bit of a value, in snapshots too") {
  Node node;
  const std::string before(20, 'v');
  node.commit_durably(put("a", before));
  const SnapshotId view = node.disk->open_snapshot();
  CHECK(node.image.inject_corruption(false));
  const std::string after = node.value("a");
  REQUIRE(after.size() == before.size());
  int bits = 0;
  for (size_t i = 0; i < after.size(); ++i) bits += std::popcount(uint8_t(after[i] ^ before[i]));
  CHECK(bits == 1);
  ReadRequest request = point("a");
  request.snapshot = view;
  CHECK(node.disk->read_at_start(request).records.at(0).value == after);
  CHECK(node.image.records().find(1, "a")->corruption == RecordCorruption::kSilent);
  CHECK(node.count(DiskFault::kSilentCorruption) == DiskFaultCount{1, 1});
}

TEST_CASE("sim disk: bit rot cannot be injected into an empty disk") {
  Node node;
  CHECK_FALSE(node.image.inject_corruption(true));
  CHECK(node.count(DiskFault::kCorruption) == DiskFaultCount{0, 0});
}

TEST_CASE("sim disk: an asynchronous read returns data as of its request or its completion") {
  bool old_seen = false;
  bool new_seen = false;
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    Node node(seed);
    node.image.knobs().async_reads = 1'000'000;
    node.image.knobs().min_read_us = 10'000;
    node.image.knobs().max_read_us = 10'000;
    node.commit_durably(put("a", "old"));
    CHECK_FALSE(node.disk->read(ActorId{}, 1, point("a")).has_value());
    node.commit_durably(put("a", "new"));
    node.events.clear();
    while (node.events.empty()) REQUIRE(node.advance());
    const std::string value = node.events[0].event.result.records.at(0).value;
    const bool is_old = value == "old";
    old_seen |= is_old;
    new_seen |= value == "new";
    CHECK(node.count(DiskFault::kStaleRead).observed == (is_old ? 1 : 0));
  }
  CHECK(old_seen);
  CHECK(new_seen);
}

TEST_CASE("sim disk: nothing completes while the device stalls") {
  Node node;
  node.commit(put("a", "1"));
  node.image.stall(9'000);
  CHECK(node.image.next_due_us() == 9'000);
  REQUIRE(node.advance());
  node.now_us = 8'000;
  node.image.stall(9'000);
  node.commit(put("a", "2"));
  CHECK(node.image.next_due_us() >= 9'000);
  CHECK(node.count(DiskFault::kStall).injected == 2);
  CHECK(node.count(DiskFault::kStall).observed == 2);
}

TEST_CASE("sim disk: restore and wipe replace the contents") {
  Node node;
  node.commit_durably(put("a", "1"));
  const SimRecordStore backup = node.image.copy();
  node.commit_durably(put("a", "2"));
  node.commit_durably(put("b", "2"));
  node.image.crash(Crash::kKill);
  node.image.corrupt_store();
  CHECK(absl::IsDataLoss(node.image.open()));
  node.image.restore(backup);
  CHECK(node.image.open().ok());
  node.disk = std::make_unique<SimDisk>(node.image, uint16_t{0});
  CHECK(node.value("a") == "1");
  CHECK(node.value("b") == "absent");
  CHECK(node.count(DiskFault::kRestore) == DiskFaultCount{1, 2});
  CHECK(node.count(DiskFault::kOpenCorruption) == DiskFaultCount{1, 1});
  node.image.crash(Crash::kKill);
  node.image.wipe();
  node.disk = std::make_unique<SimDisk>(node.image, uint16_t{0});
  CHECK(node.disk->read_at_start(full_range()).records.empty());
  CHECK(node.image.records().digest() == SimRecordStore(3).digest());
  CHECK(node.count(DiskFault::kWipe) == DiskFaultCount{1, 1});
}

TEST_CASE(
    "sim disk: commit_at_start() syncs immediately, and a failed one may or may not survive") {
  Node node(1, true);
  node.commit_durably(put("a", "1"));
  CHECK(node.disk->commit_at_start(put("b", "1")).ok());
  CHECK(node.image.groups_at_risk(Crash::kPowerLoss) == 0);
  int survived = 0;
  for (uint64_t seed = 1; seed <= 30; ++seed) {
    Node failing(seed);
    failing.image.fail_next_write();
    CHECK(absl::IsUnavailable(failing.disk->commit_at_start(put("a", "1"))));
    failing.restart(Crash::kKill);
    if (failing.value("a") == "1") ++survived;
  }
  CHECK(survived > 0);
  CHECK(survived < 30);
}

TEST_CASE("sim disk: a copy of an image is independent of the original") {
  Node node;
  node.commit_durably(put("a", "1"));
  node.commit(put("a", "2"));
  SimDiskImage copy = node.image;
  CHECK(copy.fingerprint() == node.image.fingerprint());
  REQUIRE(copy.finish_write(node.events));
  CHECK(copy.fingerprint() != node.image.fingerprint());
  CHECK(copy.records().find(1, "a")->value == "2");
  CHECK(node.image.records().find(1, "a")->value == "1");
  REQUIRE(node.image.finish_write(node.events));
  CHECK(copy.fingerprint() == node.image.fingerprint());
}

TEST_CASE("sim disk: the digest depends on the records, not on the write history") {
  SimRecordStore one(2);
  SimRecordStore other(2);
  const auto apply = [](SimRecordStore& records, const Batch& batch) {
    batch.for_each([&](const Batch::Write& write) { records.apply(write, nullptr); });
  };
  apply(one, put("a", "1"));
  apply(one, put("b", "2"));
  apply(other, put("b", "2"));
  apply(other, put("x", "9"));
  apply(other, put("a", "0"));
  CHECK(one.digest() != other.digest());
  Batch batch = put("a", "1");
  batch.erase_range(1, "c", "z");
  apply(other, batch);
  CHECK(one.digest() == other.digest());
  CHECK(one.digest() != SimRecordStore(2).digest());
}

// Runs with all random faults enabled and returns the fingerprint of the final state.
std::pair<uint64_t, uint64_t> run_with_faults(uint64_t seed, DiskFaultCounts& counts) {
  Node node(seed, seed % 2 == 1);
  SimDiskKnobs& knobs = node.image.knobs();
  knobs.async_reads = 300'000;
  knobs.read_errors = 20'000;
  knobs.sync_failures = 20'000;
  knobs.corruptions = 50'000;
  knobs.silent_corruptions = 300'000;
  knobs.stalls = 50'000;
  for (int i = 0; i < 400; ++i) {
    const std::string key(1, char('a' + node.chooser.below(20)));
    if (node.chooser.below(2) == 0) {
      node.commit(put(key, std::to_string(i)));
    } else if (const auto read = node.disk->read(ActorId{}, 1'000'000, point(key))) {
      CHECK(read->status.ok());
    }
    if (node.chooser.below(3) == 0 && node.image.next_due_us() != SimDiskImage::kNever) {
      if (!node.advance()) node.restart(Crash::kKill);
    }
    if (node.chooser.below(80) == 0) node.restart(Crash::kPowerLoss);
  }
  counts.add(node.image.fault_counts());
  return node.image.fingerprint();
}

TEST_CASE("sim disk: equal seeds give equal disks, and every random fault is injected and seen") {
  DiskFaultCounts counts;
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    DiskFaultCounts first, second;
    CHECK(run_with_faults(seed, first) == run_with_faults(seed, second));
    CHECK(first.by_fault == second.by_fault);
    counts.add(first);
  }
  for (const DiskFault fault :
       {DiskFault::kLostGroup, DiskFault::kTornGroup, DiskFault::kKeptGroup,
        DiskFault::kLostAcknowledgedGroup, DiskFault::kSyncFailure, DiskFault::kReadError,
        DiskFault::kCorruption, DiskFault::kSilentCorruption, DiskFault::kStaleRead,
        DiskFault::kStall}) {
    INFO(to_string(fault));
    CHECK(counts[fault].injected > 0);
    CHECK(counts[fault].observed > 0);
  }
}

}  // namespace
}  // namespace vordb::sim::sim_disk_test
