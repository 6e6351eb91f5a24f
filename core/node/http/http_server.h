// A shard's HTTP/1.1 server for data operations, buckets, administration, health checks and
// metrics. See docs/reference/http-api.md.
//
// Guarantees. The requests of a connection take effect, and receive responses, in order. Ambiguous
// input is rejected (core/node/http/http_head.h), and no input can crash the process. Slow or stuck
// clients use bounded memory and do not delay others. All methods except the constructor must be
// called on the event loop's thread.
#pragma once

#include <cstdint>
#include <memory>

#include "core/node/admin/node_admin.h"
#include "core/node/connection/protocol_server.h"
#include "core/node/http/web_page_guard.h"

namespace vordb {

struct HttpServerOptions {
  uint32_t max_connections = 4096;      // further connections can send one probe or admin request
  uint32_t max_head_bytes = 64u << 10;  // request line and headers
  uint32_t max_body_bytes = 1000000;
  uint64_t idle_timeout_ms = 60000;     // between requests; 0 = never
  uint64_t request_timeout_ms = 60000;  // from a request's first byte to its last; 0 = never
  bool metrics_enabled = true;
  HostNames host_names;
};

class HttpServer final : public ProtocolServer {
 public:
  // All references must outlive the server.
  HttpServer(EventLoop& loop, Backend& backend, NodeAdmin& admin, const HttpServerOptions& options,
             ShardMetrics& metrics, ClientAccess& access);

 private:
  std::shared_ptr<ServerConnection> make_connection(StreamPtr socket,
                                                    ConnectionSlotId slot_id) override;
  std::string encode_rejection(Rejection reason) override;
};

}  // namespace vordb
