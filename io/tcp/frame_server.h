// The client protocol of proto/client.proto on one shard: frames of a 4-byte big-endian length and
// a Request, answered by frames of Response in the order of the requests.
//
// Promises: requests of one connection are submitted in their order and their answers written in
// that order; a client that claims much, sends slowly or does not read costs bounded memory and
// delays nobody; one that closes its sending side gets every answer first. Everything but the
// constructor is called by the loop's thread only.
#pragma once

#include <cstdint>
#include <memory>

#include "io/connection/protocol_server.h"

namespace vordb::io {

struct FrameServerOptions {
  uint32_t max_connections = 1000;
  uint32_t max_frame_bytes = 16u << 20;
  uint64_t idle_timeout_ms =
      60000;  // without a byte in either direction and nothing to wait for; 0 = never
  uint32_t max_unanswered = 1000;  // requests of one connection; it is not read from meanwhile
  uint64_t max_unsent_bytes = 1u << 20;  // answers of one connection; likewise
  uint64_t max_held_bytes =
      256ull << 20;  // of all connections: incomplete frames, and requests or answers in flight
};

class FrameServer final : public ProtocolServer {
 public:
  // All references outlive the server.
  FrameServer(boost::asio::io_context& loop, Backend& backend, FrameServerOptions options,
              ShardMetrics& metrics, ClientAccess& access);

 private:
  std::shared_ptr<ServerConnection> make_connection(Socket socket, ConnectionPlace place) override;
  std::string encode_rejection(Rejection reason) override;
};

}  // namespace vordb::io
