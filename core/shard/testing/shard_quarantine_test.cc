// Multi-node tests for C35: one member's wrong HLC must not spread to the others.
#include <doctest/doctest.h>

#include <array>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "core/cluster/config/configuration.h"
#include "core/shard/testing/shard_harness.h"
#include "core/storage/hlc_upper_bounds.h"
#include "proto/peer.pb.h"

namespace vordb::sim::shard_quarantine_test {
namespace {

constexpr int64_t kDayMs = 86'400'000;
constexpr size_t kKeys = 8;

// The three initial members, and a node that is not started.
enum NodeIndex : size_t { kA, kB, kC, kSpare, kNodes };

struct Packet {
  size_t to;
  Addressing addressing;
  pb::PeerMessage message;
};

// Three members with one shard each, which hold keys with a TTL of 600 s.
struct Cluster final : TestCluster {
  explicit Cluster(int64_t clock_error_ms = 0) {
    for (size_t node = 0; node < kNodes; ++node) {
      NodeOptions options = small_node_options();
      options.node_id = absl::StrCat("n", node);
      options.address = absl::StrCat("h", node, ":1");
      options.sync_interval_ms = options.ttl_sweep_interval_ms = 1000;
      options.ring_gossip_interval_ms = 1000;
      if (node != kSpare) options.initial_members = {"n0=h0:1", "n1=h1:1", "n2=h2:1"};
      create_node(std::move(options));
    }
    for (const size_t node : {kA, kB, kC}) start(node, clock_error_ms);
    run(5);
    ClientRequest create;
    create.operation = Operation::kCreateBucket;
    create.config.name = "t";
    create.config.type = BucketType::kLww;
    create.config.ttl_seconds = 600;
    REQUIRE(execute(kA, std::move(create)).kind != ClientReply::Kind::kError);
    run(3);
    for (size_t key = 0; key < kKeys; ++key) REQUIRE(put(kA, absl::StrCat(key), 3));
  }

  using TestCluster::env;
  NodeOptions& options(size_t node) { return edit(node).options.edit(); }
  void correct_clock(size_t node) { edit(node).clock_error_ms = 0; }
  bool is_quarantined(size_t node) { return shard(node).service() == ServiceLevel::kQuarantined; }
  void start(size_t node, int64_t clock_error_ms = 0) {
    edit(node).clock_error_ms = clock_error_ms;
    REQUIRE(restart(node).ok());
  }
  void stop_all() {
    for (size_t node = 0; node < kNodes; ++node) stop(node);
  }

  void run_tick() {
    advance(kTickMs);
    for (size_t node = 0; node < kNodes; ++node) tick(node);
    for (bool busy = true; busy;) {
      busy = false;
      for (const Packet& packet : std::exchange(packets, {})) {
        if (packet.to != deaf) deliver(packet.to, packet.addressing, packet.message);
      }
      for (size_t node = 0; node < kNodes; ++node) {
        end_turn(node);
        for (; disk(node).pending_batches() > 0; busy = true)
          deliver(node, disk(node).make_durable());
      }
      busy |= !packets.empty();
    }
  }
  void run(uint64_t seconds) {
    for (uint64_t ms = 0; ms < seconds * 1000; ms += kTickMs) run_tick();
  }

  ClientReply execute(size_t node, ClientRequest request) {
    const ClientId client = submit(node, std::move(request));
    while (!reply(client)) run_tick();
    return *reply(client);
  }
  ClientReply access(size_t node, Operation operation, const std::string& key, uint8_t quorum) {
    ClientRequest request;
    request.operation = operation;
    request.bucket = "t";
    request.key = key;
    (operation == Operation::kPut ? request.w : request.r) = quorum;
    return execute(node, std::move(request));
  }
  bool put(size_t node, const std::string& key, uint8_t w) {
    return access(node, Operation::kPut, key, w).kind != ClientReply::Kind::kError;
  }
  // Checks that all keys are readable and that new timestamps are at most `lead_ms` ahead.
  void check_intact(size_t node, uint64_t lead_ms = 1000) {
    size_t found = 0;
    for (size_t key = 0; key < kKeys; ++key) {
      const ClientReply reply = access(node, Operation::kGet, absl::StrCat(key), 2);
      found += reply.kind == ClientReply::Kind::kValue;
    }
    CHECK(found == kKeys);
    const ClientReply written = access(node, Operation::kPut, "probe", 2);
    CHECK(written.kind != ClientReply::Kind::kError);
    CHECK(written.timestamp_ms <= now_ms() + lead_ms);
  }
  // Restarts only kC, with this clock error, and reads and writes through it.
  void serve_alone(int64_t clock_error_ms) {
    stop_all();
    start(kC, clock_error_ms);
    run(11);
    for (size_t key = 0; key < kKeys; ++key) access(kC, Operation::kGet, absl::StrCat(key), 1);
    CHECK(put(kC, "alone", 1));
    run(2);
  }

  void on_send(size_t, std::optional<size_t> to, const Addressing& addressing,
               const pb::PeerMessage& message) override {
    if (to) packets.push_back({*to, addressing, message});
  }
  void on_log(size_t node, std::string_view text) override { logged[node] += text; }

  std::vector<Packet> packets;
  std::optional<size_t> deaf;  // a node that receives no messages
  std::array<std::string, kNodes> logged;
};

TEST_CASE("quarantine: a member that served alone with a wrong clock expires no keys (C35)") {
  for (const bool corrected : {false, true}) {
    Cluster cluster;
    cluster.serve_alone(kDayMs);
    cluster.deaf = kC;
    cluster.start(kA);
    cluster.run(11);
    cluster.deaf.reset();
    if (corrected) cluster.correct_clock(kC);
    cluster.run(3);
    CHECK(cluster.is_quarantined(kC));  // one contradicting peer suffices
    cluster.start(kB);
    cluster.run(5);
    cluster.check_intact(kA);

    cluster.start(kC, corrected ? 0 : kDayMs);
    cluster.run(5);
    CHECK(is_rejected(cluster.access(kC, Operation::kPut, "new", 1), ErrorCode::kNotReady));
    CHECK(cluster.logged[kC].contains("--fresh-start"));
    CHECK(cluster.shard(kA).stats(0).suspected_members == std::vector{cluster.shard(kC).node()});
    cluster.check_intact(kB);

    cluster.disk(kC).wipe();
    cluster.options(kC).initial_members.clear();
    cluster.options(kC).seed_nodes = {"h0:1"};
    cluster.start(kC);
    cluster.run(40);
    cluster.check_intact(kC);
  }
}

TEST_CASE("quarantine: a member sends no data while it cannot receive a confirmation") {
  Cluster cluster;
  cluster.serve_alone(kDayMs);
  cluster.start(kA);
  cluster.start(kB);
  cluster.run(5);
  cluster.deaf = kC;
  cluster.run(15);
  CHECK_FALSE(cluster.is_quarantined(kC));
  CHECK(cluster.put(kC, "isolated", 1));
  for (size_t key = 0; key < kKeys; ++key)
    cluster.access(kC, Operation::kGet, absl::StrCat(key), 3);
  cluster.check_intact(kA);
}

TEST_CASE("quarantine: ends when the cluster time catches up") {
  Cluster cluster;
  cluster.serve_alone(18'000);
  cluster.correct_clock(kC);
  cluster.start(kA);
  cluster.start(kB);
  cluster.run(5);
  CHECK(cluster.is_quarantined(kC));
  cluster.run(60);
  CHECK(cluster.put(kC, "new", 3));
  cluster.check_intact(kA, 11'000);
}

TEST_CASE("quarantine: a member whose clock is correct or behind serves alone and reconnects") {
  for (const int64_t error_ms : {int64_t{0}, -kDayMs}) {
    Cluster cluster;
    cluster.serve_alone(error_ms);
    cluster.start(kA);
    cluster.start(kB);
    cluster.run(5);
    CHECK(!cluster.logged[kC].contains("quarantined"));
    CHECK(cluster.put(kC, "new", 3));
    cluster.check_intact(kA);
  }
}

TEST_CASE("quarantine: a cluster whose clocks were all ahead keeps working") {
  Cluster cluster(kDayMs);
  for (const size_t node : {kA, kB, kC}) cluster.correct_clock(node);
  cluster.run(3);
  cluster.start(kC);
  cluster.run(3);
  CHECK(cluster.put(kC, "restarted", 3));
  // The HLCs diverge while only some members are running.
  cluster.stop_all();
  for (const size_t node : {kA, kB, kC}) {
    cluster.start(node);
    cluster.run(30);
  }
  for (const size_t node : {kA, kB, kC}) CHECK(cluster.put(node, "new", 3));
}

TEST_CASE("quarantine: a joining single node does not bring its stored HLC into the cluster") {
  Cluster cluster;
  cluster.start(kSpare);
  Batch batch;
  vnode::put_hlc_upper_bound(0, Hlc::from_ms(cluster.now_ms() + kDayMs), &batch);
  REQUIRE(cluster.disk(kSpare).commit_at_start(batch).ok());
  cluster.start(kSpare);
  ClusterChange join;
  join.kind = ClusterChange::Kind::kJoin;
  join.node = "h0:1";
  cluster.shard(kSpare).change_cluster(join, cluster.env(kSpare));
  cluster.run(30);
  cluster.check_intact(kSpare);
  cluster.check_intact(kA);
}

}  // namespace
}  // namespace vordb::sim::shard_quarantine_test
