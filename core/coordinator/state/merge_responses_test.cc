// Tests of merge_responses(), which merges the owners' responses to a quorum read and finds the
// holders of each entry: the owners that already have its merged state. A response consists of
// entries and a clock base, the dots that the owner has seen. A dot that is in the base but not in
// an entry was removed. Entries are identified by subkeys, and a register's subkey is empty.
#include "core/coordinator/state/merge_responses.h"

#include <doctest/doctest.h>

#include "core/coordinator/testing/coordinator_harness.h"

namespace merge_responses_test {

using namespace vordb;
using namespace vordb::coordinator;

namespace {

using Harness = CoordinatorHarness;
constexpr OwnerMask kA = 1, kB = 2, kC = 4;  // one bit per owner
// Whether the holder of an absent requested entry must have seen all dots that the others have.
constexpr bool kDefault = false, kCompareClocks = true;

OwnerResponse make_response(OwnerMask owner, std::shared_ptr<KeyState> state,
                            const std::vector<crdt::Dot>& seen_dots, bool more = false) {
  OwnerResponse response{owner, std::move(state), {}, more};
  for (const crdt::Dot& dot : seen_dots) response.base.raise(dot);
  return response;
}

OwnerMask holders(const MergedResponses& merged, const std::string& subkey) {
  for (const MergedResponses::EntryHolders& entry : merged.entries) {
    if (entry.subkey == subkey) return entry.holders;
  }
  FAIL("the subkey is missing from the result");
  return 0;
}

const std::string kX = crdt::element_subkey("x");
const crdt::Dot kDot1 = Harness::dot(1, 1), kDot2 = Harness::dot(2, 1);

}  // namespace

TEST_CASE("merged responses: the newer register wins, and its owner is the holder") {
  const OwnerResponse responses[] = {
      make_response(kA, Harness::register_state("old", kDot1, 10), {kDot1}),
      make_response(kB, Harness::register_state("new", kDot2, 20), {kDot1, kDot2}),
      make_response(kC, nullptr, {})};
  const MergedResponses merged = merge_responses(responses, {}, kDefault);
  const crdt::Entry* entry = merged.state->find("");
  REQUIRE(entry);
  CHECK(entry->live.size() == 1);
  CHECK(entry->live[0].payload.value == "new");
  CHECK(holders(merged, "") == kB);
}

TEST_CASE("merged responses: a missing entry is interpreted with its owner's clock base") {
  const auto x = Harness::set_state({{"x", kDot1}});
  SUBCASE("seen and removed") {
    const OwnerResponse responses[] = {make_response(kA, x, {kDot1}),
                                       make_response(kB, nullptr, {kDot1, kDot2})};
    const MergedResponses merged = merge_responses(responses, {}, kDefault);
    CHECK_FALSE((merged.state->find(kX) && !merged.state->find(kX)->live.empty()));
    CHECK(holders(merged, kX) == kB);
  }
  SUBCASE("never seen") {
    const OwnerResponse responses[] = {make_response(kA, x, {kDot1}),
                                       make_response(kB, nullptr, {kDot2})};
    const MergedResponses merged = merge_responses(responses, {}, kDefault);
    REQUIRE(merged.state->find(kX));
    CHECK(merged.state->find(kX)->live.size() == 1);
    CHECK(holders(merged, kX) == kA);
  }
}

// B has the same live dots as the result, but has not seen the dot that C has removed. After
// merging B's entry, A would have both dots.
TEST_CASE("merged responses: a holder must have seen every removed dot") {
  const OwnerResponse responses[] = {
      make_response(kA, Harness::set_state({{"x", kDot1}}), {kDot1}),
      make_response(kB, Harness::set_state({{"x", kDot2}}), {kDot2}),
      make_response(kC, Harness::set_state({{"x", kDot2}}), {kDot1, kDot2})};
  const MergedResponses merged = merge_responses(responses, {}, kDefault);
  REQUIRE(merged.state->find(kX));
  REQUIRE(merged.state->find(kX)->live.size() == 1);
  CHECK(merged.state->find(kX)->live[0].dot == kDot2);
  CHECK(holders(merged, kX) == kC);
}

TEST_CASE("merged responses: equal entries are held by all, regardless of contexts and clocks") {
  const OwnerResponse responses[] = {
      make_response(kA, Harness::set_state({{"x", kDot1}}), {kDot1}),
      make_response(kB, Harness::set_state({{"x", kDot1}}), {kDot1, kDot2})};
  CHECK(holders(merge_responses(responses, {}, kDefault), kX) == (kA | kB));
}

TEST_CASE("merged responses: a requested entry is listed even if it is absent") {
  const std::string requested[] = {kX};
  const OwnerResponse responses[] = {make_response(kA, nullptr, {kDot1}),
                                     make_response(kB, nullptr, {})};
  CHECK(holders(merge_responses(responses, requested, kDefault), kX) == (kA | kB));
  // One owner may have seen a removal that the other has not.
  CHECK(holders(merge_responses(responses, requested, kCompareClocks), kX) == kA);
  const OwnerResponse concurrent[] = {make_response(kA, nullptr, {kDot1}),
                                      make_response(kB, nullptr, {kDot2})};
  CHECK(holders(merge_responses(concurrent, requested, kCompareClocks), kX) == 0);
}

TEST_CASE("merged responses: pages are compared up to the end of the shortest") {
  const auto abc = Harness::set_state({{"a", kDot1}, {"b", kDot1}, {"c", kDot1}});
  const auto acd = Harness::set_state({{"a", kDot1}, {"c", kDot1}, {"d", kDot1}});
  const OwnerResponse responses[] = {make_response(kA, abc, {kDot1}, /*more=*/true),
                                     make_response(kB, acd, {kDot1}, /*more=*/true)};
  const MergedResponses merged = merge_responses(responses, {}, kDefault);
  CHECK(merged.more);
  CHECK(merged.last_subkey == crdt::element_subkey("c"));
  CHECK(merged.entries.size() == 3);  // a, b and c; d is beyond the first page
  CHECK(holders(merged, crdt::element_subkey("b")) == kB);  // removed there
  const OwnerResponse whole[] = {make_response(kA, abc, {kDot1}), make_response(kB, acd, {kDot1})};
  CHECK(merge_responses(whole, {}, kDefault).entries.size() == 4);
  CHECK_FALSE(merge_responses(whole, {}, kDefault).more);
  // A final page does not limit the comparison.
  const OwnerResponse last[] = {make_response(kA, abc, {kDot1}, /*more=*/true),
                                make_response(kB, Harness::set_state({}), {kDot1})};
  CHECK(merge_responses(last, {}, kDefault).more);
}

TEST_CASE("merged responses: counters keep the newest totals of each replica") {
  const std::string subkey = crdt::counter_subkey(kDot1.replica);
  // `counter` is the sequence number of the dot, and `p` is the total of the increments.
  const auto counter = [&](uint64_t counter, uint64_t p) {
    crdt::Entry entry;
    entry.live.push_back({Harness::dot(1, counter), {.counter_epoch = 1, .p = p}});
    auto state = std::make_shared<KeyState>();
    state->set(subkey, std::make_shared<const crdt::Entry>(entry));
    return state;
  };
  const OwnerResponse responses[] = {make_response(kA, counter(3, 7), {}),
                                     make_response(kB, counter(2, 5), {})};
  const MergedResponses merged = merge_responses(responses, {}, kDefault);
  CHECK(merged.state->find(subkey)->live[0].payload.p == 7);
  CHECK(holders(merged, subkey) == kA);
}

}  // namespace merge_responses_test
