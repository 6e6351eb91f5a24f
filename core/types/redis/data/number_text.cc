// The only floating-point code of core/ apart from Lua scripts. It performs one operation between
// correctly rounded conversions, so compiler flags cannot change the result. Only that result is
// replicated.
#include "core/types/redis/data/number_text.h"

#include <algorithm>
#include <array>
#include <bit>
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

constexpr uint64_t kSignBit = uint64_t{1} << 63;

std::optional<Score> to_score(double value) {
  if (std::isnan(value)) return std::nullopt;
  const auto bits = value == 0 ? 0 : std::bit_cast<uint64_t>(value);
  return Score{(bits & kSignBit) != 0 ? ~bits : bits | kSignBit};
}

double to_double(Score score) {
  const uint64_t bits = score.ordered_bits;
  return std::bit_cast<double>((bits & kSignBit) != 0 ? bits & ~kSignBit : ~bits);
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

std::optional<int64_t> parse_seconds_as_ms(std::string_view text) {
  const std::optional<long double> seconds = parse_float(text);
  if (!seconds) return std::nullopt;
  const long double ms = *seconds < 0 ? std::floor(*seconds * 1000) : std::ceil(*seconds * 1000);
  return std::abs(ms) < 0x1p63L ? int64_t(ms) : ms < 0 ? INT64_MIN : INT64_MAX;
}

std::optional<Score> parse_score(std::string_view text, bool is_bound) {
  if (text.size() >= kMaxFloatBytes) return std::nullopt;
  const std::string terminated(text);
  char* end = nullptr;
  errno = 0;
  const double value = std::strtod(terminated.c_str(), &end);
  const bool is_odd = text.empty() || absl::ascii_isspace(uint8_t(text[0])) ||
                      (errno == ERANGE && (std::isinf(value) || value == 0));
  if (end != terminated.c_str() + terminated.size() || (is_odd && !is_bound)) return std::nullopt;
  return to_score(value);
}

std::string format_score(Score score) {
  std::array<char, 32> text{};
  const std::to_chars_result end =
      std::to_chars(text.begin(), text.end(), to_double(score), std::chars_format::general, 17);
  return {text.data(), end.ptr};
}

std::optional<Score> add_scores(Score a, Score b) { return to_score(to_double(a) + to_double(b)); }

std::optional<Score> multiply_scores(Score a, Score b) {
  return to_score(to_double(a) * to_double(b));
}

}  // namespace vordb::redis
