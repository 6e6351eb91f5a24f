#include "io/rocks/rocks_log_scan.h"

#include <algorithm>
#include <boost/crc.hpp>
#include <cstring>
#include <string>

namespace vordb::io {
namespace {

constexpr size_t kHeaderBytes = 7;
constexpr size_t kRecyclableHeaderBytes = 11;
constexpr size_t kBatchHeaderBytes = 12;
// RocksDB reserves the high byte of a sequence number for the type of the write.
constexpr uint64_t kMaxSequence = (1ull << 56) - 1;

enum Type : uint8_t { kNone = 0, kFull, kFirst, kMiddle, kLast };
// Adding this to a type gives its recyclable variant, whose header includes the log number.
constexpr uint8_t kRecyclable = 4;
constexpr uint8_t kMaxType = 8;

template <typename T>
T little_endian(std::string_view bytes) {
  T value = 0;
  for (size_t at = sizeof(T); at-- > 0;) value = T(value << 8) | uint8_t(bytes[at]);
  return value;
}

struct Fragment {
  Type type = kNone;
  size_t end = 0;
  std::string_view bytes;
};

class Scanner {
 public:
  Scanner(std::string_view log, uint64_t number, const LogVisitor& visitor)
      : log_(log), number_(number), visitor_(visitor) {}

  void run() {
    size_t at = 0;
    while (at < log_.size()) {
      // The end of a block is padding if it is too short for a header.
      if (block_end(at) - at < kHeaderBytes) {
        at = block_end(at);
        continue;
      }
      Fragment fragment;
      const char* const problem = parse(at, &fragment);
      if (!problem) {
        add_fragment(at, fragment);
        at = fragment.end;
        continue;
      }
      visitor_.on_corruption(in_record_ ? begin_ : at, problem);
      in_record_ = false;
      at = resynchronize(at);
    }
    if (in_record_) visitor_.on_corruption(begin_, "missing last fragment");
  }

  std::optional<size_t> find_corrupt_fragment() const {
    Fragment fragment;
    for (size_t at = 0; at < log_.size() && at + kHeaderBytes <= kLogBlockBytes;
         at = fragment.end) {
      if (parse(at, &fragment)) return at;
    }
    return std::nullopt;
  }

 private:
  static size_t block_end(size_t at) { return (at / kLogBlockBytes + 1) * kLogBlockBytes; }

  // Parses the fragment at offset `at`. Returns null on success, or the reason why it is invalid.
  const char* parse(size_t at, Fragment* fragment) const {
    if (log_.size() - at < kHeaderBytes) return "truncated header";
    const uint32_t masked = little_endian<uint32_t>(log_.substr(at));
    const size_t length = little_endian<uint16_t>(log_.substr(at + 4));
    const uint8_t type = uint8_t(log_[at + 6]);
    if (type == kNone || type > kMaxType) return "invalid record type";
    const bool recyclable = type > kRecyclable;
    const size_t begin = at + (recyclable ? kRecyclableHeaderBytes : kHeaderBytes);
    if (begin + length > block_end(at)) return "invalid length";
    if (begin + length > log_.size()) return "truncated payload";
    // The CRC covers the type, the log number and the payload, and is stored masked.
    const uint32_t sum = crc32c(log_.substr(at + 6, begin + length - at - 6));
    if (((sum >> 15) | (sum << 17)) + 0xa282ead8u != masked) return "checksum mismatch";
    if (recyclable && little_endian<uint32_t>(log_.substr(at + 7)) != uint32_t(number_)) {
      return "stale record from a recycled file";
    }
    fragment->type = Type(recyclable ? type - kRecyclable : type);
    fragment->bytes = log_.substr(begin, length);
    fragment->end = begin + length;
    return nullptr;
  }

  void add_fragment(size_t at, const Fragment& fragment) {
    const bool begins = fragment.type == kFull || fragment.type == kFirst;
    if (begins && in_record_) visitor_.on_corruption(begin_, "missing last fragment");
    if (!begins && !in_record_) return visitor_.on_corruption(at, "missing first fragment");
    if (begins) {
      begin_ = at;
      head_.clear();
    }
    head_ += fragment.bytes.substr(0, kBatchHeaderBytes - head_.size());
    in_record_ = fragment.type == kFirst || fragment.type == kMiddle;
    if (in_record_) return;
    if (head_.size() < kBatchHeaderBytes)
      return visitor_.on_corruption(begin_, "too short for a write batch");
    const LogRecord record{begin_, little_endian<uint64_t>(head_),
                           little_endian<uint32_t>(std::string_view(head_).substr(8))};
    sequence_ = record.sequence;
    visitor_.on_record(record);
  }

  // Returns the next offset at which a record may start. The length field may be corrupt, so every
  // offset in the block is tried. A stored value could itself contain WAL bytes, so a candidate
  // must have a higher sequence number than the last intact record.
  size_t resynchronize(size_t at) const {
    const size_t end = std::min(block_end(at), log_.size());
    for (size_t next = at + 1; next + kHeaderBytes <= end; ++next) {
      if (log_[next + 6] == char(kNone)) continue;
      Fragment fragment;
      if (parse(next, &fragment)) continue;
      if (fragment.type != kFull && fragment.type != kFirst) continue;
      if (fragment.bytes.size() < kBatchHeaderBytes) continue;
      const uint64_t sequence = little_endian<uint64_t>(fragment.bytes);
      if (sequence > sequence_ && sequence <= kMaxSequence) return next;
    }
    return block_end(at);
  }

  const std::string_view log_;
  const uint64_t number_;
  const LogVisitor& visitor_;
  uint64_t sequence_ = 0;  // from the last intact record
  // The record that is being assembled from fragments.
  bool in_record_ = false;
  size_t begin_ = 0;
  std::string head_;
};

}  // namespace

void scan_log(std::string_view log, uint64_t number, const LogVisitor& visitor) {
  Scanner(log, number, visitor).run();
}

std::optional<size_t> find_corrupt_fragment(std::string_view block) {
  return Scanner(block, 0, {}).find_corrupt_fragment();
}

uint32_t crc32c(std::string_view bytes) {
  boost::crc_optimal<32, 0x1EDC6F41, 0xFFFFFFFF, 0xFFFFFFFF, true, true> sum;
  sum.process_bytes(bytes.data(), bytes.size());
  return sum.checksum();
}

}  // namespace vordb::io
