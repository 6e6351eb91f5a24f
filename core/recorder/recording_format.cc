#include "core/recorder/recording_format.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <cstring>
#include <iterator>

#include "absl/strings/str_cat.h"
#include "core/base/field_codec.h"
#include "core/base/varint.h"
#include "core/recorder/recorded_call.h"
#include "core/shard/shard.h"

namespace vordb::recorder {

namespace {

// The low bit is set to keep a run of zero bytes from being a valid frame.
uint32_t frame_checksum(std::string_view payload) {
  return uint32_t(XXH3_64bits(payload.data(), payload.size())) | 1;
}

}  // namespace

std::string segment_name(uint16_t shard, uint64_t segment) {
  return absl::StrCat(std::string(kFilePrefix), shard, ".", segment);
}

size_t write_frame(std::string_view payload, char* out) {
  char* position = write_varint(payload.size(), out);
  if (!payload.empty()) std::memcpy(position, payload.data(), payload.size());
  position += payload.size();
  const uint32_t checksum = frame_checksum(payload);
  std::memcpy(position, &checksum, sizeof checksum);
  return size_t(position - out) + sizeof checksum;
}

void append_frame(std::string_view payload, std::string& out) {
  const size_t start = out.size();
  out.resize(start + payload.size() + kMaxFrameOverhead);
  out.resize(start + write_frame(payload, out.data() + start));
}

std::optional<std::string_view> read_frame(std::string_view& frames) {
  ByteReader in(frames);
  const std::string_view payload = in.read_string();
  const std::string_view stored = in.read_bytes(sizeof(uint32_t));
  const uint32_t checksum = frame_checksum(payload);
  if (!in.ok() || std::memcmp(stored.data(), &checksum, sizeof checksum) != 0) return std::nullopt;
  frames = in.rest();
  return payload;
}

const char* to_string(RecordKind kind) {
  static constexpr const char* kNames[] = {
      "start",          "submit",     "on_message",    "on_peer_message",
      "change_cluster", "on_disk",    "tick",          "end_turn",
      "random",         "read",       "read_at_start", "commit_at_start",
      "open_snapshot",  "free_space", "backlog",       "has_corruption",
      "position",       "cpu_us"};
  static_assert(std::size(kNames) == size_t(RecordKind::kCpuTime) + 1);
  return size_t(kind) < std::size(kNames) ? kNames[size_t(kind)] : "unknown";
}

std::string encode_inputs_header(const SegmentHeader& header) {
  ByteWriter payload;
  encode_fields(header, payload);
  std::string bytes(kInputsMagic);
  bytes.resize(kInputsPrefixBytes);
  append_frame(payload.bytes(), bytes);
  const uint64_t word = length_word(bytes.size());
  std::memcpy(bytes.data() + kLengthWordOffset, &word, sizeof word);
  return bytes;
}

uint64_t schema_hash() {
  SchemaHash schema;
  schema.add(Shard::checkpoint_schema_hash());
  schema.add(
      kSchemaHash<std::tuple<SegmentHeader, CallArguments, ReadRequest, ReadResult, DiskBacklog,
                             Batch, ClientReply, ClusterChangeReply, PeerDirectory>>);
  for (int kind = 0; kind <= int(RecordKind::kCpuTime); ++kind)
    schema.add(to_string(RecordKind(kind)));
  return schema.value();
}

}  // namespace vordb::recorder
