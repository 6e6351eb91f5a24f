// Tests of the timing and content of responses to configuration changes.
#include "core/cluster/change_queue.h"

#include <doctest/doctest.h>

#include <string>
#include <utility>

namespace vordb::cluster::change_queue_test {
namespace {

using Kind = ChainOperation::Kind;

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
  return found_cluster(std::string(16, 'c'), kRing, {first, second}, BucketConfig{});
}

ChainOperation bucket(const std::string& name, uint64_t id) {
  ChainOperation operation;
  operation.kind = Kind::kCreateBucket;
  operation.id = id;
  operation.bucket.name = name;
  return operation;
}

ChainOperation of_member(Kind kind, NodeNumber node, uint64_t id) {
  ChainOperation operation;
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
    ChangeEffects first = changes.use(0, epoch, 0);
    CHECK(first.answers.empty());
    return changes.use(1, epoch, 0);
  }
  // Chooses and installs the first change.
  ChangeEffects choose() {
    current = *changes.advance(current, 0).successor;
    return changes.installed(current, 0);
  }

  Configuration current = two_members();
  ChangeQueue changes{2, current.epoch};
};

TEST_CASE("changes: a client gets its response once every shard uses the result") {
  Queue queue;
  queue.changes.add(bucket("b", 1), kClient, 0);
  CHECK(queue.choose().answers.empty());
  CHECK_FALSE(queue.changes.has_next());
  CHECK(queue.changes.has_clients());
  const ChangeEffects effects = queue.use(queue.current.epoch);
  REQUIRE(effects.answers.size() == 1);
  CHECK(effects.answers[0].to.request == kClient.request);
  CHECK_FALSE(effects.answers[0].error);
  CHECK(queue.changes.is_empty());
  queue.changes.check();
}

TEST_CASE("changes: a rejection is sent once every shard uses the configuration that caused it") {
  Queue queue;
  queue.changes.add(bucket("b", 1), {}, 0);
  queue.choose();
  queue.changes.add(bucket("b", 2), kClient, 0);
  const ChangeEffects judged = queue.changes.advance(queue.current, 0);
  CHECK_FALSE(judged.successor);
  CHECK(judged.answers.empty());
  const ChangeEffects effects = queue.use(queue.current.epoch);
  REQUIRE(effects.answers.size() == 2);
  REQUIRE(effects.answers[1].error);
  CHECK(effects.answers[1].error->code == ErrorCode::kBucketExists);
}

TEST_CASE("changes: a joiner gets its response as soon as it is admitted") {
  Queue queue;
  ChainOperation admission;
  admission.kind = Kind::kAdmit;
  admission.id = 1;
  admission.joiner = {"n3", "h:1", "", kRing, kJoiner.request};
  queue.changes.add(admission, kJoiner, 0);
  CHECK(queue.changes.admits(kJoiner.request));
  const ChangeEffects effects = queue.choose();
  REQUIRE(effects.answers.size() == 1);
  CHECK(effects.answers[0].to.address == "h:1");
  CHECK_FALSE(queue.changes.admits(kJoiner.request));
}

TEST_CASE("changes: a leave request completes only after the member has left") {
  Queue queue;
  queue.changes.add(of_member(Kind::kLeave, 2, 1), kOperator, 0);
  queue.choose();
  CHECK(queue.use(queue.current.epoch).answers.empty());
  REQUIRE(queue.changes.has_leavers());
  CHECK(queue.changes.finish_leaves(queue.current).answers.empty());
  queue.current.members.pop_back();
  ++queue.current.epoch;
  CHECK(queue.changes.finish_leaves(queue.current).answers.empty());
  queue.use(queue.current.epoch);
  CHECK(queue.changes.finish_leaves(queue.current).answers.size() == 1);
  CHECK_FALSE(queue.changes.has_leavers());
}

TEST_CASE("changes: a timeout has an unknown outcome only if the change was proposed") {
  Queue queue;
  queue.changes.add(bucket("a", 1), kClient, 0);
  queue.changes.add(bucket("b", 2), kClient, 0);
  REQUIRE(queue.changes.advance(queue.current, 0).successor);
  queue.changes.check();
  CHECK(queue.changes.expire(0).answers.empty());
  const ChangeEffects effects = queue.changes.expire(kLongUs);
  CHECK(effects.gives_up);
  REQUIRE(effects.answers.size() == 2);
  CHECK(effects.answers[0].error->outcome == Outcome::kUnknown);
  CHECK(effects.answers[1].error->outcome == Outcome::kRejected);
}

TEST_CASE("changes: the outcome is unknown once the proposal predates the recent operations") {
  Queue queue;
  queue.changes.add(bucket("a", 1), kClient, 0);
  REQUIRE(queue.changes.advance(queue.current, 0).successor);
  queue.current.epoch += kRecentOperations + 1;
  const ChangeEffects effects = queue.changes.advance(queue.current, 0);
  CHECK_FALSE(effects.successor);
  REQUIRE(effects.answers.size() == 1);
  CHECK(effects.answers[0].error->outcome == Outcome::kUnknown);
}

TEST_CASE("changes: the result of a leave for rebuild is reported") {
  Queue queue;
  queue.changes.add(of_member(Kind::kRetreat, 2, 1), {}, 0);
  CHECK(queue.changes.has_own(Kind::kRetreat, 2));
  CHECK_FALSE(queue.changes.has_own(Kind::kRetreat, 1));
  CHECK(queue.choose().retreats == true);
  queue.changes.add(of_member(Kind::kRetreat, 2, 2), {}, 0);
  const ChangeEffects refused = queue.changes.advance(queue.current, 0);
  CHECK(refused.retreats == false);
  CHECK_FALSE(refused.refusal.empty());
}

}  // namespace
}  // namespace vordb::cluster::change_queue_test
