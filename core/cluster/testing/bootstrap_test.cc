// Tests of bootstrap from initial_members: validation of the list, and the protocol with crashes at
// each step.
#include "core/cluster/join/bootstrap.h"

#include <doctest/doctest.h>

#include "core/cluster/testing/bootstrap_helpers_test.h"

namespace bootstrap_test {

using namespace vordb;
using namespace vordb::cluster;
using namespace vordb::cluster::harness;

namespace {

std::string error_of(const std::vector<std::string>& listed,
                     const std::vector<std::string>& seeds = {}) {
  NodeOptions options;
  options.node_id = "n1";
  options.initial_members = listed;
  options.seed_nodes = seeds;
  return std::string(parse_initial_members(options).status().message());
}

struct CountingRandom final : Random {
  uint64_t last = 0;
  uint64_t next() override { return ++last; }
};

Bootstrap make_bootstrap(const std::string& id, const std::string& disk_id) {
  NodeOptions options;
  options.node_id = id;
  options.address = id + ":1";
  options.initial_members = {"a=a:1", "b=b:1", "c=c:1"};
  return Bootstrap(options, BootstrapRecord{disk_id, "", nullptr});
}

const std::string kDiskA(16, 'A');
const std::string kDiskB(16, 'B');

}  // namespace

TEST_CASE("bootstrap: a member reports its binding only once it is durable") {
  CountingRandom random;
  Bootstrap leader = make_bootstrap("a", kDiskA);
  Bootstrap member = make_bootstrap("b", kDiskB);
  BootstrapEffects hello;
  leader.tick(1'000'000, random, hello);
  REQUIRE(hello.messages.size() == 2);
  CHECK(hello.messages[0].first == "b:1");
  CHECK(hello.messages[0].second.bootstrap_hello().leader_disk_id() == kDiskA);
  BootstrapEffects received;
  member.step(hello.messages[0].second, 1, received);
  CHECK(received.record_changed);
  CHECK(received.messages.empty());
  CHECK(member.record().leader_disk_id == kDiskA);
  BootstrapEffects early;
  member.tick(1'000'000, random, early);
  REQUIRE(early.messages.size() == 2);
  CHECK(early.messages[0].second.bootstrap_hello().leader_disk_id() == "");
  // The member accepts no entry until its binding is durable.
  NodeOptions options;
  Member own;
  own.node = 1;
  own.node_id = "b";
  own.disk_id = kDiskB;
  pb::ClusterMessage entry;
  entry.mutable_bootstrap_entry()->set_leader_disk_id(kDiskA);
  to_pb(make_bootstrap_entry(options, {own}, random),
        entry.mutable_bootstrap_entry()->mutable_configuration());
  BootstrapEffects none;
  member.step(entry, 1, none);
  CHECK_FALSE(none.chosen_configuration);
  BootstrapEffects durable;
  member.on_durable(durable);
  REQUIRE(durable.messages.size() == 1);
  CHECK(durable.messages[0].first == "a:1");
  CHECK(durable.messages[0].second.bootstrap_hello().leader_disk_id() == kDiskA);
  BootstrapEffects accepted;
  member.step(entry, 1, accepted);
  CHECK(accepted.chosen_configuration);
  // Entries from another disk of the leader, or for a lost disk of this member, are rejected.
  entry.mutable_bootstrap_entry()->set_leader_disk_id(kDiskB);
  BootstrapEffects rejected;
  member.step(entry, 1, rejected);
  CHECK_FALSE(rejected.chosen_configuration);
  entry.mutable_bootstrap_entry()->set_leader_disk_id(kDiskA);
  entry.mutable_bootstrap_entry()->mutable_configuration()->mutable_members(0)->set_disk_id(kDiskA);
  member.step(entry, 1, rejected);
  CHECK_FALSE(rejected.chosen_configuration);
}

TEST_CASE("bootstrap: the leader discards the binding of a lost disk") {
  CountingRandom random;
  Bootstrap leader = make_bootstrap("a", kDiskA);
  const auto receive_hello = [&](const std::string& id, const std::string& disk_id, bool is_bound) {
    BootstrapEffects sent;
    make_bootstrap(id, disk_id).tick(1'000'000, random, sent);
    pb::ClusterMessage hello = sent.messages[0].second;
    if (is_bound) hello.mutable_bootstrap_hello()->set_leader_disk_id(kDiskA);
    BootstrapEffects none;
    leader.step(hello, 1, none);
    BootstrapEffects decided;
    leader.tick(1'000'000, random, decided);
    return decided.record_changed;
  };
  CHECK_FALSE(receive_hello("b", kDiskB, true));
  CHECK_FALSE(receive_hello("b", std::string(16, 'D'), false));
  CHECK_FALSE(receive_hello("c", std::string(16, 'C'), true));
  CHECK(receive_hello("b", std::string(16, 'D'), true));
  CHECK(leader.record().entry->members[1].disk_id == std::string(16, 'D'));
}

TEST_CASE("bootstrap: the list must have one to 16 distinct members, including this node") {
  CHECK(error_of({"n1=h1:1", "n2=h2:1"}) == "");
  CHECK(error_of({"n1=[::1]:1"}) == "");
  CHECK(error_of({"n2=h2:1"}).contains("must include this node, n1"));
  CHECK(error_of({"n1=h1:1", "n1=h2:1"}).contains("must be unique"));
  CHECK(error_of({"n1=h1:1", "n2=h1:1"}).contains("must be unique"));
  CHECK(error_of({"n1=h1:1"}, {"h2:1"}).contains("seed_nodes"));
  for (const char* text : {"n1", "n1=", "n1=h1", "=h1:1", "n1=h1:0", "n1=0.0.0.0:1", "n 1=h1:1"}) {
    CAPTURE(text);
    CHECK(error_of({text}).contains("node_id=host:port"));
  }
  std::vector<std::string> many;
  for (int i = 1; i <= 17; ++i) {
    many.push_back("n" + std::to_string(i) + "=h" + std::to_string(i) + ":1");
  }
  CHECK(error_of(many).contains("at most 16"));
}

TEST_CASE("bootstrap: one to nine nodes form a single cluster without a join") {
  for (size_t count = 1; count <= 9; ++count) {
    CAPTURE(count);
    MembershipHarness harness(count);
    harness.create_initial_members(count);
    start_all(harness);
    REQUIRE(wait_until_all_serve(harness));
    check_one_cluster(harness);
    const Configuration& used = harness.configuration_of(0);
    CHECK(used.epoch == kFirstEpoch);
    REQUIRE(used.members.size() == count);
    std::vector<size_t> load(count + 1);
    for (const Partition& p : used.partitions) {
      CHECK(p.sites[0].owners.size() == std::min<size_t>(count, 3));
      CHECK(p.partition_version == kFirstEpoch);
      for (const NodeNumber owner : p.sites[0].owners) ++load[owner];
    }
    for (size_t i = 0; i < count; ++i) {
      CHECK(used.members[i].node == i + 1);
      CHECK(used.members[i].node_id == "n" + std::to_string(i + 1));
      CHECK(used.members[i].disk_id == record_of(harness, i).disk_id());
      CHECK(used.members[i].nonce == record_of(harness, i).nonce());
      CHECK(harness.nodes[i]->number == i + 1);
      CHECK(load[i + 1] > 0);
    }
    const uint64_t create = harness.create_bucket(count - 1, "b");
    REQUIRE(harness.run_until(10'000, [&] { return harness.has_response(create); }));
    CHECK(harness.has_succeeded(create));
  }
}

TEST_CASE("bootstrap: the replicas of a partition are placed in different zones") {
  MembershipHarness harness(3);
  harness.create_initial_members(6);
  for (size_t i = 0; i < 6; ++i) harness.nodes[i]->options.zone = "z" + std::to_string(i % 3);
  start_all(harness);
  REQUIRE(wait_until_all_serve(harness));
  for (const Partition& p : harness.configuration_of(0).partitions) {
    std::set<std::string> zones;
    for (const NodeNumber owner : p.sites[0].owners)
      zones.insert(harness.configuration_of(0).member(owner)->zone);
    CHECK(zones.size() == 3);
  }
}

TEST_CASE("bootstrap: no entry is created until every initial member is bound") {
  MembershipHarness harness(5);
  harness.create_initial_members(3);
  harness.start(0);
  harness.start(1);
  harness.run_ms(10'000);
  CHECK(count_serving(harness) == 0);
  CHECK_FALSE(has_entry(harness));
  const uint64_t create = harness.create_bucket(1, "b");
  CHECK(harness.responses[create]->code == ErrorCode::kNotReady);
  harness.start(2);
  CHECK(wait_until_all_serve(harness));
}

TEST_CASE("bootstrap: the leader serves only after another member has stored the entry") {
  MembershipHarness harness(6);
  harness.create_initial_members(3);
  start_all(harness);
  REQUIRE(harness.run_until(10'000, [&] { return has_entry(harness); }));
  harness.isolate(0, true);
  harness.run_ms(10'000);
  // The entry may already have been sent. Members that have it serve without the leader's
  // knowledge.
  CHECK_FALSE(is_serving(harness, 0));
  harness.crash(0);
  harness.start(0);
  harness.run_ms(5'000);
  CHECK_FALSE(is_serving(harness, 0));
  harness.isolate(0, false);
  CHECK(wait_until_all_serve(harness));
  check_one_cluster(harness);
}

TEST_CASE("bootstrap: the leader of five serves once three members have stored the entry") {
  MembershipHarness harness(8);
  harness.create_initial_members(5);
  start_all(harness);
  REQUIRE(harness.run_until(10'000, [&] { return has_entry(harness); }));
  for (size_t i = 1; i < 5; ++i) {
    harness.crash(i);
    harness.nodes[i]->configuration = std::make_shared<const Configuration>();
  }
  harness.run_ms(2'000);
  const size_t before = count_serving(harness);
  CHECK(before == 0);
  harness.start(1);
  REQUIRE(harness.run_until(5'000, [&] { return is_serving(harness, 1); }));
  harness.run_ms(5'000);
  CHECK_FALSE(is_serving(harness, 0));
  harness.start(2);
  REQUIRE(
      harness.run_until(5'000, [&] { return is_serving(harness, 0) && is_serving(harness, 2); }));
  start_all(harness);
  CHECK(wait_until_all_serve(harness));
}

TEST_CASE("bootstrap: one cluster forms despite crashes and lost or delayed messages") {
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    MembershipHarness harness(seed);
    harness.create_initial_members(2 + seed % 4);
    harness.delay_us = seed % 2 == 0 ? 20'000 : 2'000'000;
    bootstrap_with_faults({}, harness);
    for (size_t i = 0; i < harness.nodes.size(); ++i) CHECK(harness.nodes[i]->number == i + 1);
  }
}

TEST_CASE("bootstrap: a member with different settings is rejected, and the difference is logged") {
  MembershipHarness harness(13);
  harness.create_initial_members(3);
  harness.nodes[1]->options.replication_n = 2;
  start_all(harness);
  harness.run_ms(5'000);
  CHECK(count_serving(harness) == 0);
  CHECK(has_logged(harness, 1, "n1 has replication_n = 3, but n2 has replication_n = 2"));
  CHECK(has_logged(harness, 0, "replication_n = 2"));
  harness.crash(1);
  harness.nodes[1]->options.replication_n = 3;
  harness.nodes[1]->options.initial_members.pop_back();
  harness.start(1);
  harness.run_ms(5'000);
  CHECK(count_serving(harness) == 0);
  CHECK(has_logged(harness, 1,
                   "n1 has initial_members = n1=h0:1,n2=h1:1,n3=h2:1, but n2 has initial_members = "
                   "n1=h0:1,n2=h1:1"));
  harness.crash(1);
  harness.nodes[1]->options.initial_members = {"n3=h2:1", "n1=h0:1", "n2=h1:1"};  // in any order
  harness.start(1);
  CHECK(wait_until_all_serve(harness));
}

TEST_CASE("bootstrap: a node that uses seed_nodes or is not listed is rejected with a reason") {
  MembershipHarness harness(14);
  harness.create_initial_members(3);
  harness.nodes[1]->options.seed_nodes = harness.nodes[1]->options.initial_members = {};
  harness.nodes[1]->options.seed_nodes = {"nowhere:1"};
  start_all(harness);
  harness.run_ms(3'000);
  CHECK(has_logged(harness, 0, "n2 has seed_nodes = nowhere:1"));
  CHECK(count_serving(harness) == 0);

  MembershipHarness existing(15);
  existing.create_initial_members(2);
  start_all(existing);
  REQUIRE(wait_until_all_serve(existing));
  const size_t late = existing.create_node("n3");
  existing.nodes[late]->options.initial_members = {"n1=h0:1", "n2=h1:1", "n3=h2:1"};
  existing.start(late);
  existing.run_ms(3'000);
  CHECK(has_logged(existing, late, "n3 is not a member"));
  CHECK_FALSE(is_serving(existing, late));
}

TEST_CASE("bootstrap: a restarted member needs no peers and warns about a changed list") {
  MembershipHarness harness(16);
  harness.create_initial_members(3);
  start_all(harness);
  REQUIRE(wait_until_all_serve(harness));
  for (size_t i = 0; i < 3; ++i) harness.crash(i);
  std::swap(harness.nodes[0]->options.initial_members[0],
            harness.nodes[0]->options.initial_members[2]);
  harness.start(0);
  CHECK(is_serving(harness, 0));
  CHECK(harness.nodes[0]->warnings.empty());
  harness.nodes[1]->options.initial_members.pop_back();
  harness.start(1);
  CHECK(is_serving(harness, 1));
  CHECK(has_logged(harness, 1, "was not bootstrapped with this list"));
  harness.nodes[2]->options.initial_members.clear();
  harness.start(2);
  CHECK(wait_until_all_serve(harness));
  CHECK(harness.nodes[2]->warnings.empty());
}

TEST_CASE("bootstrap: a member that missed the entry receives a later configuration") {
  MembershipHarness harness(17);
  harness.create_initial_members(3);
  start_all(harness);
  REQUIRE(harness.run_until(10'000, [&] { return has_entry(harness); }));
  harness.crash(2);
  harness.nodes[2]->configuration = std::make_shared<const Configuration>();
  REQUIRE(
      harness.run_until(10'000, [&] { return is_serving(harness, 0) && is_serving(harness, 1); }));
  const uint64_t create = harness.create_bucket(0, "b");
  REQUIRE(harness.run_until(10'000, [&] { return harness.has_response(create); }));
  REQUIRE(harness.has_succeeded(create));
  harness.crash(0);
  harness.start(2);
  REQUIRE(harness.run_until(10'000, [&] { return is_serving(harness, 2); }));
  CHECK(
      harness.run_until(5'000, [&] { return harness.configuration_of(2).bucket("b") != nullptr; }));
  CHECK(harness.nodes[2]->number == 3);
  check_one_cluster(harness);
}

TEST_CASE("bootstrap: an operator can make a waiting node join a cluster instead") {
  MembershipHarness harness(18);
  harness.add_node("other");
  const size_t at = harness.create_node("n1");
  harness.nodes[at]->options.initial_members = {"n1=h1:1", "n2=h2:1"};
  harness.start(at);
  harness.run_ms(2'000);
  CHECK_FALSE(is_serving(harness, at));
  const uint64_t join = harness.submit_change(at, ClusterChange::Kind::kJoin, harness.address(0));
  REQUIRE(harness.run_until(20'000,
                            [&] { return harness.has_response(join) && harness.is_settled(); }));
  CHECK(harness.has_succeeded(join));
  CHECK(harness.configuration_of(at).cluster_id == harness.configuration_of(0).cluster_id);
}

TEST_CASE("bootstrap: initial and joining members compare clocks before they serve (C33)") {
  MembershipHarness harness(3);
  const auto check_detected = [&](size_t index) {
    harness.nodes[index]->wall_ahead_ms = 600'000;
    REQUIRE(harness.run_until(10'000, [&] { return harness.nodes[index]->number != 0; }));
    CHECK(harness.nodes[index]->clock_ahead);
  };
  harness.create_initial_members(3);
  for (size_t i = 0; i < 3; ++i) harness.start(i);
  check_detected(2);
  check_detected(harness.add_node("n4", {0}));
}

}  // namespace bootstrap_test
