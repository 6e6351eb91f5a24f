// Tests of members that restart at different addresses and must find each other.
#include <algorithm>
#include <string>
#include <vector>

#include "core/cluster/testing/membership_lab_test.h"
#include "core/storage/hlc_upper_bounds.h"

namespace moving_test {

using namespace vordb;
using namespace vordb::cluster;
using lab::Lab;

constexpr size_t kMembers = 3;

std::unique_ptr<Lab> cluster_of(size_t members, uint64_t seed) {
  auto lab = std::make_unique<Lab>(seed);
  grow_to(*lab, members);
  return lab;
}
std::unique_ptr<Lab> cluster_of_three(uint64_t seed) { return cluster_of(kMembers, seed); }

void restart(Lab& lab, const std::vector<std::pair<size_t, std::string>>& moves) {
  for (const auto& [index, address] : moves) lab.crash(index);
  for (const auto& [index, address] : moves) lab.nodes[index]->options.address = address;
  for (const auto& [index, address] : moves) {
    lab.start(index);
    lab.run_ms(lab.below(1'000));
  }
}

// Whether every node's configuration has the correct addresses, and no member is suspected.
bool in_touch(Lab& lab) {
  if (!lab.settled()) return false;
  for (const auto& node : lab.nodes) {
    if (!node->suspected.empty()) return false;
    for (const auto& other : lab.nodes) {
      if (node->used->member(other->number)->address != other->options.address) return false;
    }
  }
  return true;
}

TEST_CASE("membership: a member that restarts at a new address is found") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    const auto lab = cluster_of_three(seed);
    lab->loss_percent = 10;
    lab->nodes[seed % kMembers]->options.zone = "other";
    restart(*lab, {{seed % kMembers, "elsewhere:1"}});
    REQUIRE(lab->run_until(15'000, [&] { return in_touch(*lab); }));
    CHECK(lab->used(0).member(lab->nodes[seed % kMembers]->number)->zone == "other");
  }
}

TEST_CASE("membership: two members that have swapped their addresses are found") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    const auto lab = cluster_of_three(seed);
    lab->loss_percent = 10;
    const size_t one = seed % kMembers, other = (seed + 1) % kMembers;
    restart(*lab, {{one, lab->address(other)}, {other, lab->address(one)}});
    REQUIRE(lab->run_until(15'000, [&] { return in_touch(*lab); }));
  }
}

// The two members that swapped addresses and n3 form the majority. Every message from n3 to one of
// them reaches the other, and the configuration cannot be corrected without n3. Their first
// handshakes are lost.
TEST_CASE("membership: a bare majority recovers after two of its members swap addresses") {
  const auto lab = cluster_of(5, 1);
  lab->crash(3);
  lab->crash(4);
  lab->cut = {{0, 2}, {1, 2}};
  lab->crash(0);
  lab->crash(1);
  std::swap(lab->nodes[0]->options.address, lab->nodes[1]->options.address);
  lab->start(0);
  lab->start(1);
  lab->run_ms(500);
  lab->cut.clear();
  REQUIRE(lab->run_until(15'000, [&] {
    const Configuration& used = lab->used(2);
    return used.member(lab->nodes[0]->number)->address == lab->address(0) &&
           used.member(lab->nodes[1]->number)->address == lab->address(1);
  }));
}

// n1 and n2 soon form a majority, but must keep probing for n3.
TEST_CASE("membership: all members change addresses, and one seed list reconnects them") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    const auto lab = cluster_of_three(seed);
    lab->loss_percent = 10;
    lab->nodes[0]->options.seed_nodes = {"d:1", "e:1"};
    restart(*lab, {{0, "c:1"}, {1, "d:1"}, {2, "e:1"}});
    REQUIRE(lab->run_until(20'000, [&] { return in_touch(*lab); }));
  }
}

// n1 and n3 know only the address of n2, which reports each one's address to the other.
TEST_CASE("membership: a member is found at an address that another member reports") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    const auto lab = cluster_of_three(seed);
    lab->nodes[0]->options.seed_nodes = {"d:1"};
    lab->nodes[2]->options.seed_nodes = {"d:1"};
    restart(*lab, {{0, "c:1"}, {1, "d:1"}, {2, "e:1"}});
    REQUIRE(lab->run_until(20'000, [&] { return in_touch(*lab); }));
  }
}

// Returns an empty message from the second member.
pb::PeerMessage message_of_second(const Lab& lab) {
  pb::PeerMessage message;
  message.set_from_node(lab.nodes[1]->number);
  message.set_cluster(lab.used(0).cluster_hash());
  message.set_epoch(lab.used(0).epoch);
  return message;
}

void hand(Lab& lab, const Delivery& by, const pb::PeerMessage& message) {
  lab.with(0, [&](Membership& m, Turn& turn) { m.step({by, message}, turn); });
}

// The claimed address may be mistyped, behind NAT, or forged.
TEST_CASE("membership: an address is accepted only after the member has responded there") {
  const auto lab = cluster_of_three(1);
  lab->run_ms(3'000);
  lab->crash(1);
  lab->run_ms(3'000);
  pb::PeerMessage message = message_of_second(*lab);
  pb::Call* call = message.mutable_cluster_message()->mutable_call();
  call->set_address("nobody:1");
  call->mutable_heartbeat()->set_life(5);
  call->mutable_served()->set_life(5);
  call->mutable_served()->set_boot(99);
  call->set_step(1);
  call->set_asks(1);
  hand(*lab, {}, message);
  call->set_step(2);
  call->set_answers(2);
  hand(*lab, {}, message);
  for (const auto& [node, found] : lab->nodes[0]->found) CHECK(found.address != "nobody:1");
  lab->start(1);
  lab->run_ms(10'000);
  CHECK(in_touch(*lab));
}

TEST_CASE("membership: messages for a previous member at this address are ignored") {
  const auto lab = cluster_of_three(1);
  lab->run_ms(3'000);
  lab->crash(1);
  const auto second = [&] { return lab->nodes[1]->number; };
  const auto is_missing = [&] {
    const std::vector<NodeNumber>& suspected = lab->nodes[0]->suspected;
    return std::find(suspected.begin(), suspected.end(), second()) != suspected.end();
  };
  REQUIRE(lab->run_until(3'000, is_missing));
  const Delivery to_another{.to = lab->nodes[2]->number, .life = lab->nodes[1]->life};
  pb::PeerMessage message = message_of_second(*lab);
  message.mutable_cluster_message()->mutable_heartbeat()->set_life(lab->nodes[1]->life);
  hand(*lab, to_another, message);
  lab->run_ms(100);
  CHECK(is_missing());
  pb::Prepare* prepare = message.mutable_cluster_message()->mutable_prepare();
  prepare->set_epoch(lab->used(0).epoch + 1);
  prepare->mutable_ballot()->set_round(99);
  prepare->mutable_ballot()->set_node(second());
  REQUIRE(lab->nodes[0]->pending.empty());
  hand(*lab, to_another, message);
  CHECK(lab->nodes[0]->pending.empty());  // nothing was promised
}

// Otherwise later writes through other members would lose to this member's writes.
TEST_CASE("membership: a start serves once its clock has passed the stored HLC upper bound") {
  for (const uint64_t ahead_ms : {400, 8'000}) {  // 8 s: the clock was set back
    CAPTURE(ahead_ms);
    const auto lab = cluster_of_three(1);
    lab->crash(0);
    Batch batch;
    vnode::put_hlc_upper_bound(0, Hlc::from_ms(lab->now_us / 1000 + ahead_ms), &batch);
    lab->nodes[0]->disk.write(batch);
    lab->start(0);
    lab->run_ms(300);
    CHECK(lab->nodes[0]->paused);
    lab->run_ms(400);
    CHECK_FALSE(lab->nodes[0]->paused);
  }
}

}  // namespace moving_test
