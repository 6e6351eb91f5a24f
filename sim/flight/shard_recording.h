// The flight recording of one shard of one process (core/recorder/recording_format.h), parsed and
// verified up to any damage.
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
  std::string name;  // without a suffix
  std::string_view inputs;
  std::optional<std::string_view> checkpoint;  // nullopt: the process ended before it was complete
};

struct RecordedSegment {
  SegmentBytes files;
  recorder::SegmentHeader header;
  std::string_view records;    // the intact frames after the header
  uint64_t begin_ms = 0;       // the wall time of the first call
  recorder::CallPosition end;  // after the last intact call; its output hash is unknown
  std::string damage;          // why `records` ends early; empty if the file is intact

  // Returns DataLoss if the checkpoint is damaged. It must exist.
  absl::StatusOr<Shard> load_checkpoint() const;
};

struct ShardRecording {
  std::string directory;
  std::vector<RecordedSegment> segments;  // in order; not empty
  std::vector<std::string> damage;        // of files that could not be used at all

  const recorder::SegmentHeader& header() const { return segments.front().header; }
  const recorder::CallPosition& end() const { return segments.back().end; }
  std::string name() const;  // such as "node1 shard 0"
};

// Returns DataLoss if the header is damaged, and FailedPrecondition, with the version that is
// needed, if a build with a different format wrote it.
absl::StatusOr<RecordedSegment> parse_segment(SegmentBytes files);

// Reads the part of a call record between its kind and its arguments, and advances `position`,
// apart from its hash. Returns the recorded low bits of that hash.
uint32_t read_call_header(ByteReader& record, recorder::CallPosition& position);

// Returns the wall times of the segment's calls.
std::vector<uint64_t> call_times_ms(const RecordedSegment& segment);

}  // namespace vordb::sim
