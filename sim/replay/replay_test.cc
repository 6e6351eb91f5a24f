// Tests that replays are identical to their recordings, and that divergences are located.
#include "sim/replay/replay.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "sim/replay/seed_test.h"
#include "sim/scenario/scenario_file_test.h"

namespace vordb::sim::replay_test {
namespace {

struct Recorded {
  Scenario scenario;
  RunResult result;
  std::string bytes;
  std::vector<size_t> ends;  // byte offset after each frame

  Recording recording() const {
    auto recording = read_recording(bytes);
    REQUIRE_MESSAGE(recording.ok(), recording.status().ToString());
    return *std::move(recording);
  }
};

Recorded recorded(const std::string& name, uint64_t seed) {
  Recorded run{short_scenario(name), {}, "", {}};
  run.result = record_run(run.scenario, seed, nullptr, [&run](std::string_view frame) {
    run.bytes += frame;
    run.ends.push_back(run.bytes.size());
  });
  return run;
}

struct Replayed {
  RunResult result;
  Replay::Verdict verdict;
  std::optional<Divergence> divergence;
  std::string bytes;  // the recording of the replay itself
};

Replayed replayed(const Recording& recording) {
  const auto scenario = parse_scenario(recording.run.scenario);
  REQUIRE_MESSAGE(scenario.ok(), scenario.status().ToString());
  Replayed run;
  RecordingWriter writer(recording.run, [&run](std::string_view frame) { run.bytes += frame; });
  Replay replay(recording, *scenario, &writer);
  while (replay.advance()) {
  }
  run.result = replay.result();
  run.verdict = replay.verdict();
  run.divergence = replay.world().decisions().divergence();
  writer.flush();
  return run;
}

// Returns the `nth` decision of this kind, counted from 0 in the order in which they were made.
Draw& find(Recording& recording, Decision decision, size_t nth) {
  std::vector<Draw*> found;
  for (auto& [stream, drawn] : recording.script->streams) {
    for (Draw& draw : drawn) {
      if (draw.decision == decision) found.push_back(&draw);
    }
  }
  REQUIRE(found.size() > nth);
  std::sort(found.begin(), found.end(),
            [](const Draw* draw, const Draw* other) { return draw->number < other->number; });
  return *found[nth];
}

void check_replay(const std::string& name, uint64_t seed) {
  CAPTURE(name);
  CAPTURE(seed);
  const Recorded run = recorded(name, seed);
  World plain(run.scenario, seed);
  const RunResult expected = plain.run();
  CHECK(run.result.hash == expected.hash);
  Recording recording = run.recording();
  REQUIRE(recording.end.has_value());
  CHECK(*recording.end ==
        RecordedEnd{expected.events, expected.random_draws, expected.hash, expected.outcome});
  CHECK(recording.marks.size() == expected.events / kMarkInterval);
  CHECK(parse_scenario(recording.run.scenario)->text == run.scenario.text);

  const Replayed again = replayed(recording);
  CHECK(again.result.hash == expected.hash);
  CHECK(again.verdict.is_match);
  CHECK_MESSAGE(again.verdict.text == "identical to the recording", again.verdict.text);
  // All randomness comes from the recording, so changing the seed has no effect.
  ++recording.run.seed;
  CHECK(replayed(recording).result.hash == expected.hash);
}

}  // namespace

TEST_CASE("replay: reproduces the recorded run") {
  for (const char* name :
       {"one-node-crashes", "everything", "membership-churn", "partitions", "bootstrap"}) {
    for (const uint64_t seed : {1, 2}) check_replay(name, seed);
  }
}

TEST_CASE("replay: reproduces the recorded run for several seeds" * doctest::test_suite("long")) {
  const uint64_t first = first_test_seed();
  for (uint64_t seed = first; seed < first + 3; ++seed) {
    check_replay("one-node-crashes", seed);
    check_replay("everything", seed);
  }
}

TEST_CASE("replay: an incomplete recording is replayed and then continued from its seed") {
  const Recorded run = recorded("everything", 3);
  REQUIRE(run.ends.size() > 3);
  for (size_t frames = 0; frames + 1 < run.ends.size(); ++frames) {
    const auto recording = read_recording(std::string_view(run.bytes).substr(0, run.ends[frames]));
    REQUIRE_MESSAGE(recording.ok(), recording.status().ToString());
    const Replayed again = replayed(*recording);
    CHECK(again.result.hash == run.result.hash);
    CHECK(again.verdict.is_match);
    CHECK(again.verdict.text.contains("its run was interrupted"));
  }
}

TEST_CASE("replay: a diverging decision is reported with its number and event") {
  const Recorded run = recorded("one-node-crashes", 5);
  const std::pair<Decision, size_t> cases[] = {{Decision::kKey, 30},
                                               {Decision::kWriteTime, 50},
                                               {Decision::kNodeRandom, 0},
                                               {Decision::kThinkTime, 200}};
  for (const auto& one : cases) {
    const std::string name = to_string(one.first);
    CAPTURE(name);
    Recording recording = run.recording();
    // Simulate a code change that alters the bound of a decision.
    Draw& changed = find(recording, one.first, one.second);
    const Draw original = changed;
    changed.bound = original.bound + 1;
    const Replayed again = replayed(recording);
    CHECK_FALSE(again.verdict.is_match);
    REQUIRE(again.divergence.has_value());
    CHECK(again.divergence->actual.event == original.event);
    CHECK(again.divergence->actual.number == original.number);
    CHECK(again.divergence->actual.stream == original.stream);
    CHECK(again.divergence->actual.bound == original.bound);
    CHECK(again.divergence->recorded == changed);
    const std::string location = "diverges from the recording at decision " +
                                 std::to_string(original.number) + " (" + text_of(original.stream) +
                                 ", event " + std::to_string(original.event) + ")";
    CHECK_MESSAGE(again.verdict.text.find(location) == 0, again.verdict.text);
  }
}

TEST_CASE("replay: a trace mismatch with equal decisions is reported with its event range") {
  const Recorded run = recorded("one-node-crashes", 6);
  Recording recording = run.recording();
  REQUIRE(recording.marks.size() > 4);
  recording.marks[3].hash.low ^= 1;
  const Replayed again = replayed(recording);
  CHECK_FALSE(again.verdict.is_match);
  CHECK(again.verdict.text ==
        "all decisions match, but the trace first differs between events 3000 and 4000");
  recording.marks.clear();
  recording.end->hash.low ^= 1;
  CHECK(replayed(recording).verdict.text.contains("the run ends differently"));
}

TEST_CASE("replay: an edited recording replays deterministically") {
  for (const char* name : {"one-node-crashes", "everything"}) {
    CAPTURE(name);
    const Recorded run = recorded(name, 7);
    Recording recording = run.recording();
    Draw& changed = find(recording, Decision::kThinkTime, 100);
    changed.value = (changed.value + changed.bound / 2) % changed.bound;
    const uint64_t event = changed.event;
    const auto edited = read_recording(write_recording(recording));
    REQUIRE_MESSAGE(edited.ok(), edited.status().ToString());
    const Replayed first = replayed(*edited);
    const Replayed second = replayed(*edited);
    CHECK(first.result.hash != run.result.hash);
    CHECK(first.result.hash == second.result.hash);
    CHECK(first.verdict.text == second.verdict.text);
    CHECK_FALSE(first.verdict.is_match);
    if (first.divergence) CHECK(first.divergence->actual.event >= event);
    // The replay is a valid run, and its own recording reproduces it.
    const auto own = read_recording(first.bytes);
    REQUIRE_MESSAGE(own.ok(), own.status().ToString());
    CHECK(replayed(*own).result.hash == first.result.hash);
  }
}

// Checks that the streams of `kinds` are unchanged, except for the stream of `removed`.
void check_other_streams(const Recording& recording, const Replayed& changed, const Draw& removed,
                         const std::vector<StreamKind>& kinds) {
  const auto own = read_recording(changed.bytes);
  REQUIRE(own.ok());
  uint64_t compared = 0;
  for (const auto& [stream, drawn] : own->script->streams) {
    if (stream == removed.stream) continue;
    if (!std::ranges::contains(kinds, stream.kind)) continue;
    const auto before = recording.script->streams.find(stream);
    REQUIRE(before != recording.script->streams.end());
    for (size_t i = 0; i < drawn.size() && i < before->second.size(); ++i) {
      CHECK(drawn[i].decision == before->second[i].decision);
      CHECK(drawn[i].value == before->second[i].value);
      ++compared;
    }
  }
  CHECK(compared > 20);
}

TEST_CASE("replay: removing a call or fault does not change the decisions of other streams") {
  for (const char* name : {"one-node-crashes", "everything"}) {
    CAPTURE(name);
    const Recorded run = recorded(name, 8);
    Recording recording = run.recording();
    Draw& call = find(recording, Decision::kSendRequest, 20);
    call.value = 0;
    const Replayed without_call = replayed(recording);
    CHECK(without_call.result.hash != run.result.hash);
    check_other_streams(run.recording(), without_call, call,
                        {StreamKind::kRequests, StreamKind::kFault});

    recording = run.recording();
    Draw& fault = find(recording, Decision::kInjectFault, 0);
    fault.value = 0;
    const Replayed without_fault = replayed(recording);
    CHECK(without_fault.result.hash != run.result.hash);
    check_other_streams(run.recording(), without_fault, fault,
                        {StreamKind::kRequests, StreamKind::kFault});
  }
}

}  // namespace vordb::sim::replay_test
