// Serializes frequently written protobuf messages directly, without building a message object. The
// output is identical to protobuf's: fields in ascending order, with zero and empty values omitted.
//
// protozero is not used because it moves each nested message once its length is known. With a stack
// buffer, it added 5.2% to the instructions of a get and 3.3% to those of a put.
#pragma once

#include <bit>
#include <cstdint>
#include <cstring>
#include <string_view>

#include "absl/container/fixed_array.h"
#include "core/base/assert.h"
#include "core/base/varint.h"

namespace vordb {

// Fills its buffer backwards, so that the length of a nested message is known before its prefix is
// written. Callers must therefore write fields in descending order, and repeated elements in
// reverse.
class MessageWriter {
 public:
  // `max_bytes` must be an upper bound of the encoded size.
  explicit MessageWriter(size_t max_bytes) : buffer_(max_bytes), begin_(max_bytes) {}

  void write_uint64(uint32_t field, uint64_t value) {
    if (value == 0) return;
    write_number(value);
    write_tag(field, kVarint);
  }
  void write_fixed64(uint32_t field, uint64_t value) {
    static_assert(std::endian::native == std::endian::little);
    if (value == 0) return;
    std::memcpy(prepend(sizeof value), &value, sizeof value);
    write_tag(field, kFixed64);
  }
  void write_bytes(uint32_t field, std::string_view value) {
    if (!value.empty()) write_repeated_bytes(field, value);
  }
  // Writes one element of a repeated field, which is not omitted if it is empty.
  void write_repeated_bytes(uint32_t field, std::string_view value) {
    value.copy(prepend(value.size()), value.size());
    write_length(field, value.size());
  }
  // Writes a nested message, whose fields the callback `write` must write.
  template <typename Write>
  void write_message(uint32_t field, Write&& write) {
    const size_t end = begin_;
    write();
    write_length(field, end - begin_);
  }
  // Writes a packed repeated field of varints.
  template <typename Numbers>
  void write_packed(uint32_t field, const Numbers& values) {
    if (values.empty()) return;
    const size_t end = begin_;
    for (auto value = values.end(); value != values.begin();) write_number(*--value);
    write_length(field, end - begin_);
  }

  // Returns the encoded message, which is valid for the lifetime of the writer.
  std::string_view output() const { return {buffer_.data() + begin_, buffer_.size() - begin_}; }

 private:
  enum WireType : uint32_t { kVarint = 0, kFixed64 = 1, kLengthDelimited = 2 };

  char* prepend(size_t count) {
    VORDB_ASSERT(count <= begin_, "the message exceeds its declared maximum size");
    begin_ -= count;
    return buffer_.data() + begin_;
  }
  void write_number(uint64_t value) { write_varint(value, prepend(varint_size(value))); }
  void write_tag(uint32_t field, WireType type) { write_number(field << 3 | type); }
  void write_length(uint32_t field, size_t count) {
    write_number(count);
    write_tag(field, kLengthDelimited);
  }

  absl::FixedArray<char, 512> buffer_;  // short messages need no heap allocation
  size_t begin_;                        // offset of the first byte written so far
};

}  // namespace vordb
