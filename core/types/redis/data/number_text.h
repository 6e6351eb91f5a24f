// Conversions between numbers and strings, with the syntax that Redis accepts and produces.
#pragma once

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

}  // namespace vordb::redis
