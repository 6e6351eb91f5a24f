// Creation, parsing and loading of the X.509 certificates that a node presents to clients. All
// certificates and keys are in PEM format.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "io/net/tls_session.h"

namespace vordb::io {

struct CertificateAndKey {
  std::string certificate;  // optionally followed by its chain
  std::string key;
  bool operator==(const CertificateAndKey&) const = default;
};

struct CertificateInfo {
  std::vector<std::string> names;  // host names and IP addresses
  std::string issuer;
  // The period in which every certificate of the chain is valid, in Unix seconds.
  int64_t valid_from = 0;
  int64_t expires_at = 0;
  std::string fingerprint;  // SHA-256, in hex

  // Negative after expiry.
  int64_t seconds_left() const;
  std::string expiry_text() const;  // 2031-12-24T08:00:00Z
  std::string names_text() const;   // "node3, 10.0.0.2"
};

// Creates a self-signed certificate authority: ECDSA P-256, valid for ten years.
CertificateAndKey new_certificate_authority();
// Creates a key and a certificate for these host names and IP addresses. It expires after `days`,
// or with the authority if that is earlier. Returns InvalidArgument for an invalid name or
// authority, FailedPrecondition if clients would reject the authority now, and Internal if OpenSSL
// fails.
absl::StatusOr<CertificateAndKey> issue_certificate(const CertificateAndKey& authority,
                                                    const std::vector<std::string>& names,
                                                    int days);

// Describes the first certificate in `text`. Returns InvalidArgument if it cannot be parsed.
absl::StatusOr<CertificateInfo> parse_certificate(const std::string& text);
// Describes the certificate that the server presented in a completed handshake. Returns
// FailedPrecondition if there was none.
absl::StatusOr<CertificateInfo> peer_certificate(const TlsSession& session);

// Returns FailedPrecondition, with the reason, if clients would reject this chain now even though
// they trust its root. InvalidArgument: the text cannot be parsed.
absl::Status check_usable(const std::string& text);

// Returns InvalidArgument if the pair cannot be loaded or the key does not match the certificate.
// An expired certificate is accepted, so that expiry does not prevent a node from starting.
absl::StatusOr<TlsContext> server_context(const CertificateAndKey& pair);

bool is_ip_address(const std::string& host);

}  // namespace vordb::io
