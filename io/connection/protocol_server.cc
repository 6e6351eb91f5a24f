#include "io/connection/protocol_server.h"

#include <utility>

#include "io/net/asio.h"
#include "io/net/steady_time.h"

namespace vordb::io {

ProtocolServer::ProtocolServer(std::shared_ptr<ServerShared> shared)
    : shared_(std::move(shared)), sweep_(shared_->loop) {
  sweep_later();
}

ProtocolServer::~ProtocolServer() {
  shared_->stopped = true;
  shared_->ready.drop_all();
  shared_->table.for_each([](ServerConnection& connection) { connection.close(); });
  shared_->table.drop_all();
}

// Checks four times per timeout, and at least once per second.
void ProtocolServer::sweep_later() {
  const ConnectionLimits& limits = shared_->limits;
  uint64_t interval_ms = 1000;
  for (const uint64_t timeout_ms : {limits.idle_timeout_ms, limits.request_timeout_ms}) {
    if (timeout_ms != 0) interval_ms = std::min(interval_ms, timeout_ms / 4 + 1);
  }
  sweep_.expires_after(std::chrono::milliseconds(interval_ms));
  sweep_.async_wait([this, alive = shared_](boost::system::error_code error) {
    if (error || alive->stopped) return;
    const uint64_t now_us = steady_us();
    alive->table.for_each([&](ServerConnection& connection) { connection.check_time(now_us); });
    sweep_later();
  });
}

void ProtocolServer::adopt(boost::asio::ip::tcp::socket socket) {
  if (connections() + accepting_ >= shared_->limits.max_connections &&
      !shared_->unauthenticated.evict_one())
    return reject(Socket(std::move(socket)), Rejection::kTooManyConnections);
  ++accepting_;
  shared_->access.tls.accept(Socket(std::move(socket)), shared_->unauthenticated,
                             [this, alive = shared_](std::optional<Socket> ready) {
                               if (alive->stopped) return;
                               --accepting_;
                               if (ready) serve(*std::move(ready));
                             });
}

void ProtocolServer::serve(Socket socket) {
  if (shared_->access.tls.should_reject(socket))
    return reject(std::move(socket), Rejection::kTlsRequired);
  ConnectionPlace place;
  if (finishing_ || !shared_->table.reserve(&place))
    return reject(std::move(socket), Rejection::kTooManyConnections);
  const std::shared_ptr<ServerConnection> connection = make_connection(std::move(socket), place);
  shared_->table.put(place, connection);
  connection->start();
}

void ProtocolServer::reject(Socket socket, Rejection reason) {
  if (reason == Rejection::kTooManyConnections) {
    shared_->metrics.connection_rejected(shared_->protocol);
    // Sending an error to a TLS client would require a handshake.
    if (shared_->access.tls.is_enabled()) return;
  }
  shared_->closer.write_and_close(encode_rejection(reason), std::move(socket.transport()));
}

bool ProtocolServer::deliver(ClientId client, ClientReply&& reply) {
  const ClientIdParts parts = parts_of(client);
  if (parts.protocol != shared_->protocol) return false;
  ServerConnection* connection = shared_->table.find(parts.slot, parts.generation);
  return connection != nullptr && connection->complete(parts.sequence, std::move(reply));
}

void ProtocolServer::stop() {
  finishing_ = true;
  shared_->table.for_each([](ServerConnection& connection) { connection.finish(); });
}

void ProtocolServer::end_revoked() {
  shared_->table.for_each([](ServerConnection& connection) { connection.end_if_revoked(); });
}

}  // namespace vordb::io
