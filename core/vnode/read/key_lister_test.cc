// Tests the errors of a key listing on one owner.
#include <doctest/doctest.h>

#include "core/vnode/testing/vnode_harness.h"

namespace vordb::sim::key_lister_test {

TEST_CASE("listing: a bucket that the owner does not know yet is not reported as deleted") {
  VnodeHarness harness(/*nodes=*/1);
  // A bucket's ID is the epoch of the configuration that created it.
  constexpr BucketId kFutureBucket = 1'000'000;
  CHECK_FALSE(harness.keys(/*node=*/1, kFutureBucket));
  CHECK(harness.last_listing_error == ErrorCode::kNotReady);  // which the coordinator retries
}

}  // namespace vordb::sim::key_lister_test
