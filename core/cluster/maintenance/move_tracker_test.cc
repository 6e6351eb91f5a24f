// Tests of cutover decisions and of reports on blocked moves.
#include "core/cluster/maintenance/move_tracker.h"

#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

namespace vordb::cluster::move_tracker_test {
namespace {

constexpr MembershipKnobs kKnobs;
constexpr NodeNumber kSelf = 1;
constexpr uint64_t kMove = 20;
constexpr PlacementId kPlacement{3, 0};

// A ring of one partition, which moves from 1, 2, 3 to 1, 2, 4.
Configuration moving() {
  std::vector<Member> members(4);
  for (size_t i = 0; i < members.size(); ++i) {
    members[i].node = NodeNumber(i + 1);
    members[i].node_id = "n" + std::to_string(i + 1);
    members[i].nonce = 1001 + i;
  }
  Configuration configuration =
      initial_configuration(std::string(16, 'c'), 1, std::move(members), BucketConfig{});
  configuration.epoch = kMove;
  Partition& partition = configuration.partitions[0];
  partition.partition_version = partition.sites[0].move_epoch = kMove;
  partition.sites[0].owners = {1, 2, 3};
  partition.sites[0].next_owners = {1, 2, 4};
  return configuration;
}

pb::MoveReport caught_up(uint64_t move) {
  pb::MoveReport report;
  report.set_epoch(kMove);
  pb::MoveReport::CaughtUp* entry = report.add_caught_up();
  entry->set_replication_n(kPlacement.n);
  entry->set_partition(kPlacement.partition);
  entry->set_move(move);
  return report;
}

struct Tracker {
  std::vector<CompletedMove> completed(uint64_t now_us,
                                       const std::vector<NodeNumber>& silent = {}) {
    moves.check();
    return moves.propose(current, silent, {now_us, kKnobs}).completed_moves;
  }
  // Reports the only local shard as caught up.
  void report_caught_up(uint64_t move) {
    ShardReport report;
    report.epoch = kMove;
    report.caught_up_vnodes = {{kPlacement, move}};
    moves.record_shard_report(std::move(report));
  }

  Configuration current = moving();
  MoveTracker moves{kSelf, 1};
};

TEST_CASE("moves: a cutover needs a quorum of caught-up owners and a grace period (C20)") {
  Tracker tracker;
  tracker.moves.receive(2, caught_up(kMove), 1);
  CHECK(tracker.completed(1).empty());
  tracker.moves.receive(4, caught_up(kMove), 1);
  CHECK(tracker.completed(2).empty());
  CHECK(tracker.completed(1 + kKnobs.move_cutover_wait_us).empty());
  // The owner that has not caught up is reported, so that it does not become the home (H5).
  CHECK(tracker.completed(2 + kKnobs.move_cutover_wait_us) ==
        std::vector<CompletedMove>{{0, kMove, {1}}});
}

TEST_CASE("moves: a cutover is immediate if all reachable pending owners are caught up") {
  Tracker tracker;
  tracker.moves.receive(2, caught_up(kMove), 1);
  tracker.moves.receive(4, caught_up(kMove), 1);
  CHECK(tracker.completed(1, {1}).size() == 1);
  CHECK(tracker.completed(1).empty());
  tracker.report_caught_up(kMove);
  CHECK_MESSAGE(tracker.completed(1).empty(), "the local progress has not been reported yet");
  CHECK(tracker.moves.make_report(1));
  CHECK(tracker.completed(1).size() == 1);
}

TEST_CASE("moves: progress in an earlier move does not apply to the current one") {
  Tracker tracker;
  tracker.moves.receive(2, caught_up(kMove - 1), 1);
  tracker.moves.receive(4, caught_up(kMove), 1);
  CHECK(tracker.completed(1, {1, 2}).empty());
}

TEST_CASE("moves: the grace period restarts with each move") {
  Tracker tracker;
  tracker.moves.receive(2, caught_up(kMove), 1);
  tracker.moves.receive(4, caught_up(kMove), 1);
  CHECK(tracker.completed(0).empty());
  tracker.current.partitions[0].sites[0].move_epoch = kMove + 1;
  tracker.moves.receive(2, caught_up(kMove + 1), 1);
  tracker.moves.receive(4, caught_up(kMove + 1), 1);
  CHECK(tracker.completed(kKnobs.move_cutover_wait_us).empty());
  CHECK(tracker.completed(2 * kKnobs.move_cutover_wait_us).size() == 1);
}

TEST_CASE("moves: a handoff report is ignored if it predates the partition version (C22)") {
  Tracker tracker;
  tracker.current.partitions[0].draining_owners = {3};
  pb::MoveReport report;
  report.add_drained(0);
  report.set_epoch(kMove - 1);
  tracker.moves.receive(3, report, 1);
  CHECK(tracker.moves.propose(tracker.current, {}, {0, kKnobs}).completed_handoffs.empty());
  report.set_epoch(kMove);
  tracker.moves.receive(3, report, 1);
  CHECK(tracker.moves.propose(tracker.current, {}, {0, kKnobs}).completed_handoffs ==
        std::vector<CompletedHandoff>{{3, 0, kMove}});
}

TEST_CASE("moves: the progress time advances only when the report changes") {
  Tracker tracker;
  CHECK_FALSE(tracker.moves.make_report(1));
  tracker.report_caught_up(kMove);
  CHECK(tracker.moves.make_report(2));
  CHECK(tracker.moves.make_report(3));
  CHECK(tracker.moves.last_progress_us() == 2);
  tracker.report_caught_up(kMove + 1);
  CHECK(tracker.moves.make_report(4)->caught_up(0).move() == kMove + 1);
  CHECK(tracker.moves.last_progress_us() == 4);
}

TEST_CASE("moves: silent members that block a move are reported periodically") {
  Tracker tracker;
  constexpr uint64_t kSecondUs = 1'000'000;
  const auto reports = [&](uint64_t second, const std::vector<NodeNumber>& silent) {
    return !tracker.moves.poll_blocking_members(tracker.current, silent, second * kSecondUs)
                .empty();
  };
  CHECK_FALSE(reports(100, {}));
  CHECK_FALSE(reports(129, {4}));
  CHECK(reports(130, {4}));
  CHECK_FALSE(reports(189, {4}));
  CHECK(reports(190, {4}));
}

}  // namespace
}  // namespace vordb::cluster::move_tracker_test
