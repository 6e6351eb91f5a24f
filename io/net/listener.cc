#include "io/net/listener.h"

#include <netinet/tcp.h>
#include <sys/socket.h>

#include <utility>

#include "absl/strings/str_cat.h"
#include "core/base/assert.h"
#include "core/base/host_port.h"
#include "io/net/asio.h"

namespace vordb::io {

using boost::asio::ip::tcp;
using boost::system::error_code;

namespace {

// The delay after a failed accept. If the process is out of descriptors, an immediate retry would
// spin.
constexpr std::chrono::milliseconds kAcceptPause{50};

constexpr int kBacklog = 4096;

// The maximum number of connections being handed off to other shards. Further connections stay in
// the kernel's backlog, where they use no descriptor.
constexpr int kMaxPendingHandoffs = 8;

// Detects a client that has vanished without closing its connection after about 10 minutes. The
// values are the defaults of Redis.
void enable_keepalive(tcp::socket& socket) {
  const auto set = [&](int level, int option, int value) {
    setsockopt(socket.native_handle(), level, option, &value, sizeof value);
  };
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  set(IPPROTO_TCP, TCP_KEEPIDLE, 300);
  set(IPPROTO_TCP, TCP_KEEPINTVL, 100);
  set(IPPROTO_TCP, TCP_KEEPCNT, 3);
}

}  // namespace

struct Listener::Impl : std::enable_shared_from_this<Listener::Impl> {
  Impl(boost::asio::io_context& io, std::vector<Target> shards)
      : loop(io), targets(std::move(shards)), acceptor(io), pause(io) {}

  error_code open(const tcp::endpoint& endpoint) {
    error_code error;
    if (acceptor.open(endpoint.protocol(), error)) return error;
    if (acceptor.set_option(tcp::acceptor::reuse_address(true), error)) return error;
    if (acceptor.bind(endpoint, error)) return error;
    acceptor.listen(kBacklog, error);
    return error;
  }

  void accept() {
    const Target& target = targets[next];
    next = (next + 1) % targets.size();
    acceptor.async_accept(
        *target.loop, [self = shared_from_this(), &target](error_code error, tcp::socket socket) {
          self->on_accept(target, error, std::move(socket));
        });
  }

  void on_accept(const Target& target, error_code error, tcp::socket socket) {
    if (!acceptor.is_open()) return;
    if (error) {
      pause.expires_after(kAcceptPause);
      pause.async_wait([self = shared_from_this()](error_code stopped) {
        if (!stopped && self->acceptor.is_open()) self->accept();
      });
      return;
    }
    error_code ignored;
    socket.set_option(tcp::no_delay(true), ignored);
    enable_keepalive(socket);
    if (target.loop == &loop) {
      target.adopt(std::move(socket));
    } else {
      boost::asio::post(*target.loop,
                        [self = shared_from_this(), &target, moved = std::move(socket)]() mutable {
                          target.adopt(std::move(moved));
                          boost::asio::post(self->loop, [self] { self->on_handoff_done(); });
                        });
      if (++pending_handoffs >= kMaxPendingHandoffs) return;
    }
    accept();
  }

  void on_handoff_done() {
    const bool was_full = pending_handoffs-- >= kMaxPendingHandoffs;
    if (was_full && acceptor.is_open()) accept();
  }

  boost::asio::io_context& loop;
  std::vector<Target> targets;
  size_t next = 0;
  int pending_handoffs = 0;
  tcp::acceptor acceptor;
  boost::asio::steady_timer pause;
};

Listener::Listener(boost::asio::io_context& loop, std::vector<Target> targets)
    : impl_(std::make_shared<Impl>(loop, std::move(targets))) {
  VORDB_ASSERT(!impl_->targets.empty(), "a listener needs at least one target");
}

Listener::~Listener() { stop(); }

absl::Status Listener::listen(const std::string& host, uint16_t port) {
  error_code error;
  tcp::resolver resolver(impl_->loop);
  const auto found = resolver.resolve(host, std::to_string(port), tcp::resolver::passive, error);
  if (!error && !found.empty()) error = impl_->open(found.begin()->endpoint());
  if (error) {
    return absl::UnavailableError(
        absl::StrCat("cannot listen on ", format_address(host, port), ": ", error.message()));
  }
  impl_->accept();
  return absl::OkStatus();
}

uint16_t Listener::port() const {
  error_code ignored;
  return impl_->acceptor.local_endpoint(ignored).port();
}

void Listener::stop() {
  error_code ignored;
  impl_->acceptor.close(ignored);
  impl_->pause.cancel(ignored);
}

}  // namespace vordb::io
