// Tests of observed-remove sets and of deadlines.
#include "core/crdt/set.h"

#include <doctest/doctest.h>

#include "core/crdt/merge.h"
#include "core/crdt/testing/causal_past_of.h"

namespace set_test {

using namespace vordb::crdt;

namespace {

constexpr ReplicaId kA{1, 16, 1};
constexpr ReplicaId kB{2, 16, 1};
const VersionVector kNothing;

Entry apply(const Entry& state, const Entry& delta, EntryKind kind = EntryKind::kElement) {
  return merge(kind, {state, kNothing}, {delta, kNothing});
}

Entry added(const Dot& dot) { return element_add({}, dot); }

}  // namespace

TEST_CASE("set: an addition replaces all observed dots with one") {
  const Entry both = apply(added({kA, 1}), added({kB, 1}));
  CHECK(both.live.size() == 2);
  const Entry again = apply(both, element_add(both, {kA, 2}));
  REQUIRE(again.live.size() == 1);
  CHECK(again.live[0].dot == Dot{kA, 2});
  CHECK(is_element_present(again));
}

TEST_CASE("set: a removal removes observed additions and keeps a concurrent one") {
  const Entry seen = added({kA, 1});
  const Entry removal = element_remove(seen);
  CHECK_FALSE(is_element_present(apply(seen, removal)));
  const Entry concurrent = apply(seen, element_add(seen, {kB, 1}));
  const Entry merged = apply(apply(seen, removal), concurrent);
  REQUIRE(merged.live.size() == 1);
  CHECK(merged.live[0].dot == Dot{kB, 1});
  CHECK(apply(concurrent, apply(seen, removal)).live == merged.live);
}

TEST_CASE("set: an element can be added again after a removal") {
  const Entry empty = apply(added({kA, 1}), element_remove(added({kA, 1})));
  const Entry back = apply(empty, element_add(empty, {kA, 2}));
  CHECK(is_element_present(back));
  CHECK(is_element_present(apply(back, empty)));
}

TEST_CASE("set: a removal with a client context keeps additions that the client has not read") {
  const Entry both = apply(added({kA, 1}), added({kB, 1}));
  const Entry left = apply(both, element_remove_observed(both, causal_past_of({{kA, 1}})));
  REQUIRE(left.live.size() == 1);
  CHECK(left.live[0].dot == Dot{kB, 1});
  CHECK(apply(both, element_remove_observed(both, {})).live == both.live);
  CHECK_FALSE(is_element_present(
      apply(both, element_remove_observed(both, causal_past_of({{kA, 1}, {kB, 1}})))));
}

TEST_CASE("set: an unseen dot below a seen one of its replica survives the removal") {
  Entry entry;
  entry.live.push_back({{kA, 1}, {}});
  entry.live.push_back({{kA, 3}, {}});
  const Entry left = apply(entry, element_remove_observed(entry, causal_past_of({{kA, 3}})));
  REQUIRE(left.live.size() == 1);
  CHECK(left.live[0].dot == Dot{kA, 1});
}

TEST_CASE("set: deadlines never move backwards and merge by max") {
  const Entry first = meta_extend_expiry({}, {kA, 1}, 1000);
  CHECK(meta_expiry_ms(first) == 1000);
  const Entry earlier = apply(first, meta_extend_expiry(first, {kA, 2}, 500), EntryKind::kMeta);
  CHECK(meta_expiry_ms(earlier) == 1000);
  CHECK(earlier.live.size() == 1);
  const Entry concurrent =
      apply(earlier, meta_extend_expiry(first, {kB, 1}, 2000), EntryKind::kMeta);
  CHECK(concurrent.live.size() == 2);
  CHECK(meta_expiry_ms(concurrent) == 2000);
}

TEST_CASE("set: a key expires at its deadline, and never without one") {
  const Entry meta = meta_extend_expiry({}, {kA, 1}, 1000);
  CHECK_FALSE(is_expired_at(meta, 999));
  CHECK(is_expired_at(meta, 1000));
  CHECK_FALSE(is_expired_at({}, UINT64_MAX));
  CHECK(meta_expiry_ms({}) == 0);
}

}  // namespace set_test
