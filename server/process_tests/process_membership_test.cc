// Tests operator mistakes on real nodes: unsafe membership commands, a lost first node, and a
// restore with a later member.
#include <doctest/doctest.h>

#include <csignal>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "server/cli/cli.h"
#include "server/process_tests/cluster_harness.h"

namespace vordb::server::process_membership_test {
namespace {

const std::vector<std::string> kFlags = {"--ring_size", "8"};

void check_cli(const NodeProcess& node, const std::vector<std::string>& arguments, int exit_status,
               const std::string& text) {
  const ProgramResult result = node.cli(arguments);
  CHECK_MESSAGE(result.exit_status == exit_status, result.out << result.err);
  CHECK_MESSAGE(has_substring(result.out + result.err, text), result.out << result.err);
}

void wait_for_body(NodeProcess& node, const std::string& target, const std::string& text) {
  std::string body;
  const auto has_text = [&] { return has_substring(body = node.http("GET", target).body, text); };
  const bool found = poll_until(60'000, has_text);
  REQUIRE_MESSAGE(found, text << " is not in " << body);
}

}  // namespace

TEST_CASE("membership commands state their losses, and reject unsafe changes" *
          doctest::test_suite("long")) {
  Cluster cluster(3, kFlags);
  NodeProcess& first = cluster.node(1);
  REQUIRE(first.cli({"bucket", "create", "carts", "--consistency", "consistent"}).exit_status == 0);
  check_cli(first, {"cluster", "force", "--yes"}, kCliRejected, "has not lost its majority");
  check_cli(first, {"cluster", "plan", "replace", "node3"}, kCliRejected, "no other member");

  cluster.node(3).kill_hard();
  check_cli(first, {"cluster", "remove", "node2", "--yes"}, kCliRejected, "cluster leave");
  CHECK(first.http("POST", "/admin/remove", R"({"node_id":"node2","accept_loss":true})").status ==
        409);
  check_cli(first, {"cluster", "remove", "node3"}, kCliUsage, "only the member node3 are lost");
  check_cli(first, {"cluster", "remove", "node3", "--yes"}, kCliOk, "node3 are lost");
  check_cli(first, {"cluster", "plan", "leave", "node2"}, kCliOk, "carts");
  const ProgramResult watched = first.cli({"--json", "cluster", "handoff", "--watch"});
  CHECK(nlohmann::json::parse(watched.out)["moving"] == 0);
  cluster.wait_until_stable({1, 2});

  NodeProcess& second = cluster.node(2);
  check_cli(second, {"cluster", "leave", "--yes"}, kCliRejected, "carts");
  check_cli(second, {"cluster", "leave", "--accept-loss"}, kCliUsage, "carts");
  check_cli(second, {"cluster", "leave", "--accept-loss", "--yes"}, kCliOk, "carts");
}

TEST_CASE("both sides report a first node that restarts with an empty disk" *
          doctest::test_suite("long")) {
  Cluster cluster(3, kFlags);
  NodeProcess &first = cluster.node(1), &second = cluster.node(2);
  REQUIRE(first.cli({"bucket", "create", "carts", "--consistency", "consistent"}).exit_status == 0);
  first.kill_hard();
  cluster.wipe(1);
  cluster.start(1);
  wait_for_body(first, "/readyz", R"("ready":false,"status":"displaced")");
  CHECK(first.http("GET", "/kv/key").status == 503);
  check_cli(first, {"check"}, kCliCritical, "belongs to another cluster");
  CHECK(first.cli({"dump", "--retry-seconds", "1"}).exit_status != kCliOk);

  wait_for_body(second, "/metrics", R"(vordb_peer_up{peer="node1"} 0)");
  wait_for_body(second, "/admin/health", "belongs to another cluster");
  check_cli(second, {"check"}, kCliWarning, "2 of 3 members available");
  cluster.node(3).kill_hard();
  check_cli(second, {"check"}, kCliCritical, "too few available replicas");

  cluster.start(3);
  cluster.join(1, 2);
  cluster.wait_until_stable({1, 2, 3});
  CHECK(first.http("GET", "/readyz").status == 200);
}

TEST_CASE("a node that joined after a backup does not undo its restore" *
          doctest::test_suite("long")) {
  namespace fs = std::filesystem;
  Cluster cluster(3, kFlags);
  NodeProcess& first = cluster.node(1);
  REQUIRE(first.cli({"bucket", "create", "carts", "--consistency", "consistent"}).exit_status == 0);
  REQUIRE(first.http("PUT", "/bucket/carts/key", R"({"value":"kept"})").status == 200);
  const auto backup_of = [&](size_t number) { return cluster.node(number).data_dir() + ".backup"; };
  for (const size_t number : {1, 2, 3}) {
    cluster.node(number).signal(SIGTERM);
    REQUIRE(cluster.node(number).wait(30'000) == 0);
    fs::copy(cluster.node(number).data_dir(), backup_of(number), fs::copy_options::recursive);
  }
  for (const size_t number : {1, 2, 3}) cluster.node(number).launch();
  cluster.add_node();
  cluster.start(4);
  cluster.wait_until_stable({1, 2, 3});
  cluster.join(4, 1);
  cluster.wait_until_stable({1, 2, 3, 4});
  REQUIRE(cluster.node(4).http("DELETE", "/buckets/carts").status == 200);

  for (const size_t number : {1, 2, 3, 4}) cluster.node(number).kill_hard();
  for (const size_t number : {1, 2, 3}) {
    cluster.wipe(number);
    fs::rename(backup_of(number), cluster.node(number).data_dir());
  }
  for (const size_t number : {4, 3, 2, 1}) cluster.node(number).launch();
  cluster.wait_until_stable({1, 2, 3});
  REQUIRE(poll_until(30'000, [&] { return has_substring(cluster.node(4).log(), "restored"); }));
  wait_for_body(cluster.node(4), "/readyz", R"("ready":false,"status":"displaced")");
  wait_for_body(first, "/admin/health", "joined after the backup");
  wait_for_body(first, "/bucket/carts/key", "kept");
}

}  // namespace vordb::server::process_membership_test
