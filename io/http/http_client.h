// A minimal blocking HTTP client, used by vordb-cli for a node's admin routes. Each call opens a
// new connection.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "io/net/client_stream.h"

namespace vordb::io {

struct HttpClientResponse {
  int status = 0;
  std::string body;
};

// Sends one request and returns the response, whatever its HTTP status. `method` is GET, POST, PUT
// or DELETE. `target` begins with / and is already percent-encoded.
//
// Returns Aborted if the connection failed or the response is malformed, and DeadlineExceeded if
// nothing arrived for `timeout_ms`. Other errors come from ClientStream::connect() and mean that
// nothing was sent.
absl::StatusOr<HttpClientResponse> http_call(const std::string& host, uint16_t port,
                                             const std::string& method, const std::string& target,
                                             const std::string& body, int timeout_ms,
                                             const ClientOptions& options = {});

}  // namespace vordb::io
