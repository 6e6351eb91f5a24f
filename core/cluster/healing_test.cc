// Tests of when a member with corrupt data leaves and rejoins.
#include "core/cluster/healing.h"

#include <doctest/doctest.h>

namespace vordb::cluster::healing_test {
namespace {

using Step = Healing::Step;

constexpr Healing::Situation kUp{.is_up = true, .takes_part = true, .has_others = true};
constexpr Healing::Situation kLeaving{.is_up = false, .takes_part = true, .has_others = true};
constexpr Healing::Situation kGone{.is_up = false, .takes_part = false, .has_others = true};
constexpr uint64_t kPatienceUs = 30;

TEST_CASE("rebuild: a corrupt member leaves, and rejoins once it has left") {
  Healing healing(false);
  CHECK(healing.next(kUp, false) == Step::kNone);
  CHECK(healing.next(kLeaving, true) == Step::kNone);
  REQUIRE(healing.next(kUp, true) == Step::kNoteDamage);
  healing.note(true);
  CHECK(healing.next(kUp, false) == Step::kRetreat);
  healing.retreat(100, kPatienceUs);
  healing.decided(true);
  CHECK(healing.next(kLeaving, false) == Step::kNone);
  CHECK(healing.next(kGone, false) == Step::kReturn);
  healing.check();
}

TEST_CASE("rebuild: the only member keeps its corrupt data") {
  CHECK(Healing(false).next({.is_up = true, .takes_part = true, .has_others = false}, true) ==
        Step::kNone);
}

TEST_CASE("rebuild: a member that leaves at an operator's request does not rejoin") {
  Healing healing(true);
  CHECK(healing.next(kGone, false) == Step::kReturn);
  healing.decided(false);
  CHECK(healing.next(kLeaving, false) == Step::kForgetDamage);
  CHECK(healing.next(kUp, false) == Step::kRetreat);
}

TEST_CASE("rebuild: the leave is exclusive until the timeout expires") {
  Healing healing(true);
  CHECK(healing.retreat(100, kPatienceUs));
  CHECK(healing.retreat(129, kPatienceUs));
  CHECK_FALSE(healing.retreat(130, kPatienceUs));
}

}  // namespace
}  // namespace vordb::cluster::healing_test
