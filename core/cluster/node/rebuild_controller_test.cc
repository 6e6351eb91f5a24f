// Tests of when a member with corrupt data leaves and rejoins.
#include "core/cluster/node/rebuild_controller.h"

#include <doctest/doctest.h>

namespace vordb::cluster::rebuild_controller_test {
namespace {

using Action = RebuildController::Action;

constexpr RebuildController::MemberState kUp{
    .is_up = true, .is_member = true, .has_other_members = true};
constexpr RebuildController::MemberState kLeaving{
    .is_up = false, .is_member = true, .has_other_members = true};
constexpr RebuildController::MemberState kRemoved{
    .is_up = false, .is_member = false, .has_other_members = true};
constexpr uint64_t kTimeoutUs = 30;

TEST_CASE("rebuild: a corrupt member leaves, and rejoins once it has left") {
  RebuildController rebuild(false);
  CHECK(rebuild.next_action(kUp, false) == Action::kNone);
  CHECK(rebuild.next_action(kLeaving, true) == Action::kNone);
  REQUIRE(rebuild.next_action(kUp, true) == Action::kRecordCorruption);
  rebuild.set_corrupt(true);
  CHECK(rebuild.next_action(kUp, false) == Action::kLeave);
  rebuild.request_leave(100, kTimeoutUs);
  rebuild.record_result(true);
  CHECK(rebuild.next_action(kLeaving, false) == Action::kNone);
  CHECK(rebuild.next_action(kRemoved, false) == Action::kRejoin);
  rebuild.check();
}

TEST_CASE("rebuild: the only member keeps its corrupt data") {
  CHECK(RebuildController(false).next_action(
            {.is_up = true, .is_member = true, .has_other_members = false}, true) == Action::kNone);
}

TEST_CASE("rebuild: a member that leaves at an operator's request does not rejoin") {
  RebuildController rebuild(true);
  CHECK(rebuild.next_action(kRemoved, false) == Action::kRejoin);
  rebuild.record_result(false);  // the attempt of the earlier process may still succeed
  CHECK(rebuild.next_action(kRemoved, false) == Action::kRejoin);
  rebuild.record_operator_leave();
  CHECK(rebuild.next_action(kLeaving, false) == Action::kClearCorruption);
  CHECK(rebuild.next_action(kUp, false) == Action::kLeave);
  rebuild.set_corrupt(false);
  rebuild.record_result(true);  // of an attempt from before the operator's request
  CHECK_FALSE(rebuild.is_leaving());
}

TEST_CASE("rebuild: the leave is exclusive until the timeout expires") {
  RebuildController rebuild(true);
  CHECK(rebuild.request_leave(100, kTimeoutUs));
  CHECK(rebuild.request_leave(129, kTimeoutUs));
  CHECK_FALSE(rebuild.request_leave(130, kTimeoutUs));
}

}  // namespace
}  // namespace vordb::cluster::rebuild_controller_test
