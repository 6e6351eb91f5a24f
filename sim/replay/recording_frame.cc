#include "sim/replay/recording_frame.h"

#include <xxhash.h>
#include <zstd.h>

#include "absl/strings/str_cat.h"
#include "core/base/assert.h"
#include "core/base/big_endian.h"
#include "core/base/varint.h"

namespace vordb::sim {

namespace {

constexpr uint32_t kFormat = 1;
// Blocks and scenarios are far smaller, so a frame that claims more is corrupt.
constexpr uint32_t kMaxContentBytes = 64 << 20;
// Frame header: kind, content size, compressed size, and a checksum of the rest of the frame.
constexpr size_t kPrefixBytes = 1 + 4 + 4;
constexpr size_t kFrameBytes = kPrefixBytes + 8;
// A fast zstd level, so that recording does not slow down the run.
constexpr int kCompressionLevel = 1;

uint64_t checksum_of(std::string_view prefix, std::string_view compressed) {
  const uint64_t prefix_hash = XXH3_64bits(prefix.data(), prefix.size());
  return XXH3_64bits_withSeed(compressed.data(), compressed.size(), prefix_hash);
}

}  // namespace

std::string recording_header() {
  std::string header(kRecordingMagic);
  append_big_endian(header, kFormat);
  return header;
}

std::string pack_frame(FrameKind kind, std::string_view content) {
  VORDB_ASSERT(content.size() <= kMaxContentBytes,
               "frame content must not exceed the reader's size limit");
  std::string compressed(ZSTD_compressBound(content.size()), '\0');
  const size_t size = ZSTD_compress(compressed.data(), compressed.size(), content.data(),
                                    content.size(), kCompressionLevel);
  VORDB_ASSERT(!ZSTD_isError(size), "compression must fit into the ZSTD_compressBound() buffer");
  compressed.resize(size);
  std::string frame(1, char(kind));
  append_big_endian(frame, uint32_t(content.size()));
  append_big_endian(frame, uint32_t(compressed.size()));
  append_big_endian(frame, checksum_of(frame, compressed));
  return frame + compressed;
}

absl::Status FrameReader::read_header() {
  if (!bytes_.starts_with(kRecordingMagic))
    return absl::InvalidArgumentError(absl::StrCat("not a recording: the file does not start with ",
                                                   std::string(kRecordingMagic)));
  pos_ = kRecordingMagic.size() + sizeof kFormat;
  if (bytes_.size() < pos_) return absl::DataLossError("recording is truncated in its header");
  const uint32_t format = read_big_endian<uint32_t>(bytes_.substr(kRecordingMagic.size()));
  if (format == kFormat) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("unsupported recording format ", format,
                                                 "; this version reads format ", kFormat));
}

absl::StatusOr<FrameReader::Frame> FrameReader::next() {
  frame_start_ = pos_;
  const std::string_view rest = bytes_.substr(pos_);
  const auto truncated = [this] {
    return absl::DataLossError(absl::StrCat("recording is truncated at byte ", bytes_.size(),
                                            ", in the frame that starts at byte ", frame_start_));
  };
  if (rest.size() < kFrameBytes) return truncated();
  const uint32_t content_bytes = read_big_endian<uint32_t>(rest.substr(1));
  const uint32_t compressed_bytes = read_big_endian<uint32_t>(rest.substr(5));
  if (rest.size() - kFrameBytes < compressed_bytes) return truncated();
  const std::string_view compressed = rest.substr(kFrameBytes, compressed_bytes);
  const uint64_t checksum = read_big_endian<uint64_t>(rest.substr(kPrefixBytes));
  if (checksum != checksum_of(rest.substr(0, kPrefixBytes), compressed))
    return corruption_error("checksum mismatch");
  if (content_bytes > kMaxContentBytes) return corruption_error("content exceeds the size limit");
  std::string content(content_bytes, '\0');
  const size_t size =
      ZSTD_decompress(content.data(), content.size(), compressed.data(), compressed.size());
  if (ZSTD_isError(size) || size != content_bytes) return corruption_error("decompression failed");
  pos_ += kFrameBytes + compressed_bytes;
  return Frame{FrameKind(rest[0]), std::move(content)};
}

absl::Status FrameReader::corruption_error(std::string_view problem) const {
  return absl::DataLossError(absl::StrCat("recording is corrupt in the frame that starts at byte ",
                                          frame_start_, ": ", std::string(problem)));
}

void append_number(std::string& out, uint64_t number) {
  char bytes[kMaxVarintBytes];
  out.append(bytes, write_varint(number, bytes));
}

void append_string(std::string& out, std::string_view text) {
  append_number(out, text.size());
  out.append(text);
}

uint64_t ContentReader::read_number() {
  const std::optional<uint64_t> number = ok_ ? read_varint(remaining_) : std::nullopt;
  ok_ = number.has_value();
  return number.value_or(0);
}

std::string ContentReader::read_string() {
  const uint64_t size = read_count();
  std::string text(remaining_.substr(0, size));
  remaining_.remove_prefix(size);
  return text;
}

uint64_t ContentReader::read_count() {
  const uint64_t count = read_number();
  if (count <= remaining_.size()) return count;
  ok_ = false;
  return 0;
}

}  // namespace vordb::sim
