// Checks that the files in scenarios/ are valid and registered, and that errors identify the
// offending setting.
#include "sim/scenario/scenario.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "absl/strings/match.h"

namespace vordb::sim::scenario_test {
namespace {

std::string text_of(const std::filesystem::path& path) {
  std::ostringstream text;
  text << std::ifstream(path, std::ios::binary).rdbuf();
  return text.str();
}

TEST_CASE("scenarios: every file under scenarios/ is registered, valid, and matches its name") {
  std::vector<std::string> found;
  for (const auto& entry : std::filesystem::directory_iterator(VORDB_SOURCE_DIR "/scenarios")) {
    if (entry.path().extension() != ".json" || entry.path().filename() == "schema.json") continue;
    found.push_back(entry.path().stem().string());
    const auto scenario = parse_scenario(text_of(entry.path()));
    CHECK_MESSAGE(scenario.ok(), entry.path().string(), ": ", scenario.status().ToString());
    if (scenario.ok()) CHECK(scenario->name == entry.path().stem().string());
  }
  std::sort(found.begin(), found.end());
  CHECK(found == registered_scenarios());
}

TEST_CASE("scenarios: an error identifies the offending setting") {
  const std::string good = R"({"name": "x", "buckets": [{"name": "b"}]})";
  REQUIRE(parse_scenario(good).ok());
  std::string two_bytes_each;
  for (int i = 0; i < 33; ++i) two_bytes_each += "\u00e4";
  const std::vector<std::pair<std::string, std::string>> cases = {
      {R"({"name": "x", )", "invalid JSON"},
      {R"([])", "must be an object"},
      {R"({"buckets": [{"name": "b"}]})", "/name: is required"},
      {R"({"name": "x", "buckets": [{"name": "b"}], "durations_ms": 5})",
       "/durations_ms: unknown setting"},
      {R"({"name": "x", "buckets": [{"name": "b"}], "duration_ms": 0})",
       "/duration_ms: must be an integer"},
      {R"({"name": "x", "buckets": [{"name": "b"}], "duration_ms": -5})",
       "/duration_ms: must be an integer"},
      {R"({"name": "x", "buckets": [{"name": "b"}], "duration_ms": 1.5})",
       "/duration_ms: must be an integer"},
      {R"({"name": "x", "buckets": [{"name": "b", "type": "map"}]})",
       "/buckets/0/type: must be lww"},
      {R"({"name": "x", "buckets": [{"name": "b"}], "nodes": {"bootstrap": "alone"}})",
       "/nodes/bootstrap: must be join, members or seeds"},
      {R"({"name": "x", "buckets": [{"name": "b"}], "nodes": {"count":17, "bootstrap": "members"}})",
       "/nodes/count: must be at most 16"},
      {R"({"name": "x", "buckets": [{"name": "b", "site": "c"}], "sites": {"names": ["a", "b"]}})",
       "/buckets/0/site: \"c\" is not in /sites/names"},
      {R"({"name": "x", "buckets": [{"name": "b"}], "sites": {"names": ["a", "b"]}})",
       "/sites/names: has more sites than"},
      {R"({"name": "x", "buckets": [{"name": "b"}, {"keys": 2}]})", "/buckets/1/name: is required"},
      {R"({"name": "x", "buckets": [{"name": "b"}], "faults": {"crash": 5}})",
       "/faults/crash: unknown setting"},
      {R"({"name": "x", "buckets": [{"name": "b"}], "faults": {"crash_evry_ms": 5}})",
       "/faults/crash_evry_ms: unknown setting; did you mean crash_every_ms?"},
      {R"({"name": "x", "buckets": [{"name": "b"}], "minimum": {"required_properties": ["converge"]}})",
       "; did you mean converged?"},
      {R"({"name": "x", "buckets": [{"name": "b"}], "minimum": {"required_properties": "converged"}})",
       "/minimum/required_properties: must be an array"},
      {R"({"name": "x", "buckets": []})", "/buckets: must be an array of 1 to 1000"},
      {R"({"name": "x", "buckets": {"name": "b"}})", "/buckets: must be an array"},
      {R"({"name": "x", "buckets": ["b"]})", "/buckets/0: must be an object"},
      {R"({"name": "x", "buckets": [{"name": "b", "large_set": 1}]})",
       "/buckets/0/large_set: must be true or false"},
      {R"({"name": "x", "buckets": [{"name": 5}]})", "/buckets/0/name: must be a string"},
      {R"({"name": "", "buckets": [{"name": "b"}]})", "/name: must be a non-empty string"},
      {R"({"name": "x", "buckets": [{"name": "b"}], "seed": 9223372036854775808})",
       "/seed: must be an integer in [0, 9223372036854775807]"},
      {R"({"name": "x", "buckets": [{"name": "b"}], "duration_ms": 1.0})",
       "/duration_ms: must be an integer in [1, 86400000]"},
      {R"({"name": "x", "buckets": [{"name": "b"}], "faults": []})", "/faults: must be an object"},
      {R"({"name": "x", "buckets": [{"name": "b"}], "operations": {"append": 5}})",
       "/operations/append"},
      {R"({"name": "x", "buckets": [{"name": "b"}], "minimum": {"required_properties": ["luck"]}})",
       "/minimum/required_properties/0: must be one of the names"},
      {R"({"name": "x", "buckets": [{"name": "b"}], "node": {"durability": "maybe"}})",
       "/node/durability"},
      {R"({"name": "x", "buckets": [{"name": "b", "recreate_during_run": true, "ttl_seconds": 1}]})",
       "/buckets/0/recreate_during_run"},
      {R"({"name": "x", "buckets": [{"name": "b", "write_quorum": 3, "replication_n": 2}]})",
       "/buckets/0/write_quorum"},
      {R"({"name": "x", "buckets": [{"name": "b"}], "nodes": {"count": 0}})", "/nodes/count"},
      {R"({"name": "x", "buckets": [{"name": "b"}], "nodes": {"count": 3, "min_serving": 4}})",
       "/nodes/min_serving"},
      {R"({"name": "x", "buckets": [{"name": "b"}], "nodes": {"count": 3, "racks": 4}})",
       "/nodes/racks: unknown setting"},
      {R"({"name": "x", "buckets": [{"name": "b"}], "faults": {"split_every_ms": 5}})",
       "/faults/split_every_ms"},
      {R"({"name": "x", "buckets": [{"name": "b"}], "nodes": {"count": 3},
          "faults": {"join_every_ms": 5}})",
       "/faults/join_every_ms"},
      {R"({"name": "x", "buckets": [{"name": "b"}], "node": {"durability": "buffered"},
          "faults": {"power_loss_every_ms": 5}})",
       "power_loss_every_ms"},
      {R"({"name": "x", "buckets": [{"name": "b"}], "duration_ms": 1e999})",
       "/duration_ms: number out of range"},
      {R"({"name": "x", "buckets": [{"name": "b"}, {"name": "c", "keys": [[], [1, 1e999]]}]})",
       "/buckets/1/keys/1/1: number out of range"},
      {"{\"name\": \"x\xff\", \"buckets\": [{\"name\": \"b\"}]}", "byte 12: invalid JSON"},
      {std::string(1'000'000, '[') + std::string(1'000'000, ']'), "more than 16 levels"},
      {R"({"name": "x", "buckets": [{"name": "b"}, {"name": "b"}]})",
       "/buckets/1/name: duplicates the name of an earlier bucket"},
      {R"({"name": "x", "buckets": [{"name": ")" + std::string(65, 'b') + R"("}]})",
       "/buckets/0/name: must be a string of 1 to 64 characters"},
      {R"({"name": "x", "buckets": [{"name": ")" + two_bytes_each + R"("}]})",
       "/buckets/0/name: bucket name must be 1 to 64 bytes"},
      {R"({"name": "x", "buckets": [{"name": "__default_set__", "type": "orswot"}]})",
       "/buckets/0/name: is reserved for a default bucket"},
      {R"({"name": "x", "buckets": [{"name": "__default_set__", "default": true}]})",
       "/buckets/0/name: must be __default_lww__"},
      {R"({"name": "x", "buckets": [{"name": "__default_lww__", "default": true,
          "ttl_seconds": 1}]})",
       "/buckets/0/ttl_seconds: must be 0"},
      {R"({"name": "x", "buckets": [{"name": "b"}],
          "node": {"replication_n": 2, "default_read_quorum": 3}})",
       "/node/default_read_quorum: must be at most replication_n"},
      {R"({"name": "x", "buckets": [{"name": "b", "read_quorum": 3}]})",
       "/buckets/0/read_quorum: must be at most the minimum number of serving nodes per site, "
       "which is 1"},
      {R"({"name": "x", "buckets": [{"name": "b", "keys": 100000}], "nodes": {"count": 11}})",
       "/buckets: the total number of keys times the number of nodes must be at most 1000000"},
      {R"({"name": "x", "buckets": [{"name": "b", "keys": 100000, "max_value_bytes": 1000000}]})",
       "/buckets: must hold at most 1073741824 bytes"},
      {R"({"name": "x", "buckets": [{"name": "b", "max_value_bytes": 1000000}],
          "clients": {"count": 10000}})",
       "/clients/count: count multiplied by the largest max_value_bytes"},
  };
  for (const auto& [text, expected] : cases) {
    const auto scenario = parse_scenario(text);
    CHECK_FALSE(scenario.ok());
    CHECK_MESSAGE(absl::StrContains(scenario.status().message(), expected),
                  scenario.status().message());
  }
}

TEST_CASE("scenarios: default buckets use the quorums of the node settings") {
  const auto scenario = parse_scenario(
      R"({"name": "x", "nodes": {"count": 3, "spare": 2, "zones": 2},
          "node": {"default_write_quorum": 2, "default_read_quorum": 3},
          "buckets": [{"name": "__default_lww__", "default": true},
                      {"name": "b", "write_quorum": 3}]})");
  REQUIRE_MESSAGE(scenario.ok(), scenario.status().ToString());
  CHECK(scenario->nodes.count == 3);
  CHECK(scenario->nodes.spare_count == 2);
  CHECK(scenario->nodes.min_serving == 3);
  CHECK(scenario->nodes.zones == 2);
  CHECK(scenario->workload.buckets[0].config.write_quorum == 2);
  CHECK(scenario->workload.buckets[0].config.read_quorum == 3);
  CHECK(scenario->workload.buckets[1].config.write_quorum == 3);
  CHECK(scenario->workload.buckets[1].config.quorums().read == kMajority);
}

TEST_CASE("scenarios: a value can be overridden by its JSON pointer") {
  const std::string text =
      R"({"name": "x", "buckets": [{"name": "b"}], "faults": {"swarm": true}})";
  const auto scenario = parse_scenario(text, {{"/duration_ms", "77"}, {"/faults/swarm", "false"}});
  REQUIRE(scenario.ok());
  CHECK(scenario->duration_ms == 77);
  CHECK_FALSE(scenario->faults.swarm);
  CHECK(parse_scenario(text, {{"/buckets/0/keys", "9"}})->workload.buckets[0].keys == 9);
  CHECK(parse_scenario(text, {{"/buckets/1/name", "c"}})->workload.buckets.size() == 2);
  CHECK(parse_scenario(text, {{"/clients/count", "3"}})->workload.clients == 3);
  const std::vector<std::pair<std::string, std::string>> bad_overrides = {
      {"no pointer", "1"},
      {"/buckets/4294967295/keys", "1"},
      {"/buckets/2/name", "c"},
      {"/buckets/-1/keys", "1"},
      {"/name/0", "1"},
      {"/duration_ms", "1e999"},
      {"/buckets/0/name", "\xff"},
      {"/minimum/required_properties", "[\"\xff\"]"},
      {"/duration_ms", std::string(100'000, '[') + std::string(100'000, ']')}};
  for (const auto& bad_override : bad_overrides) {
    const auto result = parse_scenario(text, {bad_override});
    CHECK_MESSAGE(!result.ok(), bad_override.first);
  }
  CHECK_FALSE(parse_scenario(text, {{"/duration_ms", "soon"}}).ok());
}

}  // namespace
}  // namespace vordb::sim::scenario_test
