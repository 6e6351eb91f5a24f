#include "sim/replay/shrink_run.h"

#include <utility>

#include "sim/replay/shrink_edit.h"
#include "sim/world/world.h"

namespace vordb::sim {

namespace {

class ScriptRecorder : public DecisionSink {
 public:
  explicit ScriptRecorder(Script& script) : script_(script) {}
  void on_draw(const Draw& drawn) override { script_.streams[drawn.stream].push_back(drawn); }

 private:
  Script& script_;
};

}  // namespace

CandidateRun run_candidate(const Candidate& candidate, uint64_t max_events) {
  CandidateRun attempt{candidate.scenario, {}, {}};
  attempt.recording.run = {candidate.scenario.text, candidate.seed};
  ScriptRecorder recorder(*attempt.recording.script);
  Chooser chooser(candidate.seed);
  chooser.replay_script(candidate.script);
  chooser.record_to(&recorder);
  World world(candidate.scenario, std::move(chooser));
  world.start();
  while (world.event_count() < max_events && world.advance()) {
    if (world.event_count() % kMarkInterval == 0)
      attempt.recording.marks.push_back({world.event_count(), world.trace_hash()});
  }
  attempt.result = world.result();
  attempt.result.seed = candidate.seed;
  const RunResult& result = attempt.result;
  attempt.recording.end = {result.events, result.random_draws, result.hash, result.outcome};
  return attempt;
}

ShrinkSize measure_size(const CandidateRun& attempt) {
  ShrinkSize size;
  size.events = attempt.result.events;
  size.decisions = attempt.result.random_draws;
  size.faults = find_decisions(attempt.script(), kFaultDecisions).size();
  size.operations = find_decisions(attempt.script(), kCallDecisions).size();
  size.redis_calls = find_decisions(attempt.script(), kRedisCallDecisions).size();
  size.machines = attempt.result.nodes;
  size.clients = attempt.scenario.workload.clients;
  return size;
}

}  // namespace vordb::sim
