// Reads and writes dumps, in the binary format (proto/dump.proto) or as JSON Lines
// (docs/operations/backup.md). A dump is a sequence of frames: a header, data frames with the
// records, checkpoints from which an interrupted dump can resume, and a trailer. Memory use does
// not depend on the size of the dump, except that reading JSON Lines takes up to 60 bytes per key.
// All functions throw CommandError, with the exit status kCliDumpError, on invalid input or an I/O
// error.
#pragma once

#include <cstdint>
#include <iosfwd>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "core/api/operations.h"
#include "proto/dump.pb.h"

namespace vordb {

enum class DumpFormat : uint8_t { kBinary, kJsonLines };

inline constexpr uint32_t kDumpVersion = 1;
inline constexpr size_t kMaxFrameItems = 1000;  // values, counters or set elements
inline constexpr size_t kMaxFrameDataBytes = 1 << 20;

// A position in a dump, at the end of a frame.
struct DumpPosition {
  uint64_t bytes = 0;
  uint64_t frames = 0;
  uint64_t checksum = 0;  // checksum of the last frame
};

// Returns the type of a bucket that DumpReader or a node has validated.
BucketType type_of(const pb::BucketConfig& bucket);
inline bool is_redis(const pb::BucketConfig& bucket) {
  return type_of(bucket) == BucketType::kRedis;
}
// Returns the number of values, counters, elements or fields.
size_t item_count(const pb::DumpRecord& record);
// Describes the ways in which a dump with this trailer may be incomplete.
std::vector<std::string> trailer_warnings(const pb::DumpTrailer& trailer);

class DumpWriter {
 public:
  // To append to a binary dump, pass the position at which `out` continues.
  DumpWriter(std::ostream& out, DumpFormat format, DumpPosition position = {})
      : out_(out), format_(format), position_(position) {}

  void write_header(const pb::DumpHeader& header);
  // Buffers the record until a frame is full. A large key is split between frames.
  void add(const std::string& bucket, pb::DumpRecord&& record);
  // These also write all buffered records, and flush the stream.
  void write_checkpoint(const pb::DumpCheckpoint& checkpoint);
  void write_trailer(const pb::DumpTrailer& trailer);

  uint64_t bytes() const { return position_.bytes; }

 private:
  // Starts a new frame unless the current one has room for another item of this size.
  void make_room(size_t bytes);
  void write_buffered_records();
  void write_frame(const pb::DumpFrame& frame);
  void write_bytes(std::string_view bytes);
  void flush();

  std::ostream& out_;
  DumpFormat format_;
  DumpPosition position_;
  pb::DumpData data_;
  size_t item_count_ = 0;  // in `data_`
  size_t data_bytes_ = 0;
};

class DumpReader {
 public:
  // Detects the format and reads the header. JSON Lines need not have one.
  explicit DumpReader(std::istream& in);

  DumpFormat format() const { return format_; }
  const pb::DumpHeader& header() const { return header_; }
  // The buckets that the header lists or that a record has referred to so far. For a bucket that is
  // not in the header, only the name and the type are set.
  const std::map<std::string, pb::BucketConfig>& buckets() const { return buckets_; }

  // Reads and validates the next data or checkpoint frame. Returns false at the end of the dump.
  bool next(pb::DumpFrame* frame);
  const DumpPosition& position() const { return position_; }
  // Valid at the end of the dump.
  const pb::DumpTrailer& trailer() const { return trailer_; }

 private:
  [[noreturn]] void fail(const std::string& problem) const;
  bool is_at_end();
  std::string read_bytes(size_t count);
  void read_binary_frame(pb::DumpFrame* frame);
  std::optional<pb::DumpFrame> read_line();
  bool read_json_frame(pb::DumpFrame* frame);
  // These also set `list_offset`.
  void validate(pb::DumpFrame& frame);
  void validate(const std::string& bucket_name, pb::DumpRecord& record);
  // A value or counter has one record, and those of a list must be consecutive.
  void check_duplicate(const std::string& bucket, const pb::DumpRecord& record);
  void add_bucket(const pb::BucketConfig& bucket);

  std::istream& in_;
  DumpFormat format_ = DumpFormat::kBinary;
  DumpPosition position_;
  uint64_t line_ = 0;
  std::optional<pb::DumpFrame> next_line_;  // read ahead
  pb::DumpHeader header_;
  pb::DumpTrailer trailer_;
  std::map<std::string, pb::BucketConfig> buckets_;
  std::string current_bucket_;
  std::string current_key_;
  uint64_t list_length_ = 0;                                 // of `current_key_`, so far
  absl::flat_hash_set<std::pair<uint64_t, uint64_t>> keys_;  // hashes of bucket, key and type
};

}  // namespace vordb
