// Tests the listing of a vnode's keys.
#include <doctest/doctest.h>

#include "core/vnode/testing/vnode_harness.h"

namespace vordb::sim::key_lister_test {

TEST_CASE("listing: a bucket that the owner does not know yet is not reported as deleted") {
  VnodeHarness harness(1);
  // A bucket's ID is the epoch of the configuration that created it.
  constexpr BucketId kFutureBucket = 1'000'000;
  CHECK_FALSE(harness.keys(1, kFutureBucket));
  CHECK(harness.last_listing_error == ErrorCode::kNotReady);  // which the coordinator retries
}

}  // namespace vordb::sim::key_lister_test
