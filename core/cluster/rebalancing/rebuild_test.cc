// Tests of when a member with corrupt data leaves and rejoins.
#include "core/cluster/rebalancing/rebuild.h"

#include <doctest/doctest.h>

namespace vordb::cluster::rebuild_test {
namespace {

using Action = Rebuild::Action;

constexpr Rebuild::MemberState kUp{.is_up = true, .is_member = true, .has_other_members = true};
constexpr Rebuild::MemberState kLeaving{
    .is_up = false, .is_member = true, .has_other_members = true};
constexpr Rebuild::MemberState kRemoved{
    .is_up = false, .is_member = false, .has_other_members = true};
constexpr uint64_t kTimeoutUs = 30;

TEST_CASE("rebuild: a corrupt member leaves, and rejoins once it has left") {
  Rebuild rebuild(false);
  CHECK(rebuild.next(kUp, false) == Action::kNone);
  CHECK(rebuild.next(kLeaving, true) == Action::kNone);
  REQUIRE(rebuild.next(kUp, true) == Action::kRecordCorruption);
  rebuild.set_corrupt(true);
  CHECK(rebuild.next(kUp, false) == Action::kLeave);
  rebuild.request_leave(100, kTimeoutUs);
  rebuild.set_leaving(true);
  CHECK(rebuild.next(kLeaving, false) == Action::kNone);
  CHECK(rebuild.next(kRemoved, false) == Action::kRejoin);
  rebuild.check();
}

TEST_CASE("rebuild: the only member keeps its corrupt data") {
  CHECK(Rebuild(false).next({.is_up = true, .is_member = true, .has_other_members = false}, true) ==
        Action::kNone);
}

TEST_CASE("rebuild: a member that leaves at an operator's request does not rejoin") {
  Rebuild rebuild(true);
  CHECK(rebuild.next(kRemoved, false) == Action::kRejoin);
  rebuild.set_leaving(false);
  CHECK(rebuild.next(kLeaving, false) == Action::kClearCorruption);
  CHECK(rebuild.next(kUp, false) == Action::kLeave);
}

TEST_CASE("rebuild: the leave is exclusive until the timeout expires") {
  Rebuild rebuild(true);
  CHECK(rebuild.request_leave(100, kTimeoutUs));
  CHECK(rebuild.request_leave(129, kTimeoutUs));
  CHECK_FALSE(rebuild.request_leave(130, kTimeoutUs));
}

}  // namespace
}  // namespace vordb::cluster::rebuild_test
