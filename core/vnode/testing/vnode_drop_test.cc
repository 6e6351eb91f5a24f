// Tests how a corrupt vnode drops its data once it is no longer an owner (C23).
#include <doctest/doctest.h>

#include "core/env/knobs.h"
#include "core/vnode/testing/vnode_packets_test.h"

namespace vordb::sim::vnode_drop_test {

// If a vnode were replaced while receiving a snapshot, its slot would leak. After eight such leaks
// the shard could receive no more snapshots.
TEST_CASE("C23: a corrupt vnode receives no snapshot during or after dropping its data") {
  for (const bool waits : {false, true}) {
    CAPTURE(waits);
    Knobs knobs;
    VnodeLab lab(3, 0, knobs);
    lab.quiesce();
    lab.put(1, "k", "v");
    lab.settle(1);
    lab.quiesce(8);
    REQUIRE(lab.logged_dots(1) == 0);
    if (waits) knobs.fetches_max = 0;
    lab.wipe(3);
    lab.settle(3);
    const auto is_pull = [](const auto&, const auto& message) {
      return message.has_snapshot_pull();
    };
    lab.rounds(6,
               [&](const auto& packet, const auto& message) { return !is_pull(packet, message); });
    REQUIRE(lab.vnode(3).fetching() == !waits);
    REQUIRE((lab.vnode(3).state().reception.wanted() != 0) == waits);

    lab.put(3, "own", "v");
    lab.settle(3);
    for (auto& [key, value] : lab.disk(3).records()) {
      if (!value.empty() && key.second.find("own") != std::string::npos)
        value.back() = char(value.back() ^ 1);
    }
    CHECK(lab.value(3, "own") == std::nullopt);
    REQUIRE(lab.vnode(3).corrupt());
    lab.take_from_owners(3);
    for (const uint32_t node : kNodes) lab.learn_configuration(node);
    for (int round = 0; round < 3; ++round) {
      lab.tick(3);
      lab.settle(3);
      const bool leaks = lab.vnode(3).dropped() && lab.vnode(3).fetching();
      CHECK_FALSE(leaks);
      knobs.fetches_max = 8;
      lab.lose_all();
      lab.pulse(3);
      CHECK(take(lab, is_pull).empty());
    }
    CHECK(lab.vnode(3).dropped());
  }
}

}  // namespace vordb::sim::vnode_drop_test
