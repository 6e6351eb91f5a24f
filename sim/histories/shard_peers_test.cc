// How a complete node handles invalid peer messages: it rejects and reports them, creates no vnode
// for non-members, and keeps serving.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "core/cluster/config/configuration.h"
#include "core/cluster/config/ring.h"
#include "core/storage/codec.h"
#include "proto/peer.pb.h"
#include "sim/histories/cluster_harness.h"

namespace shard_peers_test {

using namespace vordb;
using vordb::sim::ClusterHarness;
using Kind = ClientReply::Kind;

namespace {

ClientRequest make_request(Operation operation, const std::string& key, const std::string& value) {
  ClientRequest request;
  request.operation = operation;
  request.key = key;
  request.value = value;
  return request;
}

bool has_kind(const ClusterHarness& harness, const ClientReply* reply, Kind kind) {
  return harness.nodes() > 0 && reply != nullptr && reply->kind == kind;
}

uint32_t vnodes(ClusterHarness& harness, size_t node) {
  uint32_t count = 0;
  for (uint16_t shard = 0; shard < ClusterHarness::kShards; ++shard) {
    count += harness.shard(node, shard).stats(0).vnodes;
  }
  return count;
}

// A single-node cluster, in which a vnode is created by the first request for it.
struct SingleNode {
  SingleNode() {
    harness.add_node();
    harness.run_for(1000);
  }

  pb::PeerMessage from(NodeNumber node) {
    const Configuration& configuration = *harness.shard(0).configuration();
    pb::PeerMessage message;
    message.set_partition(0);
    message.set_replication_n(3);
    message.set_from_node(node);
    message.set_cluster(configuration.cluster_hash());
    message.set_epoch(configuration.epoch);
    message.set_partition_version(configuration.partitions[0].partition_version);
    return message;
  }

  // One vnode request of each kind.
  std::vector<pb::PeerMessage> requests(NodeNumber node) {
    std::vector<pb::PeerMessage> all(4, from(node));
    const auto fill = [](auto* request) {
      request->mutable_origin()->set_op(9);
      request->set_bucket_id(1);
    };
    fill(all[0].mutable_mutate());
    all[0].mutable_mutate()->set_key("k");
    fill(all[1].mutable_read());
    all[1].mutable_read()->set_key("k");
    fill(all[2].mutable_list());
    fill(all[3].mutable_push_request());
    all[3].mutable_push_request()->set_key("k");
    all[3].mutable_push_request()->add_subkeys("");
    return all;
  }

  ClusterHarness harness;
};

struct ThreeNodes {
  ThreeNodes() {
    for (int i = 0; i < 3; ++i) harness.add_node();
    harness.run_for(20'000);
    for (size_t node = 0; node < 3; ++node) {
      REQUIRE(harness.shard(node).configuration()->members.size() == 3);
    }
  }

  pb::PeerMessage from(size_t node) {
    const Configuration& configuration = *harness.shard(node).configuration();
    pb::PeerMessage message;
    message.set_replication_n(3);
    message.set_from_node(harness.number(node));
    message.set_cluster(configuration.cluster_hash());
    message.set_epoch(configuration.epoch);
    message.set_partition_version(configuration.partitions[0].partition_version);
    return message;
  }

  ClusterHarness harness;
};

}  // namespace

TEST_CASE("shard: requests from a non-member create no vnode") {
  SingleNode single;
  REQUIRE(vnodes(single.harness, 0) == 0);
  for (const NodeNumber outsider : {NodeNumber{0}, NodeNumber{2}, NodeNumber{77}}) {
    for (const pb::PeerMessage& message : single.requests(outsider))
      single.harness.inject(0, message);
  }
  // Neither do requests that claim to come from this node itself.
  for (const pb::PeerMessage& message : single.requests(1)) single.harness.inject(0, message);
  single.harness.run_for(1000);
  CHECK(vnodes(single.harness, 0) == 0);
  const auto rejected = single.harness.shard(0, 0).stats(0).rejected_messages;
  CHECK(rejected.at(ReceiverState::kNonMember) == 12);
  CHECK(rejected.at(ReceiverState::kFromSelf) == 4);
  CHECK(has_kind(single.harness, single.harness.execute(0, make_request(Operation::kPut, "k", "v")),
                 Kind::kOk));
  CHECK(vnodes(single.harness, 0) == 1);
}

// A node of another cluster has taken over a member's address and has the same node number.
TEST_CASE("shard: a message from another cluster has no effect and gets no response") {
  ThreeNodes three;
  ClusterHarness& harness = three.harness;
  const uint16_t partition = cluster::partition_of(cluster::ring_hash(kDefaultLww, "k"), 8);
  const auto inject_put = [&](bool outsider) {
    pb::PeerMessage put = three.from(1);
    put.set_partition(partition);
    if (outsider) put.set_cluster(put.cluster() + 1);
    put.mutable_mutate()->mutable_origin()->set_op(outsider ? 9 : 10);
    put.mutable_mutate()->mutable_origin()->set_node(harness.number(1));
    put.mutable_mutate()->set_bucket_id(kDefaultLww);
    put.mutable_mutate()->set_operation(uint32_t(Operation::kPut));
    put.mutable_mutate()->set_key("k");
    put.mutable_mutate()->set_value("theirs");
    harness.sent_messages.clear();
    harness.inject(0, put);
    harness.settle();
    return harness.execute(0, make_request(Operation::kGet, "k", ""));
  };
  CHECK(has_kind(harness, inject_put(true), Kind::kNotFound));
  CHECK(harness.sent_messages.empty());
  const uint16_t at = partition % ClusterHarness::kShards;
  CHECK(harness.shard(0, at).stats(0).rejected_messages.at(ReceiverState::kWrongCluster) == 1);
  CHECK(has_kind(harness, inject_put(false), Kind::kValue));
  CHECK_FALSE(harness.sent_messages.empty());
}

TEST_CASE("shard: a request for a placement that is not served here creates no vnode") {
  ThreeNodes three;
  ClusterHarness& harness = three.harness;
  const uint32_t before = vnodes(harness, 0);
  REQUIRE(before == 8);
  harness.sent_messages.clear();
  pb::PeerMessage mutate = three.from(1);
  mutate.set_replication_n(5);  // no bucket has this replication factor
  mutate.mutable_mutate()->mutable_origin()->set_op(9);
  mutate.mutable_mutate()->set_bucket_id(1);
  mutate.mutable_mutate()->set_key("k");
  pb::PeerMessage read = three.from(1);
  read.set_replication_n(5);
  read.mutable_read()->mutable_origin()->set_op(10);
  read.mutable_read()->set_bucket_id(1);
  read.mutable_read()->set_key("k");
  pb::PeerMessage list = three.from(1);
  list.set_replication_n(5);
  list.mutable_list()->mutable_origin()->set_op(11);
  list.mutable_list()->set_bucket_id(1);
  pb::PeerMessage push = three.from(1);
  push.set_replication_n(5);
  push.mutable_push_request()->mutable_origin()->set_op(12);
  push.mutable_push_request()->set_bucket_id(1);
  push.mutable_push_request()->set_key("k");
  push.mutable_push_request()->add_subkeys("");
  for (const pb::PeerMessage& message : {mutate, read, list, push})
    REQUIRE(harness.inject(0, message));
  CHECK(vnodes(harness, 0) == before);
  // Each request gets an error response.
  int errors = 0;
  for (const ClusterHarness::SentMessage& sent : harness.sent_messages) {
    pb::PeerMessage response;
    REQUIRE(response.ParseFromString(sent.bytes));
    if (sent.from != 0 || sent.to != 1) continue;
    errors += response.mutate_reply().op() == 9 && response.mutate_reply().failed();
    errors += response.read_reply().op() == 10 && response.read_reply().moved();
    errors += response.list_reply().op() == 11 && response.list_reply().failed();
    errors +=
        response.ack().op() == 12 && response.ack().rejected() && response.ack().source() == 1;
  }
  CHECK(errors == 4);
}

TEST_CASE("shard: a message that violates a constraint is rejected and counted by field") {
  ThreeNodes three;
  ClusterHarness& harness = three.harness;
  pb::PeerMessage digest = three.from(1);
  digest.mutable_digest()->set_replication_n(3);
  digest.mutable_digest()->set_step(1);
  digest.mutable_digest()->set_hlc(UINT64_MAX);
  const uint64_t before = harness.rejected_messages(0);
  harness.inject(0, digest);
  CHECK(harness.rejected_messages(0) == before + ClusterHarness::kShards);
  CHECK(harness.last_rejection(0) == "AnnouncementDigest.hlc: must be at most 9223372036854775807");
  CHECK(harness.rejected_messages(1) == 0);
}

// The difference between two clocks must fit in 64 bits.
TEST_CASE("shard: a heartbeat with an out-of-range wall clock is rejected") {
  ThreeNodes three;
  ClusterHarness& harness = three.harness;
  pb::PeerMessage message = three.from(1);
  message.mutable_cluster_message()->mutable_heartbeat()->set_wall_ms(uint64_t{1} << 63);
  harness.inject(0, message);
  CHECK(harness.last_rejection(0) == "Heartbeat.wall_ms: must be at most 140737488355327");
}

TEST_CASE("shard: a response addressed to a nonexistent shard is dropped") {
  ThreeNodes three;
  ClusterHarness& harness = three.harness;
  pb::PeerMessage read = three.from(1);
  pb::Origin* origin = read.mutable_read()->mutable_origin();
  origin->set_node(harness.number(0));
  origin->set_shard(60'000);
  read.mutable_read()->set_bucket_id(1);
  read.mutable_read()->set_key("k");
  harness.inject(0, read);
  harness.settle();
  CHECK(has_kind(harness, harness.execute(0, make_request(Operation::kPut, "k", "v")), Kind::kOk));
}

}  // namespace shard_peers_test
