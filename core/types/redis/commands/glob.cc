#include "core/types/redis/commands/glob.h"

#include <algorithm>
#include <cstdint>
#include <optional>

namespace vordb::redis {

namespace {

// A call costs kStepsPerCall, and raises the budget by kStepsPerText and kStepsPerByte per byte.
constexpr int64_t kStepsPerCall = 16;
constexpr int64_t kStepsPerText = 1024;
constexpr int64_t kStepsPerByte = 8;

char take_byte(std::string_view& pattern) {
  const char byte = pattern[0];
  pattern.remove_prefix(1);
  return byte;
}

// Removes a character class, whose `[` is already taken, from the pattern, and returns whether it
// matches `c`. An unclosed class ends with the pattern.
bool take_class(std::string_view& pattern, char c) {
  const bool is_negated = pattern.starts_with('^');
  if (is_negated) pattern.remove_prefix(1);
  bool matches = false;
  while (!pattern.empty()) {
    const char first = take_byte(pattern);
    if (first == ']') break;
    if (first == '\\' && !pattern.empty()) {
      matches |= take_byte(pattern) == c;
    } else if (pattern.size() >= 2 && pattern[0] == '-') {
      // As in Redis, a range compares signed bytes, and its ends may be in either order.
      const int8_t last = int8_t(pattern[1]);
      matches |=
          std::min(int8_t(first), last) <= int8_t(c) && int8_t(c) <= std::max(int8_t(first), last);
      pattern.remove_prefix(2);
    } else {
      matches |= first == c;
    }
  }
  return matches != is_negated;
}

// Removes one item other than `*` from the pattern, and returns whether it matches `c`.
bool take_item(std::string_view& pattern, char c) {
  const char first = take_byte(pattern);
  if (first == '[') return take_class(pattern, c);
  if (first == '\\' && !pattern.empty()) return take_byte(pattern) == c;
  return first == '?' || first == c;
}

}  // namespace

// Every item matches exactly one byte, so only the latest `*` ever needs to be retried.
bool GlobMatcher::matches(std::string_view pattern, std::string_view text) {
  if (is_exhausted()) return false;
  allowed_steps_ += kStepsPerText + kStepsPerByte * int64_t(text.size());
  steps_ += kStepsPerCall;
  const auto take_counted_item = [&] {
    const size_t before = pattern.size();
    const bool is_match = take_item(pattern, text[0]);
    steps_ += int64_t(before - pattern.size());
    return is_match;
  };
  std::optional<std::string_view> after_star;
  std::string_view retry_text;
  while (!text.empty()) {
    if (is_exhausted()) return false;
    if (pattern.starts_with('*')) {
      pattern.remove_prefix(1);
      if (pattern.empty()) return true;
      ++steps_;
      after_star = pattern;
      retry_text = text;
    } else if (!pattern.empty() && take_counted_item()) {
      text.remove_prefix(1);
    } else if (after_star) {
      pattern = *after_star;
      retry_text.remove_prefix(1);
      text = retry_text;
    } else {
      return false;
    }
  }
  const size_t stars = std::min(pattern.find_first_not_of('*'), pattern.size());
  steps_ += int64_t(stars);
  return stars == pattern.size();
}

}  // namespace vordb::redis
