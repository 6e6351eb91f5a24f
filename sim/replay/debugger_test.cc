// Tests of the debugger: navigation is deterministic, and a branch's recording includes its dropped
// messages.
#include "sim/replay/debugger.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>

#include "sim/replay/recorded_run_test.h"
#include "sim/scenario/scenario_file_test.h"

namespace vordb::sim::debugger_test {
namespace {

struct Recorded {
  explicit Recorded(const std::string& name, uint64_t seed) : scenario(short_scenario(name)) {
    RecordedResult run = run_and_record(scenario, seed);
    result = std::move(run.result);
    record = std::move(run.record);
  }
  Scenario scenario;
  RunResult result;
  Record record;
};

TEST_CASE("debugger: the state at an event does not depend on the path to it") {
  const Recorded run("three-node-crashes", 3);
  Debugger straight(run.record, run.scenario);
  straight.go_to(5000);
  Debugger debugger(run.record, run.scenario);
  for (const uint64_t event : {7000, 5000, 1, 4999, 5001, 0, 5000}) debugger.go_to(event);
  CHECK(debugger.event() == 5000);
  CHECK(debugger.world().trace_hash() == straight.world().trace_hash());
  CHECK(debugger.world().fingerprint() == straight.world().fingerprint());
  REQUIRE(debugger.last());
  CHECK(debugger.last()->number == 5000);
  CHECK(debugger.last()->digest == straight.last()->digest);
  CHECK(debugger.causes(1000) == straight.causes(1000));
  debugger.go_to_end();
  CHECK(debugger.over());
  CHECK(debugger.event() == run.result.events);
  CHECK(debugger.branch().result.hash == run.result.hash);
}

TEST_CASE("debugger: reports the input, changes and causes of an event") {
  const Recorded run("three-node-crashes", 4);
  Debugger debugger(run.record, run.scenario);
  CHECK_FALSE(debugger.last());
  CHECK(debugger.changes(100).empty());
  uint64_t changed = 0, messages = 0;
  for (uint64_t event = 3000; event < 3200; ++event) {
    debugger.go_to(event);
    REQUIRE(debugger.last());
    CHECK(debugger.last()->phase == debugger.world().phase());
    const auto chain = debugger.causes(10'000);
    CHECK(chain.front() == event);
    CHECK(std::is_sorted(chain.rbegin(), chain.rend()));
    messages += debugger.last()->kind == EventKind::kPeerMessage;
    for (const Debugger::Field& field : debugger.changes(1000)) {
      ++changed;
      // Truncated values may be equal.
      if (field.value.size() < 1000) CHECK(field.value != field.before);
    }
  }
  CHECK(changed > 0);
  CHECK(messages > 0);
  CHECK(debugger.state(1, 100).size() > 10);
}

// Advances from `event` until a peer message is in flight, and returns that message.
Debugger::Planned go_to_message(Debugger& debugger, uint64_t event) {
  for (;; ++event) {
    debugger.go_to(event);
    REQUIRE_FALSE(debugger.over());
    for (Debugger::Planned& one : debugger.planned()) {
      if (one.event.kind == EventKind::kPeerMessage) return std::move(one);
    }
  }
}

TEST_CASE("debugger: a dropped message is also dropped when the branch is replayed") {
  const Recorded run("three-node-crashes", 5);
  Debugger debugger(run.record, run.scenario);
  const Debugger::Planned message = go_to_message(debugger, 4000);
  const uint64_t here = debugger.event();
  CHECK_FALSE(debugger.lose(UINT64_MAX).ok());
  CHECK_FALSE(message.carries.empty());
  REQUIRE(debugger.lose(message.id).ok());
  CHECK(debugger.branched());
  const Debugger::Branch branch = debugger.branch();
  CHECK(branch.result.network.lost == run.result.network.lost + 1);
  CHECK(branch.result.hash != run.result.hash);

  auto record = read_record(branch.bytes);
  REQUIRE(record.ok());
  Replay replay(*record, run.scenario);
  while (replay.advance()) {
  }
  CHECK(replay.result().hash == branch.result.hash);
  CHECK(replay.verdict().same);

  debugger.go_to_end();
  CHECK(debugger.world().trace_hash() == branch.result.hash);
  debugger.go_to(here);
  REQUIRE(debugger.keep(message.id).ok());
  CHECK_FALSE(debugger.branched());
  CHECK(debugger.branch().result.hash == run.result.hash);
}

}  // namespace
}  // namespace vordb::sim::debugger_test
