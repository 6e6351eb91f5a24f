#include "core/base/field_codec.h"

#include <algorithm>

namespace vordb {

void ByteWriter::flush() {
  if (!bytes().empty()) sink_(bytes());
  clear();
}

void ByteWriter::grow(size_t size) {
  constexpr size_t kChunkBytes = 256 << 10;
  constexpr size_t kMinBytes = 1 << 10;
  if (sink_) {
    flush();
    if (size_t(end_ - position_) >= size) return;
  }
  const size_t used = bytes().size();
  const size_t capacity = std::max(sink_ ? kChunkBytes : kMinBytes, 2 * used + size);
  std::unique_ptr<char[]> larger(new char[capacity]);
  if (used > 0) std::memcpy(larger.get(), buffer_.get(), used);
  buffer_ = std::move(larger);
  position_ = buffer_.get() + used;
  end_ = buffer_.get() + capacity;
}

void ByteWriter::write_large_number(uint64_t value) {
  constexpr size_t kMaxBytes = 10;
  reserve(kMaxBytes);
  char* out = position_;
  for (; value >= 0x80; value >>= 7) *out++ = char(value | 0x80);
  *out++ = char(value);
  position_ = out;
}

uint64_t ByteReader::read_number() {
  uint64_t value = 0;
  for (int shift = 0; shift < 64 && !rest_.empty(); shift += 7) {
    const auto byte = uint8_t(rest_.front());
    rest_.remove_prefix(1);
    value |= uint64_t(byte & 0x7f) << shift;
    if (byte < 0x80) return value;
  }
  fail();
  return 0;
}

std::string_view ByteReader::read_bytes(size_t size) {
  if (size > rest_.size()) {
    fail();
    return {};
  }
  return std::exchange(rest_, rest_.substr(size)).substr(0, size);
}

}  // namespace vordb
