#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace vordb {

// Returns the bytes that `hex` gives as pairs of hex digits, or nullopt for any other text. Debian
// 12 and 13 have no common Abseil function for this that is not deprecated.
inline std::optional<std::string> decode_hex(std::string_view hex) {
  std::string bytes;
  for (; hex.size() >= 2; hex.remove_prefix(2)) {
    uint8_t byte = 0;
    const char* const end = hex.data() + 2;
    if (std::from_chars(hex.data(), end, byte, 16).ptr != end) return std::nullopt;
    bytes.push_back(char(byte));
  }
  return hex.empty() ? std::optional(std::move(bytes)) : std::nullopt;
}

}  // namespace vordb
