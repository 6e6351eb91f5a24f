// Tests when a vnode persists the counter of its own mutations. counter_to_write(newest,
// preallocation) returns the value to store, if a write is needed. A sole owner stores
// `preallocation` more than its newest counter, to save writes. A vnode with peers uses a
// preallocation of 0.
#include "core/vnode/state/own_clock_row.h"

#include <doctest/doctest.h>

namespace own_clock_row_test {

using vordb::vnode::OwnClockRow;

TEST_CASE("own clock row: runs ahead of the clock and never falls behind") {
  OwnClockRow row;
  CHECK_FALSE(row.counter_to_write(0, 10));
  CHECK(row.counter_to_write(1, 10) == 11);
  CHECK_FALSE(row.counter_to_write(11, 10));
  CHECK(row.counter_to_write(12, 10) == 22);
}

TEST_CASE("own clock row: is exact when the preallocation is 0") {
  OwnClockRow row;
  CHECK(row.counter_to_write(1, 10) == 11);
  CHECK_FALSE(row.is_exact(1));
  CHECK(row.counter_to_write(1, 0) == 1);
  CHECK(row.is_exact(1));
  CHECK_FALSE(row.counter_to_write(1, 0));
  CHECK(row.counter_to_write(2, 0) == 2);
}

}  // namespace own_clock_row_test
