// Performs the TLS handshakes of a shard's new client connections before they are passed to a
// protocol server.
//
// A handshake in progress uses several times the memory of an idle connection, so their number is
// limited. Additional clients are queued rather than rejected, because all clients reconnect at
// once after a restart. To keep stalled clients from locking others out, a slow handshake is
// aborted when another client is queued. A free slot goes to the newest client from the address
// with the fewest connections. Used only by the event loop's thread.
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "core/node/connection/client_access.h"
#include "io/net/socket.h"

namespace vordb::io {

struct TlsAcceptorOptions {
  bool accept_plaintext = false;
  size_t max_handshakes = 64;
  std::chrono::milliseconds first_byte_timeout{10000};  // from accept to the first byte
  std::chrono::milliseconds handshake_timeout{10000};   // from the first byte to completion
  // A handshake that has taken longer than this may be aborted to admit a queued client.
  std::chrono::milliseconds slow_threshold{2000};
};

class TlsAcceptor final : public ClientEncryption {
 public:
  // Must be destroyed after `loop` has stopped.
  TlsAcceptor(boost::asio::io_context& loop, TlsAcceptorOptions options, AuditLog& audit)
      : options_(options), audit_(audit), retry_timer_(loop) {}

  // Sets the certificate for subsequent handshakes. TLS is disabled until the first call.
  void set_context(TlsContext context) { context_ = std::move(context); }
  bool is_enabled() const override { return context_ != nullptr; }
  // `stream` must be a Socket.
  void accept(StreamPtr stream, UnauthenticatedPool& pool, const DoneCallback& done) override;
  bool should_reject(const ByteStream& socket) const override {
    return is_enabled() && !socket.is_encrypted() && !options_.accept_plaintext;
  }

 private:
  struct Client;
  using ClientPointer = std::shared_ptr<Client>;

  void set_deadline(const ClientPointer& client, std::chrono::milliseconds timeout);
  void begin_handshakes();
  bool try_free_handshake_slot();
  ClientPointer dequeue_next();
  void pass_to_server(const ClientPointer& client);
  void drop(ClientPointer client, const std::string& reason);
  DoneCallback detach(const ClientPointer& client);

  const TlsAcceptorOptions options_;
  AuditLog& audit_;
  TlsContext context_;
  std::vector<ClientPointer> queued_clients_;  // both lists are ordered oldest first
  std::vector<ClientPointer> handshaking_clients_;
  boost::asio::steady_timer retry_timer_;
};

}  // namespace vordb::io
