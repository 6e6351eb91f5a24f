// Tests of the timing and content of responses to configuration changes.
#include "core/cluster/consensus/change_queue.h"

#include <doctest/doctest.h>

#include <string>
#include <utility>

#include "core/cluster/config/acceptors.h"

namespace vordb::cluster::change_queue_test {
namespace {

using Kind = ConfigOperation::Kind;

constexpr uint32_t kRing = 4;
constexpr uint64_t kLongUs = 60'000'000;

Configuration two_members() {
  Member first, second;
  first.node = 1;
  first.node_id = "n1";
  first.nonce = 1001;
  second.node = 2;
  second.node_id = "n2";
  second.nonce = 1002;
  return initial_configuration(std::string(16, 'c'), kRing, {first, second}, BucketConfig{});
}

ConfigOperation bucket(const std::string& name, uint64_t id) {
  ConfigOperation operation;
  operation.kind = Kind::kCreateBucket;
  operation.id = id;
  operation.bucket.name = name;
  return operation;
}

ConfigOperation member_operation(Kind kind, NodeNumber node, uint64_t id) {
  ConfigOperation operation;
  operation.kind = kind;
  operation.id = id;
  operation.node = node;
  return operation;
}

const Requester kClient{Requester::Kind::kClient, 7};
const Requester kOperator{Requester::Kind::kOperator, 8};
const Requester kJoiner{Requester::Kind::kJoiner, 9, 0, "h:1"};

// A queue with two shards, of which one lags behind the other.
struct Queue {
  ChangeEffects use(uint64_t epoch) {
    ChangeEffects first = changes.on_shard_epoch(0, epoch, 0);
    CHECK(first.responses.empty());
    return changes.on_shard_epoch(1, epoch, 0);
  }
  // Chooses and installs the first change.
  ChangeEffects choose() {
    current = *changes.advance(current, 0).successor;
    return changes.on_installed(current, 0);
  }

  Configuration current = two_members();
  ChangeQueue changes{2, current.epoch};
};

TEST_CASE("changes: of two initial members, the first one decides") {
  CHECK(acceptors(two_members()) == std::vector<NodeNumber>{1});
}

TEST_CASE("changes: a client gets its response once every shard uses the result") {
  Queue queue;
  queue.changes.add(bucket("b", 1), kClient, 0);
  CHECK(queue.choose().responses.empty());
  CHECK_FALSE(queue.changes.has_next());
  CHECK(queue.changes.has_client_changes());
  const ChangeEffects effects = queue.use(queue.current.epoch);
  REQUIRE(effects.responses.size() == 1);
  CHECK(effects.responses[0].to.request == kClient.request);
  CHECK_FALSE(effects.responses[0].error);
  CHECK(queue.changes.is_empty());
  queue.changes.check();
}

TEST_CASE("changes: a rejection is sent once every shard uses the configuration that caused it") {
  Queue queue;
  queue.changes.add(bucket("b", 1), {}, 0);
  queue.choose();
  queue.changes.add(bucket("b", 2), kClient, 0);
  const ChangeEffects decided = queue.changes.advance(queue.current, 0);
  CHECK_FALSE(decided.successor);
  CHECK(decided.responses.empty());
  const ChangeEffects effects = queue.use(queue.current.epoch);
  REQUIRE(effects.responses.size() == 2);
  REQUIRE(effects.responses[1].error);
  CHECK(effects.responses[1].error->code == ErrorCode::kBucketExists);
}

TEST_CASE("changes: a joiner gets its response as soon as it is admitted") {
  Queue queue;
  ConfigOperation admission;
  admission.kind = Kind::kAdmit;
  admission.id = 1;
  admission.joiner = {"n3", "h:1", "", kRing, kJoiner.request};
  queue.changes.add(admission, kJoiner, 0);
  CHECK(queue.changes.is_admitting(kJoiner.request));
  const ChangeEffects effects = queue.choose();
  REQUIRE(effects.responses.size() == 1);
  CHECK(effects.responses[0].to.address == "h:1");
  CHECK_FALSE(queue.changes.is_admitting(kJoiner.request));
}

TEST_CASE("changes: a leave request completes only after the member has left") {
  Queue queue;
  queue.changes.add(member_operation(Kind::kLeave, 2, 1), kOperator, 0);
  queue.choose();
  CHECK(queue.use(queue.current.epoch).responses.empty());
  REQUIRE(queue.changes.has_pending_leaves());
  CHECK(queue.changes.finish_leaves(queue.current).responses.empty());
  queue.current.members.pop_back();
  ++queue.current.epoch;
  CHECK(queue.changes.finish_leaves(queue.current).responses.empty());
  queue.use(queue.current.epoch);
  CHECK(queue.changes.finish_leaves(queue.current).responses.size() == 1);
  CHECK_FALSE(queue.changes.has_pending_leaves());
}

TEST_CASE("changes: a timeout has an unknown outcome only if the change was proposed") {
  Queue queue;
  queue.changes.add(bucket("a", 1), kClient, 0);
  queue.changes.add(bucket("b", 2), kClient, 0);
  REQUIRE(queue.changes.advance(queue.current, 0).successor);
  queue.changes.check();
  CHECK(queue.changes.expire(0).responses.empty());
  const ChangeEffects effects = queue.changes.expire(kLongUs);
  CHECK(effects.abandon_proposal);
  REQUIRE(effects.responses.size() == 2);
  CHECK(effects.responses[0].error->outcome == Outcome::kUnknown);
  CHECK(effects.responses[1].error->outcome == Outcome::kRejected);
}

TEST_CASE("changes: the outcome is unknown once the proposal predates the recent operations") {
  Queue queue;
  queue.changes.add(bucket("a", 1), kClient, 0);
  REQUIRE(queue.changes.advance(queue.current, 0).successor);
  queue.current.epoch += kMaxRecentOperations + 1;
  const ChangeEffects effects = queue.changes.advance(queue.current, 0);
  CHECK_FALSE(effects.successor);
  REQUIRE(effects.responses.size() == 1);
  CHECK(effects.responses[0].error->outcome == Outcome::kUnknown);
}

TEST_CASE("changes: the result of a leave for rebuild is reported") {
  Queue queue;
  queue.changes.add(member_operation(Kind::kLeaveForRebuild, 2, 1), {}, 0);
  CHECK(queue.changes.has_internal_change(Kind::kLeaveForRebuild, 2));
  CHECK_FALSE(queue.changes.has_internal_change(Kind::kLeaveForRebuild, 1));
  CHECK(queue.choose().rebuild_approved == true);
  queue.changes.add(member_operation(Kind::kLeaveForRebuild, 2, 2), {}, 0);
  const ChangeEffects rejected = queue.changes.advance(queue.current, 0);
  CHECK(rejected.rebuild_approved == false);
  CHECK_FALSE(rejected.internal_status.ok());
}

}  // namespace
}  // namespace vordb::cluster::change_queue_test
