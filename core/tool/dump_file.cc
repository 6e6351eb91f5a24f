#include "core/tool/dump_file.h"

#include <fmt/format.h>
#include <xxhash.h>

#include <algorithm>
#include <cerrno>
#include <istream>
#include <ostream>
#include <system_error>
#include <utility>

#include "absl/strings/escaping.h"
#include "core/api/redis_database.h"
#include "core/base/big_endian.h"
#include "core/base/utf8.h"
#include "core/crdt/hlc.h"
#include "core/schema/constraint_checker.h"
#include "core/tool/command_error.h"
#include "core/tool/dump_json.h"
#include "core/tool/redis_records.h"
#include "core/types/layout.h"
#include "core/types/redis/data/number_text.h"
#include "core/wire/client_convert.h"

namespace vordb {
namespace {

constexpr std::string_view kMagic = "VORDUMP\n";
constexpr size_t kFramePrefixBytes = sizeof(uint32_t) + sizeof(uint64_t);
// These limit the memory that corrupt input can claim. JSON can escape one byte as six.
constexpr size_t kMaxFrameBytes = 16 << 20;
constexpr size_t kMaxLineBytes = 6 * kMaxFrameBytes;

uint64_t checksum_of(std::string_view bytes, uint64_t previous) {
  return XXH3_64bits_withSeed(bytes.data(), bytes.size(), previous);
}

// Strings and sets fit two types of bucket; `prefers_redis` selects between them.
BucketType type_for(const pb::DumpRecord& record, bool prefers_redis) {
  if (record.has_counter()) return BucketType::kPnCounter;
  if (prefers_redis || (!record.has_value() && record.elements().empty()))
    return BucketType::kRedis;
  return record.has_value() ? BucketType::kLww : BucketType::kOrswot;
}

}  // namespace

BucketType type_of(const pb::BucketConfig& bucket) {
  const BucketTypeRow* row = find_bucket_type(bucket.type());
  return row ? row->type : BucketType::kLww;
}

size_t item_count(const pb::DumpRecord& record) {
  return size_t(std::max(
      {1, record.elements_size(), record.fields_size(), record.scores_size(), record.list_size()}));
}

std::vector<std::string> trailer_warnings(const pb::DumpTrailer& trailer) {
  std::vector<std::string> warnings;
  for (const std::string& node : trailer.missing_replicas())
    warnings.push_back(node +
                       " did not respond during part of the dump, or is in another site whose "
                       "writes were overdue. Writes stored only on that node "
                       "may be missing from the dump, and keys that it deleted may be present");
  for (const std::string& bucket : trailer.deleted_buckets())
    warnings.push_back(
        "the bucket " + bucket +
        " was deleted during the dump. The dump contains only some of the bucket's keys");
  if (trailer.skipped_keys() > 0)
    warnings.push_back(
        fmt::format("{} keys were damaged or changed their type during the dump, and are "
                    "incomplete or missing",
                    trailer.skipped_keys()));
  return warnings;
}

void DumpWriter::write_header(const pb::DumpHeader& header) {
  if (format_ == DumpFormat::kBinary) write_bytes(kMagic);
  pb::DumpFrame frame;
  *frame.mutable_header() = header;
  write_frame(frame);
  flush();
}

void DumpWriter::add(const std::string& bucket, pb::DumpRecord&& record) {
  if (data_.bucket() != bucket) write_buffered_records();
  data_.set_bucket(bucket);
  if (record.has_value() || record.has_counter()) {
    make_room(record.key().size() + record.value().size());
    *data_.add_records() = std::move(record);
    return;
  }
  pb::DumpRecord* part = nullptr;
  const auto part_with_room = [&](size_t bytes) {
    make_room(bytes + (part ? 0 : record.key().size()));
    if (!part || data_.records().empty()) {
      part = data_.add_records();
      part->set_key(record.key());
      part->set_expires_at(record.expires_at());
    }
    return part;
  };
  for (std::string& element : *record.mutable_elements()) {
    pb::DumpRecord* const target = part_with_room(element.size());
    target->add_elements(std::move(element));
  }
  for (pb::DumpField& field : *record.mutable_fields())
    part_with_room(field.ByteSizeLong())->add_fields()->Swap(&field);
  for (pb::DumpField& member : *record.mutable_scores())
    part_with_room(member.ByteSizeLong())->add_scores()->Swap(&member);
  for (std::string& element : *record.mutable_list())
    part_with_room(element.size())->add_list()->swap(element);
}

void DumpWriter::make_room(size_t bytes) {
  if (item_count_ == kMaxFrameItems || data_bytes_ + bytes > kMaxFrameDataBytes)
    write_buffered_records();
  ++item_count_;
  data_bytes_ += bytes;
}

void DumpWriter::write_buffered_records() {
  if (data_.records().empty()) return;
  pb::DumpFrame frame;
  frame.mutable_data()->Swap(&data_);
  data_.set_bucket(frame.data().bucket());
  item_count_ = data_bytes_ = 0;
  write_frame(frame);
}

void DumpWriter::write_checkpoint(const pb::DumpCheckpoint& checkpoint) {
  write_buffered_records();
  pb::DumpFrame frame;
  *frame.mutable_checkpoint() = checkpoint;
  if (format_ == DumpFormat::kBinary) write_frame(frame);
  flush();
}

void DumpWriter::write_trailer(const pb::DumpTrailer& trailer) {
  write_buffered_records();
  pb::DumpFrame frame;
  *frame.mutable_trailer() = trailer;
  frame.mutable_trailer()->set_frames(position_.frames);
  write_frame(frame);
  flush();
}

void DumpWriter::write_frame(const pb::DumpFrame& frame) {
  ++position_.frames;
  if (format_ == DumpFormat::kJsonLines) return write_bytes(to_json_lines(frame));
  const std::string body = frame.SerializeAsString();
  position_.checksum = checksum_of(body, position_.checksum);
  std::string prefix;
  append_big_endian(prefix, uint32_t(body.size()));
  append_big_endian(prefix, position_.checksum);
  write_bytes(prefix);
  write_bytes(body);
}

void DumpWriter::write_bytes(std::string_view bytes) {
  position_.bytes += bytes.size();
  if (!out_.write(bytes.data(), std::streamsize(bytes.size()))) flush();
}

void DumpWriter::flush() {
  if (out_.flush()) return;
  throw CommandError(kCliDumpError, "IO_ERROR",
                     "cannot write the dump: " + std::generic_category().message(errno),
                     errno == ENOSPC ? "Free up disk space." : "");
}

DumpReader::DumpReader(std::istream& in) : in_(in) {
  if (is_at_end()) fail("the input is empty");
  pb::DumpFrame first;
  if (in_.peek() == '{') {
    format_ = DumpFormat::kJsonLines;
    next_line_ = read_line();
    if (!next_line_->has_header()) return;
    first = *std::exchange(next_line_, std::nullopt);
  } else {
    if (in_.peek() != kMagic[0] || read_bytes(kMagic.size()) != kMagic)
      fail("the input is neither a binary dump nor JSON Lines");
    position_.bytes = kMagic.size();
    read_binary_frame(&first);
  }
  if (first.header().version() != kDumpVersion) {
    throw CommandError(
        kCliDumpError, "INVALID_DUMP",
        fmt::format("the dump has format version {}, but this vordb-cli reads only version {}",
                    first.header().version(), kDumpVersion),
        "Use the version of vordb-cli that wrote the dump, or a later one.");
  }
  header_ = first.header();
  for (const pb::BucketConfig& bucket : header_.buckets()) add_bucket(bucket);
}

void DumpReader::fail(const std::string& problem) const {
  const std::string place = format_ == DumpFormat::kBinary
                                ? fmt::format("at byte {}", position_.bytes)
                                : fmt::format("in line {}", line_);
  throw CommandError(
      kCliDumpError, "INVALID_DUMP",
      fmt::format("{}, {}{}", problem, place,
                  current_bucket_.empty()
                      ? ""
                      : "; the last bucket read, " + current_bucket_ + ", may be incomplete"),
      format_ == DumpFormat::kBinary ? "Use an intact, uncompressed dump."
                                     : "docs/operations/backup.md describes the format.");
}

bool DumpReader::is_at_end() {
  const bool is_end = in_.peek() == std::istream::traits_type::eof();
  if (in_.bad()) fail("cannot read the dump: " + std::generic_category().message(errno));
  return is_end;
}

std::string DumpReader::read_bytes(size_t count) {
  std::string bytes(count, '\0');
  if (!in_.read(bytes.data(), std::streamsize(count)) && is_at_end()) fail("the dump is truncated");
  return bytes;
}

void DumpReader::read_binary_frame(pb::DumpFrame* frame) {
  const std::string prefix = read_bytes(kFramePrefixBytes);
  const size_t size = read_big_endian<uint32_t>(prefix);
  if (size > kMaxFrameBytes) fail("the dump is corrupt: a frame has an invalid length");
  const std::string body = read_bytes(size);
  const uint64_t checksum = checksum_of(body, position_.checksum);
  if (checksum != read_big_endian<uint64_t>(std::string_view(prefix).substr(sizeof(uint32_t))))
    fail("the dump is corrupt: checksum mismatch");
  if (!frame->ParseFromString(body)) fail("the dump is corrupt: a frame cannot be parsed");
  validate(*frame);
  position_ = {position_.bytes + kFramePrefixBytes + size, position_.frames + 1, checksum};
}

// Returns the next line that is not blank, as a frame with at most one record.
std::optional<pb::DumpFrame> DumpReader::read_line() {
  std::string line;
  while (line.find_first_not_of(" \t\r\n") == std::string::npos) {
    if (is_at_end()) return std::nullopt;
    ++line_;
    line.clear();
    // getline() fails if it fills the buffer before the end of the line.
    char buffer[1 << 14];
    do {
      in_.clear();
      in_.getline(buffer, sizeof buffer);
      line.append(buffer, size_t(in_.gcount()) - size_t(in_.good()));
      position_.bytes += uint64_t(in_.gcount());
      if (line.size() > kMaxLineBytes)
        fail("the line is too long; split a large set over several lines");
    } while (in_.rdstate() == std::ios::failbit);
  }
  absl::StatusOr<pb::DumpFrame> frame = from_json_line(line);
  if (!frame.ok()) fail(std::string(frame.status().message()));
  validate(*frame);
  return *std::move(frame);
}

// Combines consecutive records of one bucket into a frame.
bool DumpReader::read_json_frame(pb::DumpFrame* frame) {
  if (!next_line_) next_line_ = read_line();
  if (!next_line_) {
    if (header_.version() != 0) fail("the dump is truncated: it has a header but no trailer");
    return false;
  }
  *frame = *std::exchange(next_line_, std::nullopt);
  if (!frame->has_data()) return true;
  size_t items = item_count(frame->data().records(0));
  size_t bytes = frame->ByteSizeLong();
  while (items < kMaxFrameItems && bytes < kMaxFrameDataBytes && (next_line_ = read_line()) &&
         next_line_->data().bucket() == frame->data().bucket()) {
    items += item_count(next_line_->data().records(0));
    bytes += next_line_->ByteSizeLong();
    *frame->mutable_data()->add_records() =
        std::move(*next_line_->mutable_data()->mutable_records(0));
    next_line_.reset();
  }
  return true;
}

bool DumpReader::next(pb::DumpFrame* frame) {
  if (format_ == DumpFormat::kBinary) {
    read_binary_frame(frame);
  } else if (!read_json_frame(frame)) {
    return false;
  }
  if (frame->has_header()) fail("the dump has a second header");
  if (!frame->has_trailer()) return true;
  trailer_ = frame->trailer();
  if (format_ == DumpFormat::kBinary && trailer_.frames() + 1 != position_.frames)
    fail("the dump is corrupt: the number of frames does not match its trailer");
  current_bucket_.clear();
  if (format_ == DumpFormat::kBinary ? !is_at_end() : read_line().has_value())
    fail("unexpected data after the dump's trailer");
  return false;
}

void DumpReader::validate(pb::DumpFrame& frame) {
  static const ConstraintChecker kConstraints({pb::DumpFrame::descriptor()});
  if (const absl::Status status = kConstraints.check(frame); !status.ok())
    fail(std::string(status.message()));
  if (!frame.has_data()) return;
  for (pb::DumpRecord& record : *frame.mutable_data()->mutable_records())
    validate(frame.data().bucket(), record);
}

void DumpReader::validate(const std::string& bucket_name, pb::DumpRecord& record) {
  const int contents = int(record.has_value()) + int(record.has_counter()) +
                       int(!record.elements().empty()) + int(!record.fields().empty()) +
                       int(!record.scores().empty()) + int(!record.list().empty());
  if (contents != 1)
    fail(
        "a record must have exactly one of a value, a counter and a nonempty set, hash, sorted set "
        "or list");
  if (!buckets_.contains(bucket_name)) {
    pb::BucketConfig bucket;
    bucket.set_name(bucket_name);
    bucket.set_type(to_string(type_for(record, redis::database_number(bucket_name) >= 0)));
    add_bucket(bucket);
  }
  const pb::BucketConfig& bucket = buckets_.at(bucket_name);
  if (const BucketType type = type_for(record, is_redis(bucket)); type != type_of(bucket)) {
    fail(fmt::format("the bucket {} has the type {}, but a record has the type {}", bucket_name,
                     to_string(type_of(bucket)), to_string(type)));
  }
  if (is_redis(bucket)) {
    if (const std::string problem = check_redis_size_limits(record, /*allows_long_key=*/true);
        !problem.empty())
      fail(fmt::format("the Redis key {} in the bucket {} {}",
                       absl::CHexEscape(record.key().substr(0, 64)), bucket_name, problem));
    for (const pb::DumpField& member : record.scores()) {
      if (!redis::parse_score(member.value())) fail("a score must be a number, inf or -inf");
    }
  } else if (record.key().empty() || !is_utf8(record.key()) ||
             !std::all_of(record.elements().begin(), record.elements().end(), is_utf8)) {
    fail("a key must not be empty, and keys and elements must be valid UTF-8");
  } else if (record.expires_at() > Hlc::kMaxMs) {
    fail(fmt::format("expires_at must be at most {}", Hlc::kMaxMs));
  }
  if (bucket_name != current_bucket_ || record.key() != current_key_) list_length_ = 0;
  record.set_list_offset(list_length_);
  list_length_ += uint64_t(record.list_size());
  current_key_ = record.key();
  if (format_ == DumpFormat::kJsonLines) check_duplicate(bucket_name, record);
  current_bucket_ = bucket_name;
}

void DumpReader::check_duplicate(const std::string& bucket, const pb::DumpRecord& record) {
  if (record.list_offset() != 0 && !record.list().empty()) return;
  enum Kind : uint8_t { kSingle, kSet, kHash, kSortedSet };
  const Kind kind = !record.elements().empty() ? kSet
                    : !record.fields().empty() ? kHash
                    : !record.scores().empty() ? kSortedSet
                                               : kSingle;
  const XXH128_hash_t hash =
      XXH3_128bits_withSeed(record.key().data(), record.key().size(), checksum_of(bucket, 0));
  for (const Kind earlier : {kSingle, kSet, kHash, kSortedSet}) {
    if ((earlier != kind || kind == kSingle) && keys_.contains({hash.high64, hash.low64 + earlier}))
      fail(fmt::format("the key {} occurs more than once in the bucket {}",
                       record.key().substr(0, 200), bucket));
  }
  keys_.insert({hash.high64, hash.low64 + kind});
}

void DumpReader::add_bucket(const pb::BucketConfig& bucket) {
  BucketConfig parsed;
  const absl::Status status = from_pb(bucket, &parsed);
  if (!status.ok())
    fail(fmt::format("invalid bucket {}: {}", bucket.name(), std::string(status.message())));
  buckets_[bucket.name()] = bucket;
}

}  // namespace vordb
