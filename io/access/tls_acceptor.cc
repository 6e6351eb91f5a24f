#include "io/access/tls_acceptor.h"

#include <algorithm>
#include <utility>

namespace vordb::io {

struct TlsAcceptor::Client {
  Client(StreamPtr accepted, DoneCallback on_done)
      : socket(static_cast<Socket*>(accepted.release())),
        deadline(socket->transport().get_executor()),
        done(std::move(on_done)) {}

  std::unique_ptr<Socket> socket;
  boost::asio::steady_timer deadline;
  DoneCallback done;    // empty after it has been called
  std::string address;  // empty until the first byte, so that port probes are not logged
  std::chrono::steady_clock::time_point started_at;  // start of the handshake
  UnauthenticatedPool* pool = nullptr;
  UnauthenticatedPool::Id pool_id = 0;
};

void TlsAcceptor::accept(StreamPtr stream, UnauthenticatedPool& pool, const DoneCallback& done) {
  if (!is_enabled()) return done(std::move(stream));
  const auto client = std::make_shared<Client>(std::move(stream), done);
  client->pool = &pool;
  client->pool_id =
      pool.add(client->socket->remote_address(), [this, weak = std::weak_ptr(client)] {
        drop(weak.lock(), "connection evicted at the connection limit");
        begin_handshakes();
      });
  set_deadline(client, options_.first_byte_timeout);
  client->socket->detect_tls([this, client](StreamResult result, bool is_tls) {
    if (!client->done) return;
    if (result != StreamResult::kOk) return drop(client, client->socket->error_text());
    client->address = client->socket->remote_address();
    if (!is_tls) return pass_to_server(client);
    set_deadline(client, options_.handshake_timeout);
    queued_clients_.push_back(client);
    begin_handshakes();
  });
}

void TlsAcceptor::set_deadline(const ClientPointer& client, std::chrono::milliseconds timeout) {
  client->deadline.expires_after(timeout);
  client->deadline.async_wait([this, client](Socket::Error cancelled) {
    if (cancelled || !client->done) return;
    drop(client, "TLS handshake timed out");
    begin_handshakes();
  });
}

void TlsAcceptor::begin_handshakes() {
  while (!queued_clients_.empty() && try_free_handshake_slot()) {
    const ClientPointer client = handshaking_clients_.emplace_back(dequeue_next());
    client->started_at = std::chrono::steady_clock::now();
    client->socket->encrypt(context_, TlsRole::kServer);
    client->socket->handshake([this, client](StreamResult result, size_t) {
      if (!client->done) return;
      if (result != StreamResult::kOk) {
        drop(client, client->socket->error_text());
      } else {
        pass_to_server(client);
      }
      begin_handshakes();
    });
  }
}

TlsAcceptor::ClientPointer TlsAcceptor::dequeue_next() {
  const auto next = std::min_element(
      queued_clients_.rbegin(), queued_clients_.rend(), [](const auto& a, const auto& b) {
        return a->pool->connections_from(a->address) < b->pool->connections_from(b->address);
      });
  ClientPointer client = std::move(*next);
  queued_clients_.erase(std::next(next).base());
  return client;
}

// Returns true if another handshake can start, aborting a slow one if necessary. Otherwise
// schedules a retry of begin_handshakes().
bool TlsAcceptor::try_free_handshake_slot() {
  if (handshaking_clients_.size() < options_.max_handshakes) return true;
  const auto slow_at = handshaking_clients_.front()->started_at + options_.slow_threshold;
  if (slow_at <= std::chrono::steady_clock::now()) {
    drop(handshaking_clients_.front(), "slow TLS handshake aborted in favor of a queued client");
    return true;
  }
  retry_timer_.expires_at(slow_at);
  retry_timer_.async_wait([this](Socket::Error cancelled) {
    if (!cancelled) begin_handshakes();
  });
  return false;
}

void TlsAcceptor::pass_to_server(const ClientPointer& client) {
  if (should_reject(*client->socket))
    audit_.record({"", client->address, "handshake", "", "client did not use TLS"});
  detach(client)(std::move(client->socket));
}

// `client` is passed by value because detach() erases the list entry a reference could point to.
// NOLINTNEXTLINE(performance-unnecessary-value-param)
void TlsAcceptor::drop(ClientPointer client, const std::string& reason) {
  if (!client->address.empty()) audit_.record({"", client->address, "handshake", "", reason});
  client->socket->close();
  detach(client)(nullptr);
}

TlsAcceptor::DoneCallback TlsAcceptor::detach(const ClientPointer& client) {
  client->deadline.cancel();
  client->pool->remove(client->pool_id);
  if (std::erase(handshaking_clients_, client) == 0) std::erase(queued_clients_, client);
  return std::exchange(client->done, nullptr);
}

}  // namespace vordb::io
