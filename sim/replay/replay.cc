#include "sim/replay/replay.h"

namespace vordb::sim {

RunResult record_run(const Scenario& scenario, uint64_t seed, Trace::Sink sink,
                     RecordingWriter::Out out) {
  RecordingWriter writer({scenario.text, seed}, std::move(out));
  Chooser chooser(seed);
  chooser.record_to(&writer);
  auto world = std::make_unique<World>(scenario, std::move(chooser), std::move(sink));
  world->start();
  while (world->advance()) {
    if (world->events() % kMarkInterval == 0) writer.mark({world->events(), world->trace_hash()});
  }
  RunResult result = world->result();
  result.seed = seed;
  writer.finish({result.events, result.draws, result.hash, result.outcome});
  return result;
}

Replay::Replay(const Recording& recording, const Scenario& scenario, DecisionSink* sink,
               TraceListener* listener)
    : recording_(recording) {
  Chooser chooser(recording.run.seed);
  chooser.follow(recording.script);
  chooser.record_to(sink);
  world_ = std::make_unique<World>(scenario, std::move(chooser));
  world_->set_listener(listener);
  world_->start();
}

bool Replay::advance() {
  if (!world_->advance()) return false;
  const uint64_t event = world_->events();
  if (marks_ < recording_.marks.size() && recording_.marks[marks_].event == event) {
    const RecordedMark& mark = recording_.marks[marks_];
    if (!mismatch_ && mark.hash != world_->trace_hash())
      mismatch_ = {marks_ == 0 ? 0 : recording_.marks[marks_ - 1].event, event};
    ++marks_;
  }
  return true;
}

RunResult Replay::result() {
  ended_ = true;
  RunResult result = world_->result();
  result.seed = recording_.run.seed;
  return result;
}

Replay::Verdict Replay::verdict() const {
  if (const auto& divergence = world_->decisions().divergence())
    return {false, "diverges from the recording at " + text_of(*divergence)};
  if (mismatch_)
    return {false, "all decisions match, but the trace first differs between events " +
                       std::to_string(mismatch_->first) + " and " +
                       std::to_string(mismatch_->second)};
  if (!recording_.end && ended_)
    return {true, "matches the recording, which is incomplete because its run was interrupted"};
  if (!ended_) return {true, "matches the recording so far"};
  const RecordedEnd& end = *recording_.end;
  if (end.hash == world_->trace_hash() && end.events == world_->events())
    return {true, "identical to the recording"};
  return {false, "all decisions match, but the run ends differently: after " +
                     std::to_string(world_->events()) + " events instead of " +
                     std::to_string(end.events) + "; " +
                     std::to_string(world_->decisions().unused()) +
                     " recorded decisions were not used"};
}

}  // namespace vordb::sim
