// Runs RapidCheck properties inside doctest test cases (RapidCheck has no doctest adapter).
//
// check_property() runs a body on many generated inputs. On failure it shrinks the input, fails the
// test with the smallest counterexample found, and prints a command that reproduces it.
//   VORDB_PROPERTY_CASES   inputs per property; default 1,000
//   VORDB_PROPERTY_SEED    selects the inputs; default: first_test_seed()
// In a body, generate values with below() and between(), and check them with RC_ASSERT.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>
#include <rapidcheck.h>
#include <rapidcheck/detail/TestListenerAdapter.h>

#include "sim/replay/seed_test.h"

namespace vordb::properties {

inline int property_cases() {
  // RapidCheck multiplies the number by its discard ratio of 10, in an int.
  return int(sim::number_from_environment("VORDB_PROPERTY_CASES", 1000, 1, 100'000'000));
}

// Whether a test may require that some share of its inputs was of an interesting kind. A smaller
// sample can lack them by chance.
inline bool has_large_sample() { return property_cases() >= 1000; }

inline uint64_t property_seed() {
  static const uint64_t seed = std::getenv("VORDB_PROPERTY_SEED")
                                   ? sim::number_from_environment("VORDB_PROPERTY_SEED", 0)
                                   : sim::first_test_seed();
  return seed;
}

// Returns a shell command that repeats the current test case with the same inputs.
inline std::string reproduction_command() {
  std::string filter = doctest::getContextOptions()->currentTest->m_name;
  for (char& c : filter) {
    if (c == ',' || c == '\'') c = '?';  // special to doctest or to the shell
  }
  return "VORDB_PROPERTY_SEED=" + std::to_string(property_seed()) +
         " VORDB_PROPERTY_CASES=" + std::to_string(property_cases()) + " '" +
         doctest::getContextOptions()->binary_name.c_str() + "' --test-case='" + filter + "'";
}

template <typename Body>
void check_property(const std::string& name, Body&& body) {
  rc::detail::TestMetadata metadata;
  metadata.id = name;
  metadata.description = name;
  rc::detail::TestParams params;
  params.seed = property_seed();
  params.maxSuccess = property_cases();
  // Printed first, because a failed assertion in the code under test aborts the process.
  MESSAGE(name, ": reproduce with ", reproduction_command());
  // The overloads without a listener load RapidCheck's global configuration, which prints an
  // unrelated seed.
  rc::detail::TestListenerAdapter listener;
  const rc::detail::TestResult result = rc::detail::checkProperty(
      rc::detail::toProperty(std::forward<Body>(body)), metadata, params, listener, {});
  std::ostringstream text;
  rc::detail::printResultMessage(result, text);
  const bool holds = result.template is<rc::detail::SuccessResult>();
  CHECK_MESSAGE(holds, name << ": " << text.str());
  if (!holds) return;
  const int cases = result.template get<rc::detail::SuccessResult>().numSuccess;
  CHECK(cases >= params.maxSuccess);  // guards against a vacuous pass
}

// A number in [0, end).
inline uint64_t below(uint64_t end) { return *rc::gen::inRange<uint64_t>(0, end); }
// A number in [first, last].
inline uint64_t between(uint64_t first, uint64_t last) { return first + below(last - first + 1); }
inline bool boolean() { return below(2) == 1; }

// Returns an arbitrary 64-bit value, biased toward small and boundary values.
inline uint64_t any_uint64() {
  static constexpr uint64_t kEdges[] = {
      0, 1, 127, 128, 255, 256, 65535, UINT32_MAX, INT64_MAX, UINT64_MAX, UINT64_MAX - 1};
  switch (below(3)) {
    case 0:
      return kEdges[below(std::size(kEdges))];
    case 1:
      return below(1000);
    default:
      return *rc::gen::arbitrary<uint64_t>();
  }
}

inline std::string any_bytes(size_t max_length) {
  std::string bytes;
  for (uint64_t length = below(max_length + 1); length > 0; --length) {
    bytes.push_back(char(uint8_t(boolean() ? below(4) + 0xfe : below(256))));
  }
  return bytes;
}

}  // namespace vordb::properties
