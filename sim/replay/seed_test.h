// Seeds for randomized tests. They are fixed, so that one tree always gives the same result.
#pragma once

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

// The nightly run sets VORDB_TEST_SEED to test new seeds. The bound leaves room for consecutive
// ones.
inline uint64_t first_test_seed() {
  const uint64_t first = number_from_environment("VORDB_TEST_SEED", 5001, 1, UINT64_MAX / 2);
  MESSAGE("VORDB_TEST_SEED=", first);
  return first;
}

}  // namespace vordb::sim
