// Fixtures for tests of the peer transport: a receiver that records all messages, a sender, and
// helpers that build peer messages.
#pragma once

#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "core/base/big_endian.h"
#include "core/node/peer/peer_frames.h"
#include "core/node/peer/peer_link_pool.h"
#include "core/node/peer/peer_receiver.h"
#include "io/net/listener.h"
#include "io/peer/peer_security.h"
#include "io/testing/loopback.h"
#include "proto/peer.pb.h"

namespace vordb::io::testing {

inline std::shared_ptr<SharedPeerState> make_peer_state(const std::string& node_id, NodeNumber node,
                                                        const PeerOptions& options, System& system,
                                                        const PeerSecurity& security) {
  auto shared = std::make_shared<SharedPeerState>(options, node_id, system, security);
  PeerIdentity identity;
  identity.node_id = node_id;
  identity.node = node;
  identity.cluster = 77;
  identity.epoch = 16;
  shared->set_identity(identity);
  return shared;
}

// A listening node with member number 2 and three shards.
class TestReceiver {
 public:
  struct RecordedMessage {
    uint16_t shard = 0;
    NodeNumber to = 0;
    pb::PeerMessage message;
  };

  explicit TestReceiver(const PeerOptions& options = {}, uint16_t listen_port = 0,
                        const char* host = "127.0.0.1")
      : shared(make_peer_state("node2", 2, options, thread.loop.system, security)) {
    receiver = std::make_unique<PeerReceiver>(
        thread.loop, shared,
        PeerReceiver::Routes{3,
                             [this](uint16_t shard, ReceivedMessage& received) {
                               recorded_messages.push_back(
                                   {shard, received.addressing.to, std::move(*received.message)});
                             },
                             [this] { ++batches; }});
    thread.run([&] {
      listener = std::make_unique<Listener>(
          thread.loop.context,
          std::vector<Listener::Target>{
              {&thread.loop.context, [this](StreamPtr s) { receiver->adopt(std::move(s)); }}});
      REQUIRE(listener->listen(host, listen_port).ok());
      port = listener->port();
    });
  }
  ~TestReceiver() {
    thread.run([this] {
      listener.reset();
      receiver.reset();
    });
  }

  std::string address() const { return "127.0.0.1:" + std::to_string(port); }
  size_t count() {
    return thread.evaluate<size_t>([this] { return recorded_messages.size(); });
  }
  bool wait_for(size_t messages) {
    return wait_until([&] { return count() >= messages; });
  }

  static bool wait_until(const std::function<bool()>& condition) {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(20);
    while (!condition()) {
      if (std::chrono::steady_clock::now() > deadline) return false;
      std::this_thread::yield();
    }
    return true;
  }

  PeerSecurity security;
  LoopThread thread;
  std::shared_ptr<SharedPeerState> shared;
  std::vector<RecordedMessage> recorded_messages;
  size_t batches = 0;
  uint16_t port = 0;
  std::unique_ptr<PeerReceiver> receiver;
  std::unique_ptr<Listener> listener;
};

// A sending node with member number 1.
class TestSender {
 public:
  explicit TestSender(const PeerOptions& options = {})
      : shared(make_peer_state("node1", 1, options, thread.loop.system, security)) {
    links = std::make_unique<PeerLinkPool>(shared);
    links->attach({&thread.loop});
  }
  ~TestSender() {
    thread.stop();
    links.reset();
  }

  void send(const std::string& address, NodeNumber to, const pb::PeerMessage& message) {
    std::string payload;
    append_message(message, &payload);
    links->link(address)->send(to, std::move(payload), 1);
  }

  PeerSecurity security;
  LoopThread thread;
  std::shared_ptr<SharedPeerState> shared;
  std::unique_ptr<PeerLinkPool> links;
};

// Returns a replication message for `partition` with a key of `key_bytes` bytes.
inline pb::PeerMessage delta_message(uint32_t partition, size_t key_bytes = 0) {
  pb::PeerMessage message;
  message.set_from_node(1);
  message.set_cluster(77);
  message.set_replication_n(3);
  message.set_partition(partition);
  pb::KeyUpdate* update = message.mutable_delta()->add_keys();
  update->set_key(std::string(key_bytes, 'k'));
  return message;
}

inline pb::PeerMessage heartbeat(uint64_t wall_ms) {
  pb::PeerMessage message;
  message.mutable_cluster_message()->mutable_heartbeat()->set_wall_ms(wall_ms);
  return message;
}

inline std::string hello_batch(uint32_t min_version = kMinPeerVersion,
                               uint32_t max_version = kMaxPeerVersion) {
  pb::PeerHello hello;
  hello.set_min_version(min_version);
  hello.set_max_version(max_version);
  hello.set_node_id("by hand");
  hello.set_cluster(77);
  return single_batch(0, hello);
}

template <typename Message>
Message read_single(RawClient& client) {
  std::string bytes = client.read(kPeerHeaderBytes);
  bytes += client.read(read_big_endian<uint32_t>(std::string_view(bytes).substr(4)));
  PeerBatch batch;
  size_t batch_bytes = 0;
  const char* error = "";
  REQUIRE(read_batch(bytes, 1u << 20, &batch, &batch_bytes, &error) == BatchParseResult::kBatch);
  std::string_view encoded;
  Message message;
  REQUIRE(next_message(&batch.payload, &encoded));
  REQUIRE(message.ParseFromArray(encoded.data(), int(encoded.size())));
  return message;
}

}  // namespace vordb::io::testing
