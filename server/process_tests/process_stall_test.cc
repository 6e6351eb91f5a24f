// Real nodes whose disk stops completing syncs (C34).
#include <doctest/doctest.h>
#include <fmt/format.h>

#include <csignal>

#include "server/process_tests/cluster_harness.h"
#include "server/process_tests/disk_fault_injector.h"

namespace vordb::server::process_stall_test {
namespace {

constexpr int kDiskFailed = 74;

void await_stall(NodeProcess& node) {
  REQUIRE(poll_until(30'000, [&] {
    const io::HttpClientResponse ready = node.http("GET", "/readyz");
    return ready.status == 503 && has_substring(ready.body, "disk_stalled") &&
           has_substring(node.log(), "the disk is stalled");
  }));
}

double read_gauge(NodeProcess& node, const std::string& name) {
  const std::string prefix = "\n" + name + " ";
  const std::string metrics = node.http("GET", "/metrics").body;
  return std::stod(metrics.substr(metrics.find(prefix) + prefix.size()));
}

TEST_CASE("stalled disk: four of five nodes keep serving, and the fifth recovers" *
          doctest::test_suite("long")) {
  constexpr size_t kKeys = 80;
  const std::string value(20'000, 'x');
  Cluster cluster(5, {"--disk_stall_timeout_ms", "0"});
  NodeProcess& stalled = cluster.node(3);
  stalled.kill_hard();
  DiskFaultInjector disk(stalled);
  cluster.start(3);
  cluster.wait_until_stable({1, 2, 3, 4, 5});

  disk.faults().stall_syncs = true;
  await_stall(stalled);
  // /readyz shows the state of shard 0. The other shards accept writes until their own next tick.
  REQUIRE(
      poll_until(30'000, [&] { return read_gauge(stalled, "vordb_disk_pending_seconds") >= 6; }));
  const double pending_before = read_gauge(stalled, "vordb_disk_pending_bytes");
  for (size_t key = 0; key < kKeys; ++key) {
    const size_t healthy[] = {1, 2, 4, 5};
    const io::HttpClientResponse put =
        cluster.node(healthy[key / 2 % 4])
            .http("PUT", fmt::format("/kv/{}?w={}", key, 1 + key % 2),
                  fmt::format(R"({{"value":"{}"}})", value));
    REQUIRE_MESSAGE(put.status == 200, put.body);
  }
  CHECK(read_gauge(stalled, "vordb_disk_pending_bytes") < pending_before + double(value.size()));

  const auto serves_all_keys = [&] {
    for (size_t key = 0; key < kKeys; ++key) {
      if (!has_substring(stalled.http("GET", fmt::format("/kv/{}", key)).body, value)) return false;
    }
    return true;
  };
  CHECK_MESSAGE(poll_until(30'000, serves_all_keys), "from other replicas");
  disk.clear_faults();
  REQUIRE(poll_until(30'000, [&] { return stalled.http("GET", "/readyz").status == 200; }));
  CHECK_MESSAGE(poll_until(30'000, serves_all_keys), "from its own replicas");
}

TEST_CASE("stalled disk: the node exits after the timeout, not counting a pause" *
          doctest::test_suite("long")) {
  const TempDir directory;
  NodeProcess node(directory.path() + "/data", {"--disk_stall_timeout_ms", "3000"});
  DiskFaultInjector disk(node);
  node.start();
  disk.faults().stall_syncs = true;
  REQUIRE(poll_until(30'000, [&] { return disk.faults().delayed_syncs > 0; }));
  const auto has_exited = [&] { return node.has_exited(); };
  node.signal(SIGSTOP);
  CHECK_FALSE(poll_until(3500, has_exited));
  node.signal(SIGCONT);
  CHECK_FALSE(poll_until(300, has_exited));
  CHECK(node.wait(30'000) == kDiskFailed);
  CHECK(has_substring(node.log(), "disk_stall_timeout_ms"));

  node.launch();
  CHECK_MESSAGE(node.wait(30'000) == kDiskFailed, "the timeout also applies at startup");
}

TEST_CASE("stalled disk: writes are rejected, and SIGTERM ends the node" *
          doctest::test_suite("long")) {
  const TempDir directory;
  NodeProcess node(directory.path() + "/data",
                   {"--disk_stall_timeout_ms", "0", "--durability", "buffered", "--shards", "1"});
  DiskFaultInjector disk(node);
  node.start();
  disk.faults().stall_syncs = true;
  await_stall(node);
  CHECK(
      has_substring(node.http("PUT", "/kv/k", R"({"value":"v"})").body, R"("outcome":"rejected")"));
  node.signal(SIGTERM);
  CHECK(node.wait(30'000) == kDiskFailed);
}

}  // namespace
}  // namespace vordb::server::process_stall_test
