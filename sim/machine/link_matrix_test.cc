// Tests of each network fault, and of healing cuts by cause.
#include "sim/machine/link_matrix.h"

#include <doctest/doctest.h>

#include <vector>

#include "sim/world/network_fault_injector.h"

namespace vordb::sim::link_matrix_test {
namespace {

constexpr uint32_t kMachines = 5;

struct Net {
  explicit Net(uint64_t seed) : chooser(seed), links(kMachines, chooser, now_us) {}

  // Sends segments 100 us apart and returns the delays of those that arrive.
  std::vector<uint64_t> send(uint32_t count) {
    std::vector<uint64_t> delays;
    for (uint64_t i = 0, transmitted_us = 0; i < count; ++i) {
      now_us += 100;
      const LinkMatrix::Transit transit = links.send(0, 1, 10, &transmitted_us);
      if (transit.result == DeliveryResult::kArrived) delays.push_back(transit.arrival_us - now_us);
    }
    return delays;
  }
  void read_messages(uint32_t count) {
    while (count-- != 0) links.copies_of_message(0, 1);
  }
  bool reaches(uint32_t from, uint32_t to) { return links.is_connected(from, to); }

  uint64_t now_us = 1;
  Chooser chooser;
  LinkMatrix links;
};

TEST_CASE("links: loss, duplication and reordering occur at the configured rates") {
  Net net(2);
  net.links.fault_rates(0, 1) = {.loss = 200'000, .duplication = 300'000, .reordering = 400'000};
  net.read_messages(10'000);
  const NetworkStats& stats = net.links.stats();
  CHECK(stats.random_drops > 1'700);
  CHECK(stats.random_drops < 2'300);
  CHECK(stats.duplicated > 2'000);
  CHECK(stats.reordered > 3'000);
}

TEST_CASE("links: a cut drops or holds segments until all its causes have ended") {
  Net net(3);
  net.links.cut(4, 0, 1, 0);
  CHECK(net.send(10).empty());
  CHECK(net.reaches(1, 0));
  net.links.cut(5, 0, 1, 0);
  net.links.heal(4);
  CHECK(net.send(10).empty());
  net.links.heal(5);
  CHECK(net.send(10).size() == 10);
  net.links.cut(4, 0, 1, net.now_us + 1'000'000);
  CHECK(net.send(1).at(0) > 999'000);
}

TEST_CASE("links: each partition shape leaves the expected connectivity") {
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    Net net(seed);
    NetworkFaultInjector faults(net.links, net.chooser);
    const std::vector<uint32_t> all = {0, 1, 2, 3, 4};
    const auto inbound_links = [&](uint32_t machine) {
      uint32_t count = 0;
      for (uint32_t other = 0; other < kMachines; ++other)
        count += other != machine && net.reaches(other, machine);
      return count;
    };
    const auto total = [&] {
      uint32_t count = 0;
      for (uint32_t machine = 0; machine < kMachines; ++machine) count += inbound_links(machine);
      return count;
    };
    CHECK_FALSE(faults.begin(FaultKind::kSplit, all, 1000).empty());
    CHECK((total() == 12 || total() == 8));
    faults.end(FaultKind::kSplit);
    CHECK(total() == 20);
    CHECK_FALSE(faults.begin(FaultKind::kIsolate, all, 1000).empty());
    CHECK(total() == 12);
    CHECK_FALSE(faults.begin(FaultKind::kRing, all, 1000).empty());
    CHECK(total() < 12);
    faults.end(FaultKind::kIsolate);
    for (const uint32_t machine : all) CHECK(inbound_links(machine) == 2);
    faults.end(FaultKind::kRing);
    CHECK_FALSE(faults.begin(FaultKind::kBridge, all, 1000).empty());
    uint32_t bridges = 0;
    for (const uint32_t machine : all) bridges += inbound_links(machine) == 4;
    CHECK(bridges == 1);
    faults.end(FaultKind::kBridge);
    CHECK_FALSE(faults.begin(FaultKind::kOneWay, all, 1000).empty());
    CHECK(total() < 20);
    CHECK(total() >= 16);
    faults.end(FaultKind::kOneWay);
    CHECK(total() == 20);
    CHECK(faults.begin(FaultKind::kRing, {0, 1, 2}, 1000).empty());
    CHECK(faults.begin(FaultKind::kSplit, {3}, 1000).empty());
    CHECK(total() == 20);
  }
}

TEST_CASE("links: random loss ends with its fault, and a clog holds all messages") {
  Net net(7);
  NetworkFaultInjector faults(net.links, net.chooser);
  CHECK_FALSE(faults.begin(FaultKind::kLoss, {0, 1}, 1000).empty());
  net.read_messages(2000);
  CHECK(net.links.stats().random_drops > 0);
  faults.end(FaultKind::kLoss);
  const uint64_t lost = net.links.stats().random_drops;
  net.read_messages(2000);
  CHECK(net.links.stats().random_drops == lost);
  net.links.clog(0, 1, net.now_us + 500'000);
  for (const uint64_t delay_us : net.send(100)) CHECK(delay_us >= 490'000);
  CHECK(net.links.stats().held == 100);
}

}  // namespace
}  // namespace vordb::sim::link_matrix_test
