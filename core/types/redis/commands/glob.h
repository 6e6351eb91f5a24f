// The glob-style patterns of KEYS, SCAN and CONFIG GET. Unlike fnmatch(), they match any bytes.
#pragma once

#include <cstdint>
#include <string_view>

namespace vordb::redis {

inline constexpr std::string_view kExpensivePatternError =
    "ERR matching the pattern takes too long; use a shorter pattern";

// A match can take O(pattern length x text length) time, so all calls on one matcher share a budget
// of steps. Each call adds to the budget in proportion to the length of its text.
class GlobMatcher {
 public:
  // Supports `*`, `?`, `[a-z]`, `[^a]` and `\` as an escape. Returns false once is_exhausted().
  bool matches(std::string_view pattern, std::string_view text);
  bool is_exhausted() const { return steps_left_ < 0; }

 private:
  int64_t steps_left_ = 20'000'000;
};

}  // namespace vordb::redis
