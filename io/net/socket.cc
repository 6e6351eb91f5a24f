#include "io/net/socket.h"

#include <netinet/tcp.h>
#include <poll.h>

#include "absl/types/span.h"
#include "core/base/host_port.h"

namespace vordb::io {

StreamResult Socket::to_result(Error error) {
  if (!error) return StreamResult::kOk;
  last_error_ = error;
  return error == boost::asio::error::eof                 ? StreamResult::kEnd
         : error == boost::asio::error::operation_aborted ? StreamResult::kCancelled
                                                          : StreamResult::kFailed;
}

auto Socket::adapt(Handler handler) {
  return [this, handler = std::move(handler)](Error error, size_t bytes = 0) mutable {
    handler(to_result(error), bytes);
  };
}

template <typename Attempt>
void Socket::start(Attempt attempt, Handler handler) {
  const IoResult progress = attempt();
  if (progress.wait != Wait::kNone)
    return wait(progress.wait, std::move(attempt), std::move(handler));
  boost::asio::post(socket_.get_executor(), [progress, done = adapt(std::move(handler))]() mutable {
    done(progress.error, progress.bytes);
  });
}

template <typename Attempt>
void Socket::wait(Wait direction, Attempt attempt, Handler handler) {
  const auto ready =
      direction == Wait::kReadable ? tcp::socket::wait_read : tcp::socket::wait_write;
  socket_.async_wait(ready, [this, closes = close_count_, attempt = std::move(attempt),
                             handler = std::move(handler)](Error error) mutable {
    // The socket may have been closed and reconnected in the meantime.
    if (closes != close_count_) error = boost::asio::error::operation_aborted;
    if (error) return handler(to_result(error), 0);
    const IoResult progress = attempt();
    if (progress.wait == Wait::kNone) return handler(to_result(progress.error), progress.bytes);
    wait(progress.wait, std::move(attempt), std::move(handler));
  });
}

void Socket::connect(const std::string& host, uint16_t port, Handler handler) {
  Error ignored;
  socket_.async_connect({boost::asio::ip::make_address(host, ignored), port},
                        adapt(std::move(handler)));
  socket_.set_option(tcp::no_delay(true), ignored);
}

void Socket::read(std::span<char> buffer, Handler handler) {
  if (!tls_)
    return socket_.async_read_some(boost::asio::buffer(buffer.data(), buffer.size()),
                                   adapt(std::move(handler)));
  const auto attempt = [this, buffer] { return tls_->read(buffer.data(), buffer.size()); };
  if (tls_->is_drained()) return wait(Wait::kReadable, attempt, std::move(handler));
  start(attempt, std::move(handler));
}

void Socket::write(std::span<const std::string_view> parts, Handler handler) {
  if (!tls_ && parts.size() == 1)
    return socket_.async_write_some(boost::asio::buffer(parts[0].data(), parts[0].size()),
                                    adapt(std::move(handler)));
  write_parts_.clear();
  for (const std::string_view part : parts) write_parts_.emplace_back(part.data(), part.size());
  if (tls_) return start([this] { return write_record(); }, std::move(handler));
  socket_.async_write_some(absl::MakeConstSpan(write_parts_), adapt(std::move(handler)));
}

// OpenSSL writes a record from contiguous memory, so small buffers are gathered first.
Socket::IoResult Socket::write_record() {
  const boost::asio::const_buffer first = write_parts_.front();
  if (first.size() >= kRecordBytes || write_parts_.size() == 1)
    return tls_->write({static_cast<const char*>(first.data()), first.size()});
  char gathered[kRecordBytes];
  return tls_->write(
      {gathered, boost::asio::buffer_copy(boost::asio::buffer(gathered), write_parts_)});
}

void Socket::try_write(std::string_view bytes) {
  Error ignored;
  socket_.non_blocking(true, ignored);
  socket_.write_some(boost::asio::buffer(bytes), ignored);
}

void Socket::detect_tls(std::move_only_function<void(StreamResult, bool)> done) {
  socket_.async_receive(boost::asio::buffer(&first_byte_, 1), tcp::socket::message_peek,
                        [this, done = std::move(done)](Error error, size_t) mutable {
                          done(to_result(error), first_byte_ == kHandshakeRecord);
                        });
}

void Socket::handshake(Handler handler) {
  start([this] { return tls_->handshake(); }, std::move(handler));
}

void Socket::encrypt(const TlsContext& context, TlsRole role) {
  Error ignored;
  socket_.non_blocking(true, ignored);
  tls_ = std::make_unique<TlsSession>(context, role, socket_.native_handle());
}

bool Socket::is_reset() {
  pollfd entry{socket_.native_handle(), 0, 0};
  return poll(&entry, 1, 0) == 1 && (entry.revents & POLLERR) != 0;
}

std::string Socket::error_text() const {
  return tls_ ? tls_->error_text(last_error_) : last_error_.message();
}

bool Socket::is_loopback() const {
  namespace ip = boost::asio::ip;
  Error error;
  const ip::address local = socket_.local_endpoint(error).address();
  if (!local.is_v6() || !local.to_v6().is_v4_mapped()) return local.is_loopback();
  return ip::make_address_v4(ip::v4_mapped, local.to_v6()).is_loopback();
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

StreamPtr Socket::release() {
  shutdown_send();
  tls_.reset();
  return std::make_unique<Socket>(std::move(socket_));
}

}  // namespace vordb::io
