// Tests that the scrub detects mismatches between owners and reports no false positives. A scrub
// compares hashes of entries with each other owner, in ranges of scrub_records (1000) entries, and
// only if their clocks (sets of merged mutations) are equal. A difference is reported only after
// further rounds of replication, which quiesce() runs, have confirmed those clocks.
#include <doctest/doctest.h>

#include "core/crdt/register.h"
#include "core/env/knobs.h"
#include "core/storage/codec.h"
#include "core/storage/record_keys.h"
#include "core/vnode/testing/corrupt_register_test.h"
#include "core/vnode/testing/vnode_harness.h"
#include "proto/peer.pb.h"

namespace vnode_scrub_test {

using vordb::kDefaultCounter;
using vordb::kDefaultLww;
using vordb::kDefaultSet;
using vordb::crdt::Entry;
using vordb::sim::corrupt_register;
using vordb::sim::VnodeHarness;

namespace {

const vordb::vnode::ScrubStats& stats_of(VnodeHarness& harness, uint32_t node) {
  return harness.scrub_stats(node);
}

// Stores 53 entries on three owners: 50 registers, two set elements and one counter.
void fill(VnodeHarness& harness) {
  harness.quiesce();
  for (int i = 0; i < 50; ++i) harness.put(1, "k" + std::to_string(i), "v");
  harness.add(2, "s", {"a", "b", "c"});
  harness.remove(2, "s", {"b"});
  harness.increment(3, "c", 7);
  for (uint32_t node = 1; node <= 3; ++node) harness.run_until_idle(node);
  harness.quiesce(8);
  REQUIRE(harness.divergence() == "");
}

bool is_scrub_request(const VnodeHarness::Packet& packet) {
  return parse_packet(packet).has_scrub_request();
}

}  // namespace

TEST_CASE("scrub: owners with equal data compare every entry and find no mismatch") {
  VnodeHarness harness(3);
  fill(harness);
  harness.scrub(1);
  harness.deliver_all();
  CHECK(stats_of(harness, 1).matched_ranges == 2);  // one per peer
  CHECK(stats_of(harness, 1).matched_entries == 2 * 53);
  CHECK(stats_of(harness, 1).differences == 0);
  CHECK(stats_of(harness, 1).skipped_peers == 0);
  CHECK_FALSE(harness.vnode(1).is_scrubbing());
}

TEST_CASE("scrub: an entry that differs under equal clocks is detected") {
  VnodeHarness harness(3);
  fill(harness);
  corrupt_register(harness.disk(2), "v", "w");
  harness.scrub(1);
  harness.quiesce(4);
  CHECK(stats_of(harness, 1).differences == 1);
  CHECK(stats_of(harness, 1).matched_ranges == 1);
  // A scrub does not modify the responding owner.
  CHECK(harness.entry_count(2) == harness.entry_count(1));
  harness.scrub(3);
  harness.quiesce(4);
  CHECK(stats_of(harness, 3).differences == 1);
}

TEST_CASE("scrub: an entry that one owner lacks is detected, even at the end of the table") {
  VnodeHarness harness(2);
  harness.quiesce();
  harness.put(1, "k", "v");
  harness.run_until_idle(1);
  harness.quiesce(8);
  auto& records = harness.disk(1).records();
  for (auto it = records.begin(); it != records.end(); ++it) {
    Entry entry;
    if (!vordb::decode_entry(it->first.second, it->second, &entry).ok() || entry.live.empty())
      continue;
    records.erase(it);
    break;
  }
  harness.scrub(1);
  harness.quiesce(5);
  CHECK(stats_of(harness, 1).differences == 1);
}

TEST_CASE("scrub: many ranges are compared in sequence") {
  VnodeHarness harness(2);
  harness.quiesce();
  for (int i = 0; i < 3500; ++i) {
    harness.put(1, "k" + std::to_string(i), "v");
    if (i % 500 == 0) harness.run_until_idle(1);
  }
  harness.run_until_idle(1);
  harness.quiesce(8);
  harness.scrub(2);
  harness.deliver_all();
  CHECK(stats_of(harness, 2).matched_ranges == 4);
  CHECK(stats_of(harness, 2).matched_entries == 3500);
}

TEST_CASE("scrub: the responder stops reading once a mismatch is certain") {
  vordb::Knobs knobs;
  VnodeHarness harness(2, VnodeHarness::kCacheBytes, knobs);
  harness.quiesce();
  for (int i = 0; i < 100; ++i) harness.put(1, "k" + std::to_string(i), "v");
  harness.run_until_idle(1);
  harness.quiesce(8);
  const auto entries_compared = [&] {
    knobs.scrub_records = 1000;
    harness.scrub(1);
    REQUIRE(harness.packets.size() == 1);
    knobs.scrub_records = 10;  // applies to the responder
    harness.deliver(0);
    harness.run_until_idle(2);
    REQUIRE(harness.packets.size() == 1);
    const uint64_t entries = parse_packet(harness.packets[0]).scrub_response().entries();
    harness.deliver_all();
    return entries;
  };
  CHECK(entries_compared() == 100);
  CHECK(stats_of(harness, 1).matched_ranges == 1);
  std::erase_if(harness.disk(1).records(), [](const auto& record) {
    Entry entry;
    return vordb::decode_entry(record.first.second, record.second, &entry).ok() &&
           !entry.live.empty();
  });
  // The initiator now has no entries. The responder stops once it has over four pages more than
  // that, which is after its fifth page of 10.
  CHECK(entries_compared() == 50);
}

TEST_CASE("scrub: there is no verdict while the clocks differ") {
  VnodeHarness harness(2);
  harness.quiesce();
  harness.put(1, "k", "v");
  harness.run_until_idle(1);
  harness.drop_packets();
  harness.scrub(1);
  harness.deliver_all();
  CHECK(stats_of(harness, 1).matched_ranges == 0);
  CHECK(stats_of(harness, 1).differences == 0);
  CHECK(harness.vnode(1).is_scrubbing());
  harness.quiesce(8);
  CHECK(stats_of(harness, 1).matched_ranges == 1);
  CHECK(stats_of(harness, 1).differences == 0);
}

// Each owner deletes expired data on its own schedule.
TEST_CASE("scrub: garbage that only one owner has collected is not a mismatch") {
  VnodeHarness harness(2);
  harness.quiesce();
  harness.put(1, "k", "v", VnodeHarness::kTtlRegister);
  harness.put(1, "gone", "v");
  harness.run_until_idle(1);
  harness.erase(1, "gone", kDefaultLww);
  harness.run_until_idle(1);
  harness.quiesce(8);
  harness.advance_time(2 * VnodeHarness::kTtlMs);
  harness.quiesce(8);
  const size_t before = harness.entry_count(1);
  for (int i = 0; i < 4; ++i) {
    harness.sweep(1);
    harness.run_until_idle(1);
  }
  REQUIRE(harness.entry_count(1) < before);
  REQUIRE(harness.entry_count(2) == before);
  harness.scrub(1);
  harness.scrub(2);
  harness.deliver_all();
  for (const uint32_t node : {1u, 2u}) {
    CHECK(stats_of(harness, node).matched_ranges == 1);
    CHECK(stats_of(harness, node).differences == 0);
  }
}

TEST_CASE("scrub: a range that was read while a bucket was dropped is not evaluated") {
  VnodeHarness harness(2);
  const vordb::BucketId bucket = harness.create_bucket(vordb::BucketType::kLww, /*ttl_seconds=*/0);
  for (const uint32_t node : {1u, 2u}) harness.apply_configuration(node);
  harness.quiesce();
  harness.put(1, "k", "v", bucket);
  harness.run_until_idle(1);
  harness.quiesce(8);
  harness.scrub(1);
  REQUIRE(harness.packets.size() == 1);
  harness.disk(2).async_reads = true;
  harness.deliver(0);
  harness.drop_bucket(bucket);
  harness.apply_configuration(2);
  harness.disk(2).async_reads = false;
  harness.complete_reads(2);
  harness.deliver_all();
  CHECK(stats_of(harness, 1).differences == 0);
  CHECK(harness.vnode(1).is_scrubbing());
  harness.apply_configuration(1);
  harness.quiesce(8);
  CHECK(stats_of(harness, 1).matched_ranges == 1);
}

// A read repair gives node 2 a removal that is in neither node's clock yet.
TEST_CASE("scrub: a change that one owner received early is not a mismatch") {
  VnodeHarness harness(3);
  fill(harness);
  harness.remove(3, "s", {"a"});
  harness.run_until_idle(3);
  harness.drop_packets();
  harness.repair(3, 2, "s", kDefaultSet);
  harness.run_until_idle(2);
  harness.drop_packets();
  REQUIRE(harness.divergence() != "");
  harness.scrub(1);
  std::erase_if(harness.packets, [](const auto& p) { return p.to == 3; });
  harness.deliver_all();
  CHECK(harness.vnode(1).is_scrubbing());
  harness.quiesce(8);
  CHECK(stats_of(harness, 1).differences == 0);
  CHECK(stats_of(harness, 1).matched_ranges == 2);
}

TEST_CASE("scrub: an unresponsive owner is abandoned and the next one is tried") {
  VnodeHarness harness(3);
  fill(harness);
  harness.scrub(1);
  for (int i = 0; i < 100 && harness.vnode(1).is_scrubbing(); ++i) {
    std::erase_if(harness.packets, [](const auto& p) { return is_scrub_request(p) && p.to == 3; });
    harness.deliver_all();
    harness.advance_time(4000);  // longer than scrub_timeout_us
    harness.tick(1);
  }
  CHECK(stats_of(harness, 1).skipped_peers == 1);
  CHECK(stats_of(harness, 1).matched_ranges == 1);
  CHECK(stats_of(harness, 1).differences == 0);
}

}  // namespace vnode_scrub_test
