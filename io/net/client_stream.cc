#include "io/net/client_stream.h"

#include <ifaddrs.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "absl/strings/str_cat.h"
#include "core/base/host_port.h"
#include "io/net/host_lookup.h"

namespace vordb::io {
namespace {

std::string errno_text(int error) { return std::strerror(error); }

absl::Status wait_for(int fd, short events, int timeout_ms) {
  pollfd poll_fd{fd, events, 0};
  for (;;) {
    const int ready = poll(&poll_fd, 1, timeout_ms);
    if (ready > 0) return absl::OkStatus();
    if (ready == 0)
      return absl::DeadlineExceededError("no response within " + std::to_string(timeout_ms) +
                                         " ms");
    if (errno != EINTR) return absl::UnavailableError("poll: " + errno_text(errno));
  }
}

// Returns a connected socket, or -1 with the errno in `error`.
int connect_one(const boost::asio::ip::tcp::endpoint& address, int timeout_ms, int* error) {
  const int fd = socket(address.protocol().family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) {
    *error = errno;
    return -1;
  }
  *error = connect(fd, address.data(), socklen_t(address.size())) == 0 ? 0 : errno;
  if (*error == EINPROGRESS) {
    socklen_t size = sizeof *error;
    if (!wait_for(fd, POLLOUT, timeout_ms).ok()) {
      *error = ETIMEDOUT;
    } else if (getsockopt(fd, SOL_SOCKET, SO_ERROR, error, &size) != 0) {
      *error = errno;
    }
  }
  if (*error != 0) {
    close(fd);
    return -1;
  }
  const int on = 1;
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  return fd;
}

bool is_interface_address(const boost::asio::ip::address& address) {
  ifaddrs* all = nullptr;
  if (getifaddrs(&all) != 0) return false;
  boost::asio::ip::tcp::endpoint own(address, 0);
  bool found = false;
  for (const ifaddrs* each = all; each != nullptr && !found; each = each->ifa_next) {
    if (each->ifa_addr == nullptr || each->ifa_addr->sa_family != own.protocol().family()) continue;
    std::memcpy(own.data(), each->ifa_addr, own.size());
    found = own.address() == address;
  }
  freeifaddrs(all);
  return found;
}

bool is_within(AllowedDestination destination, boost::asio::ip::address address) {
  if (address.is_v6() && address.to_v6().is_v4_mapped())
    address = boost::asio::ip::make_address_v4(boost::asio::ip::v4_mapped, address.to_v6());
  // Linux connects the wildcard address to loopback.
  if (destination == AllowedDestination::kAny || address.is_loopback() || address.is_unspecified())
    return true;
  return destination == AllowedDestination::kThisMachine && is_interface_address(address);
}

// Converts the result of send() or recv().
TlsSession::IoResult plain_progress(ssize_t result, TlsSession::Wait if_blocked) {
  if (result > 0) return {.bytes = size_t(result)};
  if (result == 0) return {.error = boost::asio::error::eof};
  if (errno == EAGAIN || errno == EINTR) return {.wait = if_blocked};
  return {.error = {errno, boost::system::system_category()}};
}

short poll_events(TlsSession::Wait wait) {
  return wait == TlsSession::Wait::kWritable ? POLLOUT : POLLIN;
}

absl::StatusOr<TlsContext> client_context(const TrustOptions& trust) {
  TlsContext context = new_tls_context();
  if (!trust.fingerprint.empty()) return context;
  if (trust.ca_file.empty()) {
    SSL_CTX_set_default_verify_paths(context.get());
  } else if (SSL_CTX_load_verify_file(context.get(), trust.ca_file.c_str()) != 1) {
    return absl::FailedPreconditionError(trust.ca_file +
                                         " cannot be read or contains no PEM certificate");
  }
  return context;
}

}  // namespace

absl::StatusOr<std::unique_ptr<ClientStream>> ClientStream::connect(
    const std::string& host, uint16_t port, int timeout_ms, const std::optional<TrustOptions>& tls,
    AllowedDestination destination) {
  const std::string name(without_brackets(host));
  const auto found = HostLookup(name).wait_for(std::chrono::milliseconds(timeout_ms));
  if (!found) {
    return absl::UnavailableError(
        absl::StrCat("DNS lookup of ", name, " timed out after ", timeout_ms, " ms"));
  }
  if (!found->ok()) return absl::InvalidArgumentError(found->status().message());
  const IpAddresses& addresses = **found;
  for (const auto& address : addresses) {
    if (is_within(destination, address)) continue;
    return absl::PermissionDeniedError(absl::StrCat(address.to_string(), " is not ",
                                                    destination == AllowedDestination::kLoopback
                                                        ? "a loopback address"
                                                        : "an address of this machine"));
  }
  int fd = -1, error = 0;
  for (size_t i = 0; i < addresses.size() && fd < 0; ++i)
    fd = connect_one({addresses[i], port}, timeout_ms, &error);
  const std::string endpoint = format_address(name, port);
  if (fd < 0) return absl::UnavailableError(endpoint + ": " + errno_text(error));
  std::unique_ptr<ClientStream> stream(new ClientStream(fd, endpoint, timeout_ms));
  if (!tls) return stream;
  const absl::StatusOr<TlsContext> context = client_context(*tls);
  if (!context.ok()) return context.status();
  if (absl::Status status = stream->handshake(name, *context); !status.ok()) return status;
  if (absl::Status status = stream->verify(name, *tls); !status.ok()) return status;
  return stream;
}

absl::StatusOr<CertificateInfo> ClientStream::fetch_certificate(const std::string& host,
                                                                uint16_t port, int timeout_ms) {
  const auto stream = connect(host, port, timeout_ms, std::nullopt);
  if (!stream.ok()) return stream.status();
  if (absl::Status status = (*stream)->handshake(host, new_tls_context()); !status.ok())
    return status;
  return peer_certificate(*(*stream)->tls_);
}

ClientStream::~ClientStream() { close(fd_); }

// A failed verification does not abort the handshake, so that verify() can describe the
// certificate.
absl::Status ClientStream::handshake(const std::string& host, const TlsContext& context) {
  SSL* const ssl = tls_.emplace(context, TlsRole::kClient, fd_).native_handle();
  if (SSL_set1_host(ssl, host.c_str()) != 1)
    return absl::InvalidArgumentError(host + " is not a valid host name");
  if (!is_ip_address(host)) SSL_set_tlsext_host_name(ssl, host.c_str());
  for (;;) {
    const TlsSession::IoResult progress = tls_->handshake();
    if (progress.error && !tls_->has_received_data())
      return absl::UnavailableError(
          endpoint_ + " closed the connection; it may be at its connection limit or shutting down");
    if (progress.error) {
      return absl::FailedPreconditionError(absl::StrCat(
          endpoint_, " does not accept TLS from clients (", tls_->error_text(progress.error),
          "); check that tls_cert_file is set on that node"));
    }
    if (progress.wait == TlsSession::Wait::kNone) return absl::OkStatus();
    if (!wait_for(fd_, poll_events(progress.wait), timeout_ms_).ok())
      return absl::UnavailableError(endpoint_ + " did not complete the TLS handshake in time");
  }
}

absl::Status ClientStream::verify(const std::string& host, const TrustOptions& trust) const {
  const absl::StatusOr<CertificateInfo> certificate = peer_certificate(*tls_);
  if (!certificate.ok()) return certificate.status();
  const auto reject = [&](const auto&... details) {
    return absl::FailedPreconditionError(absl::StrCat(endpoint_, " presented a certificate for ",
                                                      certificate->names_text(), details...));
  };
  if (!trust.fingerprint.empty()) {
    if (certificate->fingerprint == trust.fingerprint) return absl::OkStatus();
    return reject(" with fingerprint ", certificate->fingerprint, "; expected ", trust.fingerprint);
  }
  const long result = SSL_get_verify_result(tls_->native_handle());
  if (result == X509_V_OK) return absl::OkStatus();
  if (result == X509_V_ERR_HOSTNAME_MISMATCH || result == X509_V_ERR_IP_ADDRESS_MISMATCH)
    return reject(", which does not match the host ", host);
  if (certificate->seconds_left() <= 0)
    return reject(" that expired at ", certificate->expiry_text());
  return reject(" issued by ", certificate->issuer, ", which cannot be verified against ",
                trust.ca_file.empty() ? "the system trust store" : trust.ca_file, " (",
                X509_verify_cert_error_string(result), ")");
}

absl::Status ClientStream::send(std::string_view bytes, std::string* in) {
  while (!bytes.empty()) {
    const TlsSession::IoResult sent = write_some(bytes);
    if (sent.error) return to_status(sent.error);
    bytes.remove_prefix(sent.bytes);
    if (sent.wait == TlsSession::Wait::kNone) continue;
    if (absl::Status status = wait_for(fd_, POLLIN | POLLOUT, timeout_ms_); !status.ok())
      return status;
    if (const auto error = read_some(in).error) return to_status(error);
  }
  return absl::OkStatus();
}

absl::Status ClientStream::receive(std::string* in) {
  for (;;) {
    const TlsSession::IoResult progress = read_some(in);
    if (progress.error) return to_status(progress.error);
    if (progress.bytes > 0) return absl::OkStatus();
    if (absl::Status status = wait_for(fd_, poll_events(progress.wait), timeout_ms_); !status.ok())
      return status;
  }
}

TlsSession::IoResult ClientStream::read_some(std::string* in) {
  char buffer[kReadBytes];
  const TlsSession::IoResult progress =
      tls_ ? tls_->read(buffer, sizeof buffer)
           : plain_progress(recv(fd_, buffer, sizeof buffer, 0), TlsSession::Wait::kReadable);
  in->append(buffer, progress.bytes);
  return progress;
}

TlsSession::IoResult ClientStream::write_some(std::string_view bytes) {
  if (tls_) return tls_->write(bytes);
  return plain_progress(::send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL),
                        TlsSession::Wait::kWritable);
}

absl::Status ClientStream::to_status(const boost::system::error_code& error) const {
  if (error == boost::asio::error::eof)
    return absl::UnavailableError("the server closed the connection");
  return absl::UnavailableError("connection lost: " +
                                (tls_ ? tls_->error_text(error) : error.message()));
}

}  // namespace vordb::io
