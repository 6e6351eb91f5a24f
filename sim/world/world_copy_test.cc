// A World is a value: a copy produces the same events and the same trace as the original, and the
// two are independent.
#include <doctest/doctest.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim/random/chooser.h"
#include "sim/replay/fresh_seed_test.h"
#include "sim/scenario/scenario_file_test.h"
#include "sim/world/world.h"

namespace vordb::sim::world_copy_test {
namespace {

constexpr uint64_t kSeeds = 6;

// The final state of a run, and its trace text since run_to_end() was called.
struct FinalState {
  TraceHash hash;
  std::pair<uint64_t, uint64_t> fingerprint;
  uint64_t events = 0;
  uint64_t draws = 0;
  std::string text;
  bool operator==(const FinalState&) const = default;
};

FinalState run_to_end(World& world) {
  FinalState end;
  world.set_sink([&end](std::string_view line) { end.text.append(line); });
  while (world.advance()) {
  }
  const RunResult result = world.result();
  world.set_sink(nullptr);
  end.hash = result.hash;
  end.fingerprint = world.fingerprint();
  end.events = result.events;
  end.draws = result.random_draws;
  return end;
}

std::unique_ptr<World> run_until(const Scenario& scenario, uint64_t seed, uint64_t events) {
  auto world = std::make_unique<World>(scenario, seed);
  world->start();
  while (world->event_count() < events && world->advance()) {
  }
  return world;
}

// Copies a run after a random number of events and compares the outcomes.
void check_copies(const std::string& name, uint64_t seed) {
  CAPTURE(name);
  CAPTURE(seed);
  const Scenario scenario = short_scenario(name);
  World reference(scenario, seed);
  const RunResult expected = reference.run();
  REQUIRE(expected.events > 100);
  const uint64_t at = 1 + Chooser(seed).below(expected.events - 1);

  auto original = run_until(scenario, seed, at);
  World copy(*original);
  std::optional<World> later;
  later.emplace(copy);
  CHECK(copy.fingerprint() == original->fingerprint());
  const auto fingerprint = copy.fingerprint();
  const FinalState first = run_to_end(*original);
  CHECK(first.hash == expected.hash);
  CHECK_FALSE(first.text.empty());
  // Neither running nor destroying the original affects the copy.
  CHECK(copy.fingerprint() == fingerprint);
  original.reset();
  CHECK(run_to_end(copy) == first);
  CHECK(run_to_end(*later) == first);
}

}  // namespace

TEST_CASE("world copy: a copy continues exactly like the original" * doctest::test_suite("long")) {
  for (const char* name : {"one-node-crashes", "everything", "membership-churn"}) {
    for (uint64_t seed = 1; seed <= kSeeds; ++seed) check_copies(name, seed);
  }
}

TEST_CASE("world copy: a copy continues exactly like the original for fresh seeds" *
          doctest::test_suite("long")) {
  const uint64_t first = first_fresh_seed();
  for (uint64_t seed = first; seed < first + 3; ++seed) {
    check_copies("one-node-crashes", seed);
    check_copies("everything", seed);
  }
}

TEST_CASE("world copy: copying at every step does not change the run" *
          doctest::test_suite("long")) {
  const Scenario scenario = short_scenario("everything");
  World reference(scenario, 7);
  const RunResult expected = reference.run();
  auto world = std::make_unique<World>(scenario, 7);
  world->start();
  // Continue sometimes with the copy and sometimes with the original.
  bool keep = false;
  for (bool more = true; more;) {
    auto copy = std::make_unique<World>(*world);
    more = world->advance();
    if (keep) {
      more = copy->advance();
      world = std::move(copy);
    }
    keep = world->event_count() % 3 == 0;
  }
  CHECK(world->trace_hash() == expected.hash);
}

TEST_CASE("world copy: a reseeded copy diverges without affecting the original" *
          doctest::test_suite("long")) {
  for (uint64_t seed = 1; seed <= kSeeds; ++seed) {
    const Scenario scenario = short_scenario("everything");
    World reference(scenario, seed);
    const RunResult expected = reference.run();
    const auto original = run_until(scenario, seed, expected.events / 2);
    World other(*original);
    other.reseed(seed + 1000);
    const FinalState changed = run_to_end(other);
    CHECK(changed.hash != expected.hash);
    CHECK(run_to_end(*original).hash == expected.hash);
  }
}

}  // namespace vordb::sim::world_copy_test
