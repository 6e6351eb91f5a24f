#include "io/http/http_server.h"

#include <utility>

#include "io/http/http_connection.h"
#include "io/net/asio.h"
#include "io/net/steady_time.h"

namespace vordb::io {

using boost::asio::ip::tcp;
using boost::system::error_code;

namespace {

// How often slow and idle connections are looked for, at most.
constexpr uint64_t kSweepMs = 1000;

}  // namespace

struct HttpServer::Impl {
  explicit Impl(std::shared_ptr<HttpShared> with) : shared(std::move(with)), sweep(shared->loop) {
    sweep_later();
  }

  void sweep_later() {
    const HttpServerOptions& options = shared->options;
    uint64_t shortest_ms = 4 * kSweepMs;
    for (const uint64_t timeout_ms : {options.idle_timeout_ms, options.request_timeout_ms}) {
      if (timeout_ms != 0) shortest_ms = std::min(shortest_ms, timeout_ms);
    }
    sweep.expires_after(std::chrono::milliseconds(shortest_ms / 4 + 1));
    sweep.async_wait([this, alive = shared](error_code error) {
      if (error || alive->stopped) return;
      const uint64_t now_us = steady_us();
      alive->table.for_each([&](HttpConnection& connection) { connection.check_time(now_us); });
      sweep_later();
    });
  }

  void turn_away(Socket socket, const HttpResponse& response) {
    std::string bytes;
    append_response(response, false, false, &bytes);
    shared->closer.close_after(bytes, std::move(socket.transport()));
  }

  void refuse_for_limit(Socket socket) {
    shared->metrics.connection_refused(Protocol::kHttp);
    // Telling a client of TLS would take a handshake.
    if (shared->access.tls.is_on()) return;
    turn_away(std::move(socket), http_error(503, "unavailable", "too many connections"));
  }

  void serve(Socket socket) {
    if (shared->access.tls.refuses(socket)) {
      return turn_away(
          std::move(socket),
          http_error(
              400, "bad_request",
              "this port speaks TLS only: use https://, or vordb-cli with --ca-file or --tls"));
    }
    ConnectionTable<HttpConnection>::Place place;
    if (finishing || !shared->table.reserve(&place)) return refuse_for_limit(std::move(socket));
    auto connection = std::make_shared<HttpConnection>(std::move(socket), shared, place);
    shared->table.put(place, connection);
    connection->start();
  }

  std::shared_ptr<HttpShared> shared;
  boost::asio::steady_timer sweep;
  size_t accepting = 0;  // clients that the TlsAcceptor has
  bool finishing = false;
};

HttpServer::HttpServer(boost::asio::io_context& loop, Backend& backend, NodeAdmin& admin,
                       const HttpServerOptions& options, ShardMetrics& metrics,
                       ClientAccess& access)
    : impl_(std::make_unique<Impl>(
          std::make_shared<HttpShared>(loop, backend, admin, options, metrics, access))) {}

HttpServer::~HttpServer() {
  impl_->shared->stopped = true;
  impl_->shared->ready.drop_all();
  impl_->shared->table.for_each([](HttpConnection& connection) { connection.close(); });
  impl_->shared->table.drop_all();
}

void HttpServer::adopt(tcp::socket socket) {
  HttpShared& shared = *impl_->shared;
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

bool HttpServer::deliver(ClientId client, ClientReply&& reply) {
  const ClientIdParts parts = parts_of(client);
  if (parts.protocol != Protocol::kHttp) return false;
  HttpConnection* connection = impl_->shared->table.find(parts.slot, parts.generation);
  return connection != nullptr && connection->complete(parts.sequence, std::move(reply));
}

void HttpServer::stop() {
  impl_->finishing = true;
  impl_->shared->table.for_each([](HttpConnection& connection) { connection.finish(); });
}

void HttpServer::end_revoked() {
  impl_->shared->table.for_each([](HttpConnection& connection) { connection.end_if_revoked(); });
}

size_t HttpServer::connections() const { return impl_->shared->table.count(); }

}  // namespace vordb::io
