// Contract tests for the Network interface between nodes, run on both the production implementation
// (over real sockets) and the simulated one. A message to a member is serialized and delivered to
// its configured address, never inside the call that sends it. A message to an address reaches the
// node that listens there. A message to an unknown member is dropped.
#include <doctest/doctest.h>

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "core/api/messages.h"
#include "core/cluster/config/configuration.h"
#include "core/node/runtime/shard_network.h"
#include "io/testing/peer_fixture.h"
#include "proto/peer.pb.h"
#include "sim/machine/sim_network.h"
#include "sim/random/chooser.h"

namespace vordb::network_peer_contract_test {
namespace {

// A sender (node 1) and the address of a receiver (node 2).
class PeerFixture {
 public:
  virtual ~PeerFixture() = default;
  virtual Network& network() = 0;
  virtual std::string address() const = 0;
  // The serialized messages received at the address so far, in order.
  virtual std::vector<std::string> arrived() = 0;
  // Ends the turn and waits until `count` messages have arrived. Returns false on timeout.
  virtual bool flush_and_wait(size_t count) = 0;
  std::vector<ClusterChangeReply> operator_replies;

  PeerDirectory peers() const {
    PeerDirectory result;
    result.cluster = 7;
    result.epoch = 20;
    result.self = 1;
    result.incarnation = 17;
    result.addresses = {{1, "127.0.0.1:9"}, {2, address()}};
    return result;
  }
};

class IoPeerFixture : public PeerFixture {
 public:
  IoPeerFixture()
      : network_(1, {[](uint16_t, std::vector<Envelope>) {}, [](ClientId, ClientReply) {},
                     [this](ClusterChangeReply reply) { operator_replies.push_back(reply); },
                     sending_.links.get()}) {}
  Network& network() override { return network_; }
  std::string address() const override { return receiving_.address(); }
  std::vector<std::string> arrived() override {
    std::vector<std::string> all;
    receiving_.thread.run([&] {
      for (const auto& received : receiving_.recorded_messages)
        all.push_back(received.message.SerializeAsString());
    });
    return all;
  }
  bool flush_and_wait(size_t count) override {
    network_.flush();
    return receiving_.wait_for(count);
  }

 private:
  io::testing::TestReceiver receiving_;
  io::testing::TestSender sending_;
  ShardNetwork network_;
};

class SimPeerFixture : public PeerFixture, private sim::SimNetworkHost {
 public:
  explicit SimPeerFixture(uint64_t seed) : chooser_(seed), network_(*this, 1) {}
  Network& network() override { return network_; }
  std::string address() const override { return "node2:7001"; }
  std::vector<std::string> arrived() override { return delivered_; }
  bool flush_and_wait(size_t count) override {
    delivered_.insert(delivered_.end(), in_flight_.begin(), in_flight_.end());
    in_flight_.clear();
    return delivered_.size() >= count;
  }

 private:
  sim::Chooser& chooser() override { return chooser_; }
  const uint64_t& now_us() const override { return now_us_; }
  void deliver_local(Envelope&&, uint64_t) override {}
  void deliver_reply(ClientId, ClientReply) override {}
  void deliver_operator_reply(ClusterChangeReply&& reply) override {
    operator_replies.push_back(std::move(reply));
  }
  void deliver_remote(const std::string& to, sim::PeerBytes message) override {
    if (to == address()) in_flight_.push_back(std::move(message.bytes));
  }

  sim::Chooser chooser_;
  uint64_t now_us_ = 1;
  std::vector<std::string> in_flight_;
  std::vector<std::string> delivered_;
  sim::SimNetwork network_;
};

pb::PeerMessage message(uint32_t partition) {
  pb::PeerMessage result;
  result.set_partition(partition);
  result.set_replication_n(3);
  result.set_from_node(1);
  result.mutable_announcement()->set_hlc(uint64_t{partition} << 16);
  return result;
}

void for_each_network(const std::function<void(PeerFixture&)>& check) {
  IoPeerFixture io_fixture;
  check(io_fixture);
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SimPeerFixture sim_fixture(seed);
    check(sim_fixture);
  }
}

TEST_CASE("network contract: messages to a member reach its address intact and in order") {
  for_each_network([](PeerFixture& fixture) {
    fixture.network().set_peers(fixture.peers());
    for (uint32_t i = 0; i < 200; ++i) fixture.network().send(2, message(i));
    CHECK(fixture.arrived().empty());
    REQUIRE(fixture.flush_and_wait(200));
    const std::vector<std::string> arrived = fixture.arrived();
    REQUIRE(arrived.size() == 200);
    for (uint32_t i = 0; i < 200; ++i) CHECK(arrived[i] == message(i).SerializeAsString());
  });
}

TEST_CASE("network contract: sending to an address needs no configuration") {
  for_each_network([](PeerFixture& fixture) {
    fixture.network().send_to(fixture.address(), message(7));
    REQUIRE(fixture.flush_and_wait(1));
    CHECK(fixture.arrived() == std::vector<std::string>{message(7).SerializeAsString()});
  });
}

TEST_CASE("network contract: a message to an unknown or removed member is dropped") {
  for_each_network([](PeerFixture& fixture) {
    fixture.network().send(2, message(1));
    fixture.network().set_peers(fixture.peers());
    fixture.network().send(3, message(2));
    fixture.network().send(2, message(3));
    PeerDirectory without = fixture.peers();
    without.addresses.erase(2);
    fixture.network().set_peers(without);
    fixture.network().send(2, message(4));
    fixture.network().send_to(fixture.address(), message(5));
    REQUIRE(fixture.flush_and_wait(2));
    const std::vector<std::string> arrived = fixture.arrived();
    CHECK(arrived ==
          std::vector<std::string>{message(3).SerializeAsString(), message(5).SerializeAsString()});
  });
}

TEST_CASE("network contract: an operator receives exactly one reply") {
  for_each_network([](PeerFixture& fixture) {
    fixture.network().reply_to_operator({7, std::nullopt});
    REQUIRE(fixture.operator_replies.size() == 1);
    CHECK(fixture.operator_replies[0].request == 7);
  });
}

}  // namespace
}  // namespace vordb::network_peer_contract_test
