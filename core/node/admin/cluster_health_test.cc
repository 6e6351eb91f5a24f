#include "core/node/admin/cluster_health.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "core/cluster/config/homes.h"

namespace vordb::cluster_health_test {
namespace {

// A healthy cluster of n1 to n<size>, as seen by n1.
struct Fixture {
  explicit Fixture(NodeNumber size = 3) {
    std::vector<Member> members;
    for (NodeNumber node = 1; node <= size; ++node) {
      members.push_back({.node = node, .node_id = "n" + std::to_string(node), .address = "h:1"});
      pb::NodeReport healthy;
      healthy.set_node_id(members.back().node_id);
      healthy.set_version("1.0");
      healthy.set_is_serving(true);
      healthy.set_uptime_ms(3'600'000);
      healthy.set_replication_lag_ms(2000);
      healthy.set_disk_free_bytes(1000 << 20);
      healthy.set_disk_reserve_bytes(100 << 20);
      healthy.set_certificate_seconds_left(int64_t{15} * 86'400);
      seen[node] = {healthy, 0};
    }
    configuration = initial_configuration(std::string(16, 'c'), 16, members, BucketConfig{});
  }

  pb::NodeReport& report(NodeNumber node) { return seen[node].report.value(); }
  void add_bucket(const std::string& name, uint8_t quorum) {
    configuration = *create_bucket(configuration, {.name = name, .write_quorum = quorum});
  }
  ClusterHealth health() { return evaluate_health({configuration, report(1), seen, 5000}); }

  // Describes each problem as "<severity> <check> <node>", with "!" if it blocks a restart.
  std::string problems() {
    std::string text;
    for (const HealthProblem& problem : health().problems) {
      CHECK(!problem.remedy.empty());
      text += std::string(text.empty() ? "" : ", ") + to_string(problem.severity) + " " +
              problem.check + (problem.node_id.empty() ? "" : " ") + problem.node_id +
              (problem.blocks_restart ? "!" : "");
    }
    CHECK(health().is_safe_to_restart == (!text.contains('!')));
    return text;
  }

  Configuration configuration;
  std::map<NodeNumber, MemberObservation> seen;
};

}  // namespace

TEST_CASE("health: a lost member is a warning until a quorum cannot be met") {
  Fixture f;
  f.add_bucket("carts", 2);
  CHECK(f.problems() == "");
  CHECK(f.health().summary == "The cluster is healthy: 3 of 3 members available.");
  f.seen.erase(3);
  CHECK(f.problems() == "warning members n3!, warning replicas");
  CHECK(f.health().partitions.at(0).available == 2);
  f.report(2).set_is_serving(false);
  CHECK(f.problems() ==
        "critical replicas!, warning members n2!, warning members n3!, warning members");
  CHECK(f.health().problems[0].message ==
        "16 of 16 partitions have too few available replicas for the quorums of carts.");
  CHECK(f.health().summary == "Requests are failing: 1 of 3 members available.");
}

TEST_CASE("health: the keys of a fenced database have no home until a failover has replaced it") {
  Fixture f;
  f.configuration = *create_bucket(f.configuration, {"cache", BucketType::kRedis, 0, 3, 1, 1});
  f.seen.erase(3);
  CHECK(f.problems() == "warning members n3!, warning replicas");
  f.configuration = *create_bucket(f.configuration, {"locks", BucketType::kRedis, 0, 3, 2, 2});
  std::vector<HomeMove> moves;
  for (uint16_t partition = 0; partition < 16; ++partition) {
    const PlacementId placement{3, partition};
    if (f.configuration.home(placement, 0).node == 3)
      moves.push_back({placement, f.configuration.partition(placement).partition_version, 1, true});
  }
  REQUIRE(f.problems() == "critical replicas!, warning members n3!");
  CHECK(f.health().problems[0].message ==
        std::to_string(moves.size()) +
            " of 16 partitions have no usable home replica, so Redis commands on their keys fail "
            "in locks.");
  f.configuration = *cluster::claim_homes(f.configuration, moves);
  CHECK(f.problems() == "warning members n3!, warning replicas");
  // A home alone cannot execute commands.
  CHECK(count_homeless_partitions(f.configuration, 0, [](NodeNumber n) { return n == 1; }) == 16);
}

TEST_CASE("health: only the members that vote count toward the majority") {
  Fixture f(4);
  f.configuration.members[3].admission_epoch = kFirstEpoch + 1;
  f.seen.erase(3);
  f.seen.erase(4);
  CHECK(f.problems() == "warning members n3!, warning members n4!, warning replicas");
}

TEST_CASE("health: only the partitions of the lost members are unavailable") {
  Fixture f(5);
  f.add_bucket("all", 3);
  CHECK(f.health().buckets_without_spare == std::vector<std::string>{"all"});
  const auto all_but_n5 = [](NodeNumber node) { return node != 5; };
  const uint32_t owned = f.health().members[4].partitions;
  REQUIRE(owned < 16);
  CHECK(count_unavailable_partitions(f.configuration, 0, all_but_n5) == owned);
  // A pending owner counts too.
  for (Partition& partition : f.configuration.partitions)
    partition.sites[0].next_owners = {1, 2, 5};
  CHECK(count_unavailable_partitions(f.configuration, 0, all_but_n5) == 16);
}

TEST_CASE("health: a restarted member has caught up once every lag is below its uptime") {
  Fixture f;
  f.report(3).set_uptime_ms(1500);
  f.report(3).set_replication_lag_ms(0);
  CHECK(f.problems() == "warning replicas n3!");
  f.report(3).set_uptime_ms(2500);
  CHECK(f.problems() == "");
  f.report(2).set_catching_up_vnodes(1);
  CHECK(f.problems() == "warning replicas n2!");
  f = Fixture();
  f.report(2).set_replication_lag_ms(31'000);
  CHECK(f.problems() == "warning replicas n2!");
}

TEST_CASE("health: replicas without data and salvaged partitions are reported") {
  Fixture f;
  f.report(2).set_unready_vnodes(3);
  f.report(3).set_salvaged_vnodes(1);
  CHECK(f.problems() == "warning replicas n2!, warning replicas n3");
}

TEST_CASE("health: a site whose timestamps are ahead is named although its clocks are correct") {
  Fixture f;
  f.report(3).set_hlc_lead_ms(3'600'000);
  CHECK(f.problems() == "");  // the nodes of one site adopt each other's timestamps
  std::vector<Member> members = f.configuration.members;
  for (Member& member : members) member.site = member.node == 3 ? "west" : "east";
  f.configuration = initial_configuration(std::string(16, 'c'), 16, members, BucketConfig{});
  CHECK(f.problems().starts_with("critical clocks"));
  CHECK(f.health().problems[0].message.starts_with(
      "The timestamps of site west are 3600 s ahead of site east"));
  CHECK(
      f.health().summary.starts_with("The cluster is serving requests but replication is failing"));
}

TEST_CASE("health: handoffs, failed links, corruption and slow disks block a restart") {
  Fixture f;
  SUBCASE("handoff") {
    f.configuration.partitions[3].draining_owners = {2};
    CHECK(f.problems() == "warning replicas!");
  }
  SUBCASE("link") {
    f.report(2).add_unreachable_members("n3");
    CHECK(f.problems() == "warning members n2!");
    f.seen.erase(3);
    CHECK(f.problems() == "warning members n3!, warning replicas");
  }
  SUBCASE("a member that responds, but cannot serve this node") {
    f.add_bucket("carts", 2);
    f.report(1).add_unreachable_members("n2");
    CHECK(f.problems() == "warning members n1!, warning replicas");
    f.seen.erase(3);
    CHECK(f.health().severity == Severity::kCritical);
  }
  SUBCASE("corruption") {
    f.report(2).set_corrupt_vnodes(1);
    CHECK(f.problems() == "warning replicas n2!");
  }
  SUBCASE("corruption that no read has reached") {
    f.report(2).set_has_corrupt_store(true);
    CHECK(f.problems() == "warning replicas n2!");
  }
  SUBCASE("disk") {
    f.report(2).set_disk_pending_ms(1000);
    CHECK(f.problems() == "warning disk n2!");
  }
}

TEST_CASE("health: certificates and clocks are critical once requests fail") {
  Fixture f;
  f.report(2).set_disk_free_bytes(199 << 20);
  f.report(3).set_certificate_seconds_left(86'400);
  f.seen[3].clock_offset_ms = 3000;
  CHECK(f.problems() == "warning disk n2, warning certificates n3, warning clocks n3");
  f.report(2).set_disk_free_bytes(99 << 20);
  f.report(3).set_certificate_seconds_left(-1);
  f.seen[3].clock_offset_ms = 6000;
  CHECK(f.problems() == "critical certificates n3, critical clocks n3, warning disk n2!");
}

TEST_CASE("health: a full disk blocks a restart, and is critical once it breaks a quorum") {
  Fixture f;
  f.add_bucket("carts", 2);
  f.report(3).set_disk_free_bytes(0);
  f.report(3).set_catching_up_vnodes(1);
  CHECK(f.problems() == "warning disk n3!");
  f.seen.erase(2);
  CHECK(f.problems() == "critical replicas!, warning members n2!, warning disk n3!");
}

TEST_CASE("health: a node that has left does not judge the members") {
  Fixture f;
  f.report(1).set_state("left");
  f.report(1).set_is_serving(false);
  f.seen.erase(2);
  CHECK(f.problems() == "critical members n1!");
  CHECK(f.health().members.empty());
}

TEST_CASE("health: the observer is blamed if its own clock is the outlier") {
  Fixture f;
  f.seen[2].clock_offset_ms = 60'000;
  f.seen[3].clock_offset_ms = 60'010;
  CHECK(f.problems() == "warning clocks n1");
}

TEST_CASE("health: limits, security and mixed versions do not block a rolling restart") {
  Fixture f;
  f.report(1).set_recommended_open_file_limit(7000);
  f.report(1).set_ms_since_unavailable(10'000);
  f.report(2).set_connections_percent(80);
  f.report(2).set_ms_since_unavailable(0);
  f.report(2).add_missing_protections("tls");
  f.report(3).set_version("1.1");
  CHECK(f.problems() ==
        "warning limits n1, warning limits n2, warning limits n2, warning security n2, warning "
        "versions");
  CHECK(f.health().problems.back().message ==
        "The members run different versions: 1.0 on n1, n2; 1.1 on n3.");
}

TEST_CASE("health: a node without a cluster") {
  Fixture f(1);
  f.configuration = {};
  f.report(1).set_is_serving(false);
  CHECK(f.problems() == "critical members n1!");
  CHECK(f.health().summary == "n1 is not a member of a cluster.");
}

}  // namespace vordb::cluster_health_test
