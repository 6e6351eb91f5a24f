// Tests of the failure detector.
#include "core/cluster/heartbeats.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace vordb::cluster::heartbeats_test {
namespace {

constexpr Patience kLimits{.heartbeat_us = 10, .silence_us = 50, .patience_us = 90};
constexpr uint64_t kStartUs = 100;

Configuration members(NodeNumber count) {
  Configuration configuration;
  configuration.epoch = 5;
  for (NodeNumber node = 1; node <= count; ++node) {
    Member member;
    member.node = member.admitted = node;
    member.status = MemberStatus::kUp;
    configuration.members.push_back(member);
  }
  return configuration;
}

Heartbeats started() {
  Heartbeats heartbeats;
  heartbeats.begin(kStartUs);
  return heartbeats;
}

TEST_CASE("failure detector: a member is silent after a timeout, but not during the grace period") {
  Heartbeats heartbeats = started();
  heartbeats.begin(140);
  CHECK_FALSE(heartbeats.is_silent(2, 150, kLimits));
  CHECK(heartbeats.is_silent(2, 151, kLimits));
  heartbeats.heard(2, 5, true, 151);
  CHECK_FALSE(heartbeats.is_silent(2, 201, kLimits));
  CHECK(heartbeats.is_silent(2, 202, kLimits));
  heartbeats.heard(2, 5, false, 202);
  CHECK_MESSAGE(heartbeats.is_silent(2, 202, kLimits), "the message came from another process");
  heartbeats.check();
}

TEST_CASE("failure detector: heartbeats are due once per interval, or immediately on demand") {
  Heartbeats heartbeats = started();
  CHECK(heartbeats.is_due(100, kLimits));
  CHECK_FALSE(heartbeats.is_due(109, kLimits));
  CHECK(heartbeats.is_due(110, kLimits));
  heartbeats.hurry();
  CHECK(heartbeats.is_due(111, kLimits));
}

TEST_CASE("failure detector: a member can be replaced once none of its starts was seen recently") {
  Heartbeats heartbeats = started();
  CHECK_FALSE(heartbeats.was_there_lately(2, 100, kLimits));
  heartbeats.heard(2, 5, true, 100);
  CHECK(heartbeats.was_there_lately(2, 189, kLimits));
  CHECK_FALSE(heartbeats.was_there_lately(2, 190, kLimits));
  heartbeats.met_rival(2, 150);
  CHECK(heartbeats.was_there_lately(2, 239, kLimits));
}

TEST_CASE("failure detector: two of three acceptors at the current epoch are a majority (C9)") {
  const Configuration current = members(3);
  Heartbeats heartbeats = started();
  CHECK_FALSE(heartbeats.majority_holds(current, 1));
  heartbeats.heard(3, current.epoch - 1, true, 100);
  CHECK_FALSE(heartbeats.majority_holds(current, 1));
  heartbeats.heard(3, current.epoch, true, 100);
  heartbeats.heard(3, current.epoch - 1, true, 101);
  CHECK(heartbeats.majority_holds(current, 1));
}

TEST_CASE("failure detector: configuration updates are rate-limited per member") {
  Heartbeats heartbeats = started();
  CHECK(heartbeats.may_send_news(2, 100, 20));
  CHECK_FALSE(heartbeats.may_send_news(2, 119, 20));
  CHECK(heartbeats.may_send_news(3, 119, 20));
  CHECK(heartbeats.may_send_news(2, 120, 20));
}

TEST_CASE("failure detector: a reset forgets all peers") {
  Heartbeats heartbeats = started();
  CHECK(heartbeats.is_due(200, kLimits));
  heartbeats.heard(2, 5, true, 200);
  CHECK(heartbeats.update_suspects(members(3), 1, {3}));
  CHECK_FALSE(heartbeats.update_suspects(members(3), 1, {3}));
  heartbeats.begin_anew(205);
  CHECK(heartbeats.suspected().empty());
  CHECK_FALSE(heartbeats.hears(2, 205, kLimits));
  CHECK(heartbeats.started_us() == 205);
  CHECK_MESSAGE(!heartbeats.is_due(205, kLimits), "heartbeats were sent recently");
}

TEST_CASE("failure detector: a member that is not silent may still be unable to serve (C34)") {
  using Nodes = std::vector<NodeNumber>;
  Heartbeats heartbeats = started();
  heartbeats.record_health(2, {.disk_stalled = true});
  heartbeats.record_health(3, {.silent = {1, 4}});
  heartbeats.record_health(4, {.slow = true});
  heartbeats.record_health(5, {.silent = {4, 6}});
  heartbeats.update_suspects(members(6), 1, {6});
  CHECK(heartbeats.suspected() == Nodes{2, 3, 6});
  CHECK(heartbeats.peer_health().blocked == Nodes{2, 3});
  CHECK(heartbeats.peer_health().slow == Nodes{4});
  CHECK(heartbeats.peer_health().broken_links == std::vector<PeersSuspected::Link>{{4, 5}});
  heartbeats.record_health(2, {});
  CHECK(heartbeats.update_suspects(members(6), 1, {6}));
  CHECK(heartbeats.suspected() == Nodes{3, 6});
}

}  // namespace
}  // namespace vordb::cluster::heartbeats_test
