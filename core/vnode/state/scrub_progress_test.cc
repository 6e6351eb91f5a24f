// Tests the order in which a scrub compares peers and ranges, and how it confirms a mismatch.
#include "core/vnode/state/scrub_progress.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace vordb::vnode::scrub_progress_test {
namespace {

using Finding = ScrubProgress::Finding;

constexpr NodeNumber kSelf = 2;
constexpr uint64_t kSession = 70;
constexpr VnodeKnobs kKnobs;
constexpr crdt::ReplicaId kWriter{1, 1, 1};

ScrubProgress begun(bool urgent) {
  ScrubProgress scrub;
  REQUIRE(scrub.begin({1, 2, 3, 4}, kSelf, urgent));
  scrub.check();
  return scrub;
}

ScrubTask read_to(const std::string& end) {
  ScrubTask task;
  task.session = kSession;
  task.to = end;
  return task;
}

// Compares the current range, which ends at `end`, and advances.
bool compare(ScrubProgress& scrub, const std::string& end) {
  scrub.ask(kSession, 1000);
  REQUIRE(scrub.take(read_to(end)));
  const bool at_once = scrub.advance();
  scrub.check();
  return at_once;
}

TEST_CASE(
    "scrub progress: the first scrub is staggered within the interval, later ones are periodic") {
  ScrubProgress scrub;
  CHECK_FALSE(scrub.is_due(5000, 1000, 7300));
  CHECK_FALSE(scrub.is_due(5300, 1000, 7300));
  CHECK(scrub.is_due(5301, 1000, 7300));
  scrub.postpone(6301);
  CHECK_FALSE(scrub.is_due(6300, 1000, 7300));
  CHECK(scrub.is_due(6301, 1000, 7300));
}

TEST_CASE(
    "scrub progress: a periodic scrub covers higher-numbered owners, an urgent one covers all") {
  const auto compared = [](bool urgent) {
    std::vector<NodeNumber> with;
    for (ScrubProgress scrub = begun(urgent); scrub.under_way(); compare(scrub, ""))
      with.push_back(scrub.with());
    return with;
  };
  CHECK(compared(false) == std::vector<NodeNumber>{4, 3});
  CHECK(compared(true) == std::vector<NodeNumber>{4, 3, 1});
  CHECK_FALSE(ScrubProgress().begin({1, 2}, kSelf, false));
}

TEST_CASE("scrub progress: each range begins where the previous one ended") {
  for (const bool urgent : {false, true}) {
    ScrubProgress scrub = begun(urgent);
    CHECK(compare(scrub, "m") == urgent);
    CHECK(scrub.range_begin() == "m");
    CHECK(scrub.with() == 4);
    CHECK(scrub.must_ask(1000, kKnobs));
    CHECK(compare(scrub, "") == urgent);
    CHECK(scrub.range_begin().empty());
    CHECK(scrub.with() == 3);
  }
}

TEST_CASE(
    "scrub progress: only the current request is accepted, and it is retried after a timeout") {
  ScrubProgress scrub = begun(false);
  CHECK_FALSE(scrub.expects(4, 0));
  scrub.ask(kSession, 1000);
  CHECK(scrub.expects(4, kSession));
  CHECK_FALSE(scrub.expects(3, kSession));
  CHECK_FALSE(scrub.must_ask(1000 + kKnobs.scrub_patience_us, kKnobs));
  CHECK(scrub.must_ask(1001 + kKnobs.scrub_patience_us, kKnobs));
  scrub.doubt(Hlc{50}, 1);
  CHECK_FALSE(scrub.must_ask(1000 + kKnobs.scrub_doubt_patience_us, kKnobs));
  scrub.ask(kSession + 1, 2000);
  CHECK_FALSE(scrub.doubts());
  CHECK_FALSE(scrub.expects(4, kSession));
  CHECK_FALSE(scrub.take(read_to("m")));
}

TEST_CASE("scrub progress: a peer is skipped after too many attempts, and the count is reset") {
  ScrubProgress scrub = begun(true);
  int tries = 0;
  for (; !scrub.is_tried_out(); ++tries) scrub.ask(kSession, 1000);
  CHECK(tries == 20);
  CHECK(scrub.skip_owner());
  CHECK_FALSE(scrub.is_tried_out());
  CHECK(scrub.skip_owner());
  CHECK_MESSAGE(!scrub.skip_owner(), "no peer remains");
}

TEST_CASE("scrub progress: a mismatch is confirmed once all owners announce the compared clock") {
  DurableCut durable;
  durable.clock.raise_base(kWriter, 20);
  ScrubProgress scrub = begun(false);
  ScrubTask task = read_to("m");
  task.clock = digest_of_fields(durable.clock);
  scrub.ask(kSession, 1000);
  REQUIRE(scrub.take(task));
  scrub.doubt(Hlc{50}, 12);
  PeerView other;
  other.clock = durable.clock;
  other.hlc = Hlc{49};
  CHECK(scrub.judge({&other}, durable) == Finding::kNone);
  other.hlc = Hlc{50};
  CHECK(scrub.judge({&other}, durable) == Finding::kDifference);
  CHECK(scrub.doubted_entries() == 12);
  PeerView behind = other;
  behind.clock = {};
  CHECK(scrub.judge({&other, &behind}, durable) == Finding::kUnfounded);
  durable.clock.raise_base(kWriter, 21);
  other.clock = durable.clock;
  CHECK_MESSAGE(scrub.judge({&other}, durable) == Finding::kUnfounded,
                "the clock has changed since the comparison");
}

}  // namespace
}  // namespace vordb::vnode::scrub_progress_test
