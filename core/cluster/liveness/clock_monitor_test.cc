#include "core/cluster/liveness/clock_monitor.h"

#include <doctest/doctest.h>

#include <vector>

namespace vordb::cluster::clock_monitor_test {
namespace {

using State = ClockMonitor::State;
constexpr int64_t kTrueOffsetMs = 1'000'000'000;

struct Fixture {
  Instant reading(int64_t error_ms) const {
    return {uint64_t(kTrueOffsetMs + error_ms) + now_us / 1000, now_us};
  }
  void receive(const std::string& peer, int64_t error_ms, uint64_t delay_ms = 0) {
    monitor.record(peer, {reading(error_ms).wall_ms - delay_ms, 1, now_us - delay_ms * 1000},
                   reading(0));
  }
  State update(int64_t own_error_ms) {
    monitor.update(peers, 5000, reading(own_error_ms));
    return monitor.state();
  }
  int64_t estimate_error_ms() const { return monitor.cluster_offset_ms().value() - kTrueOffsetMs; }

  ClockMonitor monitor;
  std::vector<std::string_view> peers = {"a", "b"};
  uint64_t now_us = 100'000'000;
};

TEST_CASE("clock monitor: one wrong clock of three does not move the cluster time (C33)") {
  for (const int64_t error_ms : {50'000, -50'000}) {
    Fixture f;
    f.receive("a", 0);
    f.receive("b", 0);
    CHECK(f.update(error_ms) == (error_ms > 0 ? State::kAhead : State::kBehind));
    CHECK(f.estimate_error_ms() == 0);
    f.receive("b", error_ms);
    f.receive("not a member", error_ms);
    CHECK(f.update(0) == State::kInSync);
    CHECK(f.estimate_error_ms() == 0);
    CHECK(f.update(error_ms) == State::kInSync);  // now a majority
    CHECK(f.estimate_error_ms() == error_ms);
  }
}

TEST_CASE("clock monitor: of two clocks, the one that stepped is wrong") {
  for (const int64_t error_ms : {50'000, -50'000}) {
    Fixture f;
    f.receive("a", 0);
    f.update(0);
    CHECK(f.update(error_ms) != State::kInSync);
    f.receive("a", error_ms);
    CHECK(f.update(0) == State::kInSync);
    CHECK(f.estimate_error_ms() == 0);
  }
}

TEST_CASE("clock monitor: delayed heartbeats do not make the local clock appear ahead") {
  Fixture f;
  f.receive("a", 0, 30'000);
  f.receive("b", 0, 30'000);
  CHECK(f.update(0) == State::kInSync);
  CHECK(f.estimate_error_ms() == 0);
}

TEST_CASE("clock monitor: an isolated member ignores a step, and a single node follows it") {
  Fixture f;
  f.receive("a", 0);
  f.update(0);
  f.now_us += 20'000'000;
  CHECK(f.update(4'000) == State::kInSync);
  CHECK(f.update(8'000) == State::kUnverified);
  CHECK(f.estimate_error_ms() == 0);
  f.peers.clear();
  CHECK(f.update(8'000) == State::kInSync);
  CHECK_FALSE(f.monitor.cluster_offset_ms());
}

TEST_CASE("clock monitor: a joining node does not change the time of a single node") {
  for (const int64_t error_ms : {50'000, -50'000}) {
    Fixture seed, joiner;
    seed.monitor.update({}, 5000, seed.reading(0));
    seed.receive("a", error_ms);
    CHECK(seed.update(0) == State::kInSync);
    joiner.monitor.update({}, 5000, joiner.reading(error_ms));
    joiner.receive("a", 0);
    joiner.monitor.defer_to_peers();
    joiner.update(error_ms);
    CHECK(joiner.estimate_error_ms() == 0);
  }
}

TEST_CASE("clock monitor: after a restart, a clock behind the stored time loses a tie") {
  for (const int64_t error_ms : {50'000, -50'000}) {
    Fixture f;
    f.monitor = ClockMonitor(f.reading(-25'000).wall_ms);
    CHECK(f.update(error_ms) == State::kAwaitingPeer);
    f.receive("a", 0);
    f.update(error_ms);
    CHECK(f.estimate_error_ms() == 0);
  }
}

TEST_CASE("clock monitor: only a peer's HLC can confirm an HLC that is ahead (C35)") {
  using Verdict = ClockMonitor::Verdict;
  const auto verdict = [](int64_t peer_wall_error_ms, int64_t peer_hlc_error_ms) {
    Fixture f;
    f.monitor = ClockMonitor(f.reading(600'000).wall_ms);
    f.receive("a", 0);
    f.monitor.record(
        "b",
        {f.reading(peer_wall_error_ms).wall_ms, 1, f.now_us, f.reading(peer_hlc_error_ms).wall_ms},
        f.reading(0));
    f.update(0);
    return f.monitor.verdict();
  };
  CHECK(verdict(0, 0) == Verdict::kQuarantined);
  CHECK(verdict(600'000, 0) == Verdict::kQuarantined);
  CHECK(verdict(-600'000, 0) == Verdict::kQuarantined);
  CHECK(verdict(0, 60'000) == Verdict::kConfirmed);
}

TEST_CASE("clock monitor: a delayed heartbeat neither confirms nor quarantines a node") {
  Fixture f;
  f.receive("a", 0, 30'000);
  f.update(0);
  CHECK(f.monitor.verdict() == ClockMonitor::Verdict::kUnconfirmed);
  f.receive("a", 0);
  f.update(0);
  CHECK(f.monitor.verdict() == ClockMonitor::Verdict::kConfirmed);
}

}  // namespace
}  // namespace vordb::cluster::clock_monitor_test
