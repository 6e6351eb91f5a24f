// Records simulation runs and replays them. With unchanged code, a replay is identical byte for
// byte. Otherwise it reports the first random decision that diverges or, if none does, the range of
// events in which the hash of the event trace first differs.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "sim/replay/recording.h"
#include "sim/scenario/scenario.h"
#include "sim/world/world.h"

namespace vordb::sim {

// Runs until the end or the first violation, and writes the recording to `out`.
RunResult record_run(const Scenario& scenario, uint64_t seed, Trace::Sink sink,
                     RecordingWriter::FrameSink out,
                     const std::function<bool()>& should_stop = nullptr);

class Replay {
 public:
  // `scenario` must be that of the recording. The optional `sink` receives the decisions, so that
  // the replay of an edited recording can itself be recorded. The optional `listener` receives the
  // trace from the start. All arguments must outlive the replay.
  Replay(const Recording& recording, const Scenario& scenario, DecisionSink* sink = nullptr,
         TraceListener* listener = nullptr);

  // Handles one event. Returns false if the run has ended.
  bool advance();
  World& world() { return *world_; }
  RunResult result();

  struct Verdict {
    bool is_match = false;  // no difference from the recording has been found
    std::string text;       // describes the match or the divergence
  };
  // Compares the events handled so far with the recording. After result(), compares the whole run.
  Verdict verdict() const;

 private:
  const Recording& recording_;
  std::unique_ptr<World> world_;
  size_t marks_compared_ = 0;  // number of recorded trace hashes compared so far
  // The range of events in which the trace hash first differed.
  std::optional<std::pair<uint64_t, uint64_t>> mismatch_;
  bool has_ended_ = false;
};

}  // namespace vordb::sim
