// Conversions between numbers and strings, with the syntax that Redis accepts and produces.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace vordb::redis {

// Accepts only the canonical decimal form: no spaces, plus sign, leading zeros or "-0".
std::optional<int64_t> parse_integer(std::string_view text);

std::string format_integer(__int128 value);

// Whether the text is a floating-point number. Accepts infinity, but not NaN.
bool is_float(std::string_view text);
bool is_finite_float(std::string_view text);
// Adds two numbers that satisfy is_float(), in extended precision. The result has up to 17 decimal
// places and no exponent. Returns nullopt if it is not finite.
std::optional<std::string> add_floats(std::string_view a, std::string_view b);

// Converts a number of seconds to milliseconds, rounded up and saturated. Returns nullopt unless
// the text satisfies is_float().
std::optional<int64_t> parse_seconds_as_ms(std::string_view text);

// The score of a sorted set's member: an IEEE 754 double other than NaN and -0. The bits are
// transformed so that their order is that of the numbers.
struct Score {
  uint64_t ordered_bits = uint64_t{1} << 63;  // 0
  auto operator<=>(const Score&) const = default;
};
// Like Redis, `is_bound` also accepts the empty string, leading spaces and numbers out of range.
std::optional<Score> parse_score(std::string_view text, bool is_bound = false);
std::string format_score(Score score);  // with 17 significant digits
// Both return nullopt if the result is NaN.
std::optional<Score> add_scores(Score a, Score b);
std::optional<Score> multiply_scores(Score a, Score b);

}  // namespace vordb::redis
