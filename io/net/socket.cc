#include "io/net/socket.h"

#include <netinet/tcp.h>

#include "core/base/host_port.h"

namespace vordb::io {

void Socket::encrypt(const TlsContext& context, TlsRole role) {
  Error ignored;
  socket_.non_blocking(true, ignored);
  tls_ = std::make_unique<TlsSession>(context, role, socket_.native_handle());
}

std::string Socket::error_text(const Error& error) const {
  return tls_ ? tls_->error_text(error) : error.message();
}

std::string Socket::remote_address() const {
  Error error;
  const tcp::endpoint remote = socket_.remote_endpoint(error);
  return error ? "" : remote.address().to_string(error);
}

std::string Socket::remote_endpoint() const {
  Error error;
  const tcp::endpoint remote = socket_.remote_endpoint(error);
  return error ? "" : format_address(remote.address().to_string(error), remote.port());
}

void Socket::limit_unsent_bytes(int bytes) {
  setsockopt(socket_.native_handle(), IPPROTO_TCP, TCP_NOTSENT_LOWAT, &bytes, sizeof bytes);
}

void Socket::shutdown_send() {
  if (tls_) tls_->send_close_notify();
  Error ignored;
  socket_.shutdown(tcp::socket::shutdown_send, ignored);
}

void Socket::cancel() {
  boost::system::error_code ignored;
  socket_.cancel(ignored);
}

void Socket::close() {
  if (tls_) tls_->send_close_notify();
  tls_.reset();
  ++close_count_;
  Error ignored;
  socket_.close(ignored);
}

Socket::tcp::socket Socket::release() {
  shutdown_send();
  tls_.reset();
  return std::move(socket_);
}

}  // namespace vordb::io
