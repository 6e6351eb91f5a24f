// A blocking connection of a client to a node, plain or encrypted: what the clients of both
// protocols stand on. Not for use by several threads at once.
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

// Which certificates a client accepts. By default: one for the name that the client has asked for,
// by an authority that the system trusts.
struct Trust {
  std::string ca_file;      // these authorities, not the system's
  std::string fingerprint;  // this very certificate, whatever its names and its dates
};

// Where a client may connect. Checked on the resolved addresses, since a name can point anywhere.
enum class Destination : uint8_t { kAny, kThisMachine, kLoopback };

struct ClientOptions {
  std::optional<Trust> tls;                // none: plain
  std::optional<Credentials> credentials;  // none: anonymous
  Destination destination = Destination::kAny;
};

class ClientStream {
 public:
  // `host` is a name or an address; `timeout_ms` bounds each wait for the server, now and later.
  // Unavailable: nothing listens there, or it cannot be reached in time. InvalidArgument: the name
  // is unknown. FailedPrecondition: the server speaks no TLS or is not trusted, and why.
  // PermissionDenied: the host has an address outside `destination`; nothing was sent.
  static absl::StatusOr<std::unique_ptr<ClientStream>> connect(
      const std::string& host, uint16_t port, int timeout_ms, const std::optional<Trust>& tls,
      Destination destination = Destination::kAny);

  // The certificate that a server shows, trusted or not.
  static absl::StatusOr<CertificateInfo> certificate_of(const std::string& host, uint16_t port,
                                                        int timeout_ms);

  ~ClientStream();
  ClientStream(const ClientStream&) = delete;
  ClientStream& operator=(const ClientStream&) = delete;

  // Sends all of `bytes`, and appends to `in` what arrives meanwhile: a server that answers before
  // it reads on cannot lock both sides up.
  absl::Status send(std::string_view bytes, std::string* in);
  // Appends at least one byte. DeadlineExceeded after the timeout; Unavailable when the server has
  // closed.
  absl::Status receive(std::string* in);

  // For callers with their own event loop: these never wait. read_some() appends at most
  // kReadBytes; after fewer, nothing more can be read until fd() is readable. broken() converts
  // their errors to Unavailable.
  static constexpr size_t kReadBytes = 64 * 1024;
  int fd() const { return fd_; }
  TlsSession::Progress read_some(std::string* in);
  TlsSession::Progress write_some(std::string_view bytes);
  absl::Status broken(const boost::system::error_code& error) const;

 private:
  ClientStream(int fd, std::string where, int timeout_ms)
      : fd_(fd), where_(std::move(where)), timeout_ms_(timeout_ms) {}

  absl::Status handshake(const std::string& host, const TlsContext& context);
  absl::Status verify(const std::string& host, const Trust& trust) const;

  const int fd_;
  const std::string where_;  // host:port
  const int timeout_ms_;
  std::optional<TlsSession> tls_;
};

}  // namespace vordb::io
