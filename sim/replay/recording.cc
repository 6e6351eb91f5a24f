#include "sim/replay/recording.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "sim/replay/provenance.h"
#include "sim/replay/recording_frame.h"

namespace vordb::sim {

namespace {

constexpr size_t kDecisionsInBlock = 1 << 15;
constexpr size_t kInputBytesInBlock = 1 << 20;

void append_hash(std::string& out, const TraceHash& hash) {
  append_number(out, hash.high);
  append_number(out, hash.low);
}

TraceHash read_hash(ContentReader& reader) {
  TraceHash hash;
  hash.high = reader.read_number();
  hash.low = reader.read_number();
  return hash;
}

// Blocks store stream kinds and decisions as numbers. The name tables let a build with different
// enum values read them.
template <typename Kind>
void append_names(std::string& out, size_t count) {
  append_number(out, count);
  for (size_t i = 0; i < count; ++i) append_string(out, to_string(Kind(i)));
}

class Reader {
 public:
  explicit Reader(std::string_view bytes) : frames_(bytes) {}

  absl::Status read() {
    if (absl::Status status = frames_.read_header(); !status.ok()) return status;
    bool has_run_frame = false;
    while (!frames_.at_end()) {
      const absl::StatusOr<FrameReader::Frame> frame = frames_.next();
      if (!frame.ok()) return frame.status();
      if (recording_.end) return frames_.corruption_error("a frame follows the end frame");
      if (has_run_frame == (frame->kind == FrameKind::kRun))
        return frames_.corruption_error("frames are out of order");
      has_run_frame = true;
      if (absl::Status status = read_frame(*frame); !status.ok()) return status;
    }
    if (!has_run_frame) return absl::DataLossError("recording is truncated before its first frame");
    recording_.script->is_complete = recording_.end.has_value();
    // A served run that was killed would never end.
    if (auto& inputs = recording_.run.inputs; inputs && !recording_.end)
      inputs->push_back({ExternalInput::Kind::kStop, inputs->empty() ? 0 : inputs->back().time_us});
    if (recording_.end && recording_.end->draws != decisions_)
      return frames_.corruption_error("decision count does not match the end frame");
    return absl::OkStatus();
  }

  Recording take() { return std::move(recording_); }

 private:
  absl::Status read_frame(const FrameReader::Frame& frame) {
    ContentReader reader(frame.content);
    std::string error;
    switch (frame.kind) {
      case FrameKind::kRun:
        error = read_run(reader);
        break;
      case FrameKind::kBlock:
        error = read_block(reader);
        break;
      case FrameKind::kInputs:
        error = read_inputs(reader);
        break;
      case FrameKind::kEnd:
        error = read_end(reader);
        break;
      default:
        error = "unknown frame kind";
    }
    if (error.empty() && !reader.at_end()) error = "wrong content length";
    return error.empty() ? absl::OkStatus() : frames_.corruption_error(error);
  }

  std::string read_run(ContentReader& reader) {
    recording_.run.scenario = reader.read_string();
    recording_.run.seed = reader.read_number();
    for (uint64_t count = reader.read_count(); count > 0; --count) {
      const std::string name = reader.read_string();
      const std::optional<StreamKind> kind = parse_stream_kind_name(name);
      if (!kind) return "unknown stream kind " + name;
      kinds_.push_back(*kind);
    }
    for (uint64_t count = reader.read_count(); count > 0; --count) {
      const std::string name = reader.read_string();
      const std::optional<Decision> decision = parse_decision_name(name);
      if (!decision) return "unknown decision " + name;
      names_.push_back(*decision);
    }
    if (!reader.at_end()) recording_.run.version = reader.read_string();
    return "";
  }

  // A block is stored by column, which compresses better than by row.
  std::string read_block(ContentReader& reader) {
    for (uint64_t count = reader.read_count(); count > 0; --count) {
      const uint64_t kind = reader.read_number();
      const uint64_t index = reader.read_number();
      if (kind >= kinds_.size() || index > UINT32_MAX) return "invalid stream reference";
      stream_count_.push_back({kinds_[kind], uint32_t(index)});
    }
    std::vector<Draw> drawn(std::min<uint64_t>(reader.read_count(), kDecisionsInBlock));
    uint64_t event = reader.read_number();
    for (Draw& draw : drawn) {
      const uint64_t slot = reader.read_number();
      if (slot >= stream_count_.size()) return "invalid stream reference";
      draw.stream = stream_count_[slot];
    }
    for (Draw& draw : drawn) {
      const uint64_t name = reader.read_number();
      if (name >= names_.size()) return "invalid decision reference";
      draw.decision = names_[name];
    }
    for (Draw& draw : drawn) draw.bound = reader.read_number();
    for (Draw& draw : drawn) draw.value = reader.read_number();
    for (Draw& draw : drawn) {
      draw.event = event += reader.read_number();
      draw.number = decisions_++;
      if (draw.bound != 0 && draw.value >= draw.bound)
        return "decision " + std::to_string(draw.number) + " is not below its bound";
      recording_.script->streams[draw.stream].push_back(draw);
    }
    for (uint64_t count = reader.read_count(); count > 0; --count) {
      RecordedMark mark;
      mark.event = reader.read_number();
      mark.hash = read_hash(reader);
      recording_.marks.push_back(mark);
    }
    return "";
  }

  std::string read_inputs(ContentReader& reader) {
    if (!recording_.run.inputs) recording_.run.inputs.emplace();
    while (reader.ok() && !reader.at_end()) {
      const uint64_t kind = reader.read_number();
      if (kind > uint64_t(ExternalInput::Kind::kStop)) return "unknown kind of input";
      recording_.run.inputs->push_back({ExternalInput::Kind(kind), reader.read_number(),
                                        uint32_t(reader.read_number()), reader.read_number(),
                                        reader.read_string()});
    }
    return "";
  }

  std::string read_end(ContentReader& reader) {
    RecordedEnd end;
    end.events = reader.read_number();
    end.draws = reader.read_number();
    end.hash = read_hash(reader);
    const uint64_t outcome = reader.read_number();
    if (outcome > uint64_t(RunOutcome::kUnderTested)) return "unknown outcome";
    end.outcome = RunOutcome(outcome);
    recording_.end = end;
    return "";
  }

  FrameReader frames_;
  Recording recording_;
  std::vector<StreamKind> kinds_;  // indexed by their numbers in this recording
  std::vector<Decision> names_;
  std::vector<Stream> stream_count_;
  uint64_t decisions_ = 0;
};

}  // namespace

RecordingWriter::RecordingWriter(const RecordedRun& run, FrameSink out) : out_(std::move(out)) {
  std::string content;
  append_string(content, run.scenario);
  append_number(content, run.seed);
  append_names<StreamKind>(content, kStreamKinds);
  append_names<Decision>(content, kDecisions);
  append_string(content, provenance().version);
  out_(recording_header() + pack_frame(FrameKind::kRun, content));
  if (!run.inputs) return;
  out_(pack_frame(FrameKind::kInputs, ""));
  for (const ExternalInput& input : *run.inputs) add_input(input);
}

void RecordingWriter::add_input(const ExternalInput& input) {
  for (const uint64_t number :
       {uint64_t(input.kind), input.time_us, uint64_t{input.machine}, input.connection})
    append_number(buffered_inputs_, number);
  append_string(buffered_inputs_, input.bytes);
  if (buffered_inputs_.size() >= kInputBytesInBlock) flush();
}

void RecordingWriter::on_draw(const Draw& draw) {
  buffered_draws_.push_back(draw);
  if (buffered_draws_.size() == kDecisionsInBlock) flush();
}

uint64_t RecordingWriter::intern_stream(Stream stream, std::vector<Stream>& new_streams) {
  std::vector<uint32_t>& slots = slots_[size_t(stream.kind)];
  if (stream.index >= slots.size()) slots.resize(stream.index + 1, 0);
  if (slots[stream.index] == 0) {
    slots[stream.index] = ++stream_count_;
    new_streams.push_back(stream);
  }
  return slots[stream.index] - 1;
}

void RecordingWriter::flush() {
  if (!buffered_inputs_.empty())
    out_(pack_frame(FrameKind::kInputs, std::exchange(buffered_inputs_, {})));
  if (buffered_draws_.empty() && marks_.empty()) return;
  std::vector<Stream> added;
  std::string slots;
  for (const Draw& drawn : buffered_draws_)
    append_number(slots, intern_stream(drawn.stream, added));
  std::string content;
  append_number(content, added.size());
  for (const Stream stream : added) {
    append_number(content, uint64_t(stream.kind));
    append_number(content, stream.index);
  }
  append_number(content, buffered_draws_.size());
  uint64_t event = buffered_draws_.empty() ? 0 : buffered_draws_[0].event;
  append_number(content, event);
  content += slots;
  for (const Draw& drawn : buffered_draws_) append_number(content, uint64_t(drawn.decision));
  for (const Draw& drawn : buffered_draws_) append_number(content, drawn.bound);
  for (const Draw& drawn : buffered_draws_) append_number(content, drawn.value);
  for (const Draw& drawn : buffered_draws_)
    append_number(content, drawn.event - std::exchange(event, drawn.event));
  append_number(content, marks_.size());
  for (const RecordedMark& mark : marks_) {
    append_number(content, mark.event);
    append_hash(content, mark.hash);
  }
  buffered_draws_.clear();
  marks_.clear();
  out_(pack_frame(FrameKind::kBlock, content));
}

void RecordingWriter::finish(const RecordedEnd& end) {
  flush();
  std::string content;
  append_number(content, end.events);
  append_number(content, end.draws);
  append_hash(content, end.hash);
  append_number(content, uint64_t(end.outcome));
  out_(pack_frame(FrameKind::kEnd, content));
}

absl::StatusOr<Recording> read_recording(std::string_view bytes) {
  Reader reader(bytes);
  if (absl::Status status = reader.read(); !status.ok()) return status;
  return reader.take();
}

std::string write_recording(const Recording& recording) {
  std::string bytes;
  RecordingWriter writer(recording.run, [&bytes](std::string_view frame) { bytes += frame; });
  std::vector<const Draw*> all;
  for (const auto& [stream, drawn] : recording.script->streams) {
    for (const Draw& draw : drawn) all.push_back(&draw);
  }
  std::sort(all.begin(), all.end(),
            [](const Draw* draw, const Draw* other) { return draw->number < other->number; });
  for (const Draw* draw : all) writer.on_draw(*draw);
  for (const RecordedMark& mark : recording.marks) writer.add_mark(mark);
  // The outcome of an edited run is unknown. The end frame only marks the decisions as complete.
  writer.flush();
  if (!recording.end) return bytes;
  RecordedEnd end = *recording.end;
  end.draws = all.size();
  writer.finish(end);
  return bytes;
}

}  // namespace vordb::sim
