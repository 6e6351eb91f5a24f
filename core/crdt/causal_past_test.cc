// Tests of CausalPast, in particular of fully covered generations.
#include "core/crdt/causal_past.h"

#include <doctest/doctest.h>

#include "core/crdt/testing/causal_past_of.h"

namespace causal_past_test {

using namespace vordb::crdt;

namespace {

constexpr ReplicaId replica(uint64_t number, vordb::NodeNumber node = 1) {
  return {node, 16, number};
}

}  // namespace

TEST_CASE("causal past: contains the dots of its clock and of fully covered generations") {
  CausalPast past = causal_past_of({{replica(3), 1}, {replica(3), 4}, {replica(1, 2), 1}});
  CHECK(past.contains({replica(3), 4}));
  CHECK_FALSE(past.contains({replica(3), 2}));
  CHECK_FALSE(past.contains({replica(2), 9}));
  past.add_generations_below(replica(3));
  CHECK(past.contains({replica(2), 9}));
  CHECK_FALSE(past.contains({replica(3), 2}));
  CHECK(past.contains({replica(1, 2), 1}));
  CHECK_FALSE(past.contains({replica(1, 2), 2}));
  CHECK_FALSE(past.contains({replica(0, 3), 1}));
}

TEST_CASE("causal past: fully covered generations leave the clock, and the bound never decreases") {
  CausalPast past =
      causal_past_of({{replica(1), 1}, {replica(2), 1}, {replica(3), 1}, {replica(1, 2), 1}});
  past.add_generations_below(replica(3));
  past.add_generations_below(replica(2));
  CHECK(past.clock() == causal_past_of({{replica(3), 1}, {replica(1, 2), 1}}).clock());
  past.add({replica(2), 7});
  CHECK(past.clock() == causal_past_of({{replica(3), 1}, {replica(1, 2), 1}}).clock());
  CHECK(past.generation_bounds() == std::vector<ReplicaId>{replica(3)});
}

TEST_CASE("causal past: a generation bound is covered only by an equal or higher bound") {
  CausalPast full = causal_past_of({{replica(5), 1}});
  full.add_generations_below(replica(5));
  const CausalPast explicit_dots = causal_past_of({{replica(4), 1}, {replica(5), 1}});
  CHECK(full.covers(explicit_dots));
  CHECK_FALSE(explicit_dots.covers(full));
  CausalPast fuller = full;
  fuller.add_generations_below(replica(6));
  CHECK(fuller.covers(full));
  CHECK_FALSE(full.covers(fuller));
  CHECK(full.covers(CausalPast{}));
  CHECK_FALSE(full.covers(causal_past_of({{replica(5), 2}})));
  // Dots of a fully covered generation do not mask missing dots that sort after them.
  CHECK_FALSE(full.covers(causal_past_of({{replica(4), 1}, {replica(1, 2), 1}})));
}

TEST_CASE("causal past: a join covers both operands and is commutative") {
  CausalPast one = causal_past_of({{replica(2), 1}, {replica(4), 2}, {replica(1, 2), 3}});
  CausalPast other = causal_past_of({{replica(4), 1}, {replica(7, 2), 1}});
  other.add_generations_below(replica(4));
  other.add_generations_below(replica(7, 2));
  CausalPast joined = one;
  joined.join(other);
  CHECK(joined.covers(one));
  CHECK(joined.covers(other));
  CHECK(joined.clock() ==
        causal_past_of({{replica(4), 1}, {replica(4), 2}, {replica(7, 2), 1}}).clock());
  CausalPast reversed = other;
  reversed.join(one);
  CHECK(reversed == joined);
}

TEST_CASE("causal past: covering a huge range of dots is checked without enumerating them") {
  VnodeClock claimed;
  claimed.raise_base(replica(2), kMaxDotCounter);
  CausalPast past = causal_past_of({{replica(3), 1}});
  past.add_generations_below(replica(3));
  CHECK(past.covers(CausalPast(claimed)));
  claimed.raise_base(replica(3), kMaxDotCounter);
  CHECK_FALSE(past.covers(CausalPast(claimed)));
}

}  // namespace causal_past_test
