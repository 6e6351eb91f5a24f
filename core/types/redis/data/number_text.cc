// The only floating-point code of core/ apart from Lua scripts. It performs one addition between
// correctly rounded conversions, so compiler flags cannot change the result. Only the resulting
// text is replicated.
#include "core/types/redis/data/number_text.h"

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cmath>
#include <cstdio>
#include <cstdlib>

#include "absl/strings/ascii.h"

namespace vordb::redis {

namespace {

// Enough for the largest finite value without an exponent, which has 4,933 digits.
constexpr size_t kMaxFloatBytes = 5 * 1024;

std::optional<long double> parse_float(std::string_view text) {
  if (text.empty() || text.size() >= kMaxFloatBytes || absl::ascii_isspace(uint8_t(text[0])))
    return std::nullopt;
  const std::string terminated(text);
  char* end = nullptr;
  errno = 0;
  const long double value = std::strtold(terminated.c_str(), &end);
  const bool is_out_of_range = errno == ERANGE && (std::isinf(value) || value == 0);
  if (end != terminated.c_str() + terminated.size() || is_out_of_range || std::isnan(value))
    return std::nullopt;
  return value;
}

}  // namespace

std::optional<int64_t> parse_integer(std::string_view text) {
  if (text.empty() || text.starts_with("-0") || (text[0] == '0' && text.size() > 1))
    return std::nullopt;
  int64_t value = 0;
  const char* const end = text.data() + text.size();
  const std::from_chars_result parsed = std::from_chars(text.data(), end, value);
  if (parsed.ec != std::errc() || parsed.ptr != end) return std::nullopt;
  return value;
}

std::string format_integer(__int128 value) {
  if (value >= INT64_MIN && value <= INT64_MAX) return std::to_string(int64_t(value));
  std::string text;
  for (__int128 rest = value; rest != 0; rest /= 10)
    text.push_back(char('0' + std::abs(int(rest % 10))));
  if (value < 0) text.push_back('-');
  std::reverse(text.begin(), text.end());
  return text;
}

bool is_float(std::string_view text) { return parse_float(text).has_value(); }

bool is_finite_float(std::string_view text) {
  const std::optional<long double> value = parse_float(text);
  return value && std::isfinite(*value);
}

std::optional<std::string> add_floats(std::string_view a, std::string_view b) {
  const long double sum = parse_float(a).value_or(NAN) + parse_float(b).value_or(NAN);
  if (!std::isfinite(sum)) return std::nullopt;
  std::string text(kMaxFloatBytes, '\0');
  text.resize(size_t(std::snprintf(text.data(), text.size(), "%.17Lf", sum)));
  text.erase(text.find_last_not_of('0') + 1);
  if (text.ends_with('.')) text.pop_back();
  return text == "-0" ? "0" : text;
}

}  // namespace vordb::redis
