// Tests of members that restart at different addresses and must find each other.
#include <algorithm>
#include <string>
#include <vector>

#include "core/cluster/testing/membership_harness_test.h"
#include "core/storage/hlc_upper_bounds.h"

namespace address_change_test {

using namespace vordb;
using namespace vordb::cluster;
using harness::MembershipHarness;

constexpr size_t kMembers = 3;

std::unique_ptr<MembershipHarness> cluster_of(size_t members, uint64_t seed) {
  auto harness = std::make_unique<MembershipHarness>(seed);
  grow_to(*harness, members);
  return harness;
}
std::unique_ptr<MembershipHarness> cluster_of_three(uint64_t seed) {
  return cluster_of(kMembers, seed);
}

void restart(MembershipHarness& harness, const std::vector<std::pair<size_t, std::string>>& moves) {
  for (const auto& [index, address] : moves) harness.crash(index);
  for (const auto& [index, address] : moves) harness.nodes[index]->options.address = address;
  for (const auto& [index, address] : moves) {
    harness.start(index);
    harness.run_ms(harness.random_below(1'000));
  }
}

// Whether every node's configuration has the correct addresses, and no member is suspected.
bool is_connected(MembershipHarness& harness) {
  if (!harness.is_settled()) return false;
  for (const auto& node : harness.nodes) {
    if (!node->suspected_nodes.empty()) return false;
    for (const auto& other : harness.nodes) {
      if (node->configuration->member(other->number)->address != other->options.address)
        return false;
    }
  }
  return true;
}

TEST_CASE("membership: a member that restarts at a new address is found") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    const auto harness = cluster_of_three(seed);
    harness->loss_percent = 10;
    harness->nodes[seed % kMembers]->options.zone = "other";
    restart(*harness, {{seed % kMembers, "elsewhere:1"}});
    REQUIRE(harness->run_until(15'000, [&] { return is_connected(*harness); }));
    CHECK(harness->configuration_of(0).member(harness->nodes[seed % kMembers]->number)->zone ==
          "other");
  }
}

TEST_CASE("membership: two members that have swapped their addresses are found") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    const auto harness = cluster_of_three(seed);
    harness->loss_percent = 10;
    const size_t one = seed % kMembers, other = (seed + 1) % kMembers;
    restart(*harness, {{one, harness->address(other)}, {other, harness->address(one)}});
    REQUIRE(harness->run_until(15'000, [&] { return is_connected(*harness); }));
  }
}

// The two members that swapped addresses and n3 form the majority. Every message from n3 to one of
// them reaches the other, and the configuration cannot be corrected without n3. Their first
// handshakes are lost.
TEST_CASE("membership: a bare majority recovers after two of its members swap addresses") {
  const auto harness = cluster_of(5, 1);
  harness->crash(3);
  harness->crash(4);
  harness->blocked_links = {{0, 2}, {1, 2}};
  harness->crash(0);
  harness->crash(1);
  std::swap(harness->nodes[0]->options.address, harness->nodes[1]->options.address);
  harness->start(0);
  harness->start(1);
  harness->run_ms(500);
  harness->blocked_links.clear();
  REQUIRE(harness->run_until(15'000, [&] {
    const Configuration& used = harness->configuration_of(2);
    return used.member(harness->nodes[0]->number)->address == harness->address(0) &&
           used.member(harness->nodes[1]->number)->address == harness->address(1);
  }));
}

// n1 and n2 soon form a majority, but must keep probing for n3.
TEST_CASE("membership: all members change addresses, and one seed list reconnects them") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    const auto harness = cluster_of_three(seed);
    harness->loss_percent = 10;
    harness->nodes[0]->options.seed_nodes = {"d:1", "e:1"};
    restart(*harness, {{0, "c:1"}, {1, "d:1"}, {2, "e:1"}});
    REQUIRE(harness->run_until(20'000, [&] { return is_connected(*harness); }));
  }
}

// n1 and n3 know only the address of n2, which reports each one's address to the other.
TEST_CASE("membership: a member is found at an address that another member reports") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    const auto harness = cluster_of_three(seed);
    harness->nodes[0]->options.seed_nodes = {"d:1"};
    harness->nodes[2]->options.seed_nodes = {"d:1"};
    restart(*harness, {{0, "c:1"}, {1, "d:1"}, {2, "e:1"}});
    REQUIRE(harness->run_until(20'000, [&] { return is_connected(*harness); }));
  }
}

// Returns an empty message from the second member.
pb::PeerMessage message_from_second(const MembershipHarness& harness) {
  pb::PeerMessage message;
  message.set_from_node(harness.nodes[1]->number);
  message.set_cluster(harness.configuration_of(0).cluster_hash());
  message.set_epoch(harness.configuration_of(0).epoch);
  return message;
}

void deliver(MembershipHarness& harness, const Addressing& addressing,
             const pb::PeerMessage& message) {
  harness.with_membership(0,
                          [&](Membership& m, Turn& turn) { m.step({addressing, message}, turn); });
}

// The claimed address may be mistyped, behind NAT, or forged.
TEST_CASE("membership: an address is accepted only after the member has responded there") {
  const auto harness = cluster_of_three(1);
  harness->run_ms(3'000);
  harness->crash(1);
  harness->run_ms(3'000);
  pb::PeerMessage message = message_from_second(*harness);
  pb::Handshake* handshake = message.mutable_cluster_message()->mutable_handshake();
  handshake->set_address("nobody:1");
  handshake->mutable_heartbeat()->set_start_id(5);
  handshake->mutable_last_serving()->set_start_id(5);
  handshake->mutable_last_serving()->set_boot(99);
  handshake->set_step(1);
  handshake->set_nonce(1);
  deliver(*harness, {}, message);
  handshake->set_step(2);
  handshake->set_echo_nonce(2);
  deliver(*harness, {}, message);
  for (const auto& [node, found] : harness->nodes[0]->endpoints) CHECK(found.address != "nobody:1");
  harness->start(1);
  harness->run_ms(10'000);
  CHECK(is_connected(*harness));
}

TEST_CASE("membership: messages for a previous member at this address are ignored") {
  const auto harness = cluster_of_three(1);
  harness->run_ms(3'000);
  harness->crash(1);
  const auto second = [&] { return harness->nodes[1]->number; };
  const auto is_missing = [&] {
    const std::vector<NodeNumber>& suspected = harness->nodes[0]->suspected_nodes;
    return std::ranges::contains(suspected, second());
  };
  REQUIRE(harness->run_until(3'000, is_missing));
  const Addressing to_another{.to = harness->nodes[2]->number,
                              .start_id = harness->nodes[1]->start_id};
  pb::PeerMessage message = message_from_second(*harness);
  message.mutable_cluster_message()->mutable_heartbeat()->set_start_id(harness->nodes[1]->start_id);
  deliver(*harness, to_another, message);
  harness->run_ms(100);
  CHECK(is_missing());
  pb::Prepare* prepare = message.mutable_cluster_message()->mutable_prepare();
  prepare->set_epoch(harness->configuration_of(0).epoch + 1);
  prepare->mutable_ballot()->set_round(99);
  prepare->mutable_ballot()->set_node(second());
  REQUIRE(harness->nodes[0]->pending_commits.empty());
  deliver(*harness, to_another, message);
  CHECK(harness->nodes[0]->pending_commits.empty());  // nothing was promised
}

// Otherwise later writes through other members would lose to this member's writes.
TEST_CASE("membership: a start serves once its clock has passed the stored HLC upper bound") {
  for (const uint64_t ahead_ms : {400, 8'000}) {  // 8 s: the clock was set back
    CAPTURE(ahead_ms);
    const auto harness = cluster_of_three(1);
    harness->crash(0);
    Batch batch;
    vnode::put_hlc_upper_bound(0, Hlc::from_ms(harness->now_us / 1000 + ahead_ms), &batch);
    harness->nodes[0]->disk.write(batch);
    harness->start(0);
    harness->run_ms(300);
    CHECK(harness->nodes[0]->is_paused);
    harness->run_ms(400);
    CHECK_FALSE(harness->nodes[0]->is_paused);
  }
}

}  // namespace address_change_test
