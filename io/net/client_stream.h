// A blocking plaintext or TLS connection from a client to a node. It is the transport for both the
// HTTP client and the binary protocol client. Not thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "core/api/users.h"
#include "io/net/certificate.h"

namespace vordb::io {

// Selects the server certificates that a client accepts. By default, the certificate must match the
// host name and be issued by an authority in the system trust store.
struct TrustOptions {
  std::string ca_file;      // trust these authorities instead of the system's
  std::string fingerprint;  // accept only this certificate, ignoring its names and dates
};

// Where a client may connect. Checked on the resolved addresses, since a name can point anywhere.
enum class AllowedDestination : uint8_t { kAny, kThisMachine, kLoopback };

struct ClientOptions {
  std::optional<TrustOptions> tls;         // nullopt: plaintext
  std::optional<Credentials> credentials;  // nullopt: anonymous
  AllowedDestination destination = AllowedDestination::kAny;
};

class ClientStream {
 public:
  // `host` is a name or an IP address. `timeout_ms` limits each wait for the server, here and in
  // later calls. Errors:
  // - Unavailable: the connection failed or timed out.
  // - InvalidArgument: the name cannot be resolved.
  // - FailedPrecondition: the server does not support TLS or is not trusted.
  // - PermissionDenied: the host has an address outside `destination`; nothing was sent.
  static absl::StatusOr<std::unique_ptr<ClientStream>> connect(
      const std::string& host, uint16_t port, int timeout_ms,
      const std::optional<TrustOptions>& tls,
      AllowedDestination destination = AllowedDestination::kAny);

  // Returns the server's certificate without verifying it.
  static absl::StatusOr<CertificateInfo> fetch_certificate(const std::string& host, uint16_t port,
                                                           int timeout_ms);

  ~ClientStream();
  ClientStream(const ClientStream&) = delete;
  ClientStream& operator=(const ClientStream&) = delete;

  // Sends all of `bytes`. Data received in the meantime is appended to `in`, which avoids a
  // deadlock with a server that responds before it reads further. Errors are as for receive().
  absl::Status send(std::string_view bytes, std::string* in);
  // Appends at least one byte to `in`. Returns DeadlineExceeded after the timeout, and Unavailable
  // if the connection was closed or failed.
  absl::Status receive(std::string* in);

  // Non-blocking I/O for callers with their own event loop. read_some() appends at most kReadBytes;
  // after a shorter read, nothing more can be read until fd() is readable. to_status() converts
  // their errors to Unavailable.
  static constexpr size_t kReadBytes = 64 * 1024;
  int fd() const { return fd_; }
  TlsSession::IoResult read_some(std::string* in);
  TlsSession::IoResult write_some(std::string_view bytes);
  absl::Status to_status(const boost::system::error_code& error) const;

 private:
  ClientStream(int fd, std::string endpoint, int timeout_ms)
      : fd_(fd), endpoint_(std::move(endpoint)), timeout_ms_(timeout_ms) {}

  absl::Status handshake(const std::string& host, const TlsContext& context);
  absl::Status verify(const std::string& host, const TrustOptions& trust) const;

  const int fd_;
  const std::string endpoint_;  // host:port
  const int timeout_ms_;
  std::optional<TlsSession> tls_;
};

}  // namespace vordb::io
