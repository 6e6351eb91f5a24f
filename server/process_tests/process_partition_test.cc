// Tests real nodes in separate network namespaces under symmetric, one-way and bridge partitions.
// Requires root; otherwise the test reports that it was skipped.
#include <doctest/doctest.h>
#include <fmt/format.h>
#include <unistd.h>

#include "server/process_tests/cluster_harness.h"

namespace vordb::server::process_partition_test {
namespace {

constexpr int kAgreeMs = 30000;

bool shell(const std::string& command) { return run_command(command).exit_status == 0; }

// One network namespace per node, with a veth pair between every two nodes and between each node
// and the test. A Linux bridge is avoided because bridged traffic passes the host's firewall, where
// Docker drops it. A blackhole route cuts one direction of one link.
class Net {
 public:
  explicit Net(size_t nodes) : id_(getpid() % 100000), nodes_(nodes) {
    made_ = true;
    for (size_t n = 1; made_ && n <= nodes_; ++n) {
      made_ = shell(fmt::format("ip netns add {0} && ip -n {0} link set lo up", space(n))) &&
              shell(fmt::format("ip link add {0} type veth peer name test netns {1} && "
                                "ip addr add {2}/32 dev {0} && ip link set {0} up && "
                                "ip route add {3}/32 dev {0} src {2}",
                                cable(n), space(n), address(kTest), address(n))) &&
              plug(n, "test", kTest);
      for (size_t m = 1; made_ && m < n; ++m) {
        made_ = shell(fmt::format("ip -n {} link add to{} type veth peer name to{} netns {}",
                                  space(n), m, n, space(m))) &&
                plug(n, fmt::format("to{}", m), m) && plug(m, fmt::format("to{}", n), n);
      }
    }
  }
  ~Net() {
    for (size_t n = 1; n <= nodes_; ++n) shell(fmt::format("ip netns del {}", space(n)));
  }

  bool made() const { return made_; }
  std::string space(size_t n) const { return fmt::format("vordb{}x{}", id_, n); }
  std::string address(size_t n) const {
    return fmt::format("10.{}.{}.{}", 100 + id_ / 256 % 100, id_ % 256, n);
  }

  // Drops all packets from `from` to `to`.
  void cut(size_t from, size_t to) { route("add", from, to); }
  void heal(size_t from, size_t to) { route("del", from, to); }

 private:
  static constexpr size_t kTest = 254;

  std::string cable(size_t n) const { return fmt::format("v{}x{}", id_, n); }
  // Configures `device` in the namespace of node `n` as the route to `to`. The metric lets a
  // blackhole route take precedence.
  bool plug(size_t n, const std::string& device, size_t to) const {
    return shell(
        fmt::format("ip -n {0} addr add {1}/32 dev {2} && ip -n {0} link set {2} up && "
                    "ip -n {0} route add {3}/32 dev {2} src {1} metric 100",
                    space(n), address(n), device, address(to)));
  }
  void route(const char* what, size_t from, size_t to) {
    REQUIRE(
        shell(fmt::format("ip -n {} route {} blackhole {}/32", space(from), what, address(to))));
  }

  int id_;
  size_t nodes_;
  bool made_ = false;
};

void ok(NodeProcess& node, const std::string& method, const std::string& target,
        const std::string& body = "") {
  const io::HttpAnswer answer = node.http(method, target, body, 20000);
  REQUIRE_MESSAGE(answer.status / 100 == 2, method << " " << target << ": " << answer.body);
}

TEST_CASE(
    "three nodes stay available where quorums allow under all partition shapes, then converge") {
  Net net(3);
  if (!net.made()) {
    MESSAGE("SKIPPED: network namespaces need root");
    return;
  }
  Cluster cluster(0);
  for (size_t n = 1; n <= 3; ++n) {
    cluster.add_node().settle_in(net.address(n), net.space(n));
    cluster.start(n);
    if (n > 1) cluster.join(n, 1);
  }
  cluster.settle({1, 2, 3});
  Ledger ledger;
  const auto write = [&](size_t n, const std::string& item, uint32_t w) {
    ok(cluster.node(n), "PUT", fmt::format("/kv/{}?w={}", item, w), R"({"value":"v"})");
    ok(cluster.node(n), "POST", fmt::format("/set/s/add?w={}", w),
       fmt::format(R"({{"element":"{}"}})", item));
    ok(cluster.node(n), "POST", fmt::format("/counter/c/increment?w={}", w));
    ledger.registers[item] = "v";
    ledger.added["s"].insert(item);
    ++ledger.increments["c"];
  };
  ok(cluster.node(1), "POST", "/buckets", R"({"name":"strict","consistency":"consistent"})");
  ok(cluster.node(1), "PUT", "/bucket/strict/k", R"({"value":"1"})");

  // Node 3 is isolated: it serves W=1 and rejects quorum requests. The majority continues.
  for (const size_t n : {size_t(1), size_t(2)}) net.cut(n, 3), net.cut(3, n);
  write(3, "alone", 1);
  write(1, "majority", 2);
  ok(cluster.node(2), "PUT", "/bucket/strict/k", R"({"value":"2"})");
  const io::HttpAnswer refused = cluster.node(3).http("GET", "/bucket/strict/k", "", 20000);
  CHECK(refused.status == 503);
  for (const size_t n : {size_t(1), size_t(2)}) net.heal(n, 3), net.heal(3, n);
  CHECK(poll_until(kAgreeMs, [&] {
    return has(cluster.node(3).http("GET", "/bucket/strict/k", "", 20000).body, R"("value":"2")");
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
  cluster.settle({1, 2, 3});
}

}  // namespace
}  // namespace vordb::server::process_partition_test
