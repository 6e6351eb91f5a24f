#include "io/tcp/frame_server.h"

#include <utility>

#include "io/net/asio.h"
#include "io/net/steady_time.h"
#include "io/tcp/frame_connection.h"

namespace vordb::io {

using boost::asio::ip::tcp;
using boost::system::error_code;

namespace {

// How often idle connections are looked for, at most.
constexpr uint64_t kIdleSweepMs = 1000;

}  // namespace

struct FrameServer::Impl {
  Impl(boost::asio::io_context& loop, Backend& backend, FrameServerOptions options,
       ShardMetrics& metrics, ClientAccess& access)
      : shared(std::make_shared<FrameShared>(loop, backend, options, metrics, access)),
        sweep(loop) {
    sweep_later();
  }

  void sweep_later() {
    const uint64_t timeout_ms = shared->options.idle_timeout_ms;
    if (timeout_ms == 0) return;
    sweep.expires_after(std::chrono::milliseconds(std::min(kIdleSweepMs, timeout_ms / 4 + 1)));
    sweep.async_wait([this, alive = shared](error_code error) {
      if (error || alive->stopped) return;
      const uint64_t now_us = steady_us();
      shared->table.for_each([&](FrameConnection& connection) { connection.check_idle(now_us); });
      sweep_later();
    });
  }

  void turn_away(Socket socket, ErrorCode code, const char* message, const char* hint) {
    std::string frame;
    shared->codec.encode(0, {}, ClientReply::failed({code, Outcome::kRejected, message, hint}),
                         &frame);
    shared->closer.close_after(frame, std::move(socket.transport()));
  }

  void refuse_for_limit(Socket socket) {
    shared->metrics.connection_refused(Protocol::kTcp);
    // Telling a client of TLS would take a handshake.
    if (shared->access.tls.is_on()) return;
    turn_away(std::move(socket), ErrorCode::kUnavailable, "too many connections",
              "close some, or raise tcp_max_connections, and the limit of open files with it");
  }

  void serve(Socket socket) {
    if (shared->access.tls.refuses(socket)) {
      return turn_away(std::move(socket), ErrorCode::kBadRequest, "this port speaks TLS only",
                       "connect with TLS; vordb-cli takes --ca-file or --tls");
    }
    ConnectionTable<FrameConnection>::Place place;
    if (finishing || !shared->table.reserve(&place)) return refuse_for_limit(std::move(socket));
    auto connection = std::make_shared<FrameConnection>(std::move(socket), shared, place);
    shared->table.put(place, connection);
    connection->start();
  }

  std::shared_ptr<FrameShared> shared;
  boost::asio::steady_timer sweep;
  size_t accepting = 0;  // clients that the TlsAcceptor has
  bool finishing = false;
};

FrameServer::FrameServer(boost::asio::io_context& loop, Backend& backend,
                         FrameServerOptions options, ShardMetrics& metrics, ClientAccess& access)
    : impl_(std::make_unique<Impl>(loop, backend, options, metrics, access)) {}

FrameServer::~FrameServer() {
  impl_->shared->stopped = true;
  impl_->shared->ready.drop_all();
  impl_->shared->table.for_each([](FrameConnection& connection) { connection.close(); });
  impl_->shared->table.drop_all();
}

void FrameServer::adopt(tcp::socket socket) {
  FrameShared& shared = *impl_->shared;
  if (shared.table.count() + impl_->accepting >= shared.options.max_connections &&
      !shared.unauthenticated.evict_one())
    return impl_->refuse_for_limit(Socket(std::move(socket)));
  ++impl_->accepting;
  shared.access.tls.accept(Socket(std::move(socket)), shared.unauthenticated,
                           [this, alive = impl_->shared](std::optional<Socket> ready) {
                             if (alive->stopped) return;
                             --impl_->accepting;
                             if (ready) impl_->serve(*std::move(ready));
                           });
}

bool FrameServer::deliver(ClientId client, ClientReply&& reply) {
  const ClientIdParts parts = parts_of(client);
  if (parts.protocol != Protocol::kTcp) return false;
  FrameConnection* connection = impl_->shared->table.find(parts.slot, parts.generation);
  return connection != nullptr && connection->complete(parts.sequence, std::move(reply));
}

void FrameServer::stop() {
  impl_->finishing = true;
  impl_->shared->table.for_each([](FrameConnection& connection) { connection.finish(); });
}

void FrameServer::end_revoked() {
  impl_->shared->table.for_each([](FrameConnection& connection) { connection.end_if_revoked(); });
}

size_t FrameServer::connections() const { return impl_->shared->table.count(); }

}  // namespace vordb::io
