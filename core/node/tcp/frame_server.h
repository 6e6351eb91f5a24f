// A shard's server for the binary protocol (proto/client.proto). Each frame is a 4-byte big-endian
// length followed by a Request or Response message.
//
// Guarantees. The requests of a connection are submitted, and their responses written, in order. A
// client that declares huge frames, sends slowly or does not read uses bounded memory and does not
// delay others. A client that half-closes its connection still receives all responses. All methods
// except the constructor must be called on the event loop's thread.
#pragma once

#include <cstdint>
#include <memory>

#include "core/node/connection/buffer_budget.h"
#include "core/node/connection/protocol_server.h"

namespace vordb {

struct FrameServerOptions {
  uint32_t max_connections = 1000;
  uint32_t max_frame_bytes = 16u << 20;
  uint64_t idle_timeout_ms = 60000;      // with no traffic and no request in flight; 0 = never
  uint32_t max_in_flight = 1000;         // per connection; reading pauses at this limit
  uint64_t max_unsent_bytes = 1u << 20;  // per connection; reading pauses above this limit
  // The memory limit for all connections together. It covers incomplete frames, requests in flight
  // and unsent responses.
  BufferBudget budget{256ull << 20};
};

class FrameServer final : public ProtocolServer {
 public:
  // All references must outlive the server.
  FrameServer(EventLoop& loop, Backend& backend, const FrameServerOptions& options,
              ShardMetrics& metrics, ClientAccess& access);

 private:
  std::shared_ptr<ServerConnection> make_connection(StreamPtr socket,
                                                    ConnectionSlotId slot_id) override;
  std::string encode_rejection(Rejection reason) override;
};

}  // namespace vordb
