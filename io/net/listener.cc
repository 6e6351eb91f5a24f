#include "io/net/listener.h"

#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <numeric>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/base/assert.h"
#include "core/base/host_port.h"
#include "io/net/socket.h"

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
constexpr size_t kMaxPendingHandoffs = 8;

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
      : loop(io), targets(std::move(shards)), handoffs(targets.size()), acceptor(io), pause(io) {}

  error_code open(const tcp::endpoint& endpoint) {
    protocol = endpoint.protocol();
    error_code error;
    if (acceptor.open(endpoint.protocol(), error)) return error;
    if (acceptor.set_option(tcp::acceptor::reuse_address(true), error)) return error;
    if (acceptor.bind(endpoint, error)) return error;
    acceptor.listen(kBacklog, error);
    return error;
  }

  void accept() {
    acceptor.async_accept([self = shared_from_this()](error_code error, tcp::socket socket) {
      self->on_accept(error, std::move(socket));
    });
  }

  bool is_handoff_limit_reached() const {
    return std::accumulate(handoffs.begin(), handoffs.end(), size_t{0}) >= kMaxPendingHandoffs;
  }

  size_t choose_target() {
    size_t best = next;
    size_t fewest = SIZE_MAX;
    for (size_t step = 0; step < targets.size(); ++step) {
      const size_t index = (next + step) % targets.size();
      const size_t count = targets[index].connection_count() + handoffs[index];
      if (count >= fewest) continue;
      best = index;
      fewest = count;
    }
    next = (best + 1) % targets.size();
    return best;
  }

  // Moves the socket to the loop of another shard. After a failure, the connection is closed.
  void hand_off(size_t index, tcp::socket socket) {
    error_code error;
    const int descriptor = socket.release(error);
    if (error) return;
    tcp::socket moved(*targets[index].loop);
    if (moved.assign(protocol, descriptor, error)) {
      close(descriptor);
      return;
    }
    ++handoffs[index];
    boost::asio::post(*targets[index].loop, [self = shared_from_this(), index,
                                             moved = std::move(moved)]() mutable {
      self->targets[index].adopt(std::make_unique<Socket>(std::move(moved)));
      boost::asio::post(self->loop, [self, index] { self->on_handoff_done(index); });
    });
  }

  void on_accept(error_code error, tcp::socket socket) {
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
    if (const size_t index = choose_target(); targets[index].loop == &loop) {
      targets[index].adopt(std::make_unique<Socket>(std::move(socket)));
    } else {
      hand_off(index, std::move(socket));
    }
    if (!is_handoff_limit_reached()) accept();
  }

  void on_handoff_done(size_t index) {
    const bool was_full = is_handoff_limit_reached();
    --handoffs[index];
    if (was_full && acceptor.is_open()) accept();
  }

  boost::asio::io_context& loop;
  std::vector<Target> targets;
  std::vector<size_t> handoffs;  // the connections on their way to each target
  tcp protocol = tcp::v4();
  size_t next = 0;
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
    return absl::UnavailableError(absl::StrCat(
        "cannot listen on ", format_address(host, port), ": ", error.message(),
        error == boost::asio::error::address_in_use ? "; stop the other process, or change the port"
                                                    : ""));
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
