// The checkpoints of the flight recorder hold all state of a shard: replacing the shards with their
// decoded checkpoints does not change a run.
#include <doctest/doctest.h>

#include "sim/replay/seed_test.h"
#include "sim/scenario/scenario_file_test.h"
#include "sim/world/world.h"

namespace vordb::sim::checkpoint_test {

void check_reloads(const std::vector<std::string>& scenarios) {
  constexpr uint64_t kMaxEvents = 40'000;
  constexpr uint64_t kReloadInterval = 499;
  const uint64_t seed = first_test_seed();
  for (const std::string& name : scenarios) {
    CAPTURE(name);
    const Scenario scenario = load_scenario(name, {});
    World plain(scenario, seed);
    World reloaded(scenario, seed);
    plain.start();
    reloaded.start();
    while (plain.event_count() < kMaxEvents && plain.advance() && reloaded.advance()) {
      if (reloaded.event_count() % kReloadInterval == 0) reloaded.reload_shards();
    }
    CHECK(reloaded.trace_hash().hex() == plain.trace_hash().hex());
    CHECK(reloaded.fingerprint() == plain.fingerprint());
  }
}

TEST_CASE("checkpoints: reloading the shards leaves the trace unchanged") {
  check_reloads({"everything", "redis"});
}

TEST_CASE("checkpoints: reloading the shards leaves the trace of every scenario unchanged" *
          doctest::test_suite("long")) {
  check_reloads(registered_scenarios());
}

}  // namespace vordb::sim::checkpoint_test
