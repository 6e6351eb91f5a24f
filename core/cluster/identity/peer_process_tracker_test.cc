#include "core/cluster/identity/peer_process_tracker.h"

#include <doctest/doctest.h>

namespace vordb::cluster {

TEST_CASE("peer process tracker: a process is replaced only after it has ended (C24)") {
  using Verdict = PeerProcessTracker::Verdict;
  const ProcessRecord original{.id = 11, .boot = 3, .position = 90};
  PeerProcessTracker tracker;
  REQUIRE(tracker.consider(
              {.node = 2, .history = {original, {}}, .address = "a:1", .is_serving = true}) ==
          Verdict::kUpdated);

  // The disk of this process has every write that the original has reported.
  PeerProcessTracker::Candidate successor{
      .node = 2, .history = {{22, 4, 91}, original}, .address = "b:1"};
  CHECK(tracker.consider(successor) == Verdict::kRejected);
  CHECK(tracker.accepts(2, 11));
  CHECK_FALSE(tracker.accepts(2, 22));

  SUBCASE("the original is unresponsive") { successor.accepted_process_is_unresponsive = true; }
  SUBCASE("the successor has the address of the original") { successor.address = "a:1"; }
  CHECK(tracker.consider(successor) == Verdict::kUpdated);
  CHECK(tracker.accepts(2, 22));
  CHECK_FALSE(tracker.accepts(2, 11));
}

}  // namespace vordb::cluster
