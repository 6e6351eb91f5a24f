// Tests of the shrinker on scenarios that are configured to fail.
#include "sim/replay/shrink.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "sim/replay/recorded_run_test.h"
#include "sim/replay/shrink_edit.h"
#include "sim/scenario/scenario_file_test.h"

namespace vordb::sim::shrink_test {
namespace {

using Overrides = std::vector<std::pair<std::string, std::string>>;

CandidateRun recorded(const Scenario& scenario, uint64_t seed) {
  const Recording recording = run_and_record(scenario, seed).recording;
  CandidateRun attempt = run_candidate({scenario, seed, recording.script}, UINT64_MAX);
  CHECK(attempt.recording.end == recording.end);
  CHECK(attempt.recording.marks == recording.marks);
  CHECK(attempt.recording.end->draws == recording.end->draws);
  return attempt;
}

bool violates(const RunResult& result, Property property) {
  return !result.findings.has_no_violations() &&
         result.findings.violations()[0].property == property;
}

// Returns the first run that violates `property` with at least `min_faults` faults, and with a
// number of events in the given range.
CandidateRun failing(const Scenario& scenario, Property property, uint64_t min_faults = 0,
                     uint64_t min_events = 0, uint64_t max_events = UINT64_MAX) {
  for (uint64_t seed = 1; seed < 200; ++seed) {
    CandidateRun attempt = run_candidate({scenario, seed, nullptr}, max_events);
    if (violates(attempt.result, property) && measure_size(attempt).faults >= min_faults &&
        measure_size(attempt).events >= min_events)
      return recorded(scenario, seed);
  }
  FAIL("no seed fails");
  return {};
}

ShrinkOptions options_for(Property property) {
  ShrinkOptions options;
  options.has_failure = [property](const RunResult& result) { return violates(result, property); };
  options.has_time = [] { return true; };
  return options;
}

// Checks that the recording of `attempt` replays exactly and violates `property`.
void check_replay(const CandidateRun& attempt, Property property) {
  const auto recording = read_recording(write_recording(attempt.recording));
  REQUIRE_MESSAGE(recording.ok(), recording.status().ToString());
  const auto scenario = parse_scenario(recording->run.scenario);
  REQUIRE_MESSAGE(scenario.ok(), scenario.status().ToString());
  Replay replay(*recording, *scenario);
  while (replay.advance()) {
  }
  CHECK(violates(replay.result(), property));
  CHECK_MESSAGE(replay.verdict().text == "identical to the recording", replay.verdict().text);
}

// Minimality holds among the runs within the shrinker's event limit, which depends on its history.
void check_faults_are_minimal(Shrinker& shrinker) {
  for (const DecisionRef& fault : find_decisions(shrinker.best().script(), kFaultDecisions))
    CHECK_FALSE(shrinker.fails_without(std::span(&fault, 1)));
}

// The client timeout is shorter than a partition, so the failure needs one fault and one call. It
// is longer than the largest randomized retry delay, which a call can reach without a fault.
// Concurrent creations of buckets can take longer, so only a default bucket is used.
Scenario short_timeout_scenario() {
  return load_scenario(
      "partitions", {{"/duration_ms", "2500"},
                     {"/clients/count", "6"},
                     {"/buckets", R"([{"name": "__default_lww__", "keys": 30, "default": true}])"},
                     {"/redis/clients", "0"},
                     {"/clients/response_deadline_ms", "800"}});
}

}  // namespace

TEST_CASE("shrink: a failing run keeps a tenth of its faults and calls, and still fails" *
          doctest::test_suite("long")) {
  constexpr Property kProperty = Property::kResponseWithinDeadline;
  // Each candidate may take as long as this run, and there can be a thousand.
  const CandidateRun first = failing(short_timeout_scenario(), kProperty, 40, 25'000, 35'000);
  const ShrinkSize before = measure_size(first);
  REQUIRE(before.operations > 100);
  const ShrinkOptions options = options_for(kProperty);
  const ShrinkResult shrunk = shrink(first, options);
  const ShrinkSize after = measure_size(shrunk.attempt);
  CHECK(shrunk.is_minimal);
  CHECK(violates(shrunk.attempt.result, kProperty));
  CHECK(after.faults >= 1);
  CHECK(after.operations >= 1);
  CHECK(after.faults * 10 <= before.faults);
  CHECK(after.operations * 10 <= before.operations);
  // The bootstrap and the timers of the remaining nodes cannot be removed.
  CHECK(after.events * 5 <= before.events);
  CHECK(after.decisions * 5 <= before.decisions);
  check_replay(shrunk.attempt, kProperty);
  Shrinker second_shrinker(shrunk.attempt, options);
  check_faults_are_minimal(second_shrinker);
  MESSAGE("events ", before.events, " -> ", after.events, ", decisions ", before.decisions, " -> ",
          after.decisions, ", faults ", before.faults, " -> ", after.faults, ", calls ",
          before.operations, " -> ", after.operations, ", runs ", shrunk.runs);
}

TEST_CASE("shrink: faults are removed until each remaining one is required") {
  constexpr Property kProperty = Property::kResponseWithinDeadline;
  const CandidateRun first = failing(short_timeout_scenario(), kProperty, 20);
  const ShrinkOptions options = options_for(kProperty);
  Shrinker shrinker(first, options);
  CHECK(shrinker.remove_faults());
  CHECK(measure_size(shrinker.best()).faults >= 1);
  CHECK(measure_size(shrinker.best()).faults * 4 <= measure_size(first).faults);
  check_faults_are_minimal(shrinker);
  check_replay(shrinker.best(), kProperty);
}

TEST_CASE("shrink: an unconditional failure shrinks to no faults and no calls") {
  const Scenario scenario = load_scenario("one-node-crashes", {{"/duration_ms", "300"},
                                                               {"/settle_ms", "100"},
                                                               {"/clients/count", "3"},
                                                               {"/canary", "true"}});
  const CandidateRun first = failing(scenario, Property::kCanary);
  const ShrinkResult shrunk = shrink(first, options_for(Property::kCanary));
  const ShrinkSize after = measure_size(shrunk.attempt);
  CHECK(shrunk.is_minimal);
  CHECK(after.faults == 0);
  CHECK(after.operations == 0);
  CHECK(after.clients == 1);
  CHECK(shrunk.attempt.scenario.workload.buckets.size() == 1);
  check_replay(shrunk.attempt, Property::kCanary);
}

TEST_CASE("shrink: a smaller scenario with the same failure replaces the run") {
  constexpr Property kProperty = Property::kResponseWithinDeadline;
  // A round trip to another node exceeds this timeout.
  const CandidateRun first =
      failing(load_scenario("partitions",
                            {{"/duration_ms", "4000"}, {"/clients/response_deadline_ms", "1"}}),
              kProperty);
  Shrinker shrinker(first, options_for(kProperty));
  CHECK(shrinker.try_smaller_scenarios(true));
  const CandidateRun& best = shrinker.best();
  REQUIRE(best.recording.run.seed != first.recording.run.seed);
  CHECK(best.result.nodes < first.result.nodes);
  CHECK(best.result.events < first.result.events);
  CHECK(measure_size(best).faults == 0);
  check_replay(best, kProperty);
}

TEST_CASE("shrink: all calls on one key can be removed together") {
  const CandidateRun first = recorded(short_scenario("one-node-crashes"), 3);
  const auto calls_by_key = [](const CandidateRun& attempt) {
    std::map<uint64_t, std::vector<DecisionRef>> calls;
    for (const DecisionRef& call : find_decisions(attempt.script(), kCallDecisions))
      calls[key_id_of(attempt.script(), call)].push_back(call);
    return calls;
  };
  const auto before = calls_by_key(first);
  REQUIRE(before.size() > 2);
  const auto& [key_id, removed] = *before.begin();
  REQUIRE(removed.size() < measure_size(first).operations);
  const auto script = without_calls(first.script(), removed);
  const CandidateRun fewer = run_candidate({first.scenario, 3, script}, UINT64_MAX);
  CHECK(measure_size(fewer).operations > 0);
  CHECK_FALSE(calls_by_key(fewer).contains(key_id));
}

TEST_CASE("shrink: returns a valid, non-minimal result when time runs out" *
          doctest::test_suite("long")) {
  const CandidateRun first = failing(short_timeout_scenario(), Property::kResponseWithinDeadline);
  ShrinkOptions options = options_for(Property::kResponseWithinDeadline);
  uint64_t max_runs = 0;
  uint64_t runs = 0;
  options.progress = [&](const char*, const ShrinkSize&, uint64_t so_far) { runs = so_far; };
  options.has_time = [&] { return runs < max_runs; };
  uint64_t calls = measure_size(first).operations;
  for (max_runs = 0; max_runs < 20; max_runs += 6) {
    runs = 0;
    const ShrinkResult shrunk = shrink(first, options);
    CHECK_FALSE(shrunk.is_minimal);
    CHECK(shrunk.runs == max_runs);
    CHECK(measure_size(shrunk.attempt).operations <= calls);
    calls = measure_size(shrunk.attempt).operations;
    check_replay(shrunk.attempt, Property::kResponseWithinDeadline);
  }
}

TEST_CASE("shrink: removing calls preserves the start times of the others") {
  const Scenario scenario = load_scenario("one-node-crashes", {{"/duration_ms", "500"},
                                                               {"/settle_ms", "0"},
                                                               {"/clients/count", "2"},
                                                               {"/faults/swarm", "false"}});
  Overrides none;
  for (int kind = 0; kind < kFaultKinds; ++kind)
    none.emplace_back(std::string("/faults/") + to_string(FaultKind(kind)) + "_every_ms", "0");
  none.erase(none.begin() + int(FaultKind::kTargetedCrash));
  none.emplace_back("/faults/targeted_crash_per_million", "0");
  const auto fault_free = parse_scenario(scenario.text, none);
  REQUIRE_MESSAGE(fault_free.ok(), fault_free.status().ToString());
  const CandidateRun first = recorded(*fault_free, 3);
  const Stream stream{StreamKind::kRequests, 1};
  const auto call_times = [&stream](const CandidateRun& attempt) {
    std::vector<std::pair<uint64_t, DecisionRef>> calls_made;
    const std::vector<Draw>& drawn = attempt.script().streams.at(stream);
    for (size_t pos = 0; pos < drawn.size(); ++pos) {
      if (drawn[pos].decision == Decision::kSendRequest && drawn[pos].value == 1)
        calls_made.push_back({drawn[pos].time_us, {stream, pos}});
    }
    return calls_made;
  };
  std::vector<DecisionRef> calls;
  std::vector<uint64_t> kept_at_us;
  size_t nth = 0;
  for (const auto& [at_us, ref] : call_times(first)) {
    // Keep every third call. The removed calls leave enough of a gap for any response time.
    if (++nth % 3 == 0) {
      kept_at_us.push_back(at_us);
    } else {
      calls.push_back(ref);
    }
  }
  REQUIRE(kept_at_us.size() > 5);
  const auto script = without_calls(first.script(), calls);
  const CandidateRun fewer = run_candidate({first.scenario, 3, script}, UINT64_MAX);
  CHECK(measure_size(fewer).operations < measure_size(first).operations);
  std::vector<uint64_t> at_us;
  for (const auto& calls_made : call_times(fewer)) at_us.push_back(calls_made.first);
  REQUIRE(at_us.size() == kept_at_us.size());
  for (size_t i = 0; i < at_us.size(); ++i) CHECK(at_us[i] == kept_at_us[i]);
}

TEST_CASE("shrink: removing a time interval keeps the decisions in time order") {
  const CandidateRun first = recorded(
      load_scenario("one-node-crashes", {{"/duration_ms", "200"}, {"/settle_ms", "0"}}), 3);
  const auto script = without_time(first.script(), 50'000, 120'000);
  size_t within = 0;
  for (const auto& [stream, drawn] : first.script().streams) {
    const std::vector<Draw>& moved = script->streams.at(stream);
    REQUIRE(moved.size() == drawn.size());
    for (size_t pos = 0; pos < drawn.size(); ++pos) {
      within += drawn[pos].time_us > 50'000 && drawn[pos].time_us < 120'000 ? 1 : 0;
      if (pos > 0) CHECK(moved[pos - 1].time_us <= moved[pos].time_us);
    }
  }
  CHECK(within > 0);
}

}  // namespace vordb::sim::shrink_test
