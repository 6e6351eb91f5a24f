// The protocol-independent part of a client connection: socket I/O, backpressure, pre-login limits,
// the idle timeout and closing. A protocol derives from PipelinedConnection and supplies parsing
// and responses. Used by the loop's thread only.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/node/base/frame_buffer.h"
#include "core/node/connection/buffer_budget.h"
#include "core/node/connection/client_access.h"
#include "core/node/connection/connection_table.h"
#include "core/node/connection/lingering_closer.h"
#include "core/node/connection/reply_ring.h"
#include "core/node/connection/resume_queue.h"
#include "core/node/metrics/metrics.h"
#include "core/wire/client_codec.h"

namespace vordb {

class ServerConnection;
using ConnectionSlotId = ConnectionTable<ServerConnection>::SlotId;

// The error for a client that connects during the shutdown.
ClientError shutting_down_error();

struct ConnectionLimits {
  uint32_t max_connections = 0;
  // If set, the server keeps some connections beyond max_connections for health checks. Only
  // admitted connections (ServerConnection::try_admit()) then count towards the limit, and the
  // others can be evicted.
  bool has_probe_reserve = false;
  uint32_t max_frame_bytes = 16u << 20;  // the maximum size of an encoded request
  uint64_t idle_timeout_ms = 0;          // 0 disables the timeout
  // The time limit for receiving a whole request; 0 disables the timeout.
  uint64_t request_timeout_ms = 0;
  size_t max_retained_buffer_bytes = 0;  // larger output buffers are freed after use
  // A connection stops reading at any of these limits.
  uint32_t max_in_flight = 0;       // requests in flight
  uint64_t max_request_bytes = 0;   // total size of the requests in flight
  uint64_t max_response_bytes = 0;  // estimated total size of the responses to those requests
  uint64_t max_unsent_bytes = 0;    // size of the responses that are not yet written
  // The memory budget of all connections of the server. See ServerConnection::try_make_room().
  BufferBudget budget{};
};

// State shared by a server and its connections, which can outlive the server.
struct SharedServerState {
  SharedServerState(EventLoop& io, Backend& node_backend, ShardMetrics& shard_metrics,
                    ClientAccess& client_access, Protocol server_protocol,
                    const ConnectionLimits& connection_limits)
      : loop(io),
        backend(node_backend),
        metrics(shard_metrics),
        access(client_access),
        protocol(server_protocol),
        limits(connection_limits) {
    codec.set_observer(
        [this](std::string_view constraint) { backend.on_schema_violation(constraint); });
  }

  EventLoop& loop;
  Backend& backend;
  ShardMetrics& metrics;
  ClientAccess& access;
  const Protocol protocol;
  const ConnectionLimits limits;
  ClientCodec codec{limits.max_frame_bytes};
  // The reserve takes half of the descriptors that are budgeted for lingering sockets.
  const size_t reserved_connections =
      limits.has_probe_reserve ? max_lingering(limits.max_connections / 2) : 0;
  LingeringCloser closer{loop, limits.has_probe_reserve ? reserved_connections
                                                        : max_lingering(limits.max_connections)};
  size_t admitted_connections = 0;
  UnauthenticatedPool unauthenticated_pool;
  ConnectionTable<ServerConnection> table;
  ResumeQueue<ServerConnection> resume_queue{loop};
  BufferBudget budget = limits.budget;
  uint64_t next_eviction_us = 0;    // limits the rate of unsuccessful searches for a connection
  bool serves_only_probes = false;  // applies to new connections; see ProtocolServer::stop()
  bool is_stopped = false;          // the server is destroyed: pending handlers do nothing
};

// A client connection. It stays alive until it is closed, its socket operations have completed, and
// its requests have responses. If the client disconnects, the requests that it has sent still run.
class ServerConnection : public Resumable, public std::enable_shared_from_this<ServerConnection> {
 public:
  virtual ~ServerConnection() = default;

  void start();
  // Delivers the reply to request `number`. Returns false if that request is not in flight.
  virtual bool complete(uint32_t number, ClientReply&& reply) = 0;
  // Calls make_progress() or resume_closed(), unless the server has been destroyed.
  void resume();
  // Stops reading, and closes after responding to the in-flight requests.
  virtual void finish() = 0;
  // Calls finish() if the credentials of the connection have been revoked.
  void finish_if_revoked();
  void close();
  // Closes the connection if a timeout has expired.
  void check_timeouts(uint64_t now_us);
  // If another shard is short of memory, closes connections that have kept it for too long, until
  // this shard is within its share.
  static void return_borrowed_memory(SharedServerState& shared, uint64_t now_us);
  // Whether a request has yet to get its response. Implemented by PipelinedConnection.
  virtual bool has_in_flight() const = 0;
  bool is_idle_for(uint64_t duration_ms, uint64_t now_us) const {
    return !has_in_flight() && in_.unread().empty() &&
           has_expired(last_active_us_, duration_ms, now_us);
  }
  // Whether the connection was accepted during the shutdown, which does not wait for it.
  bool serves_only_probes() const { return serves_only_probes_; }

 protected:
  ServerConnection(StreamPtr socket, std::shared_ptr<SharedServerState> shared,
                   ConnectionSlotId slot_id);

  // Parses and submits requests from in_ until it needs more input or is_paused() is true.
  virtual void handle_input() = 0;
  // Called before each read; must call reserve_input(), or return false to skip the read.
  virtual bool prepare_read() = 0;
  // Enforces a deadline on a partly received request. Returns false if the idle timeout applies.
  virtual bool check_request_timeout(uint64_t /*now_us*/) { return false; }
  // Memory that the parser holds in addition to in_. It counts towards the pre-login limits.
  virtual size_t parser_bytes() const { return 0; }
  // Whether the backend has yet to reply to a request that no response of the protocol waits for.
  virtual bool has_detached_requests() const { return false; }
  virtual void on_sent(size_t /*bytes*/) {}
  virtual void on_closed() {}
  // Continues requests that take several steps after the connection has closed.
  virtual void resume_closed() {}
  // Implemented by PipelinedConnection.
  virtual bool is_paused() const = 0;

  // Counts the connection towards max_connections, unless it already is counted. Returns false if
  // the limit is reached. Requires ConnectionLimits::has_probe_reserve.
  bool try_admit();
  // Handles buffered input, writes pending output, then reads more or closes.
  void make_progress();
  // Makes room in in_ for the next read. `request_bytes` is the size of the incomplete request, or
  // 0 if unknown.
  void reserve_input(size_t request_bytes);
  // Sets the ids by which the reply to request `number` is routed back, and submits the request.
  void submit(uint32_t number, ClientRequest&& request) {
    request.client = to_client_id({shared_->protocol, slot_id_.slot, slot_id_.generation, number});
    request.connection = to_connection_id(request.client);
    if (RequestSampler& sampler = shared_->access.key_sampler; sampler.is_due()) {
      const uint64_t now_us = steady_us();
      activity().record_key_request(request, sampler.take_weight(now_us), now_us);
    }
    shared_->backend.submit(std::move(request));
  }

  // Describes a completed request, for the metrics and the slow log.
  struct CompletedRequest {
    Operation operation;
    RequestStatus status;
    uint64_t start_us;
    UserId user;
    RequestTiming timing;
    std::string_view bucket;  // empty: the operation's default bucket
    std::string_view key;
    std::string_view name = {};  // replaces the name of `operation`
  };
  // Returns its duration.
  uint64_t record_request(const CompletedRequest& request) {
    const uint64_t now_us = steady_us();
    const uint64_t duration_us = now_us - request.start_us;
    shared_->metrics.record_request(request.operation, shared_->protocol, request.status,
                                    duration_us, now_us);
    record_.requests.add(1);
    if (duration_us >= activity().slow_threshold_us()) record_slow_request(request, duration_us);
    return duration_us;
  }
  NodeActivity& activity() const { return shared_->access.activity; }
  uint64_t steady_us() const { return shared_->loop.system.steady_us(); }
  // Call this last in complete(): it schedules the write, or releases a closed connection.
  void after_complete();
  void flush();
  // Charges the connection's memory, including in_flight_bytes_, to the budget of the server.
  void set_held_bytes(uint64_t bytes) {
    if (login_.is_restricted()) bytes = 0;
    if (bytes <= in_flight_bytes_ + kMinEvictionBytes) {
      holding_since_us_ = 0;
    } else if (holding_since_us_ == 0) {
      holding_since_us_ = last_active_us_;
    }
    shared_->budget.update(std::exchange(charged_bytes_, bytes), bytes);
  }
  bool holds_memory() const { return holding_since_us_ != 0; }
  bool is_within_budget() const { return !shared_->budget.is_exceeded(); }
  // Returns is_within_budget(), after closing connections that have kept memory for too long.
  bool try_make_room();
  size_t unsent_bytes() const { return out_.size() + write_buffer_.size(); }
  static bool has_expired(uint64_t since_us, uint64_t timeout_ms, uint64_t now_us) {
    return timeout_ms != 0 && now_us > since_us + timeout_ms * 1000;
  }

  StreamPtr socket_;
  const std::shared_ptr<SharedServerState> shared_;
  Login login_{shared_->access.authenticator, shared_->access.audit, socket_->remote_address()};
  ClientRecord record_;
  FrameBuffer in_;
  std::string out_;               // responses to write
  uint64_t in_flight_bytes_ = 0;  // total size of the requests in flight
  uint64_t last_active_us_;
  // Nothing more will be read from the socket. Input that is already buffered is still handled.
  bool no_more_input_ = false;
  // handle_input() has left work to a later call. Until then, nothing is read.
  bool has_deferred_input_ = false;
  // No further requests are handled, and the connection closes after the pending responses. If the
  // client may still be sending, it uses a lingering close
  // (core/node/connection/lingering_closer.h).
  bool close_when_done_ = false;
  // The socket has failed. Received input is still handled, and the responses are discarded.
  bool is_disconnected_ = false;
  bool is_closed_ = false;

 private:
  static constexpr uint64_t kMinEvictionBytes = 8 << 10;

  void record_slow_request(const CompletedRequest& request, uint64_t duration_us);
  bool can_evict(uint64_t now_us) const;
  static std::vector<std::shared_ptr<ServerConnection>> eviction_candidates(
      SharedServerState& shared, uint64_t now_us);
  void evict();
  void read();
  void on_read(StreamResult result, size_t bytes);
  void write_rest();
  void on_written(bool has_failed);
  void update_pool_entry();
  void release_if_unused();

  const ConnectionSlotId slot_id_;
  const bool is_plaintext_ = !socket_->is_encrypted();
  const bool serves_only_probes_ = shared_->serves_only_probes;
  UnauthenticatedPool::Id pool_id_ = 0;  // 0: not in the UnauthenticatedPool
  uint64_t charged_bytes_ = 0;
  uint64_t holding_since_us_ = 0;  // 0: the connection holds at most kMinEvictionBytes
  std::string write_buffer_;       // responses being written
  size_t written_bytes_ = 0;       // of write_buffer_
  bool is_admitted_ = false;
  bool has_client_closed_ = false;
  bool is_reading_ = false;
  bool is_writing_ = false;
  bool is_handling_input_ = false;  // inside handle_input(); responses are written when it returns
  bool is_released_ = false;        // the slot in the ConnectionTable has been freed
};

// Adds the requests in flight and the backpressure policy. Request is the protocol's state for one
// request (core/node/connection/reply_ring.h).
template <typename Request>
class PipelinedConnection : public ServerConnection {
 protected:
  using ServerConnection::ServerConnection;

  bool is_paused() const final {
    if (login_.is_restricted())
      return !ring_.empty() || unsent_bytes() > UnauthenticatedPool::kMaxUnsentBytes;
    if (!ring_.empty() && shared_->backend.is_saturated()) return true;
    const ConnectionLimits& limits = shared_->limits;
    const uint64_t window =
        std::min<uint64_t>(ring_.window(limits.max_response_bytes), limits.max_in_flight);
    return ring_.size() >= window || unsent_bytes() > limits.max_unsent_bytes ||
           in_flight_bytes_ > limits.max_request_bytes;
  }
  bool has_in_flight() const final { return !ring_.empty(); }

  ReplyRing<Request> ring_;
};

}  // namespace vordb
