#include "core/types/redis/commands/key_call.h"

#include <cerrno>
#include <cstdlib>

#include "absl/strings/ascii.h"
#include "core/base/split_mix.h"

namespace vordb::redis {

bool KeyCall::check_type(Type type) {
  if (!key.exists() || key.type() == type) return true;
  out.error(kWrongTypeError);
  return false;
}

bool KeyCall::check_value_size(uint64_t bytes) {
  if (bytes <= kMaxValueBytes) return true;
  out.error(
      concat({"ERR string exceeds maximum allowed size: it would have ", std::to_string(bytes),
              " bytes, and the limit is ", std::to_string(kMaxValueBytes)}));
  return false;
}

std::optional<int64_t> KeyCall::integer(size_t index) {
  const std::optional<int64_t> value = parse_integer(args[index]);
  if (!value) out.error(kIntegerError);
  return value;
}

std::optional<uint64_t> KeyCall::pop_count() {
  const int64_t count = args.size() > 2 ? parse_integer(args[2]).value_or(-1) : 1;
  if (count >= 0) return uint64_t(count);
  out.error("ERR value is out of range, must be positive");
  return std::nullopt;
}

std::string KeyCall::expire_time_error() const {
  return concat({"ERR invalid expire time in '", command.name, "' command"});
}

uint64_t KeyCall::random_below(uint64_t bound) { return split_mix(context.seed) % bound; }

ScanOptions parse_scan_options(Arguments options, bool allows_type) {
  ScanOptions parsed;
  for (size_t i = 0; i < options.size() && parsed.error.empty(); i += 2) {
    const bool has_value = i + 1 < options.size();
    if (has_value && matches_keyword(options[i], "count")) {
      const std::optional<int64_t> count = parse_integer(options[i + 1]);
      if (count && *count >= 1) {
        parsed.count = uint64_t(*count);
      } else {
        parsed.error = count ? kSyntaxError : kIntegerError;
      }
    } else if (has_value && matches_keyword(options[i], "match")) {
      parsed.pattern = options[i + 1];
    } else if (has_value && allows_type && matches_keyword(options[i], "type")) {
      parsed.type = options[i + 1];
    } else {
      parsed.error = kSyntaxError;
    }
  }
  return parsed;
}

// Redis accepts whatever strtoul() does, including an empty string and negative numbers.
std::optional<uint64_t> parse_cursor(std::string_view text) {
  const std::string terminated(text);
  char* end = nullptr;
  errno = 0;
  const uint64_t cursor = std::strtoull(terminated.c_str(), &end, 10);
  if (absl::ascii_isspace(uint8_t(terminated[0])) || *end != '\0' || errno == ERANGE)
    return std::nullopt;
  return cursor;
}

}  // namespace vordb::redis
