// Encrypts and authenticates connections between nodes. It uses TLS 1.3 without certificates, with
// an external pre-shared key (RFC 9257) that both sides derive from the cluster secret.
// Thread-safe.
#pragma once

#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "core/node/peer/shared_peer_state.h"
#include "io/net/tls_session.h"

namespace vordb::io {

struct ClusterKey {
  std::string bytes;  // 32 bytes: HMAC-SHA256(secret, "vordb cluster v1")
  std::string name;   // "vordb1:" and 16 hex digits of SHA-256(bytes); not secret
};

ClusterKey cluster_key(std::string_view secret);

class PeerSecurity final : public PeerEncryption {
 public:
  // Replaces the accepted secrets. Outbound connections use the first one. Until this is called,
  // connections are not encrypted. `secrets` must not be empty.
  void set_secrets(const std::vector<std::string>& secrets);

  bool is_enabled() const override { return context() != nullptr; }
  std::string accepted_key_names() const override;
  // `stream` must be a Socket.
  void encrypt(ByteStream& stream, bool is_client) const override;
  bool is_revoked(const ByteStream& stream) const override;

 private:
  TlsContext context() const;

  mutable std::mutex mutex_;
  TlsContext context_;  // owns the keys; a connection keeps its original context
};

}  // namespace vordb::io
