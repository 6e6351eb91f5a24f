// Scripted scenarios: the examples, each kind of expectation, and the rejection of bad timelines.
#include <doctest/doctest.h>

#include "absl/strings/str_cat.h"
#include "sim/replay/fresh_seed_test.h"
#include "sim/scenario/scenario_file_test.h"
#include "sim/world/world.h"

namespace vordb::sim::scripted_step_runner_test {
namespace {

// `steps` use the buckets r (registers), s (sets) and c (counters).
absl::StatusOr<Scenario> parse_steps(const std::string& steps) {
  return parse_scenario(absl::StrCat(
      R"({"name": "x", "nodes": {"count": 3}, "buckets": [{"name": "r"},
          {"name": "s", "type": "orswot"}, {"name": "c", "type": "pn_counter"}], "timeline": [)",
      steps, "]}"));
}

std::string request(int at_ms, const char* operation, const char* node, const char* bucket,
                    const std::string& more = "") {
  return absl::StrCat(R"({"at_ms": )", at_ms, R"(, "do": ")", operation, R"(", "node": ")", node,
                      R"(", "key": "k", "bucket": ")", bucket, "\"", more.empty() ? "" : ", ", more,
                      "}");
}

// Returns the first violation, or an empty string.
std::string violation_of(const Scenario& scenario, uint64_t seed) {
  const RunResult result = World(scenario, seed).run();
  if (result.findings.has_no_violations()) {
    CHECK(result.outcome == RunOutcome::kPass);
    CHECK(result.scripted_step_results.size() == scenario.timeline.size());
    return "";
  }
  const Violation& first = result.findings.violations()[0];
  return absl::StrCat(to_string(first.property), ": ", first.text);
}

std::string run_steps(const std::string& steps) {
  const absl::StatusOr<Scenario> scenario = parse_steps(steps);
  REQUIRE_MESSAGE(scenario.ok(), scenario.status().ToString());
  return violation_of(*scenario, 1);
}

}  // namespace

TEST_CASE("timeline: the examples pass") {
  const uint64_t first = first_fresh_seed();
  for (const std::string name :
       {"concurrent-add-and-remove", "w1-write-is-lost", "w2-write-survives"}) {
    for (uint64_t seed = first; seed < first + 3; ++seed)
      CHECK_MESSAGE(violation_of(load_scenario("examples/" + name, {}), seed) == "", name, " seed ",
                    seed);
  }
}

TEST_CASE("timeline: each expectation holds for the right result only") {
  const std::string writes =
      absl::StrCat(request(0, "put", "n0", "r", R"("value": "v", "w": 3)"), ",",
                   request(0, "set_add", "n0", "s", R"("element": "e", "w": 3)"), ",",
                   request(0, "counter_decrement", "n0", "c", R"("amount": 4, "w": 3)"), ",");
  const struct {
    const char *operation, *bucket, *right, *wrong;
  } cases[] = {
      {"get", "r", R"("expect_value": "v")", R"("expect_value": "w")"},
      {"get", "r", R"("expect_found": true)", R"("expect_found": false)"},
      {"get", "r", R"("expect_outcome": "any")", R"("expect_outcome": "error")"},
      {"set_members", "s", R"("expect_contains": ["e"])", R"("expect_contains": ["e", "f"])"},
      {"set_members", "s", R"("expect_excludes": ["f"])", R"("expect_excludes": ["e"])"},
      {"counter_value", "c", R"("expect_counter": -4)", R"("expect_counter": 4)"}};
  for (const auto& [operation, bucket, right, wrong] : cases) {
    CHECK(run_steps(writes + request(500, operation, "n1", bucket, right)) == "");
    CHECK(run_steps(writes + request(500, operation, "n1", bucket, wrong))
              .starts_with("timeline_expectations: /timeline/3: "));
  }
}

TEST_CASE("timeline: a step that cannot run is an error, unless it can within its time") {
  const auto run = [](const std::string& more) {
    return run_steps(absl::StrCat(R"({"at_ms": 0, "do": "crash", "node": "n1"},)",
                                  request(5000, "get", "n1", "r", more),
                                  R"(, {"at_ms": 6000, "do": "restart", "node": "n1"})"));
  };
  CHECK(run("").starts_with("timeline_steps_run: /timeline/1: "));
  CHECK(run(R"("within_ms": 10000)") == "");
}

TEST_CASE("timeline: a write with an unknown outcome is not repeated") {
  const std::string violation =
      run_steps(absl::StrCat(R"({"at_ms": 0, "do": "pause", "node": "n1", "duration_ms": 1000},)",
                             request(100, "counter_increment", "n1", "c", R"("within_ms": 20000)"),
                             R"(, {"at_ms": 200, "do": "crash", "node": "n1"},
                        {"at_ms": 300, "do": "restart", "node": "n1"})"));
  CHECK(violation.find("returned unknown (the node crashed)") != std::string::npos);
}

TEST_CASE("timeline: a request is subject to the response deadline") {
  const Scenario scenario =
      load_scenario("examples/w2-write-survives", {{"/clients/response_deadline_ms", "1000"}});
  CHECK(violation_of(scenario, 1).starts_with("response_within_deadline: /timeline/1 "));
}

TEST_CASE("timeline: scripted faults combine with random clients and faults") {
  const Scenario scenario = load_scenario(
      "three-node-crashes", {{"/duration_ms", "3000"}, {"/minimum", "{}"}, {"/timeline", R"([
          {"at_ms": 100, "do": "partition", "node": "n1"},
          {"at_ms": 500, "do": "crash", "node": "n2"},
          {"at_ms": 1500, "do": "heal"},
          {"at_ms": 1600, "do": "restart", "node": "n2"},
          {"at_ms": 2500, "do": "lose_disk", "node": "n0"}])"}});
  CHECK(violation_of(scenario, first_fresh_seed()) == "");
}

TEST_CASE("timeline: an error identifies the offending step") {
  const std::pair<std::string, const char*> cases[] = {
      {R"({"at_ms": 0, "do": "partiton"})", "/timeline/0/do: "},
      {R"({"do": "heal"})", "/timeline/0/at_ms: is required"},
      {R"({"at_ms": 0, "do": "heal"})", "/timeline/0/do: heal needs"},
      {R"({"at_ms": 0, "do": "crash"})", "/timeline/0/node: is required"},
      {R"({"at_ms": 0, "do": "crash", "node": "n3"})", "/timeline/0/node: must name"},
      {R"({"at_ms": 0, "do": "restart", "node": "n0"})", "/timeline/0/node: n0 is running"},
      {R"({"at_ms": 0, "do": "partition", "node": "n0", "from": ["n0"]})", "/timeline/0/from: "},
      {request(0, "put", "n0", "r"), "/timeline/0/value: is required"},
      {request(0, "get", "n0", "r", R"("expect_counter": 1)"),
       "/timeline/0/expect_counter: does not"},
      {request(0, "get", "n0", "s"), "/timeline/0/do: get does not apply"},
      {request(0, "get", "n0", "t"), "/timeline/0/bucket: "},
      {request(0, "get", "n0", "r", R"("r": 4)"), "/timeline/0/r: "},
      {request(5, "get", "n0", "r") + "," + request(4, "get", "n0", "r"), "/timeline/1/at_ms: "}};
  for (const auto& [steps, error] : cases) {
    const std::string message(parse_steps(steps).status().message());
    CHECK_MESSAGE(message.starts_with(error), message);
  }
}

}  // namespace vordb::sim::scripted_step_runner_test
