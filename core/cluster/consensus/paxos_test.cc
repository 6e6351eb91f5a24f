// Tests of a single Paxos instance, without a network.
#include "core/cluster/consensus/paxos.h"

#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <utility>

#include "core/env/membership_knobs.h"

namespace vordb::cluster::paxos_test {
namespace {

constexpr MembershipKnobs kKnobs;

constexpr NodeNumber kSelf = 1;

std::shared_ptr<const Configuration> three_members() {
  Configuration configuration;
  configuration.epoch = 1;
  configuration.ring_size = 1;
  for (NodeNumber node = 1; node <= 3; ++node) {
    Member member;
    member.node = node;
    member.node_id = "n" + std::to_string(node);
    member.status = MemberStatus::kUp;
    configuration.members.push_back(member);
  }
  return std::make_shared<const Configuration>(std::move(configuration));
}

std::shared_ptr<const Configuration> successor_of(const Configuration& current) {
  Configuration next = current;
  ++next.epoch;
  next.previous_checksum = checksum(current);
  return std::make_shared<const Configuration>(std::move(next));
}

// Returns the response of an acceptor that has promised a higher ballot.
pb::ClusterMessage rejection(const pb::Prepare& prepare, uint64_t promised_round) {
  pb::ClusterMessage message;
  pb::Promise* promise = message.mutable_promise();
  promise->set_epoch(prepare.epoch());
  *promise->mutable_ballot() = prepare.ballot();
  to_pb(Ballot{promised_round, 2, 1}, promise->mutable_promised());
  return message;
}

}  // namespace

TEST_CASE("paxos: the next ballot exceeds all ballots reported in rejections") {
  const auto current = three_members();
  Paxos paxos(kSelf, 1, current, {});
  PaxosEffects first;
  paxos.propose(successor_of(*current), {.now_us = 0, .knobs = kKnobs}, first);
  REQUIRE(first.requests.size() == 3);
  const pb::Prepare prepare = first.requests[0].message.prepare();
  PaxosEffects none;
  paxos.step(2, rejection(prepare, 3), none);
  paxos.step(3, rejection(prepare, 7), none);
  CHECK(none.requests.empty());

  PaxosEffects next;
  for (uint64_t us = 1; next.requests.empty(); us += 50'000) {
    REQUIRE(us < 1'000'000);
    paxos.tick({.now_us = us, .knobs = kKnobs}, next);
  }
  CHECK(next.requests[0].message.prepare().ballot().round() > 7);
}

}  // namespace vordb::cluster::paxos_test
