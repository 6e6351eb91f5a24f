// Tests of the debugger: navigation is deterministic, and a branch's recording includes its dropped
// messages.
#include "sim/replay/debugger.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>

#include "proto/peer.pb.h"
#include "sim/replay/recorded_run_test.h"
#include "sim/scenario/scenario_file_test.h"

namespace vordb::sim::debugger_test {
namespace {

struct Recorded {
  explicit Recorded(const std::string& name, uint64_t seed) : scenario(short_scenario(name)) {
    RecordedResult run = run_and_record(scenario, seed);
    result = std::move(run.result);
    recording = std::move(run.recording);
  }
  Scenario scenario;
  RunResult result;
  Recording recording;
};

TEST_CASE("debugger: the state at an event does not depend on the path to it") {
  const Recorded run("three-node-crashes", 3);
  Debugger reference(run.recording, run.scenario);
  reference.go_to(5000);
  Debugger debugger(run.recording, run.scenario);
  for (const uint64_t event : {7000, 5000, 1, 4999, 5001, 0, 5000}) debugger.go_to(event);
  CHECK(debugger.event_count() == 5000);
  CHECK(debugger.world().trace_hash() == reference.world().trace_hash());
  CHECK(debugger.world().fingerprint() == reference.world().fingerprint());
  REQUIRE(debugger.last_event());
  CHECK(debugger.last_event()->number == 5000);
  CHECK(debugger.last_event()->digest == reference.last_event()->digest);
  CHECK(debugger.causes(1000) == reference.causes(1000));
  debugger.go_to_end();
  CHECK(debugger.has_ended());
  CHECK(debugger.event_count() == run.result.events);
  CHECK(debugger.run_branch().result.hash == run.result.hash);
}

TEST_CASE("debugger: reports the input, changes and causes of an event") {
  const Recorded run("three-node-crashes", 4);
  Debugger debugger(run.recording, run.scenario);
  CHECK_FALSE(debugger.last_event());
  CHECK(debugger.changes(100).empty());
  uint64_t changed = 0, messages = 0;
  for (uint64_t event = 3000; event < 3200; ++event) {
    debugger.go_to(event);
    REQUIRE(debugger.last_event());
    CHECK(debugger.last_event()->phase == debugger.world().phase());
    const auto chain = debugger.causes(10'000);
    CHECK(chain.front() == event);
    CHECK(std::is_sorted(chain.rbegin(), chain.rend()));
    messages += debugger.last_event()->kind == EventKind::kPeerMessage;
    for (const Debugger::Field& field : debugger.changes(1000)) {
      ++changed;
      // Truncated values may be equal.
      if (field.value.size() < 1000) CHECK(field.value != field.old_value);
    }
  }
  CHECK(changed > 0);
  CHECK(messages > 0);
  CHECK(debugger.state(1, 100).size() > 10);
}

// Advances from `event` until a delta, whose loss changes the run, is in flight, and returns it.
// The digest of a message's event is its type.
Debugger::PendingEvent go_to_message(Debugger& debugger, uint64_t event) {
  for (;; ++event) {
    debugger.go_to(event);
    REQUIRE_FALSE(debugger.has_ended());
    for (Debugger::PendingEvent& pending : debugger.pending_events()) {
      if (pending.event.kind == EventKind::kPeerMessage &&
          pending.event.digest == pb::PeerMessage::kDelta)
        return std::move(pending);
    }
  }
}

TEST_CASE("debugger: a dropped message is also dropped when the branch is replayed") {
  const Recorded run("three-node-crashes", 5);
  Debugger debugger(run.recording, run.scenario);
  const Debugger::PendingEvent message = go_to_message(debugger, 4000);
  const uint64_t here = debugger.event_count();
  CHECK_FALSE(debugger.drop(UINT64_MAX).ok());
  CHECK_FALSE(message.payload.empty());
  REQUIRE(debugger.drop(message.id).ok());
  CHECK(debugger.is_branched());
  const Debugger::Branch branch = debugger.run_branch();
  CHECK(branch.result.network.random_drops == run.result.network.random_drops + 1);
  CHECK(branch.result.hash != run.result.hash);

  auto recording = read_recording(branch.recording);
  REQUIRE(recording.ok());
  Replay replay(*recording, run.scenario);
  while (replay.advance()) {
  }
  CHECK(replay.result().hash == branch.result.hash);
  CHECK(replay.verdict().is_match);

  debugger.go_to_end();
  CHECK(debugger.world().trace_hash() == branch.result.hash);
  debugger.go_to(here);
  REQUIRE(debugger.undrop(message.id).ok());
  CHECK_FALSE(debugger.is_branched());
  CHECK(debugger.run_branch().result.hash == run.result.hash);
}

}  // namespace
}  // namespace vordb::sim::debugger_test
