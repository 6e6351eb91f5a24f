#include "core/base/field_codec.h"

#include <algorithm>

#include "core/base/varint.h"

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
  reserve(kMaxVarintBytes);
  position_ = write_varint(value, position_);
}

uint64_t ByteReader::read_number() {
  if (const std::optional<uint64_t> value = read_varint(rest_)) return *value;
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
