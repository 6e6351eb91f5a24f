// A seed must produce the same trace every time, with every compiler and optimization level.
#include <doctest/doctest.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <memory>
#include <nlohmann/json.hpp>
#include <sstream>
#include <string>
#include <vector>

#include "sim/replay/seed_test.h"
#include "sim/scenario/scenario.h"
#include "sim/world/world.h"

namespace vordb::sim::determinism_test {
namespace {

struct Subject {
  const char* scenario;
  uint64_t seeds;
  uint64_t clang_seeds;  // seeds for the much slower Clang -O0 build
  std::vector<std::pair<std::string, std::string>> overrides;
};

// Short runs with few clients that still include every fault kind: many of one node, and a few of a
// cluster.
const Subject kOneNode = {
    "one-node-crashes",
    80,
    20,
    {{"/duration_ms", "2000"}, {"/settle_ms", "100"}, {"/clients/count", "3"}}};
const Subject kCluster = {
    "everything",
    12,
    5,
    {{"/duration_ms", "2500"}, {"/settle_ms", "100"}, {"/clients/count", "4"}}};

std::string path_of(const Subject& subject) {
  return std::string(VORDB_SOURCE_DIR "/scenarios/") + subject.scenario + ".json";
}

Scenario load(const Subject& subject) {
  std::ostringstream text;
  text << std::ifstream(path_of(subject), std::ios::binary).rdbuf();
  auto scenario = parse_scenario(text.str(), subject.overrides);
  REQUIRE_MESSAGE(scenario.ok(), scenario.status().ToString());
  return *std::move(scenario);
}

std::string hash_of(const Scenario& scenario, uint64_t seed, Trace::Sink sink = nullptr) {
  return std::make_unique<World>(scenario, seed, std::move(sink))->run().hash.hex();
}

void check_twice(const Subject& subject) {
  const Scenario scenario = load(subject);
  std::vector<std::string> hashes;
  for (uint64_t seed = 1; seed <= subject.seeds; ++seed) hashes.push_back(hash_of(scenario, seed));
  for (uint64_t seed = 1; seed <= subject.seeds; ++seed) {
    const std::string again = hash_of(scenario, seed);
    CHECK_MESSAGE(again == hashes[size_t(seed - 1)], "seed ", seed);
  }
  std::vector<std::string> sorted = hashes;
  std::sort(sorted.begin(), sorted.end());
  CHECK(std::unique(sorted.begin(), sorted.end()) == sorted.end());
}

TEST_CASE("determinism: seeds run twice in one process give the same hash" *
          doctest::test_suite("long")) {
  check_twice(kOneNode);
}

TEST_CASE("determinism: seeds of a cluster run twice in one process give the same hash") {
  check_twice(kCluster);
}

TEST_CASE("determinism: writing a trace does not change the run" * doctest::test_suite("long")) {
  for (const Subject* subject : {&kOneNode, &kCluster}) {
    const Scenario scenario = load(*subject);
    for (const uint64_t seed : {1, 2, 3}) {
      std::string first, second;
      const std::string written =
          hash_of(scenario, seed, [&](std::string_view line) { first += line; });
      hash_of(scenario, seed, [&](std::string_view line) { second += line; });
      CHECK(first == second);
      CHECK(first.size() > 10'000);
      CHECK(written == hash_of(scenario, seed));
    }
  }
}

std::string capture_output(const std::string& command) {
  std::string output;
  FILE* pipe = popen(command.c_str(), "r");
  REQUIRE(pipe != nullptr);
  char buffer[4096];
  for (size_t got; (got = std::fread(buffer, 1, sizeof buffer, pipe)) > 0;)
    output.append(buffer, got);
  pclose(pipe);
  return output;
}

void check_clang(const Subject& subject) {
  const char* program = std::getenv("VORDB_SIM_CLANG");
  REQUIRE_MESSAGE(
      program != nullptr,
      "set VORDB_SIM_CLANG to a vordb-sim built with Clang -O0; `make test-all` sets it");
  const uint64_t first = first_test_seed();
  std::string command = std::string(program) + " swarm " + path_of(subject) + " --seeds " +
                        std::to_string(first) + ".." +
                        std::to_string(first + subject.clang_seeds - 1) + " --jobs 2 --json";
  for (const auto& [pointer, value] : subject.overrides)
    command += " --set " + pointer + "=" + value;
  const auto json = nlohmann::json::parse(capture_output(command), nullptr, false);
  REQUIRE_FALSE(json.is_discarded());
  REQUIRE(json["seeds"].size() == subject.clang_seeds);
  const Scenario scenario = load(subject);
  for (const auto& seed : json["seeds"])
    CHECK_MESSAGE(seed["hash"] == hash_of(scenario, seed["seed"]), "seed ",
                  seed["seed"].get<uint64_t>());
}

TEST_CASE("determinism: Clang -O0 gives the same hashes" * doctest::test_suite("long")) {
  check_clang(kOneNode);
}

TEST_CASE("determinism: Clang -O0 gives the same hashes for a cluster" *
          doctest::test_suite("long")) {
  check_clang(kCluster);
}

}  // namespace
}  // namespace vordb::sim::determinism_test
