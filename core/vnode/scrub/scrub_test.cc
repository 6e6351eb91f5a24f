// Tests that a scrub finds and repairs altered and missing records, completes while writes
// continue, and reports no difference that a write in flight explains (D21, D22).
#include <doctest/doctest.h>
#include <random>

#include "core/crdt/register.h"
#include "core/env/knobs.h"
#include "core/storage/codec.h"
#include "core/storage/record_keys.h"
#include "core/vnode/testing/corrupt_register_test.h"
#include "core/vnode/testing/vnode_harness.h"
#include "proto/peer.pb.h"

namespace vnode_scrub_test {

using vordb::kDefaultLww;
using vordb::kDefaultSet;
using vordb::ScrubFinding;
using vordb::sim::corrupt_register;
using vordb::sim::VnodeHarness;

namespace {

void settle(VnodeHarness& harness, uint32_t nodes = 3) {
  for (uint32_t node = 1; node <= nodes; ++node) harness.run_until_idle(node);
  harness.quiesce(8);
}

// Stores 53 entries on three owners: 50 registers, two set elements and one counter.
void fill(VnodeHarness& harness) {
  harness.quiesce();
  for (int i = 0; i < 50; ++i) harness.put(1, "k" + std::to_string(i), i == 7 ? "seven" : "v");
  harness.add(2, "s", {"a", "b", "c"});
  harness.remove(2, "s", {"b"});
  harness.increment(3, "c", 7);
  settle(harness);
  REQUIRE(harness.divergence() == "");
}

// Removes the record of a register or set element from the disk, as a lost write would.
void lose(VnodeHarness& harness, uint32_t node, const std::string& key,
          const std::string& element = "") {
  const std::string name =
      element.empty()
          ? vordb::vnode::entry_name(kDefaultLww, key, "")
          : vordb::vnode::entry_name(kDefaultSet, key, vordb::crdt::element_subkey(element));
  const std::string record =
      vordb::vnode::record_key(harness.vnode(node).id(), vordb::vnode::Table::kEntries, name);
  REQUIRE(std::erase_if(harness.disk(node).records(),
                        [&](const auto& row) { return row.first.second == record; }) == 1);
}

void scrub(VnodeHarness& harness, uint32_t node, uint32_t trusted_node = 0) {
  harness.scrub(node, trusted_node);
  harness.quiesce(40);
  REQUIRE_FALSE(harness.vnode(node).is_scrubbing());
}

bool is_verified(VnodeHarness& harness, uint32_t node) {
  return harness.vnode(node).state().durable.status.verified_ms != 0;
}

const std::vector<ScrubFinding>& findings(VnodeHarness& harness, uint32_t node) {
  return harness.vnode(node).features().scrub.findings();
}

}  // namespace

TEST_CASE("scrub: equal replicas are verified, and all owners record that") {
  VnodeHarness harness(3);
  fill(harness);
  CHECK_FALSE(is_verified(harness, 2));
  scrub(harness, 1);
  CHECK(harness.scrub_stats(1).matched_entries == 53);
  CHECK(harness.scrub_stats(1).differences == 0);
  for (const uint32_t node : {1u, 2u, 3u}) CHECK(is_verified(harness, node));
}

TEST_CASE("scrub: altered and missing records are repaired from the majority") {
  for (const uint32_t initiator : {1u, 2u}) {
    VnodeHarness harness(3);
    fill(harness);
    corrupt_register(harness.disk(2), "seven", "wrong");
    lose(harness, 2, "k3");
    lose(harness, 3, "s", "c");
    REQUIRE(harness.divergence() != "");
    scrub(harness, initiator);
    harness.quiesce(40);
    CHECK(harness.divergence() == "");
    CHECK(harness.entry_count(1) == 53);
    CHECK(harness.scrub_stats(1).repairs == 0);
    CHECK(harness.scrub_stats(2).repairs == 2);
    CHECK(harness.scrub_stats(3).repairs == 1);
    CHECK(findings(harness, initiator).size() == 3);
    for (const ScrubFinding& finding : findings(harness, initiator)) {
      CHECK(finding.state == ScrubFinding::State::kRepaired);
      CHECK(finding.nodes == std::vector<vordb::NodeNumber>{finding.key == "s" ? 3u : 2u});
    }
    CHECK(is_verified(harness, initiator));
  }
}

TEST_CASE("scrub: the initiator sees the progress of an owner that repairs its copy") {
  vordb::Knobs knobs;
  knobs.scrub_records = 2;
  knobs.scrub_records_per_s = 4;
  VnodeHarness harness(3, VnodeHarness::kCacheBytes, knobs);
  fill(harness);
  lose(harness, 2, "k3");
  harness.scrub(1, /*trusted_node=*/0);
  int active_steps = 0;
  for (int step = 0; step < 1000 && !is_verified(harness, 1); ++step) {
    harness.quiesce(1);
    active_steps += harness.vnode(1).features().scrub.is_delegate_active();
  }
  CHECK(is_verified(harness, 1));
  CHECK(active_steps > 5);
  CHECK_FALSE(harness.vnode(1).features().scrub.is_delegate_active());
}

TEST_CASE("scrub: the only copy of a write is kept until an operator chooses a replica") {
  VnodeHarness harness(3);
  fill(harness);
  lose(harness, 2, "k3");
  lose(harness, 3, "k3");
  scrub(harness, 1);
  CHECK(harness.entry_count(1) == 53);
  CHECK_FALSE(is_verified(harness, 1));
  REQUIRE(findings(harness, 1).size() == 1);
  CHECK(findings(harness, 1)[0].key == "k3");
  CHECK(findings(harness, 1)[0].state == ScrubFinding::State::kUnresolved);
  uint32_t trusted = 0;
  SUBCASE("the owner that has it") { trusted = 1; }
  SUBCASE("an owner that lacks it") { trusted = 2; }
  scrub(harness, 1, trusted);
  harness.quiesce(40);
  CHECK(harness.divergence() == "");
  CHECK(harness.entry_count(3) == (trusted == 1 ? 53 : 52));
  CHECK(harness.vnode(1).features().scrub.unresolved_keys() == 0);
}

TEST_CASE("scrub: a repair that cannot be made is not reported") {
  VnodeHarness harness(3);
  fill(harness);
  // The other owners have an entry whose dot no owner has merged.
  const std::string key =
      vordb::vnode::record_key(harness.vnode(1).id(), vordb::vnode::Table::kEntries,
                               vordb::vnode::entry_name(kDefaultLww, "k3", ""));
  vordb::crdt::Entry entry;
  entry.live.push_back({{{9, 1, 1}, 1}, {.hlc = {1}, .value = "v"}});
  for (const uint32_t node : {2u, 3u}) {
    for (auto& [name, value] : harness.disk(node).records()) {
      if (name.second == key) value = vordb::encode_entry(key, entry);
    }
  }
  scrub(harness, 1, /*trusted_node=*/2);
  CHECK_FALSE(is_verified(harness, 1));
  CHECK(harness.vnode(1).features().scrub.unresolved_keys() == 1);
}

TEST_CASE("D24: a snapshot does not delete an entry that its sender has lost") {
  VnodeHarness harness(2);
  harness.quiesce();
  harness.put(1, "lost", "v");
  settle(harness, 2);
  lose(harness, 1, "lost");
  harness.options().max_reply_bytes = 100;  // too small for gossip
  harness.add(1, "s", {std::string(200, 'a'), std::string(200, 'b')});
  harness.run_until_idle(1);
  harness.drop_packets();
  harness.quiesce(4);
  REQUIRE(harness.snapshots_received(2) == 1);
  CHECK(harness.value(2, "lost") == "v");
}

TEST_CASE("scrub: two owners have no majority") {
  VnodeHarness harness(2);
  harness.quiesce();
  harness.put(1, "k", "v");
  settle(harness, 2);
  corrupt_register(harness.disk(2), "v", "w");
  scrub(harness, 1);
  CHECK(harness.vnode(1).features().scrub.unresolved_keys() == 1);
  CHECK(harness.divergence() != "");
}

TEST_CASE("scrub: an owner that has lost many ranges gets them all back") {
  vordb::Knobs knobs;
  knobs.scrub_records = 10;
  VnodeHarness harness(3, VnodeHarness::kCacheBytes, knobs);
  fill(harness);
  for (int i = 0; i < 50; ++i) lose(harness, 1, "k" + std::to_string(i));
  harness.scrub(1);
  harness.quiesce(100);
  CHECK(harness.scrub_stats(1).repairs == 50);
  CHECK(harness.divergence() == "");
}

// Every round reads the range while some owners lack the latest writes.
TEST_CASE("scrub: it completes under continuous writes, and finds only the real difference") {
  for (uint32_t seed = 0; seed < 40; ++seed) {
    CAPTURE(seed);
    std::minstd_rand random(seed + 1);
    VnodeHarness harness(3);
    fill(harness);
    lose(harness, 1, "k3");
    harness.scrub(1);
    for (int step = 0; step < 400 && harness.vnode(1).is_scrubbing(); ++step) {
      const auto node = uint32_t(1 + random() % 3);
      harness.put(node, "hot" + std::to_string(random() % 3), std::to_string(step));
      if (random() % 2 == 0) {
        harness.add(node, "s", {"toggled"});
      } else {
        harness.remove(node, "s", {"toggled"});
      }
      harness.run_until_idle(node);
      // Only anti-entropy delivers these writes.
      std::erase_if(harness.packets,
                    [](const auto& packet) { return parse_packet(packet).has_delta(); });
      harness.advance_time(500);
      harness.tick(uint32_t(1 + step % 3));
      harness.deliver_all();
    }
    CHECK(harness.scrub_stats(1).matched_ranges == 1);
    CHECK(harness.scrub_stats(1).differences == 1);
    CHECK(harness.scrub_stats(1).repairs == 1);
    settle(harness);
    CHECK(harness.divergence() == "");
  }
}

// The removal changes nothing on the owner that has lost the element.
TEST_CASE("scrub: a repair does not undo a removal that overtakes it") {
  VnodeHarness harness(3);
  fill(harness);
  lose(harness, 1, "s", "c");
  harness.restart(1);  // empties its cache
  settle(harness);
  harness.scrub(1);
  std::vector<VnodeHarness::Packet> copies;  // the responses of the confirming round
  for (int step = 0; step < 100 && copies.size() < 2; ++step) {
    while (!harness.packets.empty()) {
      if (parse_packet(harness.packets[0]).scrub_response().wanted().empty()) {
        harness.deliver(0);
        for (const uint32_t node : {1u, 2u, 3u}) harness.run_until_idle(node);
      } else {
        copies.push_back(harness.packets[0]);
        harness.packets.erase(harness.packets.begin());
      }
    }
    if (copies.size() == 2) break;
    harness.advance_time(500);
    for (const uint32_t node : {1u, 2u, 3u}) harness.tick(node);
  }
  REQUIRE(copies.size() == 2);
  harness.remove(2, "s", {"c"});
  harness.run_until_idle(2);
  SUBCASE("the removal is merged before the difference is confirmed") {
    harness.deliver_all();
    harness.packets.assign(copies.begin(), copies.end());
  }
  SUBCASE("the removal waits for the disk, and the repair for the removal") {
    harness.disk(1).async_reads = true;
    harness.packets.insert(harness.packets.end(), copies.begin(), copies.end());
    for (size_t count = harness.packets.size(); count != 0; --count) harness.deliver(0);
    REQUIRE(harness.scrub_stats(1).differences == 1);
    harness.run_until_idle(1);
  }
  harness.quiesce(40);
  CHECK(harness.scrub_stats(1).repairs == 0);
  CHECK(harness.divergence() == "");
}

// Each owner deletes expired data on its own schedule.
TEST_CASE("scrub: garbage that only one owner has collected is not a difference") {
  VnodeHarness harness(2);
  harness.quiesce();
  harness.put(1, "k", "v", VnodeHarness::kTtlRegister);
  harness.put(1, "gone", "v");
  harness.run_until_idle(1);
  harness.erase(1, "gone", kDefaultLww);
  settle(harness, 2);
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
  harness.deliver_all();
  CHECK(harness.scrub_stats(1).matched_ranges == 1);
}

// A read repair gives node 2 a removal that is in neither node's clock yet.
TEST_CASE("scrub: a change that one owner received early is not a difference") {
  VnodeHarness harness(3);
  fill(harness);
  harness.remove(3, "s", {"a"});
  harness.run_until_idle(3);
  harness.drop_packets();
  harness.repair(3, 2, "s", kDefaultSet);
  harness.run_until_idle(2);
  harness.drop_packets();
  REQUIRE(harness.divergence() != "");
  scrub(harness, 1);
  CHECK(harness.scrub_stats(1).differences == 0);
  CHECK(is_verified(harness, 1));
}

TEST_CASE("scrub: a write that an owner lacks for many rounds is not a difference") {
  VnodeHarness harness(3);
  fill(harness);
  harness.put(1, "k3", "new");
  harness.run_until_idle(1);
  harness.deliver_all_except_to(3);
  harness.scrub(1);
  harness.run_rounds(30, [](const VnodeHarness::Packet& packet, const vordb::pb::PeerMessage& m) {
    return packet.to != 3 || m.has_scrub_request() || m.has_announcement();
  });
  CHECK(harness.scrub_stats(1).differences == 0);
  CHECK_FALSE(is_verified(harness, 1));
}

TEST_CASE("scrub: it is abandoned without a verdict if an owner does not respond") {
  VnodeHarness harness(3);
  fill(harness);
  harness.scrub(1);
  for (int i = 0; i < 100 && harness.vnode(1).is_scrubbing(); ++i) {
    std::erase_if(harness.packets, [](const auto& packet) { return packet.to == 3; });
    harness.deliver_all();
    harness.advance_time(4000);  // longer than scrub_timeout_us
    harness.tick(1);
  }
  CHECK(harness.scrub_stats(1).abandoned == 1);
  CHECK_FALSE(is_verified(harness, 1));
}

TEST_CASE("scrub: a requested scrub does not wait for an owner that is down") {
  for (const bool is_down_at_start : {true, false}) {
    VnodeHarness harness(3);
    fill(harness);
    if (is_down_at_start) harness.suspect(1, {3});
    harness.scrub(1);
    CHECK(harness.vnode(1).is_scrubbing() == !is_down_at_start);
    harness.suspect(1, {3});
    harness.deliver_all_except_to(3);
    harness.drop_packets_to(3);
    harness.advance_time(4000);  // longer than scrub_timeout_us
    harness.tick(1);
    CHECK_FALSE(harness.vnode(1).is_scrubbing());
    CHECK(harness.scrub_stats(1).abandoned == 1);
    CHECK_FALSE(is_verified(harness, 1));
  }
}

}  // namespace vnode_scrub_test
