// Contract tests for the Network interface within one node, run on both the production and the
// simulated implementation. Messages between shards are delivered exactly once, intact, in order,
// and never inside the call that sends them. Each reply reaches its client exactly once.
#include <doctest/doctest.h>

#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "core/api/messages.h"
#include "core/cluster/config/configuration.h"
#include "core/node/runtime/shard_network.h"
#include "proto/peer.pb.h"
#include "sim/machine/event_queue.h"
#include "sim/machine/sim_network.h"
#include "sim/random/chooser.h"

namespace vordb::network_contract_test {
namespace {

struct Delivery {
  ActorId to;
  KeyMutation message;
};

// A node with three shards. Shard 0 is the sender.
class NetworkFixture {
 public:
  static constexpr uint16_t kShards = 3;
  virtual ~NetworkFixture() = default;
  virtual Network& network() = 0;
  // Ends the turn and delivers all messages in flight.
  virtual void deliver_all() = 0;
  std::map<uint16_t, std::vector<Delivery>> arrived;
  std::vector<std::pair<ClientId, ClientReply>> replies;

 protected:
  void record_delivery(ActorId to, Message message) {
    arrived[to.shard].push_back({to, std::get<KeyMutation>(std::move(message))});
  }
};

class IoFixture : public NetworkFixture {
 public:
  IoFixture()
      : network_(kShards, {[this](uint16_t shard, std::vector<Envelope> messages) {
                             for (Envelope& envelope : messages) {
                               CHECK(envelope.to.shard == shard);
                               record_delivery(envelope.to, std::move(envelope.message));
                             }
                           },
                           [this](ClientId client, ClientReply reply) {
                             replies.emplace_back(client, reply);
                           }}) {}
  Network& network() override { return network_; }
  void deliver_all() override { network_.flush(); }

 private:
  ShardNetwork network_;
};

class SimFixture : public NetworkFixture, private sim::SimNetworkHost {
 public:
  explicit SimFixture(uint64_t seed) : chooser_(seed), network_(*this, kShards) {}
  Network& network() override {
    now_us_ += chooser_.below(3);
    return network_;
  }
  void deliver_all() override {
    while (!queue_.empty()) {
      const sim::Event event = queue_.pop();
      now_us_ = event.time_us;
      auto [to, message] = messages_.take(event.payload);
      record_delivery(to, std::move(message));
    }
  }

 private:
  sim::Chooser& chooser() override { return chooser_; }
  const uint64_t& now_us() const override { return now_us_; }
  void deliver_local(Envelope&& envelope, uint64_t at_us) override {
    sim::Event event;
    event.time_us = at_us;
    event.payload = messages_.put({envelope.to, std::move(envelope.message)});
    queue_.push(event);
  }
  void deliver_reply(ClientId client, ClientReply reply) override {
    replies.emplace_back(client, std::move(reply));
  }
  void deliver_operator_reply(ClusterChangeReply&& reply) override {
    operator_replies_.push_back(std::move(reply));
  }
  void deliver_remote(const std::string& address, sim::PeerBytes message) override {
    remote_.push_back({address, message.addressing.to, std::move(message.bytes)});
  }

  sim::Chooser chooser_;
  uint64_t now_us_ = 1;
  sim::EventQueue queue_;
  sim::Pool<std::pair<ActorId, Message>> messages_;
  sim::SimNetwork network_;

 public:
  struct Sent {
    std::string address;
    NodeNumber to;
    std::string bytes;
  };
  std::vector<Sent> remote_;
  std::vector<ClusterChangeReply> operator_replies_;
};

ActorId vnode_of(uint16_t shard, uint16_t partition) {
  return {ActorKind::kVnode, shard, {3, partition}};
}

void check_order(NetworkFixture& fixture) {
  constexpr OpId kMessages = 3000;
  for (OpId op = 1; op <= kMessages; ++op) {
    KeyMutation message;
    message.op = op;
    message.key = std::string(op % 7, 'k');
    message.value = std::to_string(op * op);
    fixture.network().send_local(
        {vnode_of(uint16_t(1 + op % 2), uint16_t(op % 11)), std::move(message)});
    if (op % 100 == 0) fixture.deliver_all();
  }
  fixture.deliver_all();
  CHECK(fixture.arrived.size() == 2);
  for (const uint16_t shard : {uint16_t(1), uint16_t(2)}) {
    const std::vector<Delivery>& got = fixture.arrived[shard];
    REQUIRE(got.size() == kMessages / 2);
    OpId expected = shard == 1 ? 2 : 1;
    for (const Delivery& delivery : got) {
      REQUIRE(delivery.message.op == expected);
      CHECK(delivery.to == vnode_of(shard, uint16_t(expected % 11)));
      CHECK(delivery.message.key == std::string(expected % 7, 'k'));
      CHECK(delivery.message.value == std::to_string(expected * expected));
      expected += 2;
    }
  }
}

void check_deferred_delivery(NetworkFixture& fixture) {
  fixture.network().send_local({vnode_of(1, 0), KeyMutation{}});
  CHECK(fixture.arrived.empty());
  fixture.deliver_all();
  CHECK(fixture.arrived[1].size() == 1);
  // No duplicates.
  fixture.deliver_all();
  CHECK(fixture.arrived[1].size() == 1);
}

void check_replies(NetworkFixture& fixture) {
  for (ClientId client = 1; client <= 100; ++client) {
    ClientReply reply;
    reply.timestamp_ms = client * 3;
    fixture.network().reply(client, std::move(reply));
  }
  fixture.deliver_all();
  REQUIRE(fixture.replies.size() == 100);
  for (size_t i = 0; i < 100; ++i) {
    CHECK(fixture.replies[i].first == i + 1);
    CHECK(fixture.replies[i].second.timestamp_ms == (i + 1) * 3);
  }
}

template <typename Check>
void for_each_network(Check check) {
  {
    IoFixture fixture;
    check(fixture);
  }
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SimFixture fixture(seed);
    check(fixture);
  }
}

TEST_CASE("network contract: messages to a shard are delivered once, intact and in order") {
  for_each_network(check_order);
}

TEST_CASE("network contract: a message is not delivered inside the send call, and never twice") {
  for_each_network(check_deferred_delivery);
}

TEST_CASE("network contract: each reply reaches its client once, in order") {
  for_each_network(check_replies);
}

TEST_CASE("network contract: a message to another node is sent as serialized protobuf") {
  SimFixture fixture(1);
  pb::PeerMessage message;
  message.set_partition(7);
  message.mutable_announcement()->set_hlc(5);
  fixture.network().send(2, message);
  CHECK(fixture.remote_.empty());  // node 2 has no known address yet
  PeerDirectory peers;
  peers.addresses[2] = "b:7001";
  fixture.network().set_peers(peers);
  fixture.network().send(2, message);
  fixture.network().send_to("c:7001", message);
  REQUIRE(fixture.remote_.size() == 2);
  CHECK(fixture.remote_[0].address == "b:7001");
  CHECK(fixture.remote_[0].to == 2);
  CHECK(fixture.remote_[1].address == "c:7001");
  CHECK(fixture.remote_[1].to == 0);
  for (const SimFixture::Sent& sent : fixture.remote_) {
    pb::PeerMessage parsed;
    REQUIRE(parsed.ParseFromString(sent.bytes));
    CHECK(parsed.SerializeAsString() == message.SerializeAsString());
  }
}

}  // namespace
}  // namespace vordb::network_contract_test
