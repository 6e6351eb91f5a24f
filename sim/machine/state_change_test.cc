#include "sim/machine/state_change.h"

#include <doctest/doctest.h>

#include <utility>

namespace vordb::sim::state_change_test {
namespace {

std::pair<std::string, std::string> narrowed(std::string before, std::string after,
                                             size_t max = 100) {
  narrow(before, after, 3, max);
  return {before, after};
}

TEST_CASE("state change: long values are trimmed to the difference and its context") {
  CHECK(narrowed("abcdefghij", "abcdXfghij") ==
        std::pair<std::string, std::string>("...bcdefgh...", "...bcdXfgh..."));
  CHECK(narrowed("[1, 2]", "[1, 2, 3]") ==
        std::pair<std::string, std::string>("..., 2]", "..., 2, 3]"));
  CHECK(narrowed("", "new") == std::pair<std::string, std::string>("", "new"));
  CHECK(narrowed("aaaa", "aaaaaa") == std::pair<std::string, std::string>("...aaa", "...aaaaa"));
  CHECK(narrowed("", "123456", 4) == std::pair<std::string, std::string>("", "1234..."));
}

}  // namespace
}  // namespace vordb::sim::state_change_test
