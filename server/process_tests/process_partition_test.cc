// Tests real nodes in separate network namespaces under symmetric, one-way and bridge partitions.
// Requires root; otherwise the test reports that it was skipped.
#include <doctest/doctest.h>
#include <fmt/format.h>
#include <unistd.h>

#include "server/process_tests/cluster_harness.h"

namespace vordb::server::process_partition_test {
namespace {

constexpr int kConvergenceTimeoutMs = 30000;

bool shell(const std::string& command) { return run_command(command).exit_status == 0; }

// One network namespace per node, with a veth pair between every two nodes and between each node
// and the test. A Linux bridge is avoided because bridged traffic passes the host's firewall, where
// Docker drops it. A blackhole route cuts one direction of one link.
class TestNetwork {
 public:
  explicit TestNetwork(size_t nodes) : id_(getpid() % 100000), nodes_(nodes) {
    created_ = true;
    for (size_t n = 1; created_ && n <= nodes_; ++n) {
      created_ = shell(fmt::format("ip netns add {0} && ip -n {0} link set lo up", netns(n))) &&
                 shell(fmt::format("ip link add {0} type veth peer name test netns {1} && "
                                   "ip addr add {2}/32 dev {0} && ip link set {0} up && "
                                   "ip route add {3}/32 dev {0} src {2}",
                                   veth(n), netns(n), address(kTestHost), address(n))) &&
                 configure_link(n, "test", kTestHost);
      for (size_t m = 1; created_ && m < n; ++m) {
        created_ = shell(fmt::format("ip -n {} link add to{} type veth peer name to{} netns {}",
                                     netns(n), m, n, netns(m))) &&
                   configure_link(n, fmt::format("to{}", m), m) &&
                   configure_link(m, fmt::format("to{}", n), n);
      }
    }
  }
  ~TestNetwork() {
    for (size_t n = 1; n <= nodes_; ++n) shell(fmt::format("ip netns del {}", netns(n)));
  }

  bool is_created() const { return created_; }
  std::string netns(size_t n) const { return fmt::format("vordb{}x{}", id_, n); }
  std::string address(size_t n) const {
    return fmt::format("10.{}.{}.{}", 100 + id_ / 256 % 100, id_ % 256, n);
  }

  // Drops all packets from `from` to `to`.
  void cut(size_t from, size_t to) { route("add", from, to); }
  void heal(size_t from, size_t to) { route("del", from, to); }

 private:
  static constexpr size_t kTestHost = 254;

  std::string veth(size_t n) const { return fmt::format("v{}x{}", id_, n); }
  // Configures `device` in the namespace of node `n` as the route to `to`. The metric lets a
  // blackhole route take precedence.
  bool configure_link(size_t n, const std::string& device, size_t to) const {
    return shell(
        fmt::format("ip -n {0} addr add {1}/32 dev {2} && ip -n {0} link set {2} up && "
                    "ip -n {0} route add {3}/32 dev {2} src {1} metric 100",
                    netns(n), address(n), device, address(to)));
  }
  void route(const char* action, size_t from, size_t to) {
    REQUIRE(
        shell(fmt::format("ip -n {} route {} blackhole {}/32", netns(from), action, address(to))));
  }

  int id_;
  size_t nodes_;
  bool created_ = false;
};

void require_ok(NodeProcess& node, const std::string& method, const std::string& target,
                const std::string& body = "") {
  const io::HttpClientResponse response = node.http(method, target, body, 20000);
  REQUIRE_MESSAGE(response.status / 100 == 2, method << " " << target << ": " << response.body);
}

TEST_CASE(
    "three nodes stay available where quorums allow under all partition shapes, then converge") {
  TestNetwork net(3);
  if (!net.is_created()) {
    MESSAGE("SKIPPED: network namespaces need root");
    return;
  }
  Cluster cluster(0, {"--insecure"});
  for (size_t n = 1; n <= 3; ++n) {
    cluster.add_node().set_network(net.address(n), net.netns(n));
    cluster.start(n);
    if (n > 1) cluster.join(n, 1);
  }
  cluster.wait_until_stable({1, 2, 3});
  Ledger ledger;
  const auto write = [&](size_t n, const std::string& item, uint32_t w) {
    require_ok(cluster.node(n), "PUT", fmt::format("/kv/{}?w={}", item, w), R"({"value":"v"})");
    require_ok(cluster.node(n), "POST", fmt::format("/set/s/add?w={}", w),
               fmt::format(R"({{"element":"{}"}})", item));
    require_ok(cluster.node(n), "POST", fmt::format("/counter/c/increment?w={}", w));
    ledger.record_acknowledged(put_request(item, "v"));
    ledger.record_acknowledged(add_request("s", item));
    ledger.record_acknowledged(increment_request("c"));
  };
  require_ok(cluster.node(1), "POST", "/buckets",
             R"({"name":"strict","consistency":"consistent"})");
  require_ok(cluster.node(1), "PUT", "/bucket/strict/k", R"({"value":"1"})");

  // Node 3 is isolated: it serves W=1 and rejects quorum requests. The majority continues.
  for (const size_t n : {size_t(1), size_t(2)}) net.cut(n, 3), net.cut(3, n);
  write(3, "alone", 1);
  write(1, "majority", 2);
  require_ok(cluster.node(2), "PUT", "/bucket/strict/k", R"({"value":"2"})");
  const io::HttpClientResponse rejected =
      cluster.node(3).http("GET", "/bucket/strict/k", "", 20000);
  CHECK(rejected.status == 503);
  for (const size_t n : {size_t(1), size_t(2)}) net.heal(n, 3), net.heal(3, n);
  CHECK(poll_until(kConvergenceTimeoutMs, [&] {
    return has_substring(cluster.node(3).http("GET", "/bucket/strict/k", "", 20000).body,
                         R"("value":"2")");
  }));

  // One-way partition: node 1 receives nothing from node 2.
  net.cut(2, 1);
  write(1, "deaf", 1);
  write(2, "unheard", 2);
  net.heal(2, 1);

  // Bridge partition: nodes 1 and 2 can reach only node 3.
  net.cut(1, 2), net.cut(2, 1);
  write(1, "left", 2);
  write(2, "right", 2);
  write(3, "bridge", 1);
  net.heal(1, 2), net.heal(2, 1);

  check_ledger(cluster, {1, 2, 3}, ledger);
  cluster.wait_until_stable({1, 2, 3});
}

}  // namespace
}  // namespace vordb::server::process_partition_test
