// Crash tests for both Disk implementations. A crash must leave exactly the first k commit groups,
// where k covers every batch that was acknowledged or read. RocksDB is tested by killing a writer
// process with SIGKILL, and by truncating the WAL at arbitrary offsets to emulate a power loss.
#include <algorithm>
#include <filesystem>
#include <set>

#include <doctest/doctest.h>

#include "properties/disk_model.h"
#include "properties/rocks_disk_fixture.h"
#include "sim/machine/sim_disk.h"

namespace vordb::properties::disk_crash_test {
namespace {

using Crash = sim::SimDiskImage::CrashKind;

uint64_t check_prefix(DiskFixture& fixture, uint64_t seed) {
  const std::optional<uint64_t> n = numbered_prefix(fixture, seed);
  REQUIRE(n.has_value());
  return *n;
}

TEST_CASE("disk, rocks: kill -9 leaves a prefix that includes every acknowledged or read batch") {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    const bool buffered = seed % 2 == 0;
    INFO("seed " << seed << (buffered ? ", buffered" : ", fsync"));
    StoreDirectory temp;
    uint64_t reported = 0, position = 0;
    {
      WriterProcess writer(temp.store(), seed, buffered);
      sim::Chooser chooser(seed);
      const uint64_t target = chooser.between(1, 400);
      while (reported < target) {
        const uint64_t n = writer.next_report();
        REQUIRE(n != 0);
        reported = std::max(reported, n);
      }
      writer.kill();
      while (const uint64_t n = writer.next_report()) reported = std::max(reported, n);
      position = writer.position();
    }
    const auto fixture = make_rocks_fixture(small_store_options(temp.store(), buffered));
    CHECK(position > 0);
    CHECK(fixture->disk(0).position() >= position);
    CHECK(check_prefix(*fixture, seed) >= reported);
    fixture->reopen();
    CHECK(check_prefix(*fixture, seed) >= reported);
  }
}

// Commits numbered batches in groups. Returns 0 and the number of the last batch of each group.
std::set<uint64_t> commit_numbered(DiskFixture& fixture, uint64_t seed, uint64_t count) {
  std::set<uint64_t> ends{0};
  sim::Chooser chooser(seed);
  for (uint64_t n = 0; n < count;) {
    const uint64_t burst = chooser.between(1, 6);
    for (uint64_t i = 0; i < burst; ++i) {
      ++n;
      fixture.disk(0).commit(ActorId{}, n, numbered_batch(seed, n, DiskFixture::kFamilies));
    }
    // With no other turn in flight, this turn forms exactly one group.
    fixture.disk(0).end_turn();
    for (uint64_t i = 0; i < burst; ++i) fixture.next_event();
    ends.insert(n);
  }
  return ends;
}

TEST_CASE("disk, rocks: a WAL truncated at any offset leaves a prefix of whole groups") {
  bool lost_some = false;
  bool kept_some = false;
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    INFO("seed " << seed);
    StoreDirectory temp;
    const io::RocksStoreOptions options = small_store_options(temp.store(), true);
    std::set<uint64_t> ends;
    {
      const auto fixture = make_rocks_fixture(options);
      ends = commit_numbered(*fixture, seed, 60);
    }
    // A clean close records that the whole WAL is synced. A crash would not, so undo that.
    REQUIRE(std::filesystem::remove(temp.store() + "/SYNCED"));
    const std::string log = temp.files(".log").back();
    sim::Chooser chooser(seed);
    std::filesystem::resize_file(log, chooser.below(std::filesystem::file_size(log)));
    const auto fixture = make_rocks_fixture(options);
    const uint64_t kept = check_prefix(*fixture, seed);
    CHECK(ends.contains(kept));
    lost_some |= kept < *ends.rbegin();
    kept_some |= kept > 0;
  }
  CHECK(lost_some);
  CHECK(kept_some);
}

TEST_CASE(
    "disk, rocks: a flipped WAL byte is reported, and accepting the loss truncates the WAL there") {
  bool lost_some = false;
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    INFO("seed " << seed);
    StoreDirectory temp;
    io::RocksStoreOptions options = small_store_options(temp.store(), true);
    std::set<uint64_t> ends;
    {
      const auto fixture = make_rocks_fixture(options);
      // Spans several 32 KiB WAL blocks, to check that recovery does not resume at the next one.
      ends = commit_numbered(*fixture, seed, 600);
    }
    const std::string log = temp.files(".log").back();
    sim::Chooser chooser(seed);
    io::flip_bit(log, chooser.below(std::filesystem::file_size(log)), uint32_t(chooser.below(8)));
    CHECK(absl::IsDataLoss(io::RocksStore::open(options, nullptr).status()));
    options.accept_log_loss = true;
    const auto fixture = make_rocks_fixture(options);
    const uint64_t kept = check_prefix(*fixture, seed);
    CHECK(ends.contains(kept));
    lost_some |= kept < *ends.rbegin();
  }
  CHECK(lost_some);
}

// A simulated disk that has numbered batches in flight when it crashes.
struct SimCrash {
  SimCrash(uint64_t seed, bool buffered)
      : seed(seed),
        chooser(seed),
        image({DiskFixture::kFamilies - 1, buffered, 3'000}, chooser, now_us) {}

  // Commits batches and reads the latest batch number until `target` batches are acknowledged.
  void run(uint64_t target) {
    sim::SimDisk disk(image, 0);
    for (uint64_t n = 0; acknowledged < target || image.is_writing();) {
      if (n < target + 10) {
        disk.commit(ActorId{}, n + 1, numbered_batch(seed, n + 1, DiskFixture::kFamilies));
        ++n;
      }
      if (chooser.below(3) == 0 || n == target + 10) disk.end_turn();
      highest_read = std::max(
          highest_read,
          last_batch_number(image.records().find(kMetaFamily, "n")
                                ? disk.read_at_start(DiskFixture::point_request(0, "n")).records
                                : std::vector<Record>()));
      if (chooser.below(2) == 0) continue;
      if (acknowledged >= target) return;
      if (image.next_due_us() == sim::SimDiskImage::kNever) continue;
      now_us = image.next_due_us();
      std::vector<sim::SimDiskEvent> events;
      REQUIRE(image.advance(events));
      if (!events.empty()) acknowledged = events.back().event.op;
    }
  }

  uint64_t check_prefix() {
    sim::SimDisk disk(image, 0);
    std::vector<Record> meta =
        disk.read_at_start(DiskFixture::range_request(kMetaFamily, "", "\xff\xff")).records;
    const uint64_t n = last_batch_number(meta);
    const DiskModel expected = model_after_batches(seed, n, DiskFixture::kFamilies);
    for (Family family = 0; family < DiskFixture::kFamilies; ++family) {
      CHECK(disk.read_at_start(DiskFixture::range_request(family, "", "\xff\xff")).records ==
            expected.all_records(family));
    }
    return n;
  }

  uint64_t position() { return sim::SimDisk(image, 0).position(); }

  uint64_t seed;
  sim::Chooser chooser;
  uint64_t now_us = 0;
  sim::SimDiskImage image;
  uint64_t acknowledged = 0;
  uint64_t highest_read = 0;
};

TEST_CASE("disk, sim: a crash leaves a prefix that includes every acknowledged or read batch") {
  sim::DiskFaultCounts counts;
  uint64_t kept_unacknowledged = 0;
  for (uint64_t seed = 1; seed <= 400; ++seed) {
    INFO("seed " << seed);
    // A kill preserves the page cache. A power loss preserves only synced data.
    const Crash kind = seed % 2 == 0 ? Crash::kKill : Crash::kPowerLoss;
    SimCrash run(seed, kind == Crash::kKill && seed % 4 == 0);
    run.run(1 + seed % 40);
    const uint64_t position = run.position();
    run.image.crash(kind);
    CHECK(run.position() >= position);
    const uint64_t kept = run.check_prefix();
    CHECK(kept >= run.acknowledged);
    CHECK(kept >= run.highest_read);
    if (kept > run.acknowledged) ++kept_unacknowledged;
    counts.add(run.image.fault_counts());
  }
  CHECK(kept_unacknowledged > 0);
  for (const sim::DiskFault fault :
       {sim::DiskFault::kLostGroup, sim::DiskFault::kTornGroup, sim::DiskFault::kKeptGroup}) {
    INFO(sim::to_string(fault));
    CHECK(counts[fault].injected > 0);
    CHECK(counts[fault].observed > 0);
  }
}

TEST_CASE("disk, sim: a power loss on a buffered disk loses a suffix, which may be acknowledged") {
  sim::DiskFaultCounts counts;
  uint64_t lost_acknowledged = 0;
  for (uint64_t seed = 1; seed <= 400; ++seed) {
    INFO("seed " << seed);
    SimCrash run(seed, true);
    run.run(5 + seed % 40);
    const uint64_t position = run.position();
    run.image.crash(Crash::kPowerLoss);
    CHECK(run.position() >= position);
    if (run.check_prefix() < run.acknowledged) ++lost_acknowledged;
    counts.add(run.image.fault_counts());
  }
  CHECK(lost_acknowledged > 100);
  CHECK(counts[sim::DiskFault::kLostAcknowledgedGroup].observed > 100);
}

}  // namespace
}  // namespace vordb::properties::disk_crash_test
