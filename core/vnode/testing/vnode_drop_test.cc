// Tests how a vnode drops its data once it is no longer an owner (C22 and C23 in
// docs/internals/membership.md). Such a vnode *drains*: it erases its data once the owners have all
// of it, or without that wait if it is corrupt.
// VnodeHarness runs one vnode per node. Its run_until_idle() commits a node's work, quiesce() runs
// rounds of replication, and wipe() replaces a node's disk with an empty one.
#include <doctest/doctest.h>

#include "core/env/knobs.h"
#include "core/vnode/testing/vnode_packets_test.h"

namespace vordb::sim::vnode_drop_test {

// A shard has max_fetches (8) slots for receiving snapshots, which are full copies of a vnode. If a
// vnode were dropped and replaced while receiving one, its slot would leak.
TEST_CASE("C23: a corrupt vnode receives no snapshot during or after dropping its data") {
  for (const bool queued : {false, true}) {
    CAPTURE(queued);
    Knobs knobs;
    VnodeHarness harness(3, /*cache_bytes=*/0, knobs);
    harness.quiesce();
    harness.put(1, "k", "v");
    harness.run_until_idle(1);
    harness.quiesce(8);
    // The write has left the replication log, so the wiped node needs a snapshot. Its request
    // (pull) is dropped or, without a free slot, stays queued.
    REQUIRE(harness.logged_dot_count(1) == 0);
    if (queued) knobs.max_fetches = 0;
    harness.wipe(3);
    harness.run_until_idle(3);
    const auto is_pull = [](const auto&, const auto& message) {
      return message.has_snapshot_pull();
    };
    harness.run_rounds(
        6, [&](const auto& packet, const auto& message) { return !is_pull(packet, message); });
    REQUIRE(harness.vnode(3).is_fetching_snapshot() == !queued);
    REQUIRE(harness.vnode(3).features().snapshot.is_fetch_queued() == queued);

    // Corrupts a record. The vnode detects that when it reads the key.
    harness.put(3, "own", "v");
    harness.run_until_idle(3);
    for (auto& [key, value] : harness.disk(3).records()) {
      if (!value.empty() && key.second.contains("own")) value.back() = char(value.back() ^ 1);
    }
    CHECK(harness.value(3, "own") == std::nullopt);
    REQUIRE(harness.vnode(3).is_corrupt());
    harness.start_draining(3);
    for (const uint32_t node : kNodes) harness.apply_configuration(node);
    for (int round = 0; round < 3; ++round) {
      harness.tick(3);
      harness.run_until_idle(3);
      const bool leaks = harness.vnode(3).is_dropped() && harness.vnode(3).is_fetching_snapshot();
      CHECK_FALSE(leaks);
      knobs.max_fetches = 8;
      harness.drop_packets();
      harness.poll(3);
      CHECK(take_matching(harness, is_pull).empty());
    }
    CHECK(harness.vnode(3).is_dropped());
  }
}

TEST_CASE("C22: a replica that becomes an owner while it is being erased serves no request") {
  VnodeHarness harness(3);
  harness.put(1, "k", "v");
  harness.quiesce();
  harness.start_draining(3);
  for (const uint32_t node : kNodes) harness.apply_configuration(node);
  // Stops when node 3 has begun the erasure, but has not committed it.
  for (int round = 0; round < 10 && !harness.vnode(3).state().is_erased(); ++round) {
    for (const uint32_t node : kNodes) harness.tick(node);
    for (const uint32_t node : kNodes) harness.run_until_idle(node);
    while (!harness.packets.empty()) harness.deliver(0);
  }
  harness.flush(3);
  REQUIRE(harness.vnode(3).state().lifecycle.is_dropping());
  harness.restore_owner(3);
  harness.apply_configuration(3);
  const OpId put = harness.put(3, "k", "lost");
  CHECK(harness.causal_token(3, "k", kDefaultLww) == nullptr);  // the read is rejected
  harness.run_until_idle(3);
  CHECK(harness.ack_timestamp(put) == 0);  // and so is the write
}

TEST_CASE("C22: a replica is not erased between two tasks of a sweep") {
  VnodeHarness harness(3);
  // The first task finds a later expiration time, which has also passed, and schedules another.
  for (const char* element : {"x", "renewal"}) {
    harness.add(1, "s", {element}, VnodeHarness::kTtlSet);
    harness.quiesce();
  }
  harness.advance_time(VnodeHarness::kTtlMs);
  harness.quiesce();
  harness.sweep(3);
  harness.flush(3);
  // The owners confirm the handoff while the batch of the first task is pending.
  harness.start_draining(3);
  for (const uint32_t node : kNodes) harness.apply_configuration(node);
  for (int round = 0; round < 3; ++round) {
    harness.advance_time(1'000);
    for (const uint32_t node : kNodes) harness.tick(node);
    for (const uint32_t node : {1, 2}) harness.run_until_idle(node);
    while (!harness.packets.empty()) harness.deliver(0);
  }
  harness.make_one_durable(3);
  CHECK_FALSE(harness.vnode(3).state().is_erased());
  harness.quiesce();
  CHECK(harness.vnode(3).is_dropped());
}

}  // namespace vordb::sim::vnode_drop_test
