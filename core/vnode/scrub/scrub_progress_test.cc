// Tests the order in which a scrub compares peers and ranges, and how it confirms a mismatch. A
// scrub compares owners' entries by hash, and is *urgent* if an operator requested it. Only an
// urgent scrub continues without a pause. A differing hash is confirmed once all owners report the
// compared clock (set of merged mutations) with a timestamp (HLC) no earlier than the suspicion.
#include "core/vnode/scrub/scrub_progress.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace vordb::vnode::scrub_progress_test {
namespace {

using Finding = ScrubProgress::MismatchStatus;

constexpr NodeNumber kSelf = 2;
constexpr uint64_t kSession = 70;
constexpr VnodeKnobs kKnobs;
constexpr crdt::ReplicaId kWriter{1, 1, 1};

ScrubProgress started(bool urgent) {
  ScrubProgress scrub;
  REQUIRE(scrub.begin({1, 2, 3, 4}, kSelf, urgent));
  scrub.check_invariants();
  return scrub;
}

ScrubTask read_to(const std::string& end) {
  ScrubTask task;
  task.session = kSession;
  task.range_end = end;
  return task;
}

// Compares the current range, which ends at `end` (empty for the last one), and advances. Returns
// whether the scrub continues immediately.
bool compare(ScrubProgress& scrub, const std::string& end) {
  scrub.record_request(kSession, 1000);
  REQUIRE(scrub.record_local_read(read_to(end)));
  const bool immediately = scrub.advance();
  scrub.check_invariants();
  return immediately;
}

TEST_CASE(
    "scrub progress: the first scrub is staggered within the interval, later ones are periodic") {
  ScrubProgress scrub;
  // The arguments are the time, the interval and the jitter: 5000 + 7300 % 1000 + 1 = 5301.
  CHECK_FALSE(scrub.poll_schedule(5000, 1000, 7300));
  CHECK_FALSE(scrub.poll_schedule(5300, 1000, 7300));
  CHECK(scrub.poll_schedule(5301, 1000, 7300));
  scrub.reschedule(6301);
  CHECK_FALSE(scrub.poll_schedule(6300, 1000, 7300));
  CHECK(scrub.poll_schedule(6301, 1000, 7300));
}

TEST_CASE(
    "scrub progress: a periodic scrub covers higher-numbered owners, an urgent one covers all") {
  const auto compared = [](bool urgent) {
    std::vector<NodeNumber> peers;
    for (ScrubProgress scrub = started(urgent); scrub.in_progress(); compare(scrub, ""))
      peers.push_back(scrub.peer());
    return peers;
  };
  CHECK(compared(false) == std::vector<NodeNumber>{4, 3});
  CHECK(compared(true) == std::vector<NodeNumber>{4, 3, 1});
  CHECK_FALSE(ScrubProgress().begin({1, 2}, kSelf, /*is_urgent=*/false));
}

TEST_CASE("scrub progress: each range begins where the previous one ended") {
  for (const bool urgent : {false, true}) {
    ScrubProgress scrub = started(urgent);
    CHECK(compare(scrub, "m") == urgent);
    CHECK(scrub.range_begin() == "m");
    CHECK(scrub.peer() == 4);
    CHECK(scrub.should_request(1000, kKnobs));
    CHECK(compare(scrub, "") == urgent);
    CHECK(scrub.range_begin().empty());
    CHECK(scrub.peer() == 3);
  }
}

TEST_CASE(
    "scrub progress: only the current request is accepted, and it is retried after a timeout") {
  ScrubProgress scrub = started(/*urgent=*/false);
  CHECK_FALSE(scrub.expects(4, /*session=*/0));
  scrub.record_request(kSession, 1000);
  CHECK(scrub.expects(4, kSession));
  CHECK_FALSE(scrub.expects(3, kSession));
  CHECK_FALSE(scrub.should_request(1000 + kKnobs.scrub_timeout_us, kKnobs));
  CHECK(scrub.should_request(1001 + kKnobs.scrub_timeout_us, kKnobs));
  scrub.suspect_mismatch(Hlc{50}, /*entries=*/1);
  CHECK_FALSE(scrub.should_request(1000 + kKnobs.scrub_recheck_timeout_us, kKnobs));
  scrub.record_request(kSession + 1, 2000);
  CHECK_FALSE(scrub.has_suspected_mismatch());
  CHECK_FALSE(scrub.expects(4, kSession));
  CHECK_FALSE(scrub.record_local_read(read_to("m")));
}

TEST_CASE("scrub progress: a peer is skipped after too many attempts, and the count is reset") {
  ScrubProgress scrub = started(/*urgent=*/true);
  int tries = 0;
  for (; !scrub.is_out_of_retries(); ++tries) scrub.record_request(kSession, 1000);
  CHECK(tries == 20);  // kMaxScrubTries
  CHECK(scrub.next_peer());
  CHECK_FALSE(scrub.is_out_of_retries());
  CHECK(scrub.next_peer());
  CHECK_MESSAGE(!scrub.next_peer(), "no peer remains");
}

TEST_CASE("scrub progress: a mismatch is confirmed once all owners announce the compared clock") {
  DurableState durable;
  durable.clock.raise_base(kWriter, 20);
  ScrubProgress scrub = started(/*urgent=*/false);
  ScrubTask task = read_to("m");
  task.clock_hash = digest_of_fields(durable.clock);
  scrub.record_request(kSession, 1000);
  REQUIRE(scrub.record_local_read(task));
  scrub.suspect_mismatch(Hlc{50}, /*entries=*/12);
  PeerView other;
  other.clock = durable.clock;
  other.hlc = Hlc{49};
  CHECK(scrub.evaluate_mismatch({&other}, durable) == Finding::kUndecided);
  other.hlc = Hlc{50};
  CHECK(scrub.evaluate_mismatch({&other}, durable) == Finding::kMismatch);
  CHECK(scrub.suspected_entries() == 12);
  PeerView behind = other;
  behind.clock = {};
  CHECK(scrub.evaluate_mismatch({&other, &behind}, durable) == Finding::kInconclusive);
  durable.clock.raise_base(kWriter, 21);
  other.clock = durable.clock;
  CHECK_MESSAGE(scrub.evaluate_mismatch({&other}, durable) == Finding::kInconclusive,
                "the clock has changed since the comparison");
}

}  // namespace
}  // namespace vordb::vnode::scrub_progress_test
