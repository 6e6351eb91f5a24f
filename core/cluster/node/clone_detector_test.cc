#include "core/cluster/node/clone_detector.h"

#include <doctest/doctest.h>

namespace vordb::cluster::clone_detector_test {

using Action = CloneDetector::Action;
using Verdict = CloneDetector::Verdict;

const Timeouts kLimits{.heartbeat_us = 10, .unresponsive_us = 50, .wait_us = 90, .pause_us = 30};
const ProcessHistory kHistory{.current = {22, 4, 91}, .last_serving = {11, 3, 90}};
constexpr uint64_t kHlcBoundMs = 1000;
const CloneDetector::PeerReport kConflictingReport{
    .accepted_id = 33, .last_serving = {33, 4, 95}, .serving_address = "h:1"};

struct Fixture {
  explicit Fixture(NodeNumber count, const ProcessHistory& history = kHistory)
      : clone_detector(history, ServiceLevel::kStarting, kHlcBoundMs) {
    for (NodeNumber node = 1; node <= count; ++node) {
      Member member;
      member.node = node;
      member.admission_epoch = node;
      member.status = MemberStatus::kUp;
      configuration.members.push_back(member);
    }
    clone_detector.detect_pause(100, kLimits);
  }
  Verdict verdict_at(uint64_t now_us, bool serving = false) {
    clone_detector.set_service(serving ? ServiceLevel::kNormal : ServiceLevel::kStarting);
    return clone_detector.verdict(configuration, 1, now_us, kLimits);
  }
  void receive_report(NodeNumber node, CloneDetector::PeerReport report, uint64_t now_us) {
    report.received_us = now_us;
    clone_detector.record_report(node, report);
  }

  Configuration configuration;
  CloneDetector clone_detector;
};

TEST_CASE("clone detector: a start serves as soon as all other members accept it") {
  Fixture fixture(3);
  CHECK(fixture.verdict_at(101) == Verdict::kWait);
  fixture.clone_detector.record_acceptance(2, 101);
  CHECK(fixture.verdict_at(102) == Verdict::kWait);
  fixture.clone_detector.record_acceptance(3, 102);
  CHECK(fixture.verdict_at(103) == Verdict::kServe);
}

TEST_CASE("clone detector: silent members are awaited until a timeout, then a majority decides") {
  Fixture fixture(5);
  CHECK(fixture.verdict_at(189) == Verdict::kWait);
  CHECK(fixture.verdict_at(190) == Verdict::kServeWithoutVote);
  fixture.clone_detector.record_acceptance(2, 180);
  CHECK(fixture.verdict_at(190) == Verdict::kServeWithoutVote);
  fixture.clone_detector.record_acceptance(3, 180);
  CHECK(fixture.verdict_at(190) == Verdict::kServe);
  fixture.clone_detector.record_response(4, 150);  // reachable, but accepts another start
  CHECK(fixture.verdict_at(190) == Verdict::kWait);
}

TEST_CASE("clone detector: an acceptance expires, and a pause invalidates it") {
  Fixture fixture(2);
  fixture.clone_detector.record_acceptance(2, 110);
  CHECK(fixture.verdict_at(159) == Verdict::kServe);
  CHECK(fixture.verdict_at(160) == Verdict::kWait);
  fixture.clone_detector.record_acceptance(2, 160);
  CHECK_FALSE(fixture.clone_detector.detect_pause(125, kLimits));
  CHECK(fixture.verdict_at(161) == Verdict::kServe);
  CHECK(fixture.clone_detector.detect_pause(162, kLimits));
  CHECK(fixture.verdict_at(163) == Verdict::kWait);
}

TEST_CASE(
    "clone detector: one conflict marks a waiting start as a clone, a majority a serving one") {
  Fixture fixture(3);
  for (const NodeNumber node : {2, 3}) fixture.clone_detector.record_acceptance(node, 101);
  fixture.receive_report(2, kConflictingReport, 110);
  CHECK(fixture.verdict_at(111) == Verdict::kClone);
  CHECK(fixture.verdict_at(111, true) != Verdict::kClone);
  REQUIRE(fixture.clone_detector.find_conflict(111, kLimits));
  CHECK(fixture.clone_detector.find_conflict(111, kLimits)->serving_address == "h:1");
  fixture.receive_report(3, kConflictingReport, 111);
  CHECK(fixture.verdict_at(112, true) == Verdict::kClone);
  CHECK(fixture.verdict_at(300, true) != Verdict::kClone);  // the reports have expired
}

TEST_CASE("clone detector: a clone at the address of a vanished start is a restored backup") {
  Fixture fixture(3);
  CHECK_FALSE(fixture.clone_detector.detect_restored_backup("h:1", 110, kLimits));
  fixture.receive_report(2, kConflictingReport, 110);
  CHECK_FALSE(fixture.clone_detector.detect_restored_backup("h:1", 110, kLimits));
  CHECK_FALSE(fixture.clone_detector.detect_restored_backup("h:1", 199, kLimits));
  CHECK(fixture.clone_detector.detect_restored_backup("h:1", 200, kLimits));
  CHECK_FALSE(fixture.clone_detector.detect_restored_backup("elsewhere:1", 200, kLimits));
  CHECK_FALSE(fixture.clone_detector.detect_restored_backup("h:1", 201, kLimits));
}

// Found by seed 130 of membership-churn: one member was down while this node returned to its
// earlier address.
TEST_CASE("clone detector: the latest reported start determines the address of a restored backup") {
  Fixture fixture(3, {.current = {9, 2, 50}, .last_serving = {8, 1, 40}});
  fixture.receive_report(2, kConflictingReport, 105);
  fixture.receive_report(
      3, {.accepted_id = 30, .last_serving = {30, 3, 94}, .serving_address = "before:1"}, 105);
  CHECK_FALSE(fixture.clone_detector.detect_restored_backup("h:1", 110, kLimits));
  CHECK(fixture.clone_detector.detect_restored_backup("h:1", 200, kLimits));
  CHECK_FALSE(fixture.clone_detector.detect_restored_backup("before:1", 200, kLimits));
  CHECK(fixture.clone_detector.find_conflict(110, kLimits)->serving_address == "h:1");
}

struct Start : Fixture {
  Start() : Fixture(3) {}
  Action evaluate(uint64_t now_us, uint64_t wall_ms = kHlcBoundMs) {
    return clone_detector.evaluate(configuration, 1, "h:1", {now_us, wall_ms, 100, 5, kLimits});
  }
};

TEST_CASE("clone detector: a start serves and votes once the other members accept it") {
  Start start;
  CHECK(start.evaluate(101) == Action::kNone);
  CHECK(start.clone_detector.awaited_members() == std::vector<NodeNumber>{2, 3});
  start.clone_detector.record_acceptance(2, 101);
  start.clone_detector.record_acceptance(3, 101);
  CHECK(start.evaluate(102) == Action::kServe);
  CHECK_FALSE(start.clone_detector.can_vote());
  start.clone_detector.set_service(ServiceLevel::kNormal);
  CHECK(start.clone_detector.can_vote());
  CHECK(start.evaluate(103) == Action::kNone);
}

TEST_CASE("clone detector: an isolated start serves only at its known address and does not vote") {
  Start start;
  CHECK(start.evaluate(200) == Action::kNone);
  start.configuration.members[0].address = "h:1";
  CHECK(start.evaluate(200) == Action::kServe);
  start.clone_detector.set_service(ServiceLevel::kNormal);
  CHECK(start.clone_detector.is_serving());
  CHECK_FALSE(start.clone_detector.can_vote());
}

TEST_CASE("clone detector: a start waits a limited time for its clock to pass the HLC bound (D2)") {
  Start start;
  start.clone_detector.record_acceptance(2, 101);
  start.clone_detector.record_acceptance(3, 101);
  CHECK(start.evaluate(102, kHlcBoundMs - 1) == Action::kNone);
  CHECK_FALSE(start.clone_detector.has_majority());
  CHECK(start.evaluate(102, kHlcBoundMs) == Action::kServe);
  Start set_back;
  set_back.configuration.members.resize(1);
  CHECK(set_back.evaluate(5099, 1) == Action::kNone);
  CHECK(set_back.evaluate(5100, 1) == Action::kServe);
}

TEST_CASE("clone detector: requests are rejected once a start has waited too long") {
  Start start;
  const auto evaluate = [&](uint64_t now_us) {
    start.clone_detector.record_response(2, now_us);
    return start.evaluate(now_us);
  };
  CHECK(evaluate(2'000'099) == Action::kNone);
  CHECK(evaluate(2'000'100) == Action::kRejectRequests);
  start.clone_detector.set_service(ServiceLevel::kUnconfirmed);
  CHECK(evaluate(2'000'101) == Action::kNone);
  start.receive_report(2, kConflictingReport, 2'000'102);
  CHECK(start.evaluate(2'000'102) == Action::kMarkClone);
}

}  // namespace vordb::cluster::clone_detector_test
