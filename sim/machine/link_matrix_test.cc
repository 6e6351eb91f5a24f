// Tests of healthy links, of each network fault, and of healing cuts by cause.
#include "sim/machine/link_matrix.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <vector>

#include "sim/world/network_fault_injector.h"

namespace vordb::sim::link_matrix_test {
namespace {

constexpr uint32_t kMachines = 5;

struct Net {
  explicit Net(uint64_t seed) : chooser(seed), links(kMachines, chooser, now_us) {}

  // Sends messages 100 us apart and returns the arrival time of the first copy of each.
  std::vector<uint64_t> send(uint32_t count) {
    std::vector<uint64_t> arrivals;
    for (uint32_t i = 0; i < count; ++i) {
      now_us += 100;
      const LinkMatrix::SendResult sent = links.send(0, 1, 10);
      for (uint32_t copy = 0; copy < sent.copies; ++copy)
        CHECK(links.deliver(0, 1, sent.connection) == DeliveryResult::kArrived);
      if (sent.copies > 0) arrivals.push_back(sent.arrival_us[0]);
    }
    return arrivals;
  }
  bool reaches(uint32_t from, uint32_t to) { return links.is_connected(from, to); }

  uint64_t now_us = 1;
  Chooser chooser;
  LinkMatrix links;
};

TEST_CASE("links: a healthy link delivers each message once, in order, after a delay") {
  Net net(1);
  const std::vector<uint64_t> arrivals = net.send(5000);
  REQUIRE(arrivals.size() == 5000);
  CHECK(std::is_sorted(arrivals.begin(), arrivals.end()));
  CHECK(arrivals[0] > 100);
  CHECK(net.links.stats().duplicated == 0);
  CHECK(net.links.last_arrival_us() == arrivals.back());
}

TEST_CASE("links: a slow link adds delay but keeps the order") {
  Net net(4);
  net.links.fault_rates(0, 1).max_delay_us = 100'000;
  const std::vector<uint64_t> arrivals = net.send(1000);
  REQUIRE(arrivals.size() == 1000);
  CHECK(std::is_sorted(arrivals.begin(), arrivals.end()));
  CHECK(net.links.stats().delayed > 900);
  CHECK(arrivals[500] > 501 * 100 + 50'000);
  CHECK(arrivals[999] < 1001 * 100 + 130'000);
}

TEST_CASE("links: a connection reset drops the current message and those in flight") {
  Net net(5);
  const LinkMatrix::SendResult before = net.links.send(0, 1, 10);
  const LinkMatrix::SendResult back = net.links.send(1, 0, 10);
  net.links.fault_rates(0, 1).reset = 1'000'000;
  CHECK(net.links.send(0, 1, 10).copies == 0);
  net.links.fault_rates(0, 1).reset = 0;
  const LinkMatrix::SendResult after = net.links.send(0, 1, 10);
  CHECK(net.links.deliver(0, 1, before.connection) == DeliveryResult::kResetInFlight);
  CHECK(net.links.deliver(0, 1, after.connection) == DeliveryResult::kArrived);
  CHECK(net.links.deliver(1, 0, back.connection) == DeliveryResult::kArrived);
  CHECK(net.links.stats().resets == 1);
  CHECK(net.links.stats().reset_drops == 1);
}

TEST_CASE("links: loss, duplication and reordering occur at the configured rates") {
  Net net(2);
  net.links.fault_rates(0, 1) = {.loss = 200'000, .duplication = 300'000, .reordering = 400'000};
  const std::vector<uint64_t> arrivals = net.send(10'000);
  CHECK(arrivals.size() > 7'700);
  CHECK(arrivals.size() < 8'300);
  CHECK_FALSE(std::is_sorted(arrivals.begin(), arrivals.end()));
  const NetworkStats& stats = net.links.stats();
  CHECK(stats.random_drops == 10'000 - arrivals.size());
  CHECK(stats.duplicated > 2'000);
  CHECK(stats.reordered > 3'000);
  net.links.clear_faults();
  CHECK(net.send(1000).size() == 1000);
}

TEST_CASE("links: a cut drops messages, or holds them in order up to the queue limit") {
  Net net(3);
  net.links.cut(4, 0, 1, 0);
  CHECK(net.send(10).empty());
  CHECK(net.links.send(1, 0, 1).copies == 1);  // the other direction is another link
  net.links.cut(5, 0, 1, 0);
  net.links.heal(4);
  CHECK(net.send(10).empty());
  net.links.heal(5);
  CHECK(net.send(10).size() == 10);
  const uint64_t until_us = net.now_us + 1'000'000;
  net.links.cut(4, 0, 1, until_us);
  uint32_t queued = 0;
  uint64_t last_us = until_us;
  for (uint32_t i = 0; i < LinkMatrix::kMaxQueue + 50; ++i) {
    const LinkMatrix::SendResult sent = net.links.send(0, 1, 1);
    queued += sent.copies;
    if (sent.copies == 0) continue;
    CHECK(sent.arrival_us[0] >= last_us);
    last_us = sent.arrival_us[0];
  }
  CHECK(queued == LinkMatrix::kMaxQueue);
  CHECK(net.links.stats().queue_full_drops == 50);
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
  net.send(2000);
  CHECK(net.links.stats().random_drops > 0);
  faults.end(FaultKind::kLoss);
  const uint64_t lost = net.links.stats().random_drops;
  net.send(2000);
  CHECK(net.links.stats().random_drops == lost);
  const uint64_t until_us = net.now_us + 500'000;
  net.links.clog(0, 1, until_us);
  for (const uint64_t at_us : net.send(100)) CHECK(at_us >= until_us);
  CHECK(net.links.stats().held == 100);
}

}  // namespace
}  // namespace vordb::sim::link_matrix_test
