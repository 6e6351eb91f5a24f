// Tests of configuration operations, individually and in random sequences.
#include "core/cluster/consensus/config_operations.h"

#include <algorithm>
#include <set>
#include <string>

#include <doctest/doctest.h>

#include "core/cluster/config/partition_moves.h"

namespace config_operations_test {

using namespace vordb;
using namespace vordb::cluster;

namespace {

constexpr uint32_t kRing = 16;

Configuration single_node() {
  Member first;
  first.node = 1;
  first.node_id = "n1";
  first.address = "h1:1";
  first.nonce = 1001;
  return initial_configuration(std::string(16, 'c'), kRing, {first}, BucketConfig{});
}

ConfigOperation make_operation(ConfigOperation::Kind kind, NodeNumber node) {
  ConfigOperation operation;
  operation.kind = kind;
  operation.node = node;
  return operation;
}

ConfigOperation admission(const std::string& id, uint64_t nonce) {
  ConfigOperation operation = make_operation(ConfigOperation::Kind::kAdmit, 0);
  operation.joiner = {id, "h:" + id, "", kRing, nonce};
  return operation;
}

Configuration must_apply(const ConfigOperation& operation, const Configuration& current) {
  absl::StatusOr<Configuration> next = apply(operation, current);
  INFO(next.status().message());
  REQUIRE(next.ok());
  CHECK(next->epoch == current.epoch + 1);
  CHECK(next->previous_checksum == checksum(current));
  const absl::Status valid = check_configuration(*next);
  INFO(valid.message());
  REQUIRE(valid.ok());
  return *std::move(next);
}

Configuration joined(const Configuration& current, const std::string& id, uint64_t nonce) {
  const Configuration admitted = must_apply(admission(id, nonce), current);
  ConfigOperation confirm = make_operation(ConfigOperation::Kind::kConfirm, admitted.last_node);
  confirm.nonce = nonce;
  return must_apply(confirm, admitted);
}

// Completes every move and every handoff.
Configuration settled(Configuration current) {
  for (int round = 0; round < 2; ++round) {
    ConfigOperation progress = make_operation(ConfigOperation::Kind::kProgress, 0);
    for (uint16_t p = 0; p < kRing; ++p) {
      const Partition& partition = current.partitions[p];
      if (partition.sites[0].move_epoch != 0)
        progress.completed_moves.push_back({p, partition.sites[0].move_epoch});
      for (const NodeNumber node : partition.draining_owners) {
        progress.completed_handoffs.push_back({node, p, current.epoch});
      }
    }
    if (progress.completed_moves.empty() && progress.completed_handoffs.empty()) break;
    current = must_apply(progress, current);
  }
  return current;
}

Configuration cluster_of(int members) {
  Configuration current = single_node();
  for (int i = 2; i <= members; ++i) {
    current = settled(joined(current, "n" + std::to_string(i), 1000 + uint64_t(i)));
  }
  return current;
}

std::set<NodeNumber> set_of(const std::vector<NodeNumber>& nodes) {
  return {nodes.begin(), nodes.end()};
}

absl::StatusCode error_of(const ConfigOperation& operation, const Configuration& current) {
  return apply(operation, current).status().code();
}

}  // namespace

TEST_CASE("operations: a joiner has no partitions and no vote until it is confirmed") {
  const Configuration admitted = must_apply(admission("n2", 7), single_node());
  REQUIRE(admitted.member(2));
  CHECK(admitted.member(2)->status == MemberStatus::kJoining);
  CHECK(admitted.member(2)->admission_epoch == admitted.epoch);
  for (const Partition& p : admitted.partitions) CHECK(p.sites[0].move_epoch == 0);
  CHECK(error_of(admission("n2", 7), admitted) == absl::StatusCode::kAlreadyExists);

  ConfigOperation confirm = make_operation(ConfigOperation::Kind::kConfirm, 2);
  confirm.nonce = 8;
  CHECK(error_of(confirm, admitted) == absl::StatusCode::kNotFound);
  confirm.nonce = 7;
  const Configuration up = must_apply(confirm, admitted);
  for (const Partition& p : up.partitions) {
    CHECK(p.sites[0].owners == std::vector<NodeNumber>{1});
    CHECK(set_of(p.sites[0].next_owners) == std::set<NodeNumber>{1, 2});
    CHECK(p.sites[0].move_epoch == up.epoch);
    CHECK(p.partition_version == up.epoch);
  }
  CHECK(error_of(confirm, up) == absl::StatusCode::kAlreadyExists);
}

TEST_CASE("operations: a different ring size is rejected, and the error names both sizes") {
  ConfigOperation other = admission("n2", 7);
  other.joiner.ring_size = 8;
  const absl::Status status = apply(other, single_node()).status();
  CHECK(absl::IsFailedPrecondition(status));
  CHECK(status.message() == "the cluster's ring_size is 16, not 8");
}

TEST_CASE("operations: a node with a new name cannot join at the address of a member") {
  const Configuration three = cluster_of(3);
  ConfigOperation other = admission("other", 7);
  other.joiner.address = "h:n3";
  const absl::Status status = apply(other, three).status();
  CHECK(absl::IsFailedPrecondition(status));
  CHECK(status.message() ==
        "the address h:n3 belongs to the member n3; to replace that member, start this node with "
        "node_id n3, or first run `vordb-cli cluster remove n3`");

  // The address is free once its member has been removed or has moved.
  must_apply(other, must_apply(make_operation(ConfigOperation::Kind::kRemove, 3), three));
  ConfigOperation move = make_operation(ConfigOperation::Kind::kSetLocation, 3);
  move.address = "elsewhere:1";
  must_apply(other, must_apply(move, three));

  // A member with a new disk may keep its address, or swap it with another member.
  for (const NodeNumber node : {2, 3}) {
    other.joiner.node_id = three.member(node)->node_id;
    other.joiner.replaced_node = node;
    must_apply(other, three);
  }
}

TEST_CASE("operations: a node with a new disk is a new member that replaces the lost one") {
  const Configuration three = cluster_of(3);
  ConfigOperation again = admission("n2", 99);
  // The request predates the admission of the member with this name.
  CHECK(error_of(again, three) == absl::StatusCode::kUnavailable);
  again.joiner.replaced_node = 2;
  const Configuration admitted = must_apply(again, three);
  CHECK(admitted.member(2)->status == MemberStatus::kRemoved);
  CHECK(admitted.removed_epoch == admitted.epoch);
  CHECK(admitted.member(4)->status == MemberStatus::kJoining);
  ConfigOperation confirm = make_operation(ConfigOperation::Kind::kConfirm, 4);
  confirm.nonce = 99;
  const Configuration up = must_apply(confirm, admitted);
  for (const Partition& p : up.partitions) {
    CHECK(set_of(p.sites[0].owners) == std::set<NodeNumber>{1, 2, 3});
    CHECK(set_of(p.sites[0].next_owners) == std::set<NodeNumber>{1, 3, 4});
  }
  const Configuration finished = settled(up);
  for (const Partition& p : finished.partitions) {
    CHECK(set_of(p.sites[0].owners) == std::set<NodeNumber>{1, 3, 4});
    CHECK(p.draining_owners.empty());  // the lost disk has nothing to hand off
  }
  // The previous disk is permanently excluded.
  CHECK(error_of(admission("n2", 1002), finished) == absl::StatusCode::kFailedPrecondition);
}

TEST_CASE("operations: silent members block only moves of partitions in which they have a role") {
  const Configuration three = cluster_of(3);
  CHECK(blocking_members(three, {2, 3}).empty());
  const Configuration leaving =
      must_apply(make_operation(ConfigOperation::Kind::kLeave, 1), cluster_of(4));
  CHECK(blocking_members(leaving, {}).empty());
  CHECK(blocking_members(leaving, {3}) == std::vector<NodeNumber>{3});
  CHECK(blocking_members(settled(leaving), {3}).empty());
}

TEST_CASE("operations: a cutover belongs to one move and leaves the old owners draining") {
  const Configuration up = joined(cluster_of(3), "n4", 1004);
  uint16_t moving = 0;
  while (up.partitions[moving].sites[0].move_epoch == 0) ++moving;
  ConfigOperation stale = make_operation(ConfigOperation::Kind::kProgress, 0);
  stale.completed_moves.push_back({moving, up.partitions[moving].sites[0].move_epoch - 1});
  CHECK(error_of(stale, up) == absl::StatusCode::kAlreadyExists);
  ConfigOperation cutover = make_operation(ConfigOperation::Kind::kProgress, 0);
  cutover.completed_moves.push_back({moving, up.partitions[moving].sites[0].move_epoch});
  const Configuration next = must_apply(cutover, up);
  const Partition& p = next.partitions[moving];
  CHECK(p.sites[0].owners == up.partitions[moving].sites[0].next_owners);
  CHECK(p.sites[0].move_epoch == 0);
  CHECK(p.partition_version == next.epoch);
  REQUIRE(p.draining_owners.size() == 1);
  CHECK_FALSE(set_of(p.sites[0].owners).contains(p.draining_owners[0]));
  // A report that predates the cutover does not cover the handoff that the cutover requires.
  ConfigOperation drained = make_operation(ConfigOperation::Kind::kProgress, 0);
  drained.completed_handoffs.push_back({p.draining_owners[0], moving, up.epoch});
  CHECK(error_of(drained, next) == absl::StatusCode::kAlreadyExists);
  drained.completed_handoffs[0].epoch = next.epoch;
  CHECK(must_apply(drained, next).partitions[moving].draining_owners.empty());
}

TEST_CASE("operations: removing a pending owner retargets the move") {
  Configuration up = joined(cluster_of(3), "n4", 1004);
  up = joined(up, "n5", 1005);
  ConfigOperation removal = make_operation(ConfigOperation::Kind::kRemove, 4);
  const Configuration next = must_apply(removal, up);
  for (uint32_t p = 0; p < kRing; ++p) {
    CHECK_FALSE(set_of(next.partitions[p].sites[0].next_owners).contains(4));
    CHECK_FALSE(set_of(next.partitions[p].sites[0].owners).contains(4));
    if (!set_of(up.partitions[p].sites[0].next_owners).contains(4)) continue;
    CHECK(next.partitions[p].sites[0].move_epoch != up.partitions[p].sites[0].move_epoch);
    CHECK(next.partitions[p].partition_version == next.epoch);
  }
}

TEST_CASE("operations: a leave finishes only when the member has no role in any partition") {
  const Configuration four = cluster_of(4);
  const Configuration leaving = must_apply(make_operation(ConfigOperation::Kind::kLeave, 1), four);
  CHECK(leaving.member(1)->status == MemberStatus::kLeaving);
  const ConfigOperation finish = make_operation(ConfigOperation::Kind::kFinishLeave, 1);
  CHECK(error_of(finish, leaving) == absl::StatusCode::kFailedPrecondition);
  CHECK(error_of(make_operation(ConfigOperation::Kind::kLeave, 1), leaving) ==
        absl::StatusCode::kAlreadyExists);
  const Configuration drained = settled(leaving);
  CHECK_FALSE(has_role_in_ring(drained, 1));
  const Configuration left = must_apply(finish, drained);
  CHECK_FALSE(left.is_member(1));
  for (const Partition& p : left.partitions) CHECK(p.sites[0].owners.size() == 3);
  CHECK(error_of(make_operation(ConfigOperation::Kind::kLeave, 1), single_node()) ==
        absl::StatusCode::kFailedPrecondition);
}

TEST_CASE("operations: a removal that could lose acknowledged writes requires accept_loss") {
  const Configuration three = cluster_of(3);
  const Configuration two = must_apply(make_operation(ConfigOperation::Kind::kRemove, 3), three);
  ConfigOperation another = make_operation(ConfigOperation::Kind::kRemove, 2);
  CHECK(error_of(another, two) == absl::StatusCode::kFailedPrecondition);
  another.accept_loss = true;
  const Configuration one = must_apply(another, two);
  for (const Partition& p : one.partitions) {
    CHECK(p.sites[0].owners.size() == 3);  // quorums are not lowered during the move
    CHECK(p.sites[0].next_owners == std::vector<NodeNumber>{1});
  }
  CHECK(handoff_quorum(one, {3, 0}, 0) == 1);
  CHECK(uncapped_handoff_quorum(one, {3, 0}, 0) == 2);
  another.node = 1;
  CHECK(error_of(another, one) == absl::StatusCode::kFailedPrecondition);
  CHECK(error_of(make_operation(ConfigOperation::Kind::kReplace, 3), three) ==
        absl::StatusCode::kFailedPrecondition);
  CHECK(apply(make_operation(ConfigOperation::Kind::kReplace, 3), cluster_of(4)).ok());
}

TEST_CASE("operations: a member can be marked down and up again") {
  const Configuration two = cluster_of(2);
  const Configuration down = must_apply(make_operation(ConfigOperation::Kind::kMarkDown, 2), two);
  CHECK(down.member(2)->status == MemberStatus::kDown);
  CHECK(down.partitions == two.partitions);
  CHECK(error_of(make_operation(ConfigOperation::Kind::kMarkDown, 2), down) ==
        absl::StatusCode::kAlreadyExists);
  CHECK(must_apply(make_operation(ConfigOperation::Kind::kMarkUp, 2), down).member(2)->status ==
        MemberStatus::kUp);
  CHECK(error_of(make_operation(ConfigOperation::Kind::kMarkUp, 9), down) ==
        absl::StatusCode::kNotFound);
}

TEST_CASE("operations: overlapping bucket quorums determine the handoff and cutover quorums") {
  Configuration c = cluster_of(4);
  CHECK(handoff_quorum(c, {3, 0}, 0) == 2);
  CHECK(handoff_quorum(c, {1, 0}, 0) == 1);
  const auto with = [&](uint8_t w, uint8_t r) {
    ConfigOperation create = make_operation(ConfigOperation::Kind::kCreateBucket, 0);
    create.bucket.name = "b";
    create.bucket.write_quorum = w;
    create.bucket.read_quorum = r;
    return must_apply(create, c);
  };
  CHECK(handoff_quorum(with(3, 3), {3, 0}, 0) == 2);
  CHECK(handoff_quorum(with(2, 1), {3, 0}, 0) == 2);
  CHECK(handoff_quorum(with(1, 3), {3, 0}, 0) == 3);
  CHECK(handoff_quorum(with(3, 1), {3, 0}, 0) == 3);
  Configuration moving = joined(with(3, 1), "n5", 1005);
  uint16_t p = 0;
  while (moving.partitions[p].sites[0].move_epoch == 0) ++p;
  CHECK(cutover_quorum(moving, {3, p}, 0) == 3);
  moving = joined(c, "n5", 1005);
  CHECK(cutover_quorum(moving, {3, p}, 0) == 2);
}

TEST_CASE("operations: a higher replication_n extends the owner lists without moving data") {
  const Configuration six = cluster_of(6);
  ConfigOperation create = make_operation(ConfigOperation::Kind::kCreateBucket, 0);
  create.bucket.name = "wide";
  create.bucket.replication_n = 5;
  const Configuration next = must_apply(create, six);
  for (uint32_t p = 0; p < kRing; ++p) {
    CHECK(next.partitions[p].sites[0].owners.size() == 5);
    CHECK(next.partitions[p].sites[0].move_epoch == 0);
    CHECK(std::equal(six.partitions[p].sites[0].owners.begin(),
                     six.partitions[p].sites[0].owners.end(),
                     next.partitions[p].sites[0].owners.begin()));
  }
  // Positions that a current move will fill are not new.
  const Configuration growing = joined(single_node(), "n2", 5);
  const Configuration wide = must_apply(create, growing);
  for (const Partition& p : wide.partitions) CHECK(p.sites[0].owners == std::vector<NodeNumber>{1});
}

TEST_CASE("operations: a plan lists the moves without changing the configuration") {
  const Configuration three = cluster_of(3);
  const auto join = plan(three, PlannedChange::kJoin, "n9", "");
  REQUIRE(join.ok());
  CHECK(join->moves.size() >= kRing * 3 / 5);
  const auto removal = plan(three, PlannedChange::kRemove, "n2", "");
  REQUIRE(removal.ok());
  CHECK(removal->moves.size() == kRing);
  CHECK_FALSE(set_of(removal->moves.front().to).contains(2));
  CHECK(absl::IsNotFound(plan(three, PlannedChange::kLeave, "n7", "").status()));
}

TEST_CASE("operations: random sequences keep every configuration valid and settle") {
  uint64_t random = 3;
  const auto below = [&](uint64_t n) {
    random = random * 6364136223846793005u + 1442695040888963407u;
    return (random >> 33) % n;
  };
  for (int run = 0; run < 40; ++run) {
    Configuration current = single_node();
    uint64_t nonce = 5000;
    for (int i = 0; i < 60; ++i) {
      ConfigOperation operation;
      operation.node = NodeNumber(1 + below(current.last_node));
      operation.accept_loss = below(2) == 0;
      switch (below(8)) {
        case 0:
        case 1:
          operation = admission("n" + std::to_string(1 + below(12)), ++nonce);
          break;
        case 2:
        case 3:
          operation.kind = ConfigOperation::Kind::kConfirm;
          if (const Member* m = current.member(operation.node)) operation.nonce = m->nonce;
          break;
        case 4:
          operation.kind =
              below(2) == 0 ? ConfigOperation::Kind::kLeave : ConfigOperation::Kind::kFinishLeave;
          break;
        case 5:
          operation.kind =
              below(3) == 0 ? ConfigOperation::Kind::kRemove : ConfigOperation::Kind::kMarkDown;
          break;
        case 6:
          operation.kind = ConfigOperation::Kind::kCreateBucket;
          operation.bucket.name = "b" + std::to_string(below(6));
          operation.bucket.replication_n = uint8_t(1 + below(5));
          break;
        default:
          for (uint16_t p = 0; p < kRing; ++p) {
            const Partition& partition = current.partitions[p];
            if (partition.sites[0].move_epoch != 0 && below(2) == 0) {
              operation.completed_moves.push_back({p, partition.sites[0].move_epoch});
            }
            for (const NodeNumber node : partition.draining_owners) {
              if (below(2) == 0) operation.completed_handoffs.push_back({node, p, current.epoch});
            }
          }
      }
      const absl::StatusOr<Configuration> next = apply(operation, current);
      if (!next.ok()) continue;
      const absl::Status valid = check_configuration(*next);
      INFO(valid.message());
      REQUIRE(valid.ok());
      for (uint16_t p = 0; p < kRing; ++p) {
        if (current.idempotency_owner({kMaxReplication, p}, 0) ==
            next->idempotency_owner({kMaxReplication, p}, 0))
          continue;
        REQUIRE(next->partitions[p].partition_version == next->epoch);
      }
      current = *next;
    }
    current = settled(current);
    for (const Partition& p : current.partitions) {
      CHECK(p.sites[0].move_epoch == 0);
      CHECK(p.draining_owners.empty());
    }
  }
}

}  // namespace config_operations_test
