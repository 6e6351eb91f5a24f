#include "core/cluster/recognition.h"

#include <doctest/doctest.h>

namespace vordb::cluster::recognition_test {

using Step = Recognition::Step;
using Verdict = Recognition::Verdict;

const Patience kLimits{.heartbeat_us = 10, .silence_us = 50, .patience_us = 90};
const DiskLife kLife{.now = {22, 4, 91}, .served = {11, 3, 90}};
constexpr uint64_t kGivenMs = 1000;
const Recognition::Word kKnowsMore{.taken = 33, .served = {33, 4, 95}, .served_at = "h:1"};

struct Members {
  explicit Members(NodeNumber count, const DiskLife& life = kLife)
      : recognition(life, Service::kHeld, kGivenMs) {
    for (NodeNumber node = 1; node <= count; ++node) {
      Member member;
      member.node = node;
      member.admitted = node;
      member.status = MemberStatus::kUp;
      configuration.members.push_back(member);
    }
    recognition.stood_still(100, kLimits);
  }
  Verdict at(uint64_t now_us, bool serves = false) {
    recognition.change(serves ? Service::kFull : Service::kHeld);
    return recognition.verdict(configuration, 1, now_us, kLimits);
  }
  void say(NodeNumber node, Recognition::Word word, uint64_t now_us) {
    word.said_us = now_us;
    recognition.told(node, word);
  }

  Configuration configuration;
  Recognition recognition;
};

TEST_CASE("clone detector: a start serves as soon as all other members accept it") {
  Members of(3);
  CHECK(of.at(101) == Verdict::kWaits);
  of.recognition.follows(2, 101);
  CHECK(of.at(102) == Verdict::kWaits);
  of.recognition.follows(3, 102);
  CHECK(of.at(103) == Verdict::kServes);
}

TEST_CASE("clone detector: silent members are awaited until a timeout, then a majority decides") {
  Members of(5);
  CHECK(of.at(189) == Verdict::kWaits);
  CHECK(of.at(190) == Verdict::kServesData);
  of.recognition.follows(2, 180);
  CHECK(of.at(190) == Verdict::kServesData);
  of.recognition.follows(3, 180);
  CHECK(of.at(190) == Verdict::kServes);
  of.recognition.record_response(4, 150);  // reachable, but accepts another start
  CHECK(of.at(190) == Verdict::kWaits);
}

TEST_CASE("clone detector: an acceptance expires, and a pause invalidates it") {
  Members of(2);
  of.recognition.follows(2, 110);
  CHECK(of.at(159) == Verdict::kServes);
  CHECK(of.at(160) == Verdict::kWaits);
  of.recognition.follows(2, 160);
  CHECK_FALSE(of.recognition.stood_still(125, kLimits));
  CHECK(of.at(161) == Verdict::kServes);
  CHECK(of.recognition.stood_still(162, kLimits));
  CHECK(of.at(163) == Verdict::kWaits);
}

TEST_CASE(
    "clone detector: one conflict marks a waiting start as a clone, a majority a serving one") {
  Members of(3);
  of.say(2, kKnowsMore, 110);
  CHECK(of.at(111) == Verdict::kIsCopy);
  CHECK(of.at(111, true) != Verdict::kIsCopy);
  REQUIRE(of.recognition.denial(111, kLimits));
  CHECK(of.recognition.denial(111, kLimits)->served_at == "h:1");
  of.say(3, kKnowsMore, 111);
  CHECK(of.at(112, true) == Verdict::kIsCopy);
  CHECK(of.at(300, true) != Verdict::kIsCopy);  // the reports have expired
}

TEST_CASE("clone detector: a clone at the address of a vanished start is a restored backup") {
  Members of(3);
  CHECK_FALSE(of.recognition.is_in_place("h:1", 110, kLimits));
  of.say(2, kKnowsMore, 110);
  CHECK_FALSE(of.recognition.is_in_place("h:1", 110, kLimits));
  CHECK_FALSE(of.recognition.is_in_place("h:1", 199, kLimits));
  CHECK(of.recognition.is_in_place("h:1", 200, kLimits));
  CHECK_FALSE(of.recognition.is_in_place("elsewhere:1", 200, kLimits));
  CHECK_FALSE(of.recognition.is_in_place("h:1", 201, kLimits));
}

// Found by seed 130 of membership-churn: one member was down while this node returned to its
// earlier address.
TEST_CASE("clone detector: the latest reported start determines the address of a restored backup") {
  Members of(3, {.now = {9, 2, 50}, .served = {8, 1, 40}});
  of.say(2, kKnowsMore, 105);
  of.say(3, {.taken = 30, .served = {30, 3, 94}, .served_at = "before:1"}, 105);
  CHECK_FALSE(of.recognition.is_in_place("h:1", 110, kLimits));
  CHECK(of.recognition.is_in_place("h:1", 200, kLimits));
  CHECK_FALSE(of.recognition.is_in_place("before:1", 200, kLimits));
  CHECK(of.recognition.denial(110, kLimits)->served_at == "h:1");
}

struct Start : Members {
  Start() : Members(3) {}
  Step judge(uint64_t now_us, uint64_t wall_ms = kGivenMs) {
    return recognition.judge(configuration, 1, "h:1", {now_us, wall_ms, 100, 5, kLimits});
  }
};

TEST_CASE("clone detector: a start serves and votes once the other members accept it") {
  Start start;
  CHECK(start.judge(101) == Step::kNone);
  CHECK(start.recognition.awaited() == std::vector<NodeNumber>{2, 3});
  start.recognition.follows(2, 101);
  start.recognition.follows(3, 101);
  CHECK(start.judge(102) == Step::kServes);
  CHECK_FALSE(start.recognition.votes());
  start.recognition.change(Service::kFull);
  CHECK(start.recognition.votes());
  CHECK(start.judge(103) == Step::kNone);
}

TEST_CASE("clone detector: an isolated start serves only at its known address and does not vote") {
  Start start;
  CHECK(start.judge(200) == Step::kNone);
  start.configuration.members[0].address = "h:1";
  CHECK(start.judge(200) == Step::kServes);
  start.recognition.change(Service::kFull);
  CHECK(start.recognition.serves());
  CHECK_FALSE(start.recognition.votes());
}

TEST_CASE("clone detector: a start waits a limited time for its clock to pass the HLC bound (D2)") {
  Start start;
  start.recognition.follows(2, 101);
  start.recognition.follows(3, 101);
  CHECK(start.judge(102, kGivenMs - 1) == Step::kNone);
  CHECK_FALSE(start.recognition.is_accepted());
  CHECK(start.judge(102, kGivenMs) == Step::kServes);
  Start set_back;
  set_back.configuration.members.resize(1);
  CHECK(set_back.judge(5099, 1) == Step::kNone);
  CHECK(set_back.judge(5100, 1) == Step::kServes);
}

TEST_CASE("clone detector: requests are rejected once a start has waited too long") {
  Start start;
  const auto judge = [&](uint64_t now_us) {
    start.recognition.record_response(2, now_us);
    return start.judge(now_us);
  };
  CHECK(judge(2'000'099) == Step::kNone);
  CHECK(judge(2'000'100) == Step::kRefusesRequests);
  start.recognition.change(Service::kWaiting);
  CHECK(judge(2'000'101) == Step::kNone);
  start.say(2, kKnowsMore, 2'000'102);
  CHECK(start.judge(2'000'102) == Step::kIsCopy);
}

}  // namespace vordb::cluster::recognition_test
