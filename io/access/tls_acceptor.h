// Makes the TLS handshakes of one shard's new clients, before a protocol's server gets them.
//
// An unfinished handshake holds several times the memory of an idle connection, so only a few are
// under way at once. Further clients wait and are not refused: all of them reconnect together after
// a restart. Stalled clients cannot keep others out: a slow handshake gives way to a waiting
// client, and the newest one from the address with the fewest connections is first. Used by the
// loop's thread only.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "io/access/audit_log.h"
#include "io/access/unauthenticated_pool.h"
#include "io/net/socket.h"

namespace vordb::io {

struct TlsAcceptorOptions {
  bool accept_plaintext = false;
  size_t handshakes_max = 64;
  std::chrono::milliseconds silence{10000};  // until a client's first byte
  std::chrono::milliseconds timeout{10000};  // from then until the handshake is done
  std::chrono::milliseconds slow{2000};      // a handshake that has run so long gives way
};

class TlsAcceptor {
 public:
  // Destroyed after the loop has stopped.
  TlsAcceptor(boost::asio::io_context& loop, TlsAcceptorOptions options, AuditLog& audit)
      : options_(options), audit_(audit), retry_(loop) {}

  // Handshakes that begin from now on show this certificate. Without a call there is no TLS.
  void use(TlsContext context) { context_ = std::move(context); }
  bool is_on() const { return context_ != nullptr; }

  // `done` is called once, maybe from here, and with nothing if the client is gone. A client that
  // speaks plain is handed on too, to be served or to be told that it is refused.
  // Until then the client is in `pool`, which must live as long as `done`.
  using Done = std::function<void(std::optional<Socket>)>;
  void accept(Socket socket, UnauthenticatedPool& pool, Done done);
  bool refuses(const Socket& socket) const {
    return is_on() && !socket.is_encrypted() && !options_.accept_plaintext;
  }

 private:
  struct Client;
  using ClientPointer = std::shared_ptr<Client>;

  void set_deadline(const ClientPointer& client, std::chrono::milliseconds after);
  void begin_handshakes();
  bool make_room();
  ClientPointer take_next_waiting();
  void hand_on(const ClientPointer& client);
  void drop(ClientPointer client, const std::string& why);
  Done forget(const ClientPointer& client);

  const TlsAcceptorOptions options_;
  AuditLog& audit_;
  TlsContext context_;
  std::vector<ClientPointer> waiting_;  // oldest first, as is
  std::vector<ClientPointer> running_;
  boost::asio::steady_timer retry_;
};

}  // namespace vordb::io
