// The glob-style patterns of KEYS, SCAN, PSUBSCRIBE etc. Unlike fnmatch(), they match any bytes.
#pragma once

#include <cstdint>
#include <string_view>

namespace vordb::redis {

inline constexpr std::string_view kExpensivePatternError =
    "ERR matching the pattern takes too long; use a shorter pattern";

// A match can take O(pattern length x text length) time, so all calls on one matcher share a budget
// of steps. A step examines one byte of the pattern. Each call raises the budget by about the cost
// of loading its text, so no pattern makes a command much more expensive than it is without one.
class GlobMatcher {
 public:
  explicit GlobMatcher(int64_t initial_steps = 64 << 10) : allowed_steps_(initial_steps) {}

  // Supports `*`, `?`, `[a-z]`, `[^a]` and `\` as an escape. Returns false once is_exhausted(),
  // which the caller must check to distinguish that from a mismatch.
  bool matches(std::string_view pattern, std::string_view text);
  bool is_exhausted() const { return steps_ > allowed_steps_; }
  int64_t steps() const { return steps_; }  // used by all calls so far

 private:
  int64_t allowed_steps_;
  int64_t steps_ = 0;
};

}  // namespace vordb::redis
