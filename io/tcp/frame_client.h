// A blocking client for the binary protocol, with pipelining on one connection.
//
// Call queue() for any number of requests, flush() to send them, then receive() once per request.
// The client reads while it writes, so a pipeline of any length cannot deadlock. After any error
// the connection is unusable, and requests without a response have an unknown outcome. Not
// thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "io/net/client_stream.h"

namespace vordb::pb {
class Request;
class Response;
}  // namespace vordb::pb

namespace vordb::io {

class FrameClient {
 public:
  // Connects, and logs in if `options` has credentials. Arguments and errors are as for
  // ClientStream::connect(). Also returns Unauthenticated if the node rejected the credentials, and
  // Aborted, with the node's reason, for any other error response.
  static absl::StatusOr<FrameClient> connect(const std::string& host, uint16_t port, int timeout_ms,
                                             const ClientOptions& options = {});

  void queue(const pb::Request& request);
  absl::Status flush();

  // Reads the next response. Returns DeadlineExceeded if nothing arrives for `timeout_ms`,
  // Unavailable if the connection was closed, and DataLoss if the response is malformed.
  absl::Status receive(pb::Response* response);

  // Sends one request and reads its response. No other request may be outstanding.
  absl::Status call(const pb::Request& request, pb::Response* response);

  // Releases the authenticated connection to the caller. No request may be outstanding.
  std::unique_ptr<ClientStream> release() && { return std::move(stream_); }

 private:
  explicit FrameClient(std::unique_ptr<ClientStream> stream) : stream_(std::move(stream)) {}

  std::unique_ptr<ClientStream> stream_;
  std::string out_;
  std::string in_;
  size_t consumed_ = 0;
};

}  // namespace vordb::io
