// The cursor of a key listing (ClientRequest::after): the partition as four hexadecimal digits, a
// colon, and the last key that was listed in it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace vordb {

inline std::string make_key_cursor(uint32_t partition, std::string_view key) {
  static constexpr char kDigits[] = "0123456789abcdef";
  std::string cursor;
  for (int shift = 12; shift >= 0; shift -= 4) cursor.push_back(kDigits[partition >> shift & 0xf]);
  cursor.push_back(':');
  cursor.append(key);
  return cursor;
}

// Returns false if the cursor is malformed.
inline bool parse_key_cursor(std::string_view cursor, uint32_t* partition, std::string* key) {
  if (cursor.size() < 5 || cursor[4] != ':') return false;
  *partition = 0;
  for (const char c : cursor.substr(0, 4)) {
    const bool digit = c >= '0' && c <= '9';
    if (!digit && !(c >= 'a' && c <= 'f')) return false;
    *partition = *partition * 16 + uint32_t(digit ? c - '0' : c - 'a' + 10);
  }
  *key = cursor.substr(5);
  return true;
}

}  // namespace vordb
