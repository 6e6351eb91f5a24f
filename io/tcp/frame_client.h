// A blocking client of the binary protocol: one connection, requests written and answers read in
// order.
//
// queue() any number of requests, flush() them in one go, then receive() as many answers. While it
// writes, a client also reads, so a pipeline of any length cannot lock both sides up. After any
// error the connection is of no more use, and the requests that were not answered have an unknown
// outcome. Not for use by several threads at once.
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
  // Arguments and errors are those of ClientStream::connect(). Unauthenticated: the node has
  // refused the credentials; Aborted: it has refused the connection, and why.
  static absl::StatusOr<FrameClient> connect(const std::string& host, uint16_t port, int timeout_ms,
                                             const ClientOptions& options = {});

  void queue(const pb::Request& request);
  absl::Status flush();

  // The next answer. DeadlineExceeded after timeout_ms without a byte; Unavailable when the server
  // closed.
  absl::Status receive(pb::Response* response);

  // One request and its answer. Nothing may be outstanding.
  absl::Status call(const pb::Request& request, pb::Response* response);

  // Gives up the authenticated connection. Nothing may be outstanding.
  std::unique_ptr<ClientStream> release() && { return std::move(stream_); }

 private:
  explicit FrameClient(std::unique_ptr<ClientStream> stream) : stream_(std::move(stream)) {}

  std::unique_ptr<ClientStream> stream_;
  std::string out_;
  std::string in_;
  size_t taken_ = 0;
};

}  // namespace vordb::io
