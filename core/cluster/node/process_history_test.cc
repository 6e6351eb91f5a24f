#include "core/cluster/node/process_history.h"

#include <doctest/doctest.h>

namespace vordb::cluster {

const ProcessRecord kLastServing{.id = 11, .boot = 3, .position = 90};

TEST_CASE("process history: a disk descends from a start only if it has all reported writes") {
  CHECK(descends_from({{22, 4, 91}, {11, 3, 90}}, kLastServing));
  CHECK(descends_from({{22, 4, 91}, {11, 3, 95}}, kLastServing));
  CHECK_FALSE(descends_from({{22, 4, 91}, {11, 3, 89}}, kLastServing));  // cloned during that start
  CHECK_FALSE(descends_from({{22, 9, 99}, {10, 2, 99}}, kLastServing));  // cloned before it
  CHECK(descends_from({{22, 6, 99}, {12, 5, 95}}, kLastServing));        // a later start has served
}

TEST_CASE("process history: starts that never served are ignored") {
  // Two consecutive starts on one disk, neither of which served.
  CHECK(descends_from({{23, 5, 92}, {11, 3, 90}}, kLastServing));
  CHECK(descends_from({{22, 4, 91}, {11, 3, 90}}, {.id = 0, .boot = 5, .position = 92}));
}

TEST_CASE("process history: without start IDs, only the boot number is compared") {
  CHECK(descends_from({{22, 5, 91}, {0, 4, 91}}, kLastServing));
  CHECK_FALSE(descends_from({{22, 4, 91}, {0, 3, 91}}, kLastServing));
}

}  // namespace vordb::cluster
