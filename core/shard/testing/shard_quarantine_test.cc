// Multi-node tests for C35: one member's wrong HLC must not spread to the others.
#include <doctest/doctest.h>

#include <array>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "core/cluster/config/configuration.h"
#include "core/shard/testing/shard_harness.h"
#include "core/storage/hlc_upper_bounds.h"
#include "core/wire/testing/full_form.h"
#include "proto/peer.pb.h"

namespace vordb::sim::shard_quarantine_test {
namespace {

constexpr int64_t kDayMs = 86'400'000;
constexpr size_t kKeys = 8;

struct Packet {
  std::string address;
  Addressing addressing;
  pb::PeerMessage message;
};

// The time, randomness and network shared by all nodes.
struct Shared {
  uint64_t now_ms = 1000;
  uint64_t random = 0;
  std::deque<Packet> packets;
  uint64_t true_ms() const { return 1'700'000'000'000 + now_ms; }
};

// A node with one shard.
struct Node final : Clock, Network, Random, Telemetry {
  explicit Node(Shared& state) : shared(state) {}

  uint64_t wall_ms() override { return shared.true_ms() + uint64_t(error_ms); }
  uint64_t monotonic_us() override { return shared.now_ms * 1000; }
  uint64_t next() override { return shared.random += 0x9e3779b97f4a7c15; }
  void send(NodeNumber to, const pb::PeerMessage& message) override {
    shared.packets.push_back({peers.addresses[to], {to, peers.start_id}, in_full_form(message)});
  }
  void send_to(std::string_view address, const pb::PeerMessage& message) override {
    shared.packets.push_back({std::string(address), {0, peers.start_id}, message});
  }
  void set_peers(const PeerDirectory& to) override { peers = to; }
  void send_local(Envelope&&) override {}
  void reply(ClientId, ClientReply&& reply) override { response = std::move(reply); }
  void reply_to_operator(ClusterChangeReply&&) override {}
  void record_received(ActorKind, uint8_t) override {}
  void record_sent(ActorKind, uint8_t) override {}
  void record_transition(ActorKind, uint8_t) override {}
  void record_violation(std::string_view) override {}
  void log(LogLevel, std::string_view text) override { logged += text; }

  void start(int64_t clock_error_ms = 0) {
    error_ms = clock_error_ms;
    disk.crash();
    REQUIRE(shard.emplace(0, options).start(env).ok());
  }
  bool is_quarantined() const { return shard->service() == ServiceLevel::kQuarantined; }

  Shared& shared;
  NodeOptions options = ShardHarness::small_node_options();
  MemoryDisk disk;
  Env env{*this, *this, disk, *this, *this};
  std::optional<Shard> shard;
  PeerDirectory peers;
  int64_t error_ms = 0;
  bool receives = true;
  std::optional<ClientReply> response;
  std::string logged;
};

// Three members that hold keys with a TTL of 600 s.
struct Cluster {
  explicit Cluster(int64_t clock_error_ms = 0) {
    for (size_t i = 0; i < all.size(); ++i) {
      NodeOptions& options = all[i]->options;
      options.node_id = absl::StrCat("n", i);
      options.address = absl::StrCat("h", i, ":1");
      options.sync_interval_ms = options.ttl_sweep_interval_ms = 1000;
      options.ring_gossip_interval_ms = 1000;
      if (all[i] == &spare) continue;
      options.initial_members = {"n0=h0:1", "n1=h1:1", "n2=h2:1"};
      all[i]->start(clock_error_ms);
    }
    run(5);
    ClientRequest create;
    create.operation = Operation::kCreateBucket;
    create.config.name = "t";
    create.config.type = BucketType::kLww;
    create.config.ttl_seconds = 600;
    REQUIRE(submit(a, std::move(create)).kind != ClientReply::Kind::kError);
    run(3);
    for (size_t key = 0; key < kKeys; ++key) REQUIRE(put(a, absl::StrCat(key), 3));
  }

  void tick() {
    shared.now_ms += kTickMs;
    for (Node* node : all) {
      if (node->shard) node->shard->tick(node->env);
    }
    for (bool busy = true; busy;) {
      busy = false;
      for (const Packet& packet : std::exchange(shared.packets, {})) {
        for (Node* node : all) {
          if (node->shard && node->receives && node->options.address == packet.address)
            node->shard->on_peer_message(packet.addressing, packet.message, node->env);
        }
      }
      for (Node* node : all) {
        if (!node->shard) continue;
        node->shard->end_turn(node->env);
        for (; node->disk.pending_batches() > 0; busy = true)
          node->shard->on_disk(node->disk.make_durable(), node->env);
      }
      busy |= !shared.packets.empty();
    }
  }
  void run(uint64_t seconds) {
    for (uint64_t ms = 0; ms < seconds * 1000; ms += kTickMs) tick();
  }
  void stop_all() {
    for (Node* node : all) node->shard.reset();
  }

  ClientReply submit(Node& node, ClientRequest request) {
    node.response.reset();
    node.shard->submit(std::move(request), node.env);
    while (!node.response) tick();
    return *node.response;
  }
  ClientReply access(Node& node, Operation operation, const std::string& key, uint8_t quorum) {
    ClientRequest request;
    request.operation = operation;
    request.bucket = "t";
    request.key = key;
    (operation == Operation::kPut ? request.w : request.r) = quorum;
    return submit(node, std::move(request));
  }
  bool put(Node& node, const std::string& key, uint8_t w) {
    return access(node, Operation::kPut, key, w).kind != ClientReply::Kind::kError;
  }
  // Checks that all keys are readable and that new timestamps are at most `lead_ms` ahead.
  void check_intact(Node& node, uint64_t lead_ms = 1000) {
    size_t found = 0;
    for (size_t key = 0; key < kKeys; ++key) {
      const ClientReply reply = access(node, Operation::kGet, absl::StrCat(key), 2);
      found += reply.kind == ClientReply::Kind::kValue;
    }
    CHECK(found == kKeys);
    const ClientReply written = access(node, Operation::kPut, "probe", 2);
    CHECK(written.kind != ClientReply::Kind::kError);
    CHECK(written.timestamp_ms <= shared.true_ms() + lead_ms);
  }
  // Restarts only c, with this clock error, and reads and writes through it.
  void serve_alone(int64_t clock_error_ms) {
    stop_all();
    c.start(clock_error_ms);
    run(11);
    for (size_t key = 0; key < kKeys; ++key) access(c, Operation::kGet, absl::StrCat(key), 1);
    CHECK(put(c, "alone", 1));
    run(2);
  }

  Shared shared;
  Node a{shared}, b{shared}, c{shared}, spare{shared};
  std::array<Node*, 4> all = {&a, &b, &c, &spare};
};

TEST_CASE("quarantine: a member that served alone with a wrong clock expires no keys (C35)") {
  for (const bool corrected : {false, true}) {
    Cluster cluster;
    cluster.serve_alone(kDayMs);
    cluster.c.receives = false;
    cluster.a.start();
    cluster.run(11);
    cluster.c.receives = true;
    if (corrected) cluster.c.error_ms = 0;
    cluster.run(3);
    CHECK(cluster.c.is_quarantined());  // one contradicting peer suffices
    cluster.b.start();
    cluster.run(5);
    cluster.check_intact(cluster.a);

    cluster.c.start(corrected ? 0 : kDayMs);
    cluster.run(5);
    CHECK(is_rejected(cluster.access(cluster.c, Operation::kPut, "new", 1), ErrorCode::kNotReady));
    CHECK(cluster.c.logged.find("--fresh-start") != std::string::npos);
    CHECK(cluster.a.shard->stats(0).suspected_members == std::vector{cluster.c.shard->node()});
    cluster.check_intact(cluster.b);

    cluster.c.disk.wipe();
    cluster.c.options.initial_members.clear();
    cluster.c.options.seed_nodes = {"h0:1"};
    cluster.c.start();
    cluster.run(40);
    cluster.check_intact(cluster.c);
  }
}

TEST_CASE("quarantine: a member sends no data while it cannot receive a confirmation") {
  Cluster cluster;
  cluster.serve_alone(kDayMs);
  cluster.a.start();
  cluster.b.start();
  cluster.run(5);
  cluster.c.receives = false;
  cluster.run(15);
  CHECK_FALSE(cluster.c.is_quarantined());
  CHECK(cluster.put(cluster.c, "isolated", 1));
  for (size_t key = 0; key < kKeys; ++key)
    cluster.access(cluster.c, Operation::kGet, absl::StrCat(key), 3);
  cluster.check_intact(cluster.a);
}

TEST_CASE("quarantine: ends when the cluster time catches up") {
  Cluster cluster;
  cluster.serve_alone(18'000);
  cluster.c.error_ms = 0;
  cluster.a.start();
  cluster.b.start();
  cluster.run(5);
  CHECK(cluster.c.is_quarantined());
  cluster.run(60);
  CHECK(cluster.put(cluster.c, "new", 3));
  cluster.check_intact(cluster.a, 11'000);
}

TEST_CASE("quarantine: a member whose clock is correct or behind serves alone and reconnects") {
  for (const int64_t error_ms : {int64_t{0}, -kDayMs}) {
    Cluster cluster;
    cluster.serve_alone(error_ms);
    cluster.a.start();
    cluster.b.start();
    cluster.run(5);
    CHECK(cluster.c.logged.find("quarantined") == std::string::npos);
    CHECK(cluster.put(cluster.c, "new", 3));
    cluster.check_intact(cluster.a);
  }
}

TEST_CASE("quarantine: a cluster whose clocks were all ahead keeps working") {
  Cluster cluster(kDayMs);
  for (Node* node : cluster.all) node->error_ms = 0;
  cluster.run(3);
  cluster.c.start();
  cluster.run(3);
  CHECK(cluster.put(cluster.c, "restarted", 3));
  // The HLCs diverge while only some members are running.
  cluster.stop_all();
  for (Node* node : {&cluster.a, &cluster.b, &cluster.c}) {
    node->start();
    cluster.run(30);
  }
  for (Node* node : {&cluster.a, &cluster.b, &cluster.c}) CHECK(cluster.put(*node, "new", 3));
}

TEST_CASE("quarantine: a joining single node does not bring its stored HLC into the cluster") {
  Cluster cluster;
  Node& joiner = cluster.spare;
  joiner.start();
  Batch batch;
  vnode::put_hlc_upper_bound(0, Hlc::from_ms(cluster.shared.true_ms() + kDayMs), &batch);
  REQUIRE(joiner.disk.commit_at_start(batch).ok());
  joiner.start();
  ClusterChange join;
  join.kind = ClusterChange::Kind::kJoin;
  join.node = "h0:1";
  joiner.shard->change_cluster(join, joiner.env);
  cluster.run(30);
  cluster.check_intact(joiner);
  cluster.check_intact(cluster.a);
}

}  // namespace
}  // namespace vordb::sim::shard_quarantine_test
