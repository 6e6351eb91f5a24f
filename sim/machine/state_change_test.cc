#include "sim/machine/state_change.h"

#include <doctest/doctest.h>

#include <utility>

namespace vordb::sim::state_change_test {
namespace {

std::pair<std::string, std::string> trimmed(std::string before, std::string after,
                                            size_t max = 100) {
  trim_to_difference(before, after, 3, max);
  return {before, after};
}

TEST_CASE("state change: long values are trimmed to the difference and its context") {
  CHECK(trimmed("abcdefghij", "abcdXfghij") ==
        std::pair<std::string, std::string>("...bcdefgh...", "...bcdXfgh..."));
  CHECK(trimmed("[1, 2]", "[1, 2, 3]") ==
        std::pair<std::string, std::string>("..., 2]", "..., 2, 3]"));
  CHECK(trimmed("", "new") == std::pair<std::string, std::string>("", "new"));
  CHECK(trimmed("aaaa", "aaaaaa") == std::pair<std::string, std::string>("...aaa", "...aaaaa"));
  CHECK(trimmed("", "123456", 4) == std::pair<std::string, std::string>("", "1234..."));
}

}  // namespace
}  // namespace vordb::sim::state_change_test
