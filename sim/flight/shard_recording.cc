#include "sim/flight/shard_recording.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "absl/strings/str_cat.h"

namespace vordb::sim {

namespace {

using recorder::CallPosition;
using recorder::RecordKind;

// Calls visit() after advancing `position` to each call. Leaves the corrupt rest in `frames`.
template <typename Visit>
void scan_calls(std::string_view& frames, CallPosition& position, const Visit& visit) {
  while (const std::optional<std::string_view> payload = recorder::read_frame(frames)) {
    ByteReader record(*payload);
    if (!recorder::is_call(decode_as<RecordKind>(record))) continue;
    read_call_header(record, position);
    visit();
  }
}

}  // namespace

uint32_t read_call_header(ByteReader& record, CallPosition& position) {
  uint32_t hash = 0;
  const std::string_view bytes = record.read_bytes(sizeof hash);
  if (record.ok()) std::memcpy(&hash, bytes.data(), sizeof hash);
  position.wall_ms += record.read_number();
  position.monotonic_us += record.read_number();
  ++position.calls;
  return hash;
}

absl::StatusOr<RecordedSegment> parse_segment(SegmentBytes files) {
  const std::string file = files.name + std::string(recorder::kInputsSuffix);
  const std::string_view bytes = files.inputs;
  std::string_view frames = bytes.substr(std::min(bytes.size(), recorder::kInputsPrefixBytes));
  const std::optional<std::string_view> header = recorder::read_frame(frames);
  if (!bytes.starts_with(recorder::kInputsMagic) || !header)
    return absl::DataLossError(file + " is missing, or its header is corrupt");
  RecordedSegment segment{std::move(files)};
  ByteReader in(*header);
  decode_fields(in, segment.header);
  if (segment.header.schema != recorder::schema_hash() || !in.ok()) {
    return absl::FailedPreconditionError(
        absl::StrCat("was recorded by vordb ", segment.header.version,
                     ", whose format differs; build vordb-sim from that commit"));
  }
  uint64_t word = 0;
  std::memcpy(&word, bytes.data() + recorder::kLengthWordOffset, sizeof word);
  const std::optional<uint64_t> length = recorder::parse_length_word(word);
  const size_t start = bytes.size() - frames.size();
  if (length && *length >= start) frames = frames.substr(0, *length - start);
  segment.end = segment.header.start;
  std::string_view rest = frames;
  scan_calls(rest, segment.end, [&] {
    if (segment.begin_ms == 0) segment.begin_ms = segment.end.wall_ms;
  });
  segment.records = frames.substr(0, frames.size() - rest.size());
  const size_t intact = start + segment.records.size();
  if (length != intact) {
    segment.corruption =
        absl::StrCat(file, length && *length > bytes.size() ? " is truncated" : " is corrupt",
                     "; it is readable up to byte ", intact, " and call ", segment.end.calls);
  }
  return segment;
}

absl::StatusOr<Shard> RecordedSegment::load_checkpoint() const {
  std::string_view frames = *files.checkpoint;
  std::string state;
  state.reserve(frames.size());
  while (const std::optional<std::string_view> chunk = recorder::read_frame(frames)) {
    if (!chunk->empty()) {
      state += *chunk;
    } else if (std::optional<Shard> shard = Shard::decode(state)) {
      return *std::move(shard);
    }
  }
  return absl::DataLossError(files.name + std::string(recorder::kCheckpointSuffix) +
                             " is truncated or corrupt");
}

std::string ShardRecording::name() const {
  return absl::StrCat(header().node_id, " shard ", header().shard);
}

std::vector<uint64_t> call_times_ms(const RecordedSegment& segment) {
  std::vector<uint64_t> times;
  std::string_view frames = segment.records;
  CallPosition position = segment.header.start;
  scan_calls(frames, position, [&] { times.push_back(position.wall_ms); });
  return times;
}

}  // namespace vordb::sim
