// Members that come back at other addresses, and must find one another.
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

// Every node has the true address of every other, in the chain too, and suspects none.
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

TEST_CASE("membership: a member that comes back elsewhere is found") {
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

// The two that swapped addresses and n3 are the majority. All that n3 sends to one of the two
// reaches the other, and the chain cannot correct that without n3. Their first calls are lost.
TEST_CASE("membership: who has swapped addresses is found by one that has stayed, without others") {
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

// n1 and n2 hear each other soon, which is a majority: n3 must be looked for all the same.
TEST_CASE("membership: all move at once, and one of them knows another's address") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    const auto lab = cluster_of_three(seed);
    lab->loss_percent = 10;
    lab->nodes[0]->options.seed_nodes = {"d:1", "e:1"};
    restart(*lab, {{0, "c:1"}, {1, "d:1"}, {2, "e:1"}});
    REQUIRE(lab->run_until(20'000, [&] { return in_touch(*lab); }));
  }
}

// n1 and n3 have the address of n2, but not each other's: n2 tells them.
TEST_CASE("membership: a member is found at an address that another one names") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    const auto lab = cluster_of_three(seed);
    lab->nodes[0]->options.seed_nodes = {"d:1"};
    lab->nodes[2]->options.seed_nodes = {"d:1"};
    restart(*lab, {{0, "c:1"}, {1, "d:1"}, {2, "e:1"}});
    REQUIRE(lab->run_until(20'000, [&] { return in_touch(*lab); }));
  }
}

// A message of the second member to the first.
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

// The address may be mistyped, behind a translation of addresses, or forged.
TEST_CASE("membership: an address counts only once the member has answered there") {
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

TEST_CASE("membership: what was sent to a member that had this address before does not count") {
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

// Otherwise later writes through other members would lose against this member's earlier ones.
TEST_CASE("membership: a start serves once its clock has passed every time that it gave") {
  for (const uint64_t ahead_ms : {400, 8'000}) {  // the clock was set back meanwhile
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
