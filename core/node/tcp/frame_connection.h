// One server-side connection of the binary protocol. It decodes frames, submits requests to the
// backend and writes the responses in request order; see core/node/tcp/frame_server.h for the
// guarantees. It stays alive while a socket operation or a request is in flight.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "core/node/connection/server_connection.h"
#include "core/node/tcp/frame_server.h"

namespace vordb {

struct SharedFrameState : SharedServerState {
  SharedFrameState(EventLoop& io, Backend& node_backend, ShardMetrics& shard_metrics,
                   ClientAccess& client_access, const ConnectionLimits& connection_limits,
                   const FrameServerOptions& server_options)
      : SharedServerState(io, node_backend, shard_metrics, client_access, Protocol::kTcp,
                          connection_limits),
        options(server_options) {}

  const FrameServerOptions options;
};

struct FrameRequest : PendingRequest {
  uint32_t request_id = 0;
  Operation operation = Operation::kPing;
  bool by_bucket_type = false;  // a generic read, whose operation depends on the bucket's type
  UserId user = kNoUser;
  bool count_in_metrics = true;
  uint32_t bytes = 0;  // request size
  uint64_t start_us = 0;
  std::string key;     // echoed in the response to a read; otherwise truncated
  std::string bucket;  // for the audit log and the slow log

  void reset() {
    completed = false;
    count_in_metrics = true;
    clear_for_reuse(key);
    clear_for_reuse(encoded_response);
  }
};

class FrameConnection final : public PipelinedConnection<FrameRequest> {
 public:
  FrameConnection(StreamPtr socket, const std::shared_ptr<SharedFrameState>& shared,
                  ConnectionSlotId slot_id)
      : PipelinedConnection(std::move(socket), shared, slot_id), server_state_(*shared) {}

  bool complete(uint32_t number, ClientReply&& reply) override;
  void finish() override;

 private:
  void handle_input() override;
  bool prepare_read() override;
  void on_sent(size_t bytes) override { adjust_held_bytes(-int64_t(bytes)); }
  void on_closed() override;

  bool has_frame() const;
  uint32_t max_frame_bytes() const;
  void reject_oversized_frame();
  bool log_in(uint32_t request_id, const Credentials& credentials);
  void handle_frame(std::string_view frame);
  void reject(uint32_t request_id, ClientError error, uint32_t bytes, Operation operation,
              bool count_in_metrics);
  void reject_and_close(ErrorCode code, std::string message, std::string hint);
  void write_response(const FrameRequest& pending, ClientReply&& reply, std::string* out);
  bool exceeds_memory_budget(const ClientReply& reply);
  void adjust_held_bytes(int64_t bytes);

  SharedFrameState& server_state_;  // *shared_, downcast
  uint64_t held_bytes_ = 0;         // memory used by this connection's buffers and requests
  uint64_t buffer_held_bytes_ = 0;  // the input buffer's part of held_bytes_
};

}  // namespace vordb
