// Serves the inbound peer connections of one shard's event loop. It performs the handshake,
// validates and decodes batches, and routes each message to its destination shard. Invalid input
// closes only the connection that it arrived on.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "core/api/addressing.h"
#include "core/base/message_arena.h"
#include "core/node/peer/shared_peer_state.h"
#include "proto/peer.pb.h"

namespace vordb {

struct ReceivedMessage {
  Addressing addressing;
  std::unique_ptr<MessageArena> arena;  // owns `message`
  pb::PeerMessage* message = nullptr;
  size_t bytes = 0;  // its encoded size
};

class PeerReceiver {
 public:
  struct Routes {
    uint16_t shards = 1;
    // Called on the loop's thread for each message and destination. The callee may move from its
    // argument.
    std::function<void(uint16_t shard, ReceivedMessage& received)> to_shard;
    // Called after all messages from one socket read have been passed to `to_shard`.
    std::function<void()> end_of_batch;
  };

  // `loop` must outlive the receiver. Destroy the receiver on the loop's thread, or after the loop
  // has stopped.
  PeerReceiver(EventLoop& loop, std::shared_ptr<SharedPeerState> shared, Routes routes);
  ~PeerReceiver();
  PeerReceiver(const PeerReceiver&) = delete;
  PeerReceiver& operator=(const PeerReceiver&) = delete;

  // Serves an accepted connection that belongs to this loop.
  void adopt(StreamPtr socket);

  // Closes the connections that were authenticated with a revoked secret.
  void close_revoked();

  size_t connection_count() const;  // thread-safe

 private:
  struct Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace vordb
