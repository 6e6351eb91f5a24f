// Tests the detection of duplicate write requests. An ID is a (node, shard, operation) triple.
#include "core/vnode/write/request_tracker.h"

#include <doctest/doctest.h>

namespace coordinator_requests_test {

using vordb::vnode::RequestTracker;

TEST_CASE("coordinator requests: duplicates are detected, and the oldest ids are evicted first") {
  RequestTracker requests;
  CHECK(requests.try_record(2, 0, 1));
  CHECK_FALSE(requests.try_record(2, 0, 1));
  CHECK(requests.try_record(3, 0, 1));
  CHECK(requests.try_record(2, 1, 1));
  // With the three IDs above, this records one more than the history holds.
  for (uint64_t op = 2; op <= RequestTracker::kHistorySize - 1; ++op) {
    CHECK(requests.try_record(2, 0, op));
    requests.check_invariants();
  }
  CHECK(requests.try_record(2, 0, 1));  // the first id was evicted
  CHECK_FALSE(requests.try_record(2, 1, 1));
}

}  // namespace coordinator_requests_test
