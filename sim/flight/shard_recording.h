// Parses a flight recording: the log of all inputs to one shard of a production process, from which
// the shard's execution can be replayed. A recording is a sequence of segments. Each segment has a
// checkpoint file with the shard's initial state, and an inputs file with the calls into the shard
// that followed (core/recorder/recording_format.h). A corrupt file is read up to the corruption.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "core/base/field_codec.h"
#include "core/recorder/recording_format.h"
#include "core/shard/shard.h"

namespace vordb::sim {

// The contents of a segment's files, which must outlive everything that is parsed from them.
struct SegmentBytes {
  std::string name;  // the common base name of the two files
  std::string_view inputs;
  std::optional<std::string_view> checkpoint;  // nullopt if the file was never completed
};

struct RecordedSegment {
  SegmentBytes files;
  recorder::SegmentHeader header;
  std::string_view records;  // the intact frames after the header
  uint64_t begin_ms = 0;     // the wall time of the first call
  // The position after the last intact call. Its `output_hash` is not valid.
  recorder::CallPosition end;
  std::string corruption;  // describes a corrupt or truncated inputs file; otherwise empty

  // Requires `files.checkpoint`. Returns DataLoss if the checkpoint is corrupt or truncated.
  absl::StatusOr<Shard> load_checkpoint() const;
};

struct ShardRecording {
  std::string directory;
  std::vector<RecordedSegment> segments;  // in order; not empty
  std::vector<std::string> corruption;    // one error message per unusable file

  const recorder::SegmentHeader& header() const { return segments.front().header; }
  const recorder::CallPosition& end() const { return segments.back().end; }
  std::string name() const;  // such as "node1 shard 0"
};

// Returns DataLoss if the header is corrupt. Returns FailedPrecondition if the segment has a
// different format; the message names the VorDB version that can read it.
absl::StatusOr<RecordedSegment> parse_segment(SegmentBytes files);

// Reads the header of a call record; `record` must be positioned just after the record's kind.
// Advances the call count and the times in `position`. Returns the low 32 bits of the recorded hash
// of all earlier outputs.
uint32_t read_call_header(ByteReader& record, recorder::CallPosition& position);

// Returns the wall times of the segment's calls.
std::vector<uint64_t> call_times_ms(const RecordedSegment& segment);

}  // namespace vordb::sim
