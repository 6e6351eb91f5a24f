// Scripted scenarios: the examples, each kind of expectation, and the rejection of bad timelines.
#include <doctest/doctest.h>

#include <filesystem>

#include "absl/strings/str_cat.h"
#include "sim/replay/seed_test.h"
#include "sim/scenario/scenario_file_test.h"
#include "sim/world/world.h"

namespace vordb::sim::scripted_step_runner_test {
namespace {

// `steps` use the buckets r (registers), s (sets) and c (counters).
absl::StatusOr<Scenario> parse_steps(const std::string& steps) {
  return parse_scenario(absl::StrCat(
      R"({"name": "x", "nodes": {"count": 3}, "node": {"default_consistency": "eventual"},
          "buckets": [{"name": "r"},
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
    CHECK(result.scripted_step_lines.size() == scenario.timeline.size());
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
  const uint64_t first = first_test_seed();
  for (const auto& file :
       std::filesystem::directory_iterator(VORDB_SOURCE_DIR "/scenarios/examples")) {
    const Scenario scenario = load_scenario("examples/" + file.path().stem().string(), {});
    for (uint64_t seed = first; seed < first + 3 && !scenario.timeline.empty(); ++seed)
      CHECK_MESSAGE(violation_of(scenario, seed) == "", scenario.name, " seed ", seed);
  }
}

TEST_CASE("timeline: a heartbeat that a pause has delayed explains a disk_full error") {
  const absl::StatusOr<Scenario> scenario = parse_scenario(R"({
      "name": "x", "nodes": {"count": 3}, "node": {"ring_gossip_interval_ms": 500},
      "buckets": [{"name": "b", "write_quorum": 3}],
      "clients": {"count": 6, "max_think_us": 20000}, "operations": {"put": 1},
      "timeline": ["wait 1s", "fill-disk n2 500ms", "wait 400ms", "pause n0 12s", "wait 15s"]})");
  REQUIRE_MESSAGE(scenario.ok(), scenario.status().ToString());
  for (uint64_t seed = 1; seed <= 8; ++seed) CHECK(violation_of(*scenario, seed) == "");
}

TEST_CASE("backup drill: the last load waits until no disk is reported full") {
  const absl::StatusOr<Scenario> scenario = parse_scenario(R"({
      "name": "x", "nodes": {"count": 3}, "duration_ms": 6000, "backup_keys": 1100,
      "node": {"default_read_quorum": 2, "default_write_quorum": 2, "disk_capacity_bytes": 150000,
               "read_quorum_timeout_ms": 1500, "write_quorum_timeout_ms": 2000,
               "ring_gossip_interval_ms": 2500},
      "buckets": [{"name": "b", "keys": 150, "max_value_bytes": 4000}], "operations": {"put": 1},
      "clients": {"count": 1, "max_think_us": 480000}, "minimum": {"acknowledged": 0}})");
  REQUIRE_MESSAGE(scenario.ok(), scenario.status().ToString());
  for (uint64_t seed = 1; seed <= 5; ++seed) CHECK(violation_of(*scenario, seed) == "");
}

TEST_CASE("timeline: a step in text form meets only the right expectation") {
  CHECK(
      run_steps(
          R"steps("a@n0: SET k 'x y' => OK", "b@n1: GET k => nil | 'x y'", "b: INCR k => (error) ERR",
      "stop n1", "b: PING => (refused)", "start n1", "b: PING => PONG", "pause n2 11s",
      "c@n2: PING => (timeout)", "http n0 GET /readyz => 200", "database 1 consistent => 201")steps") ==
      "");
  CHECK(run_steps(R"("a@n0: SET k v", "a: GET k => 'w'")") ==
        "timeline_expectations: /timeline/1: a: GET k returned 'v'; expected 'w'");
  CHECK(run_steps(R"("a@n0: SET k \"\\x41\\n\"", "a: STRLEN k => 2")") == "");
  CHECK(run_steps(R"("lose-disk all")").starts_with("timeline_steps_run: /timeline/0: "));
}

TEST_CASE("timeline: members join and leave, and any random fault can be injected") {
  const auto scenario =
      parse_scenario(R"json({"name": "x", "nodes": {"count": 3, "spare": 1}, "timeline": [
      "a@n0: SET k v", "join n3", "wait settled", "leave n0", "wait settled", "a: PING => (refused)",
      "inject crash_all", "wait 5s", "a@n3: GET k => 'v'"]})json");
  REQUIRE(scenario.ok());
  const RunResult result = World(*scenario, 1).run();
  CHECK(result.findings.has_no_violations());
  CHECK(result.faults.injections[size_t(FaultKind::kCrashAll)] == 1);
}

TEST_CASE("timeline: inject waits until its fault has begun") {
  const auto scenario = parse_steps(R"("a@n0: SET k v", "wait 2s", "inject restore")");
  REQUIRE(scenario.ok());
  const RunResult result = World(*scenario, 1).run();
  CHECK(result.findings.has_no_violations());
  CHECK(result.faults.injections[size_t(FaultKind::kRestore)] == 1);
}

TEST_CASE("timeline: inject fails if its network fault needs more nodes") {
  CHECK(run_steps(R"("inject bridge")") == "");
  CHECK(run_steps(R"("inject ring")").starts_with("timeline_steps_run: /timeline/0: "));
}

TEST_CASE("timeline: wait settled waits for the restart of a single node") {
  const auto scenario = parse_scenario(R"json({"name": "x", "nodes": {"count": 1}, "timeline": [
      "a@n0: SET k v", "inject crash", "wait settled", "b@n0: PING => PONG"]})json");
  REQUIRE(scenario.ok());
  CHECK(violation_of(*scenario, 1) == "");
}

TEST_CASE("timeline: wait settled waits for a node that is shutting down") {
  CHECK(
      run_steps(R"("a@n0: SET k v", "inject restart", "wait settled", "http n0 GET /readyz => 200",
      "http n1 GET /readyz => 200", "http n2 GET /readyz => 200")") == "");
}

TEST_CASE("timeline: a short fill-disk does not end a longer one") {
  CHECK(run_steps(R"("fill-disk n1 10s", "wait 1s", "fill-disk n1 1s", "wait 4s",
      "check n0 => warning", "wait 10s", "check n0 => ok")") == "");
}

TEST_CASE("timeline: a fault that loses buffered writes needs fsync durability") {
  for (const char* durability : {"fsync", "buffered", "either"}) {
    for (const char* fault : {"power_loss", "sync_failure"}) {
      const auto scenario =
          parse_scenario(absl::StrCat(R"({"name": "x", "node": {"durability": ")", durability,
                                      R"("}, "timeline": ["inject )", fault, R"("]})"));
      CHECK(scenario.ok() == (std::string_view(durability) == "fsync"));
    }
  }
}

TEST_CASE("timeline: anomalies are found during a partition, and only then") {
  const auto kinds_with = [](const std::string& fault) {
    const std::string release =
        R"(EVAL \"if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end\" 1 lock )";
    const auto scenario = parse_steps(absl::StrCat(
        R"("a@n0: SET n 0", "a: RPUSH q 1 2", "a: ZADD z 1 m", "every 20ms x@n0: INCR n", "every 20ms y@n1: INCR n", "wait 200ms", ")",
        fault, R"(", "wait 6s", "a: SET lock a NX", "b@n1: )", release,
        R"(b", "b: SET lock b NX", "a: )", release,
        R"(a", "a: MULTI", "a: SADD s 1", "a: EXEC", "b: SMEMBERS s",)",
        R"("a: LPOP q", "b: BLPOP none q 1", "a: BZPOPMIN z 1", "b: ZPOPMIN z")"));
    REQUIRE_MESSAGE(scenario.ok(), scenario.status().ToString());
    std::string kinds;
    for (const Anomaly& anomaly : World(*scenario, 1).run().anomalies.anomalies)
      absl::StrAppend(&kinds, anomaly.key, ": ", anomaly.kind, " (", anomaly.fault, ")\n");
    return kinds;
  };
  CHECK(kinds_with("restart n2") == "");
  const std::string kinds = kinds_with("cut n0");
  for (const char* kind :
       {"n: a repeated or skipped counter value (cut n0)", "lock: two holders of a lock (cut n0)",
        "s: a stale read", "q: a repeated or missed pop", "z: a repeated or missed pop"})
    CHECK_MESSAGE(kinds.contains(kind), kinds);
}

TEST_CASE("timeline: each repeated counter value is counted, and a later fault is not its cause") {
  const auto scenario = parse_scenario(R"({"name": "x", "nodes": {"count": 3},
      "sites": {"names": ["us", "eu", "ap"]}, "timeline": ["a@us: SET w 1", "wait 1s", "b@eu: GET w",
      "a: INCR x", "b: INCR x", "crash ap", "every 100ms a: INCR c", "every 100ms b: INCR c", "wait 1950ms"]})");
  REQUIRE(scenario.ok());
  const std::vector<Anomaly> anomalies = World(*scenario, 1).run().anomalies.anomalies;
  REQUIRE(anomalies.size() == 2);
  CHECK(anomalies[0].fault == "");
  CHECK(anomalies[1].count >= 20);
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
  CHECK(violation.contains("returned unknown (the node crashed)"));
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
  CHECK(violation_of(scenario, first_test_seed()) == "");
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
      {R"("cutt n0")", R"(/timeline/0 ("cutt n0"): unknown step 'cutt'; did you mean cut?)"},
      {R"("a@n0: STE k v")", R"(/timeline/0 ("a@n0: STE k v"): unknown Redis command 'STE'; did)"},
      {R"("a@n0: GET")", R"(/timeline/0 ("a@n0: GET"): wrong number of arguments)"},
      {R"("a: GET k")", R"(/timeline/0 ("a: GET k"): a has no node yet)"},
      {R"("pause n0 5")", R"(/timeline/0 ("pause n0 5"): '5' is not a duration)"},
      {R"("cut us")", R"(/timeline/0 ("cut us"): unknown node or site 'us')"},
      {R"("crash n0 => OK")", R"(/timeline/0 ("crash n0 => OK"): this step has no result)"},
      {request(5, "get", "n0", "r") + "," + request(4, "get", "n0", "r"), "/timeline/1/at_ms: "}};
  for (const auto& [steps, error] : cases) {
    const std::string message(parse_steps(steps).status().message());
    CHECK_MESSAGE(message.starts_with(error), message);
  }
}

}  // namespace vordb::sim::scripted_step_runner_test
