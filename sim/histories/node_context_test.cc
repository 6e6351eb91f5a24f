// D19: a mutation through a node supersedes what earlier requests through that node have read or
// written, whichever replicas served them.
#include <doctest/doctest.h>

#include <algorithm>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "core/cluster/config/configuration.h"
#include "core/cluster/config/ring.h"
#include "proto/peer.pb.h"
#include "sim/histories/cluster_harness.h"

namespace node_context_test {

using namespace vordb;
using vordb::sim::ClusterHarness;
using Kind = ClientReply::Kind;

namespace {

// A write, the read that shows it, and a mutation that cancels it.
struct Cancellation {
  BucketId bucket;
  Operation write, read, cancel;
};
constexpr Cancellation kSetRemoval{kDefaultSet, Operation::kSetAdd, Operation::kSetMembers,
                                   Operation::kSetRemove};
constexpr Cancellation kCancellations[] = {
    kSetRemoval,
    {kDefaultSet, Operation::kSetAdd, Operation::kSetMembers, Operation::kDelete},
    {kDefaultCounter, Operation::kCounterIncrement, Operation::kCounterValue, Operation::kDelete},
    {kDefaultLww, Operation::kPut, Operation::kGet, Operation::kDelete}};

struct Cluster {
  explicit Cluster(size_t nodes = 3, uint64_t max_reply_bytes = NodeOptions().max_reply_bytes) {
    harness.options.ring_size = 4;
    harness.options.max_reply_bytes = max_reply_bytes;
    for (size_t i = 0; i < nodes; ++i) harness.add_node();
    harness.run_for(20'000);
    REQUIRE(harness.shard(0).configuration()->members.size() == nodes);
    harness.drop_filter = [this](const pb::PeerMessage& message) {
      const ClusterHarness::SentMessage& sent = harness.sent_messages.back();
      return drops && drops(sent.from, sent.to, message);
    };
  }

  // The TTL is 4 s.
  BucketId create_expiring_sets() {
    ClientRequest create;
    create.operation = Operation::kCreateBucket;
    create.config = {"ttl", BucketType::kOrswot, 4, 3, 1, 1};
    REQUIRE(execute(0, create).kind == Kind::kOk);
    return harness.shard(0).configuration()->bucket("ttl")->id;
  }

  // Selects a new key. `nodes` then starts with its owners, in their order.
  void use_new_key(BucketId bucket_id) {
    const auto configuration = harness.shard(0).configuration();
    bucket = configuration->bucket(bucket_id)->config.name;
    key = "k" + std::to_string(++keys_used);
    const uint16_t partition =
        cluster::partition_of(cluster::ring_hash(bucket_id, key), configuration->ring_size);
    nodes.clear();
    for (const NodeNumber owner : configuration->owners({3, partition}, 0))
      nodes.push_back(owner - 1);
    for (size_t node = 0; node < harness.nodes(); ++node) {
      if (!std::ranges::contains(nodes, node)) nodes.push_back(node);
    }
  }

  ClientRequest request(Operation operation, const std::string& element = "x") const {
    ClientRequest out;
    out.operation = operation;
    out.bucket = bucket;
    out.key = key;
    out.value = "value";
    out.amount = 1;
    if (operation == Operation::kSetAdd || operation == Operation::kSetRemove)
      out.elements = {element};
    return out;
  }

  // Consecutive requests use different shards.
  ClientReply execute(size_t node, ClientRequest sent) {
    const ClientId client = harness.submit(node, std::move(sent), shard ^= 1);
    for (harness.settle(); !harness.reply(client);) harness.run_for(kTickMs);
    return *harness.reply(client);
  }
  ClientReply execute(size_t node, Operation operation, const std::string& element = "x") {
    return execute(node, request(operation, element));
  }
  // Repeated writes have timestamps that an idle node's next timestamp does not exceed.
  ClientReply write(size_t node, ClientRequest sent) {
    ClientReply reply;
    for (int i = 0; i < 5; ++i) {
      if (!sent.request_token.empty()) sent.request_token += key;
      reply = execute(node, sent);
      REQUIRE(reply.kind == Kind::kOk);
    }
    return reply;
  }

  void withhold_writes_from(size_t node) {
    drops = [node](size_t, size_t to, const pb::PeerMessage& message) {
      return to == node && (message.has_delta() || message.has_gossip());
    };
  }
  // The node's replicas stay stale, because they receive no announcement.
  void restart_stale(size_t node) {
    drops = [node](size_t, size_t to, const pb::PeerMessage& message) {
      return to == node &&
             (message.has_delta() || message.has_gossip() || message.has_announcement());
    };
    REQUIRE(harness.restart(node).ok());
    harness.run_for(1000);
  }
  void isolate(size_t node) {
    drops = [node](size_t from, size_t to, const pb::PeerMessage&) {
      return from == node || to == node;
    };
  }
  void heal() {
    drops = nullptr;
    harness.run_for(2000);
  }
  void check_absent_after_healing(Operation read) {
    heal();
    for (const size_t node : nodes) CHECK(execute(node, read).kind == Kind::kNotFound);
  }

  ClusterHarness harness;
  std::function<bool(size_t from, size_t to, const pb::PeerMessage&)> drops;
  std::string bucket, key;
  std::vector<size_t> nodes;
  int keys_used = 0;
  uint16_t shard = 0;
};

bool shows_data(const ClientReply& reply) {
  return reply.kind != Kind::kNotFound && reply.kind != Kind::kError;
}

}  // namespace

TEST_CASE("D19: a removal cancels what its node has shown from other replicas") {
  enum class Path { kStale, kCaughtUp, kTwoReplicas, kAllReplicas, kContext, kIdempotentWrite };
  Cluster cluster;
  for (const Path path : {Path::kStale, Path::kCaughtUp, Path::kTwoReplicas, Path::kAllReplicas,
                          Path::kContext, Path::kIdempotentWrite}) {
    for (const Cancellation& test : kCancellations) {
      CAPTURE(path);
      CAPTURE(&test - kCancellations);
      cluster.use_new_key(test.bucket);
      const size_t node = cluster.nodes[2];
      if (path == Path::kStale || path == Path::kCaughtUp) {
        cluster.restart_stale(node);
      } else {
        cluster.withhold_writes_from(node);
      }
      ClientRequest write = cluster.request(test.write);
      if (path == Path::kIdempotentWrite) {
        write.request_token = "token";
        cluster.write(node, write);
      } else {
        const ClientReply written = cluster.write(cluster.nodes[0], write);
        ClientRequest read = cluster.request(test.read);
        read.r = path == Path::kTwoReplicas ? 2 : 0;
        read.all_replicas = path == Path::kAllReplicas;
        if (path == Path::kContext) read.context = written.context;
        // Read repair is not reliable.
        const auto drops = cluster.drops;
        cluster.drops = [&](size_t from, size_t to, const pb::PeerMessage& message) {
          return message.has_push() || drops(from, to, message);
        };
        REQUIRE(shows_data(cluster.execute(node, read)));
        cluster.drops = drops;
      }
      if (path == Path::kCaughtUp) {
        cluster.withhold_writes_from(node);
        cluster.harness.start_scrub(node);  // exchanges announcements
      }
      CHECK(cluster.execute(node, test.cancel).kind == Kind::kOk);
      CHECK(cluster.execute(node, test.read).kind == Kind::kNotFound);
      cluster.check_absent_after_healing(test.read);
    }
  }
}

TEST_CASE("D19: a removal on another replica cancels what the local replica has shown") {
  Cluster cluster;
  for (const Cancellation& test : kCancellations) {
    cluster.use_new_key(test.bucket);
    cluster.withhold_writes_from(cluster.nodes[0]);
    cluster.write(cluster.nodes[2], cluster.request(test.write));
    ClientRequest cancel = cluster.request(test.cancel);
    cancel.request_token = cluster.key;
    CHECK(cluster.execute(cluster.nodes[2], cancel).kind == Kind::kOk);
    cluster.check_absent_after_healing(test.read);
  }
}

TEST_CASE("D19: a node that is not an owner keeps the guarantee when it switches owners") {
  Cluster cluster(4);
  for (const Cancellation& test : kCancellations) {
    cluster.use_new_key(test.bucket);
    const std::vector<size_t>& nodes = cluster.nodes;
    cluster.drops = [&](size_t, size_t to, const pb::PeerMessage& message) {
      return to == nodes[0] && (message.has_delta() || message.has_gossip());
    };
    ClientRequest read = cluster.request(test.read);
    read.context = cluster.write(nodes[1], cluster.request(test.write)).context;
    REQUIRE(shows_data(cluster.execute(nodes[3], read)));
    CHECK(cluster.execute(nodes[3], test.cancel).kind == Kind::kOk);
    cluster.check_absent_after_healing(test.read);
  }
}

TEST_CASE("D19: a restarted replica reads before it removes") {
  Cluster cluster;
  cluster.use_new_key(kSetRemoval.bucket);
  cluster.withhold_writes_from(cluster.nodes[2]);
  cluster.write(cluster.nodes[0], cluster.request(kSetRemoval.write));
  cluster.restart_stale(cluster.nodes[2]);
  CHECK(cluster.execute(cluster.nodes[2], kSetRemoval.cancel).kind == Kind::kOk);
  cluster.check_absent_after_healing(kSetRemoval.read);
}

TEST_CASE("D19: an isolated node rejects only the removals that would have no effect") {
  Cluster cluster;
  for (const Cancellation& test : kCancellations) {
    cluster.use_new_key(test.bucket);
    const size_t node = cluster.nodes[2];
    cluster.restart_stale(node);
    ClientRequest read = cluster.request(test.read);
    read.context = cluster.write(cluster.nodes[0], cluster.request(test.write)).context;
    REQUIRE(shows_data(cluster.execute(node, read)));
    cluster.isolate(node);
    const ClientReply reply = cluster.execute(node, test.cancel);
    if (test.bucket == kDefaultLww) {
      CHECK(reply.kind == Kind::kOk);
      cluster.check_absent_after_healing(test.read);
      continue;
    }
    REQUIRE(reply.kind == Kind::kError);
    CHECK(reply.error.code == ErrorCode::kUnavailable);
    CHECK(reply.error.outcome == Outcome::kRejected);
    CHECK(cluster.execute(node, test.write, "y").kind == Kind::kOk);
    for (int i = 0; i < 8; ++i) {
      cluster.use_new_key(test.bucket);
      CHECK(cluster.execute(node, test.write).kind == Kind::kOk);
      CHECK(cluster.execute(node, test.cancel).kind == Kind::kOk);
      CHECK(cluster.execute(node, test.read).kind == Kind::kNotFound);
    }
    cluster.heal();
  }
}

TEST_CASE("D19: a set that is too large to read is deleted by an owner that has it") {
  Cluster cluster(3, 4096);
  cluster.use_new_key(kDefaultSet);
  cluster.withhold_writes_from(cluster.nodes[2]);
  ClientRequest read = cluster.request(Operation::kSetMembers);
  for (int i = 0; i < 40; ++i) {
    const std::string element = std::string(400, 'e') + std::to_string(i);
    read.context = cluster.execute(cluster.nodes[0], Operation::kSetAdd, element).context;
  }
  REQUIRE(cluster.execute(cluster.nodes[0], read).error.code == ErrorCode::kTooLarge);
  read.limit = 1;
  REQUIRE(shows_data(cluster.execute(cluster.nodes[2], read)));
  CHECK(cluster.execute(cluster.nodes[2], Operation::kDelete).kind == Kind::kOk);
  cluster.check_absent_after_healing(Operation::kSetMembers);
}

TEST_CASE("D19: the replica that has shown a large set deletes it despite a gap in its clock") {
  Cluster cluster(4, 4096);
  cluster.use_new_key(kDefaultSet);
  const std::vector<size_t>& nodes = cluster.nodes;
  cluster.isolate(nodes[2]);
  cluster.execute(nodes[2], Operation::kSetAdd, "unseen");
  cluster.drops = [&](size_t, size_t to, const pb::PeerMessage& m) {
    return m.has_gossip() || (m.has_delta() && to != nodes[0]);
  };
  for (int i = 0; i < 200; ++i)
    cluster.execute(nodes[2], Operation::kSetAdd, std::string(2000, 'e') + std::to_string(i));
  cluster.drops = [&](size_t from, size_t to, const pb::PeerMessage& m) {
    return from == nodes[2] || to == nodes[2] || m.has_gossip() || m.has_push();
  };
  ClientRequest read = cluster.request(Operation::kSetMembers);
  REQUIRE(cluster.execute(nodes[0], read).error.code == ErrorCode::kTooLarge);
  read.limit = 1;
  read.r = 2;  // the second responder lacks the set, and must not count as a source
  REQUIRE(shows_data(cluster.execute(nodes[3], read)));
  CHECK(cluster.execute(nodes[3], Operation::kDelete).kind == Kind::kOk);
  cluster.heal();
  CHECK(cluster.execute(nodes[3], Operation::kSetMembers).items ==
        std::vector<std::string>{"unseen"});
}

TEST_CASE("D12, D19: a replica that has missed a renewal does not clear the key") {
  Cluster cluster;
  const BucketId bucket = cluster.create_expiring_sets();
  for (const bool writes : {false, true}) {
    CAPTURE(writes);
    cluster.use_new_key(bucket);
    const size_t behind = cluster.nodes[0];  // the first owner purges without a delay
    cluster.execute(behind, Operation::kSetAdd, "a");
    cluster.harness.run_for(3500);
    cluster.withhold_writes_from(behind);
    cluster.execute(cluster.nodes[1], Operation::kSetAdd, "b");
    cluster.harness.run_for(1200);
    std::vector<std::string> expected = {"a", "b"};
    if (writes) {
      CHECK(cluster.execute(behind, Operation::kSetAdd, "c").kind == Kind::kOk);
      expected.emplace_back("c");
    }
    cluster.heal();
    for (const size_t node : cluster.nodes)
      CHECK(cluster.execute(node, Operation::kSetMembers).items == expected);
  }
}

TEST_CASE("D19: a restarted replica that has missed a set does not revive it after its expiry") {
  Cluster cluster;
  cluster.use_new_key(cluster.create_expiring_sets());
  cluster.restart_stale(cluster.nodes[2]);
  // Without its announcements, the other owners do not purge the set.
  cluster.drops = [drops = cluster.drops, stale = cluster.nodes[2]](
                      size_t from, size_t to, const pb::PeerMessage& message) {
    return drops(from, to, message) ||
           (from == stale && (message.has_announcement() || message.has_digest()));
  };
  cluster.execute(cluster.nodes[0], Operation::kSetAdd, "expired");
  cluster.harness.run_for(4500);
  CHECK(cluster.execute(cluster.nodes[2], Operation::kSetAdd).kind == Kind::kOk);
  cluster.heal();
  for (const size_t node : cluster.nodes)
    CHECK(cluster.execute(node, Operation::kSetMembers).items == std::vector<std::string>{"x"});
}

TEST_CASE("D19: an isolated node rejects only the additions that would undo a shown renewal") {
  Cluster cluster;
  const BucketId bucket = cluster.create_expiring_sets();
  for (const bool has_old_ttl : {false, true}) {
    CAPTURE(has_old_ttl);
    cluster.use_new_key(bucket);
    const size_t node = cluster.nodes[2];
    if (has_old_ttl) cluster.execute(node, Operation::kSetAdd, "old");
    cluster.harness.run_for(2000);
    cluster.restart_stale(node);
    ClientRequest read = cluster.request(Operation::kSetMembers);
    read.context = cluster.execute(cluster.nodes[0], Operation::kSetAdd).context;
    REQUIRE(shows_data(cluster.execute(node, read)));
    cluster.isolate(node);
    cluster.harness.run_for(10'000);
    const ClientReply reply = cluster.execute(node, Operation::kSetAdd, "y");
    REQUIRE(reply.kind == (has_old_ttl ? Kind::kError : Kind::kOk));
    if (has_old_ttl) CHECK(reply.error.outcome == Outcome::kRejected);
    cluster.heal();
  }
}

}  // namespace node_context_test
