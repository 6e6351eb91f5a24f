// The recording of a simulation run: its scenario, seed, every random decision, and its outcome.
// Replaying it with the same code reproduces the run byte for byte; an edited recording produces a
// different run. See docs/testing/simulation.md.
//
// The file has a header with the format version, followed by zstd-compressed, checksummed frames:
// one run frame, blocks of decisions and of external inputs, and one end frame. The recording of an
// interrupted run has no end frame.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "sim/machine/trace.h"
#include "sim/random/chooser.h"
#include "sim/scenario/external_input.h"
#include "sim/world/run_result.h"

namespace vordb::sim {

// The number of events between two marks. A mark is a sample of the trace hash, which lets a replay
// locate the point at which it diverged.
inline constexpr uint64_t kMarkInterval = 1000;

struct RecordedRun {
  std::string scenario;  // the complete JSON text
  uint64_t seed = 0;
  std::optional<std::vector<ExternalInput>> inputs = {};  // of a served run
  std::string version = {};  // the build that wrote the file; set only by read_recording()
};

struct RecordedMark {
  uint64_t event = 0;
  TraceHash hash;
  bool operator==(const RecordedMark&) const = default;
};

// The summary of a finished run. `draws` is the number of random decisions.
struct RecordedEnd {
  uint64_t events = 0;
  uint64_t draws = 0;
  TraceHash hash;
  RunOutcome outcome = RunOutcome::kPass;
  bool operator==(const RecordedEnd&) const = default;
};

struct Recording {
  RecordedRun run;
  std::shared_ptr<Script> script = std::make_shared<Script>();
  std::vector<RecordedMark> marks;
  std::optional<RecordedEnd> end;  // nullopt: the run was interrupted
};

// Writes a recording while the run is in progress. `out` receives complete frames, in order.
class RecordingWriter : public DecisionSink {
 public:
  using FrameSink = std::function<void(std::string_view)>;

  RecordingWriter(const RecordedRun& run, FrameSink out);

  void on_draw(const Draw& draw) override;
  void add_mark(const RecordedMark& mark) { marks_.push_back(mark); }
  void add_input(const ExternalInput& input);
  // Writes the buffered inputs, decisions and marks.
  void flush();
  void finish(const RecordedEnd& end);

 private:
  // Returns the number of a random stream in this recording. Appends it to `new_streams` on first
  // use.
  uint64_t intern_stream(Stream stream, std::vector<Stream>& new_streams);

  FrameSink out_;
  std::array<std::vector<uint32_t>, kStreamKinds> slots_;  // slot + 1 by stream index; 0: none
  uint32_t stream_count_ = 0;
  std::vector<Draw> buffered_draws_;  // since the last block
  std::vector<RecordedMark> marks_;
  std::string buffered_inputs_;  // encoded
};

// Returns InvalidArgument if `bytes` is not a recording or has an unsupported format version, and
// DataLoss if it is corrupt or truncated within a frame. The message gives the byte offset.
absl::StatusOr<Recording> read_recording(std::string_view bytes);
// Serializes a recording, which may have been edited.
std::string write_recording(const Recording& recording);

}  // namespace vordb::sim
