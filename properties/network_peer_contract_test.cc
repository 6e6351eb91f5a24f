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
#include "core/cluster/configuration.h"
#include "io/node/shard_network.h"
#include "io/testing/peer_fixture.h"
#include "proto/peer.pb.h"
#include "sim/machine/sim_network.h"
#include "sim/random/chooser.h"

namespace vordb::network_peer_contract_test {
namespace {

// A sender (node 1) and the address of a receiver (node 2).
class PeerSide {
 public:
  virtual ~PeerSide() = default;
  virtual Network& network() = 0;
  virtual std::string address() const = 0;
  // The serialized messages received at the address so far, in order.
  virtual std::vector<std::string> arrived() = 0;
  // Ends the turn and waits until `count` messages have arrived. Returns false on timeout.
  virtual bool settle(size_t count) = 0;
  std::vector<ClusterChangeReply> operator_replies;

  Peers peers() const {
    Peers made;
    made.cluster = 7;
    made.epoch = 20;
    made.self = 1;
    made.incarnation = 17;
    made.addresses = {{1, "127.0.0.1:9"}, {2, address()}};
    return made;
  }
};

class IoPeerSide : public PeerSide {
 public:
  IoPeerSide()
      : network_(1, {[](uint16_t, std::vector<Envelope>) {}, [](ClientId, ClientReply) {},
                     [this](ClusterChangeReply reply) { operator_replies.push_back(reply); },
                     sending_.links.get()}) {}
  Network& network() override { return network_; }
  std::string address() const override { return receiving_.address(); }
  std::vector<std::string> arrived() override {
    std::vector<std::string> all;
    receiving_.thread.run([&] {
      for (const auto& one : receiving_.arrived) all.push_back(one.message.SerializeAsString());
    });
    return all;
  }
  bool settle(size_t count) override {
    network_.flush();
    return receiving_.wait_for(count);
  }

 private:
  io::testing::ReceivingSide receiving_;
  io::testing::SendingSide sending_;
  io::ShardNetwork network_;
};

class SimPeerSide : public PeerSide, private sim::SimNetworkHost {
 public:
  explicit SimPeerSide(uint64_t seed) : chooser_(seed), network_(*this, 1) {}
  Network& network() override { return network_; }
  std::string address() const override { return "node2:7001"; }
  std::vector<std::string> arrived() override { return there_; }
  bool settle(size_t count) override {
    there_.insert(there_.end(), under_way_.begin(), under_way_.end());
    under_way_.clear();
    return there_.size() >= count;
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
    if (to == address()) under_way_.push_back(std::move(message.bytes));
  }

  sim::Chooser chooser_;
  uint64_t now_us_ = 1;
  std::vector<std::string> under_way_;
  std::vector<std::string> there_;
  sim::SimNetwork network_;
};

pb::PeerMessage message(uint32_t partition) {
  pb::PeerMessage made;
  made.set_partition(partition);
  made.set_replication_n(3);
  made.set_from_node(1);
  made.mutable_announcement()->set_hlc(uint64_t{partition} << 16);
  return made;
}

void on_both_sides(const std::function<void(PeerSide&)>& check) {
  IoPeerSide io_side;
  check(io_side);
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SimPeerSide sim_side(seed);
    check(sim_side);
  }
}

TEST_CASE("network contract: messages to a member reach its address intact and in order") {
  on_both_sides([](PeerSide& side) {
    side.network().set_peers(side.peers());
    for (uint32_t i = 0; i < 200; ++i) side.network().send(2, message(i));
    CHECK(side.arrived().empty());
    REQUIRE(side.settle(200));
    const std::vector<std::string> arrived = side.arrived();
    REQUIRE(arrived.size() == 200);
    for (uint32_t i = 0; i < 200; ++i) CHECK(arrived[i] == message(i).SerializeAsString());
  });
}

TEST_CASE("network contract: sending to an address needs no configuration") {
  on_both_sides([](PeerSide& side) {
    side.network().send_to(side.address(), message(7));
    REQUIRE(side.settle(1));
    CHECK(side.arrived() == std::vector<std::string>{message(7).SerializeAsString()});
  });
}

TEST_CASE("network contract: a message to an unknown or removed member is dropped") {
  on_both_sides([](PeerSide& side) {
    side.network().send(2, message(1));
    side.network().set_peers(side.peers());
    side.network().send(3, message(2));
    side.network().send(2, message(3));
    Peers without = side.peers();
    without.addresses.erase(2);
    side.network().set_peers(without);
    side.network().send(2, message(4));
    side.network().send_to(side.address(), message(5));
    REQUIRE(side.settle(2));
    const std::vector<std::string> arrived = side.arrived();
    CHECK(arrived ==
          std::vector<std::string>{message(3).SerializeAsString(), message(5).SerializeAsString()});
  });
}

TEST_CASE("network contract: an operator receives exactly one reply") {
  on_both_sides([](PeerSide& side) {
    side.network().reply_to_operator({7, std::nullopt});
    REQUIRE(side.operator_replies.size() == 1);
    CHECK(side.operator_replies[0].request == 7);
  });
}

}  // namespace
}  // namespace vordb::network_peer_contract_test
