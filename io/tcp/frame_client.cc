#include "io/tcp/frame_client.h"

#include <arpa/inet.h>

#include <cstring>
#include <utility>

#include "core/api/client_api.h"
#include "proto/client.pb.h"

namespace vordb::io {
namespace {

constexpr uint32_t kMaxFrameBytes = 128u << 20;

}  // namespace

absl::StatusOr<FrameClient> FrameClient::connect(const std::string& host, uint16_t port,
                                                 int timeout_ms, const ClientOptions& options) {
  auto stream = ClientStream::connect(host, port, timeout_ms, options.tls, options.destination);
  if (!stream.ok()) return stream.status();
  FrameClient client(*std::move(stream));
  if (!options.credentials) return client;
  pb::Request request;
  request.mutable_auth()->set_user(options.credentials->user);
  request.mutable_auth()->set_secret(options.credentials->secret);
  pb::Response response;
  if (absl::Status status = client.call(request, &response); !status.ok()) return status;
  if (!response.has_error()) return client;
  const pb::ErrorResponse& error = response.error();
  if (error.code() == tcp_code(ErrorCode::kUnauthenticated))
    return absl::UnauthenticatedError(error.message());
  return absl::AbortedError(error.message() + (error.hint().empty() ? "" : ": " + error.hint()));
}

void FrameClient::queue(const pb::Request& request) {
  const uint32_t size = htonl(uint32_t(request.ByteSizeLong()));
  out_.append(reinterpret_cast<const char*>(&size), sizeof size);
  request.AppendToString(&out_);
}

absl::Status FrameClient::flush() { return stream_->send(std::exchange(out_, {}), &in_); }

absl::Status FrameClient::receive(pb::Response* response) {
  for (;;) {
    const size_t available = in_.size() - consumed_;
    uint32_t size = 0;
    if (available >= sizeof size) {
      std::memcpy(&size, in_.data() + consumed_, sizeof size);
      size = ntohl(size);
      if (size > kMaxFrameBytes)
        return absl::DataLossError(
            "invalid frame length in the response; check that this is the node's TCP client port");
    }
    if (available >= sizeof size && available - sizeof size >= size) {
      const bool parsed = response->ParseFromArray(in_.data() + consumed_ + sizeof size, int(size));
      consumed_ += sizeof size + size;
      if (consumed_ == in_.size()) in_.clear(), consumed_ = 0;
      if (!parsed)
        return absl::DataLossError(
            "cannot decode the response; check that this is the node's TCP client port");
      return absl::OkStatus();
    }
    in_.erase(0, std::exchange(consumed_, 0));
    if (absl::Status status = stream_->receive(&in_); !status.ok()) return status;
  }
}

absl::Status FrameClient::call(const pb::Request& request, pb::Response* response) {
  queue(request);
  // The server may reject a large request and close before all of it has been sent.
  if (absl::Status status = flush(); !status.ok() && in_.empty()) return status;
  return receive(response);
}

}  // namespace vordb::io
