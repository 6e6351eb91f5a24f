// The X.509 certificates that a node shows to its clients: made, read, and put to use. All texts
// are PEM.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "io/net/tls_session.h"

namespace vordb::io {

struct CertifiedKey {
  std::string certificate;  // its chain may follow it
  std::string key;
  bool operator==(const CertifiedKey&) const = default;
};

struct CertificateInfo {
  std::vector<std::string> names;  // host names and IP addresses
  std::string issuer;
  // The period in which all certificates of the chain are valid, in seconds since 1970.
  int64_t valid_from = 0;
  int64_t expires_at = 0;
  std::string fingerprint;  // SHA-256, in hex

  // Negative once it has expired.
  int64_t seconds_left() const;
  std::string expiry_text() const;  // 2031-12-24T08:00:00Z
  std::string names_text() const;   // "node3, 10.0.0.2"
};

// A certificate authority of its own: ECDSA P-256, valid for ten years.
CertifiedKey new_authority();
// A new key, certified for these host names and IP addresses until `days` from now, or until the
// authority expires if that is earlier.
absl::StatusOr<CertifiedKey> issue_certificate(const CertifiedKey& authority,
                                               const std::vector<std::string>& names, int days);

// Of the first certificate in the text.
absl::StatusOr<CertificateInfo> parse_certificate(const std::string& text);
// Of the one that the server has shown in a completed handshake.
absl::StatusOr<CertificateInfo> peer_certificate(const TlsSession& session);

// Returns FailedPrecondition, with the reason, if clients would reject this chain now even though
// they trust its root. InvalidArgument: the text cannot be parsed.
absl::Status check_usable(const std::string& text);

// Refused unless certificate and key belong together. An expired certificate is taken: a node that
// refused it could not start any more.
absl::StatusOr<TlsContext> server_context(const CertifiedKey& pair);

bool is_ip_address(const std::string& host);

}  // namespace vordb::io
