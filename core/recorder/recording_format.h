// The format of a flight recording: the inputs of one shard, from which its execution can be
// replayed. A recording is a sequence of segments. Each has two files:
//
//   shard-S.N.checkpoint   frames with the encoded Shard before the segment, then an empty frame
//   shard-S.N.inputs       kInputsMagic, a length word, a frame with the SegmentHeader, and a frame
//                          per record
//
// A frame is a varint size, the payload and a 4-byte checksum. A record is either a call into the
// shard, or a result that the shard got from its Env during the preceding call. Outputs are not
// stored. Instead, each call carries a hash of all earlier outputs.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/fields.h"
#include "core/crdt/hlc.h"

namespace vordb::recorder {

inline constexpr std::string_view kCheckpointSuffix = ".checkpoint";
inline constexpr std::string_view kInputsSuffix = ".inputs";
inline constexpr std::string_view kFilePrefix = "shard-";
// Empty files in a recording's directory. A process that died leaves neither.
inline constexpr std::string_view kShutdownMarker = "shut-down";
inline constexpr std::string_view kKeptMarker = "kept";  // saved from a running process
// Returns a name such as "shard-0.17", to which a suffix is appended.
std::string segment_name(uint16_t shard, uint64_t segment);

inline constexpr std::string_view kInputsMagic = "VorDBfr1";
inline constexpr size_t kLengthWordOffset = kInputsMagic.size();
inline constexpr size_t kInputsPrefixBytes = kLengthWordOffset + sizeof(uint64_t);

// The length word holds the number of valid bytes in the file, below 2^40, and a checksum of it. It
// is updated with a single memory write after each frame, so it stays valid if the process crashes.
inline uint64_t length_word(uint64_t length) {
  return length | ((length + 1) * 0x9e3779b97f4a7c15 >> 40 << 40);
}
inline std::optional<uint64_t> parse_length_word(uint64_t word) {
  const uint64_t length = word & ((uint64_t{1} << 40) - 1);
  return length_word(length) == word ? std::optional(length) : std::nullopt;
}

inline constexpr size_t kMaxFrameOverhead = 14;
// Writes a frame of at most payload.size() + kMaxFrameOverhead bytes, and returns its size.
size_t write_frame(std::string_view payload, char* out);
void append_frame(std::string_view payload, std::string& out);
// Removes the first frame from `frames` and returns its payload. Returns nullopt, and leaves
// `frames` unchanged, if that frame is incomplete or corrupt.
std::optional<std::string_view> read_frame(std::string_view& frames);

enum class RecordKind : uint8_t {
  // Calls, named after the methods of Shard. The kind is followed by the low 32 bits of the output
  // hash, the changes of the wall and monotonic clocks since the last call, and the arguments.
  kStart,
  kSubmit,
  kMessage,
  kPeerMessage,
  kChangeCluster,
  kDiskEvent,
  kTick,
  kEndTurn,
  // Results, named after the methods of Random and Disk. The kind is followed by the value.
  kRandom,
  kRead,
  kReadAtStart,
  kCommitAtStart,
  kOpenSnapshot,
  kFreeSpace,
  kBacklog,
  kHasCorruption,
  kPosition,
  // A CpuReading. A script reads the CPU time millions of times, so only changes are recorded.
  kCpuTime,
};
inline bool is_call(RecordKind kind) { return kind <= RecordKind::kEndTurn; }
const char* to_string(RecordKind kind);

// Before the first CpuReading of a call, the CPU time is 0.
struct CpuReading {
  uint64_t number = 0;  // counts the calls of Clock::cpu_us() within the shard's call, from 1
  uint64_t cpu_us = 0;
  VORDB_FIELDS(CpuReading, number, cpu_us)
};

// A point between two calls.
struct CallPosition {
  uint64_t calls = 0;         // the number of the last call; the first call is 1
  uint64_t output_hash = 0;   // of all outputs so far
  uint64_t wall_ms = 0;       // the wall clock during the last call
  uint64_t monotonic_us = 0;  // the monotonic clock during the last call
  VORDB_FIELDS(CallPosition, calls, output_hash, wall_ms, monotonic_us)
};

struct SegmentHeader {
  // `schema` and `version` must stay first, so that any build can report which build is needed to
  // replay the recording.
  uint64_t schema = 0;  // schema_hash() of the node
  std::string version;  // of the node, with its commit
  std::string node_id;
  uint64_t process = 0;  // distinguishes the processes of a node
  uint16_t shards = 1;
  uint16_t shard = 0;
  uint64_t segment = 0;
  CallPosition start;
  VORDB_FIELDS(SegmentHeader, schema, version, node_id, process, shards, shard, segment, start)
};

// Returns the beginning of an inputs file, up to the first record.
std::string encode_inputs_header(const SegmentHeader& header);

// A hash of the layout of checkpoints, records and outputs in this build.
uint64_t schema_hash();

}  // namespace vordb::recorder
