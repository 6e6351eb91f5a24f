// Seeds for randomized tests, derived from the commit hash: each commit tests new seeds, and its
// results are reproducible.
#pragma once

#include <stdio.h>

#include <array>
#include <charconv>
#include <cstdint>
#include <cstdlib>
#include <string>

#include <doctest/doctest.h>

namespace vordb::sim {

// Returns the environment variable `name`, or `fallback` if it is unset. Fails the test case unless
// the value is a decimal integer in [min, max].
inline uint64_t number_from_environment(const std::string& name, uint64_t fallback,
                                        uint64_t min = 0, uint64_t max = UINT64_MAX) {
  const char* value = std::getenv(name.c_str());
  if (value == nullptr) return fallback;
  const std::string text = value;
  const char* end = text.data() + text.size();
  uint64_t number = 0;
  const std::from_chars_result parsed = std::from_chars(text.data(), end, number);
  if (parsed.ec != std::errc() || parsed.ptr != end || number < min || number > max)
    FAIL(name, " must be a decimal integer from ", min, " to ", max, ", not '", text, "'");
  return number;
}

inline uint64_t first_fresh_seed() {
  constexpr uint64_t kFallbackSeed = 5001;
  const std::string command =
      "git -C '" + std::string(VORDB_SOURCE_DIR) + "' rev-parse HEAD 2>/dev/null";
  std::array<char, 64> hash{};
  FILE* git = popen(command.c_str(), "r");
  const bool has_commit = git != nullptr && fgets(hash.data(), int(hash.size()), git) != nullptr;
  if (git != nullptr) pclose(git);
  if (!has_commit) {
    MESSAGE("cannot determine the commit; fresh seeds start at ", kFallbackSeed);
    return kFallbackSeed;
  }
  const uint64_t first = std::strtoull(std::string(hash.data(), 8).c_str(), nullptr, 16);
  MESSAGE("fresh seeds for this commit start at ", first);
  return first;
}

}  // namespace vordb::sim
