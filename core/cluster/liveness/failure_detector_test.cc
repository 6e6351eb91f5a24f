// Tests of the failure detector.
#include "core/cluster/liveness/failure_detector.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace vordb::cluster::failure_detector_test {
namespace {

constexpr Timeouts kLimits{.heartbeat_us = 10, .unresponsive_us = 50, .wait_us = 90};
constexpr uint64_t kStartUs = 100;

Configuration members(NodeNumber count) {
  Configuration configuration;
  configuration.epoch = 5;
  for (NodeNumber node = 1; node <= count; ++node) {
    Member member;
    member.node = member.admission_epoch = node;
    member.status = MemberStatus::kUp;
    configuration.members.push_back(member);
  }
  return configuration;
}

FailureDetector started() {
  FailureDetector detector;
  detector.start(kStartUs);
  return detector;
}

TEST_CASE("failure detector: a member is silent after a timeout, but not during the grace period") {
  FailureDetector detector = started();
  detector.start(140);
  CHECK_FALSE(detector.is_unresponsive(2, 150, kLimits));
  CHECK(detector.is_unresponsive(2, 151, kLimits));
  detector.record_message(2, 5, true, 151);
  CHECK_FALSE(detector.is_unresponsive(2, 201, kLimits));
  CHECK(detector.is_unresponsive(2, 202, kLimits));
  detector.record_message(2, 5, false, 202);
  CHECK_MESSAGE(detector.is_unresponsive(2, 202, kLimits), "the message came from another process");
  detector.check();
}

TEST_CASE("failure detector: heartbeats are due once per interval, or immediately on demand") {
  FailureDetector detector = started();
  CHECK(detector.try_begin_heartbeat_round(100, kLimits));
  CHECK_FALSE(detector.try_begin_heartbeat_round(109, kLimits));
  CHECK(detector.try_begin_heartbeat_round(110, kLimits));
  detector.schedule_heartbeats_now();
  CHECK(detector.try_begin_heartbeat_round(111, kLimits));
}

TEST_CASE("failure detector: a member can be replaced once none of its starts was seen recently") {
  FailureDetector detector = started();
  CHECK_FALSE(detector.was_seen_recently(2, 100, kLimits));
  detector.record_message(2, 5, true, 100);
  CHECK(detector.was_seen_recently(2, 189, kLimits));
  CHECK_FALSE(detector.was_seen_recently(2, 190, kLimits));
  detector.record_rejected_process(2, 150);
  CHECK(detector.was_seen_recently(2, 239, kLimits));
}

TEST_CASE("failure detector: two of three acceptors at the current epoch are a majority (C9)") {
  const Configuration current = members(3);
  FailureDetector detector = started();
  CHECK_FALSE(detector.is_stored_by_majority(current, 1));
  detector.record_message(3, current.epoch - 1, true, 100);
  CHECK_FALSE(detector.is_stored_by_majority(current, 1));
  detector.record_message(3, current.epoch, true, 100);
  detector.record_message(3, current.epoch - 1, true, 101);
  CHECK(detector.is_stored_by_majority(current, 1));
}

TEST_CASE("failure detector: configuration updates are rate-limited per member") {
  FailureDetector detector = started();
  CHECK(detector.try_acquire_update_permit(2, 100, 20));
  CHECK_FALSE(detector.try_acquire_update_permit(2, 119, 20));
  CHECK(detector.try_acquire_update_permit(3, 119, 20));
  CHECK(detector.try_acquire_update_permit(2, 120, 20));
}

TEST_CASE("failure detector: a reset forgets all peers") {
  FailureDetector detector = started();
  CHECK(detector.try_begin_heartbeat_round(200, kLimits));
  detector.record_message(2, 5, true, 200);
  CHECK(detector.update_suspects(members(3), 1, {.unresponsive_nodes = {3}}, false));
  CHECK_FALSE(detector.update_suspects(members(3), 1, {.unresponsive_nodes = {3}}, false));
  detector.reset(205);
  CHECK(detector.suspected_nodes().empty());
  CHECK_FALSE(detector.is_reachable(2, 205, kLimits));
  CHECK(detector.started_us() == 205);
  CHECK_MESSAGE(!detector.try_begin_heartbeat_round(205, kLimits), "heartbeats were sent recently");
}

TEST_CASE("failure detector: a member that is not silent may still be unable to serve (C34)") {
  using Nodes = std::vector<NodeNumber>;
  FailureDetector detector = started();
  detector.record_health(2, {.disk_stalled = true});
  detector.record_health(3, {.unresponsive_nodes = {1, 4}});
  detector.record_health(4, {.is_slow = true});
  detector.record_health(5, {.unresponsive_nodes = {4, 6}});
  detector.update_suspects(members(6), 1, {.unresponsive_nodes = {6}}, false);
  CHECK(detector.suspected_nodes() == Nodes{2, 3, 6});
  CHECK(detector.peer_health().blocked_nodes == Nodes{2, 3});
  CHECK(detector.peer_health().slow_nodes == Nodes{4});
  CHECK(detector.peer_health().broken_links == std::vector<PeerHealth::Link>{{4, 5}});
  detector.record_health(2, {});
  CHECK(detector.update_suspects(members(6), 1, {.unresponsive_nodes = {6}}, false));
  CHECK(detector.suspected_nodes() == Nodes{3, 6});
}

}  // namespace
}  // namespace vordb::cluster::failure_detector_test
