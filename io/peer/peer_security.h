// How connections between nodes are encrypted: TLS 1.3 with an external pre-shared key (RFC 9257)
// that both sides derive from the cluster's secret, and no certificates. Thread-safe.
#pragma once

#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "io/net/tls_session.h"

namespace vordb::io {

class Socket;

struct ClusterKey {
  std::string bytes;  // 32: HMAC-SHA256(secret, "vordb cluster v1")
  std::string name;   // "vordb1:" and 16 hex digits of SHA-256(bytes); it may be shown to anybody
};

ClusterKey cluster_key(std::string_view secret);

class PeerSecurity {
 public:
  // From now on all of these secrets are accepted, and this node connects with the first. Without
  // a call connections are plain.
  void use(const std::vector<std::string>& secrets);

  bool is_on() const { return context() != nullptr; }
  // The names of the keys in use, for logs. Requires is_on().
  std::string known_keys() const;

  // Does nothing unless is_on().
  void encrypt(Socket& socket, TlsRole role) const;

  // Whether the handshake was made with a key that is no longer in use.
  bool is_revoked(const Socket& socket) const;

 private:
  TlsContext context() const;

  mutable std::mutex mutex_;
  TlsContext context_;  // holds the keys; a connection keeps the one that it began with
};

}  // namespace vordb::io
