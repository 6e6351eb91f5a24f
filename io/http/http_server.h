// HTTP/1.1 on one shard: data operations, buckets, administration, health and metrics, as docs/
// describes them.
//
// Promises: the requests of one connection take effect and are answered in their order; no client
// input is taken for anything but what it is (io/http/http_head.h) or ends the process; slow and
// stuck clients cost bounded memory and delay nobody. Everything but the constructor is called by
// the loop's thread only.
#pragma once

#include <cstdint>
#include <memory>

#include "io/connection/protocol_server.h"
#include "io/http/web_page_guard.h"
#include "io/net/node_admin.h"

namespace vordb::io {

struct HttpServerOptions {
  uint32_t max_connections = 4096;
  uint32_t max_head_bytes = 64u << 10;  // request line and headers
  uint32_t max_body_bytes = 1000000;
  uint64_t idle_timeout_ms = 60000;     // between requests; 0 = never
  uint64_t request_timeout_ms = 60000;  // from a request's first byte to its last; 0 = never
  bool metrics_enabled = true;
  HostNames names;
};

class HttpServer final : public ProtocolServer {
 public:
  // All references outlive the server.
  HttpServer(boost::asio::io_context& loop, Backend& backend, NodeAdmin& admin,
             const HttpServerOptions& options, ShardMetrics& metrics, ClientAccess& access);

 private:
  std::shared_ptr<ServerConnection> make_connection(Socket socket, ConnectionPlace place) override;
  std::string encode_rejection(Rejection reason) override;
};

}  // namespace vordb::io
