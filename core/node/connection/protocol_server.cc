#include "core/node/connection/protocol_server.h"

#include <utility>

namespace vordb {
namespace {

// A shutdown waits at most kMaxPipelineWaitUs for a Redis client to pause for kPipelineGapMs.
constexpr uint64_t kPipelineGapMs = 100;
constexpr uint64_t kMaxPipelineWaitUs = 1'000'000;

}  // namespace

ProtocolServer::ProtocolServer(std::shared_ptr<SharedServerState> shared)
    : shared_(std::move(shared)), timeout_timer_(shared_->loop), finish_timer_(shared_->loop) {
  schedule_timeout_check();
}

ProtocolServer::~ProtocolServer() {
  shared_->is_stopped = true;
  shared_->resume_queue.drop_all();
  shared_->table.for_each([](ServerConnection& connection) { connection.close(); });
  shared_->table.drop_all();
}

// Checks four times per timeout, and at least once per second.
void ProtocolServer::schedule_timeout_check() {
  const ConnectionLimits& limits = shared_->limits;
  uint64_t interval_ms = 1000;
  for (const uint64_t timeout_ms : {limits.idle_timeout_ms, limits.request_timeout_ms}) {
    if (timeout_ms != 0) interval_ms = std::min(interval_ms, timeout_ms / 4 + 1);
  }
  timeout_timer_.start(interval_ms, [this] {
    const uint64_t now_us = shared_->loop.system.steady_us();
    shared_->table.for_each(
        [&](ServerConnection& connection) { connection.check_timeouts(now_us); });
    ServerConnection::return_borrowed_memory(*shared_, now_us);
    shared_->access.audit.report_omitted(now_us);
    schedule_timeout_check();
  });
}

void ProtocolServer::adopt(StreamPtr socket) {
  if (occupied_slots() >= shared_->limits.max_connections + shared_->reserved_connections &&
      !shared_->unauthenticated_pool.evict_one())
    return reject(std::move(socket), Rejection::kTooManyConnections);
  ++pending_accepts_;
  shared_->access.tls.accept(std::move(socket), shared_->unauthenticated_pool,
                             [this, alive = shared_](StreamPtr ready) {
                               if (alive->is_stopped) return;
                               --pending_accepts_;
                               if (ready) serve(std::move(ready));
                             });
}

void ProtocolServer::serve(StreamPtr socket) {
  if (shared_->access.tls.should_reject(*socket))
    return reject(std::move(socket), Rejection::kTlsRequired);
  if (is_stopping_ && !shared_->serves_only_probes)
    return reject(std::move(socket), Rejection::kStopping);
  ConnectionSlotId slot_id;
  if (!shared_->table.reserve(&slot_id))
    return reject(std::move(socket), Rejection::kTooManyConnections);
  const std::shared_ptr<ServerConnection> connection = make_connection(std::move(socket), slot_id);
  shared_->table.insert(slot_id, connection);
  connection->start();
}

void ProtocolServer::reject(StreamPtr socket, Rejection reason) {
  if (reason == Rejection::kTooManyConnections)
    shared_->metrics.on_connection_rejected(shared_->protocol);
  // The error is written to the transport, where a TLS client could not read it.
  if (reason != Rejection::kTlsRequired && shared_->access.tls.is_enabled()) return;
  shared_->closer.write_and_close(encode_rejection(reason), std::move(socket));
}

bool ProtocolServer::deliver(ClientId client, ClientReply&& reply) {
  const ClientIdParts parts = parse_client_id(client);
  if (parts.protocol != shared_->protocol) return false;
  // A closed connection leaves the table while it handles its last reply.
  const std::shared_ptr<ServerConnection> connection =
      shared_->table.find(parts.slot, parts.generation);
  return connection != nullptr && connection->complete(parts.sequence, std::move(reply));
}

void ProtocolServer::stop(bool keeps_serving_probes) {
  is_stopping_ = true;
  shared_->serves_only_probes = keeps_serving_probes && shared_->protocol == Protocol::kHttp;
  shared_->closer.begin_shutdown();
  finish_connections(shared_->loop.system.steady_us() +
                     (shared_->protocol == Protocol::kRedis ? kMaxPipelineWaitUs : 0));
}

// Redis libraries repeat a pipeline on a new connection only if they have got none of its replies.
// They write its commands one by one, so only a pause shows where it ends.
void ProtocolServer::finish_connections(uint64_t deadline_us) {
  const uint64_t now_us = shared_->loop.system.steady_us();
  bool is_waiting = false;
  shared_->table.for_each([&](ServerConnection& connection) {
    if (now_us >= deadline_us || connection.is_idle_for(kPipelineGapMs, now_us))
      return connection.finish();
    is_waiting = true;
  });
  if (is_waiting)
    finish_timer_.start(kPipelineGapMs / 5,
                        [this, deadline_us] { finish_connections(deadline_us); });
}

bool ProtocolServer::is_drained() const {
  if (!shared_->serves_only_probes) return connection_count() == 0 && shared_->closer.is_idle();
  bool drained = true;
  shared_->table.for_each(
      [&](ServerConnection& connection) { drained &= connection.serves_only_probes(); });
  return drained;
}

bool ProtocolServer::has_in_flight() const {
  bool found = false;
  shared_->table.for_each(
      [&](ServerConnection& connection) { found |= connection.has_in_flight(); });
  return found;
}

void ProtocolServer::finish_revoked_connections() {
  shared_->table.for_each([](ServerConnection& connection) { connection.finish_if_revoked(); });
}

}  // namespace vordb
