// Protobuf's base-128 varints, read from and written to character buffers.
#pragma once

#include <google/protobuf/io/coded_stream.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace vordb {

inline constexpr size_t kMaxVarintBytes = 10;

inline size_t varint_size(uint64_t value) {
  return google::protobuf::io::CodedOutputStream::VarintSize64(value);
}

// Writes varint_size(value) bytes, and returns their end.
inline char* write_varint(uint64_t value, char* out) {
  return reinterpret_cast<char*>(google::protobuf::io::CodedOutputStream::WriteVarint64ToArray(
      value, reinterpret_cast<uint8_t*>(out)));
}

// Removes a varint from the start of `bytes`. Returns nullopt if it is truncated or too long.
inline std::optional<uint64_t> read_varint(std::string_view& bytes) {
  google::protobuf::io::CodedInputStream in(reinterpret_cast<const uint8_t*>(bytes.data()),
                                            int(std::min(bytes.size(), kMaxVarintBytes)));
  uint64_t value = 0;
  if (!in.ReadVarint64(&value)) return std::nullopt;
  bytes.remove_prefix(size_t(in.CurrentPosition()));
  return value;
}

}  // namespace vordb
