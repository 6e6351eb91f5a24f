// Big-endian encoding of integers. The byte order of encoded unsigned values matches their numeric
// order, which record keys rely on.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/base/assert.h"

namespace vordb {

template <typename Integer>
void append_big_endian(std::string& out, Integer value) {
  char bytes[sizeof(Integer)];
  for (size_t i = 0; i < sizeof(Integer); ++i)
    bytes[i] = char(uint8_t(value >> (sizeof(Integer) - 1 - i) * 8));
  out.append(bytes, sizeof(Integer));
}

// Decodes the first sizeof(Integer) bytes of `in`, which must be at least that long.
template <typename Integer>
Integer read_big_endian(std::string_view in) {
  VORDB_ASSERT(in.size() >= sizeof(Integer), "input is shorter than the integer");
  Integer value = 0;
  for (size_t i = 0; i < sizeof(Integer); ++i) value = Integer(value << 8 | uint8_t(in[i]));
  return value;
}

}  // namespace vordb
