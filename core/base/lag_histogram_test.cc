#include "core/base/lag_histogram.h"

#include <doctest/doctest.h>

namespace lag_histogram_test {

using vordb::LagHistogram;

TEST_CASE("lag histogram: bounds are inclusive, and larger values go to the overflow bucket") {
  LagHistogram lags;
  lags.record(0);
  lags.record(1);
  lags.record(2);
  lags.record(600'000);
  lags.record(600'001);
  CHECK(lags.buckets[0] == 2);
  CHECK(lags.buckets[1] == 1);
  CHECK(lags.buckets[LagHistogram::kBoundsMs.size() - 1] == 1);
  CHECK(lags.buckets[LagHistogram::kBoundsMs.size()] == 1);
  LagHistogram sum = lags;
  sum.add(lags);
  CHECK(sum.buckets[0] == 4);
  CHECK(sum.sum_ms == 2 * lags.sum_ms);
}

}  // namespace lag_histogram_test
