#include "sim/replay/replay.h"

namespace vordb::sim {

RunResult record_run(const Scenario& scenario, uint64_t seed, Trace::Sink sink,
                     RecordingWriter::FrameSink out, const std::function<bool()>& should_stop) {
  RecordingWriter writer({scenario.text, seed}, std::move(out));
  Chooser chooser(seed);
  chooser.record_to(&writer);
  auto world = std::make_unique<World>(scenario, std::move(chooser), std::move(sink));
  world->start();
  bool is_interrupted = false;
  while (!is_interrupted && world->advance()) {
    if (world->event_count() % kMarkInterval != 0) continue;
    writer.add_mark({world->event_count(), world->trace_hash()});
    is_interrupted = should_stop && should_stop();
  }
  RunResult result = world->result();
  result.seed = seed;
  result.is_interrupted = is_interrupted && result.findings.has_no_violations();
  result.is_interrupted
      ? writer.flush()
      : writer.finish({result.events, result.random_draws, result.hash, result.outcome});
  return result;
}

Replay::Replay(const Recording& recording, const Scenario& scenario, DecisionSink* sink,
               TraceListener* listener)
    : recording_(recording) {
  Chooser chooser(recording.run.seed);
  chooser.replay_script(recording.script);
  chooser.record_to(sink);
  world_ = std::make_unique<World>(scenario, std::move(chooser));
  world_->set_listener(listener);
  world_->start();
}

bool Replay::advance() {
  if (!world_->advance()) return false;
  const uint64_t event = world_->event_count();
  if (marks_compared_ < recording_.marks.size() &&
      recording_.marks[marks_compared_].event == event) {
    const RecordedMark& mark = recording_.marks[marks_compared_];
    if (!mismatch_ && mark.hash != world_->trace_hash())
      mismatch_ = {marks_compared_ == 0 ? 0 : recording_.marks[marks_compared_ - 1].event, event};
    ++marks_compared_;
  }
  return true;
}

RunResult Replay::result() {
  has_ended_ = true;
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
  if (!recording_.end && has_ended_)
    return {true, "matches the recording, which is incomplete because its run was interrupted"};
  if (!has_ended_) return {true, "matches the recording so far"};
  const RecordedEnd& end = *recording_.end;
  if (end.hash == world_->trace_hash() && end.events == world_->event_count())
    return {true, "identical to the recording"};
  return {false, "all decisions match, but the run ends differently: after " +
                     std::to_string(world_->event_count()) + " events instead of " +
                     std::to_string(end.events) + "; " +
                     std::to_string(world_->decisions().unused_decisions()) +
                     " recorded decisions were not used"};
}

}  // namespace vordb::sim
