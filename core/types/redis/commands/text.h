// String helpers for command names, options and messages.
#pragma once

#include <algorithm>
#include <initializer_list>
#include <string>
#include <string_view>

namespace vordb::redis {

constexpr char to_lower(char c) { return c >= 'A' && c <= 'Z' ? char(c - 'A' + 'a') : c; }

inline std::string to_lower(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) c = to_lower(c);
  return lower;
}

inline std::string to_upper(std::string_view text) {
  std::string upper(text);
  for (char& c : upper) c = c >= 'a' && c <= 'z' ? char(c - 'a' + 'A') : c;
  return upper;
}

// Compares an argument with a lowercase keyword, ignoring case.
constexpr bool matches_keyword(std::string_view argument, std::string_view keyword) {
  return std::equal(argument.begin(), argument.end(), keyword.begin(), keyword.end(),
                    [](char a, char b) { return to_lower(a) == b; });
}

// absl::StrCat() does not accept std::string_view in all of Debian's builds.
inline std::string concat(std::initializer_list<std::string_view> parts) {
  std::string text;
  for (const std::string_view part : parts) text.append(part);
  return text;
}

}  // namespace vordb::redis
