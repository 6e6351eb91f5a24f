// Tests `vordb-cli check` and the health metrics on real nodes.
#include <doctest/doctest.h>

#include <csignal>
#include <future>
#include <nlohmann/json.hpp>

#include "core/wire/sanitized_test.h"
#include "server/cli/cli.h"
#include "server/process_tests/cluster_harness.h"

namespace vordb::server::process_check_test {
namespace {

ProgramResult wait_until_safe(const NodeProcess& node, const std::string& seconds = "60") {
  return node.cli({"check", "--wait", "--wait-seconds", seconds});
}

bool has_metric(NodeProcess& node, const std::string& line) {
  return has_substring(node.http("GET", "/metrics").body, "\n" + line + "\n");
}

}  // namespace

TEST_CASE("check: reports the problems of other members with their exit status") {
  Cluster cluster(3);
  NodeProcess& first = cluster.node(1);
  REQUIRE(first.cli({"bucket", "create", "carts", "--consistency", "consistent"}).exit_status == 0);
  REQUIRE(wait_until_safe(first).exit_status == kCliOk);
  const ProgramResult healthy = first.cli({"check"});
  CHECK_MESSAGE(healthy.exit_status == kCliOk, healthy.out);
  CHECK(poll_until(10'000, [&] {
    return nlohmann::json::parse(first.cli({"--json", "check"}).out)["members"][1].contains(
        "clock_offset_ms");
  }));

  cluster.node(3).signal(SIGSTOP);
  const ProgramResult frozen = first.cli({"check"});
  CHECK(frozen.exit_status == kCliWarning);
  CHECK(has_substring(frozen.out, "node3 does not respond"));
  CHECK(wait_until_safe(first, "1").exit_status == kCliWarning);

  cluster.node(2).kill_hard();
  cluster.node(3).kill_hard();
  const ProgramResult failing = first.cli({"--json", "check"});
  CHECK(failing.exit_status == kCliCritical);
  CHECK(nlohmann::json::parse(failing.out)["checks"]["replicas"] == "critical");
  CHECK(!has_metric(first, "vordb_unavailable_partitions 0"));
  CHECK(has_metric(first, "vordb_unavailable_responses_total 0"));
  CHECK(first.http("GET", "/bucket/carts/key").status == 503);
  CHECK(has_metric(first, "vordb_unavailable_responses_total 1"));

  cluster.start(2);
  cluster.node(3).limit_descriptors(1024);
  cluster.start(3);
  CHECK(wait_until_safe(first).exit_status == kCliOk);
  CHECK(has_substring(first.cli({"check"}).out, "The open file limit of node3 is 1024"));
  CHECK(has_metric(first, "vordb_unavailable_partitions 0"));
}

TEST_CASE("check: after --wait, a restarted node has every write that it missed" *
          doctest::test_suite("long")) {
  Cluster cluster(3);
  REQUIRE(wait_until_safe(cluster.node(1)).exit_status == kCliOk);
  cluster.node(3).kill_hard();
  LoadGenerator missed(cluster, {1, 2}, "missed");
  REQUIRE(poll_until(60'000 * kTimeoutScale, [&] { return missed.acknowledged_writes() >= 3000; }));
  missed.stop();

  // Writes continue, and the command starts before its node does.
  LoadGenerator background(cluster, {1, 2}, "background");
  auto waiting = std::async(std::launch::async, [&] { return wait_until_safe(cluster.node(3)); });
  cluster.start(3);
  const ProgramResult result = waiting.get();
  REQUIRE_MESSAGE(result.exit_status == kCliOk, result.out << result.err);
  cluster.node(1).kill_hard();
  cluster.node(2).kill_hard();
  CHECK(find_violation(missed.ledger(), cluster.node(3)) == "");
}

}  // namespace vordb::server::process_check_test
