// The failures that the rules in docs/internals/homes.md prevent, on three nodes with W=1 and R=1,
// or with W=2 and R=2 for H11.
#include <doctest/doctest.h>

#include <algorithm>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "core/cluster/config/configuration.h"
#include "core/cluster/config/ring.h"
#include "core/types/redis/commands/program.h"
#include "core/types/redis/testing/redis_test_support.h"
#include "proto/peer.pb.h"
#include "sim/histories/cluster_harness.h"

namespace vordb::sim::home_test {

namespace {

constexpr const char* kNull = "$-1\r\n";

ClientRequest redis_request(const std::string& command) {
  ClientRequest request;
  request.value = encode_inline_commands(command);
  request.operation = redis::Program(request.value).runs_as_mutation() ? Operation::kRedisWrite
                                                                       : Operation::kRedisRead;
  request.bucket = "redis-0";
  request.key = redis::stored_key("k");
  return request;
}

ClientRequest publication() {
  ClientRequest request;
  request.operation = Operation::kRedisBroadcast;
  request.value = "message";
  return request;
}

// All commands use the key `k`. Its first home is `a`, and the other owners are `b` and `c`.
struct Cluster {
  explicit Cluster(bool is_fenced = false) {
    // A write and a clock's lead must be able to outlast a failover.
    if (is_fenced)
      harness.options.write_quorum_timeout_ms = harness.options.max_clock_drift_ms = 60'000;
    for (int i = 0; i < 3; ++i) harness.add_node();
    harness.run_for(15'000);
    ClientRequest open;
    open.operation = is_fenced ? Operation::kCreateBucket : Operation::kRedisOpen;
    open.bucket = "redis-0";
    if (is_fenced) open.config = {"redis-0", BucketType::kRedis, 0, 3, 2, 2};
    harness.submit(0, open);
    harness.run_for(3'000);
    const auto owners = harness.shard(0).configuration()->owners(placement, 0);
    a = owners[0] - 1, b = owners[1] - 1, c = owners[2] - 1;
    REQUIRE(home(a) == a);
  }

  size_t home(size_t seen_by) {
    return harness.shard(seen_by).configuration()->home(placement, 0).node - 1;
  }
  // Returns the reply, or the message of the error.
  std::string await(ClientId client) {
    for (harness.settle(); !harness.reply(client);) harness.run_for(kTickMs);
    return harness.reply(client)->value + harness.reply(client)->error.message;
  }
  std::string run(size_t node, const std::string& command) {
    return await(harness.submit(node, redis_request(command)));
  }
  void fill_list(int thousands = 11) {
    std::string push = "RPUSH k";
    for (int i = 0; i < 1000; ++i) push += " old";
    for (int i = 0; i < thousands; ++i) run(a, push);
    harness.run_for(3'000);
  }
  // Starts a handover, and returns a function that tells whether the node may exit.
  auto stop(size_t node) {
    harness.change_cluster(node, {ClusterChange::Kind::kStop, node, ""});
    return [this, node] { return harness.change_replies.contains(node); };
  }
  ptrdiff_t losses(size_t node) const {
    return std::ranges::count(harness.broadcasts(node), true, &Broadcast::follows_loss);
  }
  void withhold_configurations(size_t node) {
    harness.link_filter = [node](size_t, size_t to, const pb::PeerMessage& m) {
      return to == node && m.has_cluster_message() && !m.cluster_message().has_heartbeat() &&
             !m.cluster_message().has_handshake();
    };
  }
  // Returns the latest message that `from` has sent to `to` and that satisfies `predicate`.
  template <typename Predicate>
  pb::PeerMessage last_message(size_t from, size_t to, Predicate predicate) {
    pb::PeerMessage message;
    for (auto sent = harness.sent_messages.rbegin(); sent != harness.sent_messages.rend(); ++sent) {
      if (sent->from == from && sent->to == to && message.ParseFromString(sent->bytes) &&
          predicate(message))
        return message;
    }
    FAIL("no such message was sent");
    return message;
  }
  // Stops a node as its process would, and requires that this counts as planned.
  void stop_and_exit(size_t node) {
    for (const auto may_exit = stop(node); !may_exit();) harness.run_for(kTickMs);
    CHECK_FALSE(harness.change_replies.at(node));
    harness.stop(node);
  }

  ClusterHarness harness;
  PlacementId placement{3, redis::partition_of(redis::stored_key("k"), 8)};
  size_t a = 0, b = 0, c = 0;
};

struct FencedCluster : Cluster {
  FencedCluster() : Cluster(/*is_fenced=*/true) {}

  // Lets `a` execute a write that reaches no other owner, and isolates it until it is replaced.
  ClientId depose_after(const std::string& command) {
    harness.link_filter = [this](size_t from, size_t, const pb::PeerMessage& m) {
      return from == a && !m.has_home_probe() && !m.has_compare_request();
    };
    harness.sent_messages.clear();
    const ClientId client = harness.submit(a, redis_request(command));
    harness.settle();
    last_message(a, b, [](const pb::PeerMessage& m) { return m.has_delta(); });
    harness.link_filter = [this](size_t from, size_t to, const pb::PeerMessage&) {
      return from == a || to == a;
    };
    harness.run_for(10'000);
    REQUIRE(home(b) != a);
    return client;
  }
};

}  // namespace

TEST_CASE_FIXTURE(Cluster, "H2: a restarted home does not execute while it lacks a single write") {
  harness.stop(a);
  harness.run_for(6'000);
  CHECK(run(b, "SET k 1") == "+OK\r\n");
  harness.drop_filter = [](const pb::PeerMessage& m) {
    return m.has_delta() || m.has_gossip() || m.has_push();
  };
  REQUIRE(harness.restart(a).ok());
  harness.run_for(2'000);
  CHECK(run(a, "SET k 2 NX") == kNull);
  harness.drop_filter = nullptr;
  harness.run_for(2'000);
  const uint64_t fallbacks = harness.fallbacks();
  CHECK(run(c, "GET k") == "$1\r\n1\r\n");
  CHECK(harness.fallbacks() == fallbacks);
}

TEST_CASE_FIXTURE(Cluster, "R12: a large deletion takes one step, and hides no later fallback") {
  fill_list(2);
  harness.drop_data_from(a);
  harness.sent_messages.clear();
  CHECK(run(a, "DEL k") == ":1\r\n");
  CHECK(run(a, "EXISTS k") == ":0\r\n");
  CHECK(last_message(a, b, std::mem_fn(&pb::PeerMessage::has_delta)).ByteSizeLong() < 500);
  harness.stop(a);
  harness.run_for(6'000);
  CHECK(run(b, "RPUSH k new") == ":2001\r\n");
  CHECK(run(b, "RPUSH k newer") == ":2002\r\n");
  CHECK(run(b, "LRANGE k -3 -2") == "*2\r\n$3\r\nold\r\n$3\r\nnew\r\n");
  harness.drop_filter = nullptr;
  harness.link_filter = nullptr;
  REQUIRE(harness.restart(a).ok());
  harness.run_for(10'000);
  CHECK(run(c, "LRANGE k 0 2") == "*2\r\n$3\r\nnew\r\n$5\r\nnewer\r\n");
}

TEST_CASE_FIXTURE(Cluster, "H2: late writes to other buckets do not end a home's readiness") {
  harness.drop_data_from(b);
  for (int i = 0; i < 200; ++i) {
    ClientRequest put;
    put.operation = Operation::kPut;
    put.key = std::to_string(i);
    harness.submit(b, put);
    harness.run_for(kTickMs);
    CHECK(run(c, "INCR k") == ":" + std::to_string(i + 1) + "\r\n");
  }
  CHECK(harness.fallbacks() == 0);
}

TEST_CASE_FIXTURE(Cluster, "H2: a home that omits a silent peer serves, and counts each command") {
  // The peer sends heartbeats, as one with a stalled disk does, but does not respond to probes.
  harness.drop_filter = [&](const pb::PeerMessage& m) {
    return m.has_home_status() && m.from_node() == harness.number(c);
  };
  REQUIRE(harness.restart(a).ok());
  harness.run_for(2'000);
  CHECK(run(a, "INCR k") == ":1\r\n");
  CHECK(harness.fallbacks() == 1);
  harness.stop(c);
  harness.run_for(6'000);
  CHECK(run(a, "INCR k") == ":2\r\n");
  CHECK(harness.fallbacks() == 2);
}

TEST_CASE_FIXTURE(Cluster, "H2: a home fetches the writes from the other side of a partition") {
  const auto isolate = [&](bool drops_all) {
    harness.link_filter = [=, this](size_t from, size_t to, const pb::PeerMessage& m) {
      return (from == a || to == a) && (drops_all || m.has_delta() || m.has_gossip());
    };
  };
  isolate(true);
  harness.run_for(6'000);
  CHECK(run(b, "SET k 1") == "+OK\r\n");
  CHECK(harness.fallbacks() == 1);
  isolate(false);
  harness.run_for(2'000);
  CHECK(run(a, "GET k") == "$1\r\n1\r\n");
}

TEST_CASE("H2: the rate limit for catch-up does not delay the first read of a database") {
  ClusterHarness harness;
  harness.options.ring_size = 1;
  harness.options.handoff_bytes_per_s = 100;
  for (int i = 0; i < 3; ++i) harness.add_node();
  harness.run_for(15'000);
  const size_t home = harness.shard(0).configuration()->home({3, 0}, 0).node - 1;
  const size_t other = (home + 1) % 3;
  bool has_requested = false;  // the home receives writes only by catch-up
  harness.link_filter = [&](size_t from, size_t to, const pb::PeerMessage& m) {
    has_requested |= from == home && m.announcement().catch_up();
    return to == home &&
           (m.has_delta() || (m.has_gossip() && !std::exchange(has_requested, false)));
  };
  // The catch-up of the first write exhausts the rate limit.
  for (const char* key : {"first", "second"}) {
    ClientRequest put;
    put.operation = Operation::kPut;
    put.key = key;
    put.value = std::string(10'000, 'v');
    harness.submit(other, put);
    harness.run_for(5'000);
  }
  const ClientId client = harness.submit(other, redis_request("GET k"));
  harness.run_for(10'000);
  REQUIRE(harness.reply(client));
  CHECK(harness.reply(client)->value == kNull);
  CHECK(harness.fallbacks() == 0);
}

TEST_CASE_FIXTURE(Cluster, "H2: a new home waits until the old one knows of the change") {
  stop_and_exit(a);
  const size_t old_home = home(b);
  withhold_configurations(old_home);
  REQUIRE(harness.restart(a).ok());
  for (int i = 0; i < 200 && (home(a) != a ||
                              harness.shard(a).configuration()->is_stopping(harness.number(a)));
       ++i)
    harness.run_for(kTickMs);
  REQUIRE(home(a) == a);
  REQUIRE(home(old_home) == old_home);
  harness.run_for(kTickMs);
  harness.drop_data_from(old_home);
  CHECK(run(old_home, "SET k 1 NX") == "+OK\r\n");
  const ClientId second = harness.submit(a, redis_request("SET k 2 NX"));
  harness.run_for(kTickMs);
  harness.link_filter = nullptr;
  harness.drop_filter = nullptr;
  CHECK(await(second) == kNull);
}

TEST_CASE_FIXTURE(Cluster, "H2: the response to a probe includes a mutation that is not durable") {
  const pb::PeerMessage probe = last_message(a, b, [&](const pb::PeerMessage& m) {
    return m.has_home_probe() && m.partition() == placement.partition;
  });
  const auto reported_clock = [&] {
    harness.inject(b, probe);
    harness.settle();
    const pb::PeerMessage response =
        last_message(b, a, [](const pb::PeerMessage& m) { return m.has_home_status(); });
    std::string clock;
    for (const pb::ReplicaClock& replica : response.home_status().clock())
      clock += replica.SerializeAsString();
    return clock;
  };
  ClientRequest put;
  put.operation = Operation::kPut;
  do {
    put.key += "x";
  } while (cluster::partition_of(cluster::ring_hash(kDefaultLww, put.key), 8) !=
           placement.partition);
  const std::string before = reported_clock();
  harness.submit(b, put, placement.partition % ClusterHarness::kShards);
  CHECK(reported_clock() != before);
}

TEST_CASE_FIXTURE(Cluster, "H2: a home that is named again waits for a new barrier") {
  CHECK(run(a, "SET k 1") == "+OK\r\n");
  // As if `a` had missed a configuration with another home.
  Configuration next = successor(*harness.shard(a).configuration());
  Partition& partition = next.partitions[placement.partition];
  partition.partition_version = partition.sites[0].homes.at(0).epoch = next.epoch;
  pb::PeerMessage update = last_message(
      b, a, [](const pb::PeerMessage& m) { return m.cluster_message().has_heartbeat(); });
  to_pb(next, update.mutable_cluster_message()->mutable_config_update()->mutable_configuration());
  harness.drop_filter = [](const pb::PeerMessage& m) { return m.has_home_status(); };
  harness.inject(a, update);
  harness.settle();
  REQUIRE(harness.shard(a).configuration()->epoch == next.epoch);
  CHECK_FALSE(harness.execute(a, redis_request("INCR k")));
}

TEST_CASE_FIXTURE(Cluster, "H3: a slow home is awaited, and an unanswered write is not resent") {
  harness.drop_data_from(a);
  CHECK(run(a, "SET k 1") == "+OK\r\n");
  harness.drop_filter = [](const pb::PeerMessage& m) {
    return m.has_read_reply() || m.has_mutate_reply() || m.has_delta() || m.has_gossip();
  };
  const ClientId read = harness.submit(b, redis_request("EXISTS k"));
  const ClientId write = harness.submit(c, redis_request("INCR k"));
  harness.run_for(1'000);
  CHECK_FALSE(harness.reply(read));
  harness.drop_filter = nullptr;
  CHECK(await(read) == ":1\r\n");
  await(write);
  CHECK(harness.reply(write)->error.outcome == Outcome::kUnknown);
  CHECK(run(b, "GET k") == "$1\r\n2\r\n");
  CHECK(harness.fallbacks() == 0);
}

TEST_CASE_FIXTURE(Cluster, "H3: only READONLY reads use the nearest replica") {
  harness.drop_data_from(a);
  CHECK(run(a, "SET k 1") == "+OK\r\n");
  ClientRequest stale = redis_request("GET k");
  stale.allows_stale = true;
  CHECK(await(harness.submit(b, stale)) == kNull);
  CHECK(run(b, "GET k") == "$1\r\n1\r\n");
}

TEST_CASE_FIXTURE(Cluster, "H4: a node that was paused reconnects before it falls back") {
  size_t paused = c;
  std::vector<size_t> lost_links = {a, b};
  SUBCASE("its peers are silent") { lost_links = {}; }
  SUBCASE("its connections are closed") {}
  SUBCASE("it reaches another owner first") { lost_links = {a}; }
  SUBCASE("it is the home") { paused = a, lost_links = {b, c}; }
  harness.paused_node = paused;
  harness.run_for(2'000);
  CHECK(run(b, "SET k 1 NX") == "+OK\r\n");
  harness.paused_node.reset();
  const auto set_links = [&](bool is_open) {
    harness.link_filter = [=](size_t from, size_t to, const pb::PeerMessage&) {
      const bool is_lost =
          lost_links.empty() || std::ranges::contains(lost_links, from + to - paused);
      return !is_open && is_lost && (from == paused || to == paused);
    };
    for (const size_t peer : lost_links) harness.report_link(paused, peer, is_open);
  };
  set_links(false);
  harness.run_for(kTickMs);
  const ClientId second = harness.submit(paused, redis_request("SET k 2 NX"));
  harness.run_for(200);
  CHECK(harness.shard(paused).stats(0).suspected_members.empty());
  CHECK_FALSE(harness.reply(second));
  set_links(true);
  await(second);
  CHECK(harness.reply(second)->value != "+OK\r\n");
  CHECK(run(paused, "GET k") == "$1\r\n1\r\n");
}

TEST_CASE_FIXTURE(Cluster, "H4: an owner that was paused leaves fallbacks to one that was not") {
  harness.paused_node = b;
  harness.run_for(2'000);
  CHECK(run(a, "SET k 1 NX") == "+OK\r\n");
  harness.stop(a);
  harness.run_for(2'000);
  harness.paused_node.reset();
  harness.drop_filter = [](const pb::PeerMessage& m) {
    return m.has_announcement() || m.has_gossip();
  };
  harness.run_for(200);
  CHECK(run(c, "SET k 2 NX") == kNull);
}

TEST_CASE_FIXTURE(Cluster, "H5: a stopping home stays until its successor has its writes") {
  harness.drop_data_from(a);
  CHECK(run(a, "SET k 1") == "+OK\r\n");
  const auto may_exit = stop(a);
  harness.run_for(500);
  CHECK(home(b) != a);
  const ClientId read = harness.submit(c, redis_request("GET k"));
  harness.run_for(500);
  CHECK_FALSE(may_exit());
  harness.drop_filter = nullptr;
  CHECK(await(read) == "$1\r\n1\r\n");
  harness.run_for(1'000);
  CHECK(may_exit());
  CHECK(harness.fallbacks() == 0);
}

TEST_CASE_FIXTURE(Cluster, "H5: a stopping home stays while the catch-up progresses") {
  bool is_stalled = false;
  SUBCASE("it progresses") {}
  SUBCASE("it stalls") { is_stalled = true; }
  harness.drop_data_from(a);
  harness.sent_messages.clear();
  for (int i = 0; i < 8; ++i) run(a, "INCR k");
  std::vector<pb::PeerMessage> deltas;
  for (const auto& sent : harness.sent_messages) {
    pb::PeerMessage message;
    if (sent.to == b && message.ParseFromString(sent.bytes) && message.has_delta())
      deltas.push_back(message);
  }
  REQUIRE(deltas.size() == 8);
  const auto may_exit = stop(a);
  for (const pb::PeerMessage& delta : deltas) {
    harness.run_for(2'000);
    if (is_stalled) continue;
    REQUIRE_FALSE(may_exit());
    for (const size_t node : {b, c}) harness.inject(node, delta);
  }
  harness.run_for(2'000);
  REQUIRE(may_exit());
  CHECK(harness.change_replies.at(a).has_value() == is_stalled);
  REQUIRE(harness.restart(a).ok());
  CHECK(harness.shard(a).stats(0).started_after_failure == is_stalled);
}

TEST_CASE_FIXTURE(Cluster, "H5: a stopping node stays until all members use the new homes") {
  SUBCASE("a member lacks the configuration") { withhold_configurations(c); }
  SUBCASE("a member has not confirmed it") {
    harness.link_filter = [&](size_t from, size_t to, const pb::PeerMessage& m) {
      return from == c && to == a && m.cluster_message().has_heartbeat();
    };
  }
  const auto may_exit = stop(a);
  harness.run_for(1'000);
  CHECK_FALSE(may_exit());
  harness.link_filter = nullptr;
  harness.run_for(1'500);
  CHECK(may_exit());
}

TEST_CASE_FIXTURE(Cluster, "H5: a former home stays for its writes although it has no role") {
  stop_and_exit(a);
  const size_t second = home(b), third = b + c - second;
  REQUIRE(harness.restart(a).ok());
  // The claim of `a` is held back until after a write that no other owner receives.
  harness.link_filter = [&](size_t from, size_t, const pb::PeerMessage& m) {
    return from == a && m.cluster_message().has_accept() &&
           !harness.shard(a).configuration()->is_stopping(harness.number(a));
  };
  harness.run_for(2'000);
  REQUIRE(home(second) == second);
  harness.drop_data_from(second);
  CHECK(run(second, "SET k 1") == "+OK\r\n");
  harness.link_filter = nullptr;
  for (int i = 0; i < 200 && home(second) != a; ++i) harness.run_for(kTickMs);
  REQUIRE(home(second) == a);
  const auto may_exit = stop(second);
  harness.run_for(500);
  CHECK_FALSE(may_exit());
  harness.drop_filter = nullptr;
  harness.run_for(1'000);
  CHECK(may_exit());
  CHECK(run(third, "GET k") == "$1\r\n1\r\n");
  CHECK(harness.fallbacks() == 0);
}

TEST_CASE_FIXTURE(Cluster, "H5: a rolling restart returns each home, without a fallback") {
  int count = 0;
  for (const size_t node : {a, b, c}) {
    stop_and_exit(node);
    CHECK(run((node + 1) % 3, "INCR k") == ":" + std::to_string(++count) + "\r\n");
    REQUIRE(harness.restart(node).ok());
    harness.run_for(2'000);
    CHECK(run(node, "INCR k") == ":" + std::to_string(++count) + "\r\n");
    CHECK(home(node) == a);
  }
  CHECK(harness.fallbacks() == 0);
}

TEST_CASE_FIXTURE(Cluster, "H5: a home does not return while its catch-up keeps timing out") {
  stop_and_exit(a);
  for (int i = 0; i < 40; ++i) run(b, "INCR k");
  harness.link_filter = [this](size_t, size_t to, const pb::PeerMessage& m) {
    return to == a && (m.has_gossip() || m.has_snapshot_part());
  };
  REQUIRE(harness.restart(a).ok());
  for (int i = 0; i < 200; ++i) {
    harness.run_for(100);
    REQUIRE(home(b) != a);
    REQUIRE(harness.shard(a, 0).stats(0).catching_up_vnodes +
                harness.shard(a, 1).stats(0).catching_up_vnodes >
            0);
  }
  harness.link_filter = nullptr;
  harness.run_for(10'000);
  CHECK(home(b) == a);
  CHECK(harness.fallbacks() == 0);
}

TEST_CASE_FIXTURE(Cluster,
                  "H7: a script does not wait for a seal that only other owners have made") {
  ClientRequest create;
  create.operation = Operation::kCreateBucket;
  create.config = {"redis-1", BucketType::kRedis, 0, 3, 2, 2};
  REQUIRE(await(harness.submit(a, create)) == "");
  ClientRequest script = redis_request("EVAL return(redis.call('incr',KEYS[1])) 1 k");
  script.bucket = "redis-1";
  harness.link_filter = [&](size_t from, size_t to, const pb::PeerMessage& m) {
    return from == c && to == a && (m.has_announcement() || m.has_digest());
  };
  REQUIRE(harness.restart(b).ok());
  harness.run_for(3'000);
  CHECK(await(harness.submit(a, script)) == ":1\r\n");
}

TEST_CASE_FIXTURE(Cluster, "H7: a home lists keys only with the mutations of R owners") {
  // The home stays in place, while b falls back and replicates only to c.
  harness.drop_filter = [](const pb::PeerMessage& m) { return m.cluster_message().has_accept(); };
  harness.link_filter = [this](size_t from, size_t to, const pb::PeerMessage& m) {
    return (from == a && to == b) || (to == a && (from == b || m.has_gossip() || m.has_push()));
  };
  harness.run_for(10'000);
  REQUIRE(run(b, "SET k 1") == "+OK\r\n");
  ClientRequest list;
  list.operation = Operation::kRedisScan;
  list.bucket = "redis-0";
  list.r = 2;
  const ClientId client = harness.submit(a, list);
  harness.run_for(200);
  harness.link_filter = nullptr;
  CHECK(await(client) == "");
  CHECK(harness.reply(client)->items.size() == 1);
}

TEST_CASE_FIXTURE(FencedCluster, "H7: no reply shows a write that only the home has") {
  harness.drop_data_from(a);
  harness.submit(a, redis_request("SET k 1"));
  harness.settle();
  const ClientId client = harness.submit(b, redis_request("SET k 2 NX"));
  harness.run_for(1'000);
  CHECK_FALSE(harness.reply(client));
  harness.drop_filter = nullptr;
  CHECK(await(client) == kNull);
}

TEST_CASE_FIXTURE(FencedCluster, "H11: only a failover lets another owner execute commands") {
  harness.stop(a);
  harness.drop_filter = [](const pb::PeerMessage& m) { return m.cluster_message().has_accept(); };
  harness.run_for(10'000);
  REQUIRE(home(b) == a);
  CHECK(run(b, "INCR k") != ":1\r\n");
  harness.drop_filter = nullptr;
  harness.run_for(10'000);
  CHECK(run(b, "INCR k") == ":1\r\n");
  CHECK(harness.fallbacks() == 0);
}

TEST_CASE_FIXTURE(FencedCluster, "H11: a deposed home withholds its pending reply") {
  const ClientId first = depose_after("SET k 1 NX");
  CHECK(run(b, "SET k 2 NX") == "+OK\r\n");
  REQUIRE_FALSE(harness.reply(first));
  harness.link_filter = nullptr;
  CHECK(await(first) != "+OK\r\n");
  CHECK(harness.reply(first)->error.outcome == Outcome::kUnknown);
}

TEST_CASE_FIXTURE(FencedCluster,
                  "R12: a deletion does not scan the members that an earlier one hid") {
  fill_list();
  CHECK(run(a, "DEL k") == ":1\r\n");
  CHECK(run(a, "RPUSH k new") == ":1\r\n");
  harness.sent_messages.clear();
  CHECK(run(a, "LLEN k; DEL k") == ":1\r\n:1\r\n");
  for (const auto& sent : harness.sent_messages) CHECK(sent.bytes.size() < 2'000);
  CHECK(run(b, "EXISTS k") == ":0\r\n");
}

TEST_CASE_FIXTURE(FencedCluster, "R12: a deposed home's large deletion hides no later push") {
  fill_list();
  depose_after("DEL k");
  for (int i = 0; i < 10; ++i) run(b, "LPOP k 1000");
  run(b, "LPOP k 999");
  CHECK(run(b, "RPUSH k new") == ":2\r\n");
  harness.link_filter = nullptr;
  harness.run_for(15'000);
  CHECK(run(a, "LRANGE k 0 -1") == "*1\r\n$3\r\nnew\r\n");
}

TEST_CASE_FIXTURE(FencedCluster, "H11: a deposed home's write loses although its clock is ahead") {
  harness.set_clock_error(a, 20'000);
  depose_after("SET k 1");
  CHECK(run(b, "SET k 2") == "+OK\r\n");
  harness.link_filter = nullptr;
  harness.run_for(15'000);
  CHECK(run(a, "GET k") == "$1\r\n2\r\n");
}

TEST_CASE_FIXTURE(FencedCluster, "H11: a broken link moves the home once") {
  const auto current = [&] { return harness.shard(c).configuration()->home(placement, 0); };
  harness.link_filter = [&](size_t from, size_t to, const pb::PeerMessage&) {
    return from != c && to != c;
  };
  harness.run_for(15'000);
  REQUIRE(home(c) == c);
  const Home moved = current();
  CHECK(run(a, "INCR k") == ":1\r\n");
  harness.run_for(30'000);
  CHECK(run(b, "INCR k") == ":2\r\n");
  CHECK(current().epoch == moved.epoch);
}

TEST_CASE_FIXTURE(Cluster, "P1: a publisher waits for a slow member, but only for a second") {
  ClientRequest publish;
  publish.operation = Operation::kRedisBroadcast;
  publish.value.assign(5 << 20, 'x');
  REQUIRE(harness.execute(a, publication()));
  harness.link_filter = [&](size_t, size_t to, const pb::PeerMessage& m) {
    return to == b && m.has_broadcast();
  };
  // Any shard can use the node's whole window.
  for (int i = 0; i < 2; ++i) {
    const ClientId client = harness.submit(a, publish, /*shard=*/1);
    harness.run_for(100);
    CHECK(harness.reply(client));
  }
  publish.value = "third";
  const ClientId waiting = harness.submit(a, publish);
  harness.run_for(900);
  CHECK_FALSE(harness.reply(waiting));
  harness.run_for(200);
  CHECK(harness.reply(waiting));
  CHECK(harness.execute(a, publish));
  CHECK(harness.broadcasts(c).size() == 5);
  harness.link_filter = nullptr;
  harness.run_for(200);
  REQUIRE(harness.broadcasts(b).size() == 2);
  CHECK(harness.broadcasts(b)[1].follows_loss);
}

TEST_CASE_FIXTURE(Cluster, "P1: a publisher waits for a busy member as long as it responds") {
  const auto report_load = [&](bool is_busy) {
    harness.send_local(b, {{ActorKind::kCoordinator, 0, {}}, BroadcastReply{.is_busy = is_busy}});
  };
  REQUIRE(harness.execute(a, publication()));
  report_load(true);
  const ClientId waiting = harness.submit(a, publication());
  harness.run_for(3'000);
  CHECK_FALSE(harness.reply(waiting));
  report_load(false);
  CHECK(harness.reply(waiting));
  CHECK(harness.broadcasts(b).size() == 2);
}

TEST_CASE_FIXTURE(Cluster, "P1: the failure of a process counts as a loss") {
  harness.stop(a);
  SUBCASE("it stays down") { harness.run_for(15'000); }
  SUBCASE("it restarts at once") {
    REQUIRE(harness.restart(a).ok());
    harness.run_for(1'000);
  }
  CHECK(losses(b) == 1);
}

TEST_CASE_FIXTURE(Cluster, "P1: a process that a node has never seen may have published") {
  const auto cut = [&](size_t from, size_t to, const pb::PeerMessage&) {
    return (from == a && to == b) || (from == b && to == a);
  };
  SUBCASE("it starts behind a partition") {
    await(harness.submit_exit(a));
    harness.link_filter = cut;
    REQUIRE(harness.restart(a).ok());
  }
  SUBCASE("the node starts behind a partition") {
    harness.link_filter = cut;
    REQUIRE(harness.restart(b).ok());
  }
  harness.run_for(15'000);
  REQUIRE(await(harness.submit(a, publication())) == "");
  const ptrdiff_t earlier_losses = losses(b);
  REQUIRE(harness.restart(a).ok());
  harness.link_filter = nullptr;
  harness.run_for(5'000);
  CHECK(losses(b) == earlier_losses + 1);
}

TEST_CASE_FIXTURE(Cluster, "P1: a planned restart loses and reports nothing") {
  const auto is_broadcast = [](const pb::PeerMessage& m) { return m.has_broadcast(); };
  harness.drop_filter = is_broadcast;
  const ClientId exit = harness.submit_exit(a);
  harness.run_for(700);
  harness.drop_filter = nullptr;
  CHECK_FALSE(harness.reply(exit));
  await(exit);
  CHECK(harness.execute(a, publication())->kind == ClientReply::Kind::kError);
  harness.stop(a);
  harness.run_for(15'000);
  REQUIRE(harness.restart(a).ok());
  harness.run_for(2'000);
  // The first messages of a new process can be discarded.
  harness.drop_filter = is_broadcast;
  const ClientId first = harness.submit(a, publication());
  harness.run_for(300);
  harness.drop_filter = nullptr;
  await(first);
  CHECK(harness.broadcasts(b).size() == 1);
  CHECK(losses(b) == 0);
}

TEST_CASE_FIXTURE(Cluster, "P1: a node that leaves loses and reports nothing") {
  harness.change_cluster(a, {ClusterChange::Kind::kLeave, 1, ""});
  size_t published = 0;
  for (; await(harness.submit(a, publication())).empty(); ++published) harness.run_for(kTickMs);
  harness.run_for(5'000);
  CHECK(harness.broadcasts(b).size() == published);
  CHECK(losses(b) == 0);
}

TEST_CASE_FIXTURE(Cluster, "L3: a query is repeated until all members have responded") {
  ClientRequest query;
  query.operation = Operation::kRedisBroadcast;
  query.all_replicas = true;
  harness.link_filter = [&](size_t, size_t to, const pb::PeerMessage& m) {
    return to == b && m.has_broadcast();
  };
  const ClientId client = harness.submit(a, query, /*shard=*/1);
  harness.run_for(300);
  CHECK_FALSE(harness.reply(client));
  harness.link_filter = nullptr;
  await(client);
  CHECK(harness.reply(client)->items.size() == 2);
}

}  // namespace vordb::sim::home_test
