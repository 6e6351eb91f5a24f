// Tests of JoinAttempt: seed selection, reply handling and timeouts.
#include "core/cluster/join/join_attempt.h"

#include <doctest/doctest.h>

#include <optional>
#include <string>
#include <utility>

namespace vordb::cluster::join_attempt_test {
namespace {

constexpr MembershipKnobs kKnobs;
constexpr uint64_t kNonce = 77;
constexpr uint64_t kRequest = 5;
constexpr uint64_t kSecondUs = 1'000'000;

struct ZeroRandom final : Random {
  uint64_t next() override { return 0; }
};

NodeOptions options() {
  NodeOptions options;
  options.node_id = "n3";
  options.address = "h3:1";
  options.seed_nodes = {"h1:1", "h3:1", "h2:1"};
  options.shards = 2;
  options.ring_size = 4;
  return options;
}

// Returns a configuration in which n1 has admitted n3.
Configuration with_joiner(uint64_t epoch, MemberStatus status = MemberStatus::kJoining) {
  Member first, joiner;
  first.node = 1;
  first.node_id = "n1";
  first.nonce = 1001;
  joiner.node = 3;
  joiner.node_id = "n3";
  joiner.nonce = kNonce;
  Configuration configuration =
      initial_configuration(std::string(16, 'c'), 4, {first, joiner}, BucketConfig{});
  configuration.epoch = epoch;
  configuration.members[1].status = status;
  return configuration;
}

pb::JoinReply admission(const Configuration& configuration, uint64_t nonce = kNonce) {
  pb::JoinReply reply;
  reply.set_nonce(nonce);
  to_pb(configuration, reply.mutable_configuration());
  return reply;
}

pb::JoinReply rejection(ErrorCode code) {
  pb::JoinReply reply;
  reply.set_nonce(kNonce);
  reply.set_failed(true);
  reply.mutable_error()->set_code(uint32_t(code));
  reply.mutable_error()->set_message("no");
  return reply;
}

struct Joining {
  explicit Joining(JoinAttempt initial) : attempt(std::move(initial)) {}

  JoinEffects tick(uint64_t now_us) {
    attempt.check();
    return attempt.tick({now_us, random, kKnobs}, {current, bootstrap});
  }
  JoinEffects receive(const pb::JoinReply& reply) {
    return attempt.receive(reply, {current, bootstrap});
  }
  std::string request_target(uint64_t now_us) {
    const JoinEffects effects = tick(now_us);
    return effects.outgoing ? effects.outgoing->first : "none";
  }

  ZeroRandom random;
  Configuration current;
  std::optional<Bootstrap> bootstrap;
  JoinAttempt attempt;
};

Joining by_operator() {
  return Joining(JoinAttempt(options(), {"", "h1:1"}, kNonce, kRequest, kSecondUs));
}

TEST_CASE("join: a node tries its seeds in turn and skips itself") {
  Joining node(JoinAttempt::for_first_start(options(), kNonce));
  CHECK(node.attempt.is_first_join(node.current));
  CHECK(node.request_target(0) == "h1:1");
  CHECK(node.request_target(kKnobs.join_retry_us - 1) == "none");
  CHECK(node.request_target(kKnobs.join_retry_us) == "h2:1");
  CHECK(node.request_target(2 * kKnobs.join_retry_us) == "h1:1");
}

TEST_CASE(
    "join: a running node sends a request only after repeated empty reports from all shards") {
  Joining node = by_operator();
  node.attempt.pause();
  CHECK(node.request_target(kSecondUs) == "none");
  ShardReport report;
  CHECK_FALSE(node.attempt.is_waiting_for(report));
  report.is_paused = true;
  CHECK(node.attempt.is_waiting_for(report));
  for (const uint16_t shard : {0, 0, 1}) node.attempt.record_empty_report(shard, 2);
  node.attempt.reset_empty_reports(0);
  node.attempt.record_empty_report(1, 2);
  CHECK(node.request_target(kSecondUs) == "none");
  for (const uint16_t shard : {0, 0}) node.attempt.record_empty_report(shard, 2);
  CHECK_FALSE(node.attempt.is_waiting_for(report));
  CHECK(node.request_target(kSecondUs) == "h1:1");
}

TEST_CASE("join: a requested join fails on a permanent rejection or a timeout") {
  Joining node = by_operator();
  CHECK_FALSE(node.receive(rejection(ErrorCode::kUnavailable)).failure);
  node.tick(kSecondUs);
  CHECK(node.attempt.wait_reason() == "rejected by a seed: no");
  CHECK(node.receive(rejection(ErrorCode::kConflict)).failure);
  CHECK_FALSE(node.tick(28 * kSecondUs).failure);
  REQUIRE(node.tick(29 * kSecondUs).failure);
  node.attempt.begin_storing();
  CHECK_MESSAGE(!node.tick(29 * kSecondUs).failure, "the node has already been admitted");
  Joining first_start(JoinAttempt::for_first_start(options(), kNonce));
  CHECK_FALSE(first_start.receive(rejection(ErrorCode::kConflict)).failure);
}

TEST_CASE("join: an admission must match this node and this attempt") {
  Joining node = by_operator();
  CHECK_FALSE(node.receive(admission(with_joiner(40), kNonce + 1)).admission);
  CHECK_FALSE(node.receive(admission(with_joiner(40, MemberStatus::kRemoved))).admission);
  const JoinEffects effects = node.receive(admission(with_joiner(40)));
  REQUIRE(effects.admission);
  CHECK(effects.admission->epoch == 40);
  CHECK(effects.node == 3);
  node.attempt.begin_storing();
  CHECK_FALSE(node.receive(admission(with_joiner(40))).admission);
  node.attempt.confirm();
  CHECK(node.attempt.is_confirming());
  node.attempt.check();
}

TEST_CASE("join: a rejoining node names its cluster and keeps a newer configuration (C23)") {
  Joining node(JoinAttempt::for_rejoin(options(), {"h1:1"}, kNonce));
  node.current = with_joiner(41);
  for (const uint16_t shard : {0, 1}) node.attempt.record_empty_report(shard, 1);
  const JoinEffects sent = node.tick(0);
  REQUIRE(sent.outgoing);
  CHECK(sent.outgoing->second.join().rejoin_cluster() == node.current.cluster_hash());
  const JoinEffects effects = node.receive(admission(with_joiner(40)));
  REQUIRE(effects.admission);
  CHECK(effects.admission->epoch == 41);
}

TEST_CASE("join: the wait reason is logged after a delay, and then once a minute") {
  Joining node = by_operator();
  const auto logs = [&](uint64_t second) { return !node.tick(second * kSecondUs).warning.empty(); };
  CHECK_FALSE(logs(1));
  CHECK_FALSE(logs(3));
  CHECK(logs(4));
  CHECK_FALSE(logs(28));
}

}  // namespace
}  // namespace vordb::cluster::join_attempt_test
