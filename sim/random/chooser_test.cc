// Tests of the Chooser: independence of streams, replay of scripts, and copying.
#include "sim/random/chooser.h"

#include <doctest/doctest.h>

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace vordb::sim::chooser_test {
namespace {

constexpr Stream kOne{StreamKind::kClient, 3};
constexpr Stream kOther{StreamKind::kDisk, 0};

std::vector<uint64_t> draws(Chooser& chooser, Stream stream, int count) {
  std::vector<uint64_t> found;
  found.reserve(size_t(count));
  for (int i = 0; i < count; ++i)
    found.push_back(chooser.draw(stream, Decision::kThinkTime, 1'000'000'000));
  return found;
}

class RecordingSink : public DecisionSink {
 public:
  void on_draw(const Draw& drawn) override { all.push_back(drawn); }

  std::shared_ptr<Script> script(bool complete = true) const {
    auto script = std::make_shared<Script>();
    for (const Draw& drawn : all) script->streams[drawn.stream].push_back(drawn);
    script->is_complete = complete;
    return script;
  }

  std::vector<Draw> all;
};

TEST_CASE("chooser: draws from one stream do not affect another") {
  Chooser alone(7), mixed(7);
  const std::vector<uint64_t> expected = draws(alone, kOne, 100);
  std::vector<uint64_t> found;
  for (int i = 0; i < 100; ++i) {
    draws(mixed, kOther, i % 5);
    mixed.stream(StreamKind::kLink, uint32_t(i)).chance(Decision::kLose, 500'000);
    mixed.bits();
    found.push_back(draws(mixed, kOne, 1)[0]);
  }
  CHECK(found == expected);
}

TEST_CASE("chooser: each kind, index and seed gives a different sequence") {
  std::set<uint64_t> first;
  size_t streams = 0;
  for (const uint64_t seed : {0, 1, 2}) {
    Chooser chooser(seed);
    for (size_t kind = 0; kind < kStreamKinds; ++kind) {
      for (const uint32_t index : {0, 1, 2, 1000}) {
        // Unnamed stream i equals stream 0 of seed + i. Harnesses use only index 0.
        if (StreamKind(kind) == StreamKind::kUnnamed && index > 0) continue;
        first.insert(chooser.draw({StreamKind(kind), index}, Decision::kNodeRandom, 0));
        ++streams;
      }
    }
  }
  CHECK(first.size() == streams);
}

TEST_CASE("chooser: draws from a stream are uniform") {
  Chooser chooser(1);
  const ChoiceStream choices = chooser.stream(StreamKind::kRequests, 2);
  std::vector<int> counts(10, 0);
  int happened = 0;
  for (int i = 0; i < 100'000; ++i) {
    ++counts[size_t(choices.below(Decision::kKey, 10))];
    happened += choices.chance(Decision::kIsKeyHot, 300'000);
    const uint64_t between = choices.between(Decision::kAmount, 5, 7);
    CHECK((between >= 5 && between <= 7));
  }
  for (const int count : counts) CHECK((count > 9'500 && count < 10'500));
  CHECK((happened > 29'000 && happened < 31'000));
  CHECK(chooser.draws() == 300'000);
}

TEST_CASE("chooser: stream kinds and decisions have unique names that parse back") {
  std::set<std::string> names;
  for (size_t kind = 0; kind < kStreamKinds; ++kind) {
    names.insert(to_string(StreamKind(kind)));
    CHECK(parse_stream_kind_name(to_string(StreamKind(kind))) == StreamKind(kind));
  }
  CHECK(names.size() == kStreamKinds);
  names.clear();
  for (size_t decision = 0; decision < kDecisions; ++decision) {
    names.insert(to_string(Decision(decision)));
    CHECK(parse_decision_name(to_string(Decision(decision))) == Decision(decision));
  }
  CHECK(names.size() == kDecisions);
  CHECK(std::string(to_string(Decision::kAdminResponseDelay)) == "operator_delay");
  CHECK_FALSE(parse_stream_kind_name("luck").has_value());
  CHECK_FALSE(parse_decision_name("").has_value());
}

TEST_CASE("chooser: a sink receives every draw in order, with its event") {
  RecordingSink recording;
  Chooser chooser(5);
  chooser.record_to(&recording);
  chooser.set_event(8);
  const uint64_t key = chooser.draw(kOne, Decision::kKey, 10);
  chooser.set_event(9);
  const bool lost = chooser.draw_chance(kOther, Decision::kLose, 500'000);
  CHECK(chooser.draw_yes(kOne, Decision::kSendRequest));
  CHECK(recording.all == std::vector<Draw>{{0, 8, kOne, Decision::kKey, 10, key},
                                           {1, 9, kOther, Decision::kLose, 2, lost},
                                           {2, 9, kOne, Decision::kSendRequest, 2, 1}});
}

TEST_CASE("chooser: a script overrides the seed, and the generator takes over at its end") {
  RecordingSink recording;
  Chooser first(5);
  first.record_to(&recording);
  const std::vector<uint64_t> one = draws(first, kOne, 20);
  const std::vector<uint64_t> other = draws(first, kOther, 20);
  Chooser second(6);
  second.replay_script(recording.script());
  CHECK(second.unused_decisions() == 40);
  CHECK(draws(second, kOther, 20) == other);
  CHECK(draws(second, kOne, 19) == std::vector(one.begin(), one.end() - 1));
  CHECK(second.unused_decisions() == 1);
  CHECK_FALSE(second.divergence().has_value());
  draws(second, kOne, 2);
  REQUIRE(second.divergence().has_value());
  CHECK(second.divergence()->actual.number == 40);
  CHECK_FALSE(second.divergence()->recorded.has_value());

  // Drawing past the end of an incomplete script is not a divergence.
  Chooser third(5);
  third.replay_script(recording.script(false));
  draws(third, kOne, 20);
  CHECK(draws(third, kOne, 10) == draws(first, kOne, 10));
  CHECK_FALSE(third.divergence().has_value());
}

TEST_CASE("chooser: a draw that does not match the script is reported, and the run continues") {
  RecordingSink recording;
  Chooser first(5);
  first.record_to(&recording);
  draws(first, kOne, 3);
  const std::vector<uint64_t> other = draws(first, kOther, 3);
  for (const bool bound : {false, true}) {
    CAPTURE(bound);
    Chooser second(6), plain(6);
    second.replay_script(recording.script());
    draws(second, kOne, 1);
    draws(plain, kOne, 1);
    second.set_event(77);
    const Decision decision = bound ? Decision::kThinkTime : Decision::kKey;
    CHECK(second.draw(kOne, decision, 10) == plain.draw(kOne, decision, 10));
    REQUIRE(second.divergence().has_value());
    CHECK(second.divergence()->actual.event == 77);
    CHECK(second.divergence()->actual.decision == decision);
    CHECK(second.divergence()->recorded == recording.all[1]);
    // The diverged stream now uses its generator; the other one still follows the script.
    CHECK(draws(second, kOne, 5) == draws(plain, kOne, 5));
    CHECK(draws(second, kOther, 3) == other);
    CHECK(text_of(*second.divergence()) ==
          std::string("decision 1 (client 3, event 77): the recording has think_time in [0, "
                      "1000000000), but the run drew ") +
              to_string(decision) + " in [0, 10)");
  }
}

TEST_CASE("chooser: a loose script resynchronizes, and decisions that it lacks get defaults") {
  auto script = std::make_shared<Script>();
  script->is_complete = false;
  script->is_approximate = true;
  script->streams[kOne] = {
      {0, 0, kOne, Decision::kSwitchNode, 2, 1}, {1, 0, kOne, Decision::kThinkTime, 100, 71},
      {2, 0, kOne, Decision::kSwitchNode, 2, 1}, {3, 0, kOne, Decision::kThinkTime, 100, 72},
      {4, 0, kOne, Decision::kNode, 7, 5},       {5, 0, kOne, Decision::kResend, 2, 1}};
  Chooser chooser(5), plain(5);
  chooser.replay_script(script);
  // Decisions before the match are skipped.
  CHECK(chooser.draw(kOne, Decision::kThinkTime, 100) == 71);
  // A draw without a match skips nothing. Its value is no, or comes from the generator.
  CHECK_FALSE(chooser.draw_chance(kOne, Decision::kDisconnect, 1'000'000));
  CHECK_FALSE(chooser.draw_yes(kOne, Decision::kSendRequest));
  plain.draw(kOne, Decision::kThinkTime, 100);
  plain.draw_chance(kOne, Decision::kDisconnect, 1'000'000);
  CHECK(chooser.draw(kOne, Decision::kRetryWait, 1000) ==
        plain.draw(kOne, Decision::kRetryWait, 1000));
  CHECK(chooser.draw_chance(kOne, Decision::kSwitchNode, 0));
  CHECK(chooser.draw(kOne, Decision::kThinkTime, 100) == 72);
  // With a smaller bound, the scripted value is reduced modulo the bound.
  CHECK(chooser.draw(kOne, Decision::kNode, 3) == 2);
  CHECK_FALSE(chooser.draw_chance(kOne, Decision::kSwitchNode, 1'000'000));
  // Each scripted decision is used once.
  CHECK(chooser.draw_chance(kOne, Decision::kResend, 0));
  CHECK_FALSE(chooser.draw_chance(kOne, Decision::kResend, 0));
  // A stream that is not in the script.
  CHECK_FALSE(chooser.draw_yes(kOther, Decision::kInjectFault));
  CHECK_FALSE(chooser.divergence().has_value());
}

TEST_CASE("chooser: a loose script matches message faults by time") {
  const Stream link{StreamKind::kLink, 4};
  auto script = std::make_shared<Script>();
  script->is_approximate = true;
  script->streams[link] = {{0, 0, link, Decision::kResetConnection, 2, 0, 10'000},
                           {1, 0, link, Decision::kDelay, 261, 200, 10'000},
                           {2, 0, link, Decision::kResetConnection, 2, 1, 20'000},
                           {3, 0, link, Decision::kResetConnection, 2, 0, 30'000},
                           {4, 0, link, Decision::kDelay, 261, 50, 30'000}};
  struct Message {
    bool broken;
    uint64_t delay;
  };
  const auto send = [&link](Chooser& chooser, uint64_t time_us) {
    chooser.set_event(0, time_us);
    if (chooser.draw_chance(link, Decision::kResetConnection, 500'000)) return Message{true, 0};
    return Message{false, chooser.draw(link, Decision::kDelay, 261)};
  };
  Chooser first(5);
  first.replay_script(script);
  CHECK(send(first, 10'000).delay == 200);
  // An additional message gets the minimum delay and consumes no scripted decisions.
  const Message added = send(first, 15'000);
  CHECK_FALSE(added.broken);
  CHECK(added.delay == 0);
  // The message that caused the reset is no longer sent, so the next one causes it.
  CHECK(send(first, 25'000).broken);
  const Message last = send(first, 30'000);
  CHECK_FALSE(last.broken);
  CHECK(last.delay == 50);

  // Small shifts in time still match.
  Chooser second(5);
  second.replay_script(script);
  CHECK(send(second, 19'500).broken);
  CHECK(send(second, 30'050).delay == 50);
  // A targeted crash moves to the next crash point of its kind.
  const Stream moment{StreamKind::kCrashPoint, 2};
  script->streams[moment] = {{0, 0, moment, Decision::kInjectTargetedCrash, 2, 1, 30'000}};
  Chooser targeting(5);
  targeting.replay_script(script);
  for (const auto& [time_us, injects] :
       {std::pair(20'000, false), {45'000, true}, {45'000, false}}) {
    targeting.set_event(0, uint64_t(time_us));
    CHECK(targeting.draw_chance(moment, Decision::kInjectTargetedCrash, 500'000) == injects);
  }
  // The script and the generator never produce the same 64-bit identifier.
  Script names;
  Chooser source(5);
  names.is_approximate = true;
  const Stream random{StreamKind::kRandom, 0};
  const uint64_t name = source.draw(random, Decision::kNodeRandom, 0);
  names.streams[random] = {{0, 0, random, Decision::kNodeRandom, 0, name, 40'000}};
  Chooser third(5);
  third.replay_script(std::make_shared<Script>(names));
  third.set_event(0, 35'000);
  CHECK(third.draw(random, Decision::kNodeRandom, 0) != name);
  third.set_event(0, 40'000);
  CHECK(third.draw(random, Decision::kNodeRandom, 0) == name);
}

TEST_CASE("chooser: a copy continues like the original unless it is reseeded") {
  RecordingSink recording;
  Chooser source(5);
  source.record_to(&recording);
  draws(source, kOne, 20);
  for (const bool scripted : {false, true}) {
    Chooser original(9);
    if (scripted) original.replay_script(recording.script());
    draws(original, kOne, 5);
    Chooser copy = original;
    Chooser other = original;
    other.reseed(10);
    const std::vector<uint64_t> expected = draws(original, kOne, 30);
    CHECK(draws(copy, kOne, 30) == expected);
    CHECK(draws(other, kOne, 30) != expected);
    CHECK(copy.draws() == original.draws());
    CHECK(other.draws() == original.draws());
  }
}

}  // namespace
}  // namespace vordb::sim::chooser_test
