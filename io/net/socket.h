// An asynchronous TCP connection with optional TLS. It models Asio's AsyncStream, so it works with
// boost::asio::async_write. An operation's handler must keep the socket alive, and the socket must
// not be moved while an operation is in flight.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "io/net/asio.h"
#include "io/net/tls_session.h"

namespace vordb::io {

// A completion condition for async_write(). By default, Asio writes at most 64 KiB per iteration of
// the event loop, which starves a connection with a large send backlog while the loop is busy.
inline size_t write_all_at_once(boost::system::error_code error, size_t /*written*/) {
  return error ? 0 : SIZE_MAX;
}

class Socket {
 public:
  using tcp = boost::asio::ip::tcp;
  using Error = boost::system::error_code;
  using executor_type = tcp::socket::executor_type;

  explicit Socket(boost::asio::io_context& loop) : socket_(loop) {}
  explicit Socket(tcp::socket socket) : socket_(std::move(socket)) {}

  // Peeks at the client's first byte, then calls `handler(Error, bool is_tls)`.
  template <typename Handler>
  void async_detect_tls(Handler&& handler) {
    socket_.async_receive(
        boost::asio::buffer(&first_byte_, 1), tcp::socket::message_peek,
        [this, handler = std::forward<Handler>(handler)](Error error, size_t) mutable {
          handler(error, first_byte_ == kHandshakeRecord);
        });
  }

  // Enables TLS. The first operation afterwards performs the handshake.
  void encrypt(const TlsContext& context, TlsRole role);
  bool is_encrypted() const { return tls_ != nullptr; }
  const TlsSession& tls() const { return *tls_; }
  // Describes `error` for logging, including any TLS failure.
  std::string error_text(const Error& error) const;
  // Returns the peer's IP address, or an empty string if it has disconnected.
  std::string remote_address() const;
  // The same with the port, as host:port.
  std::string remote_endpoint() const;

  // Limits the unsent bytes that the kernel queues, which otherwise grow to megabytes when the
  // other side does not read. 0 restores the system default.
  void limit_unsent_bytes(int bytes);
  // Estimates the memory that OpenSSL holds for partly received or partly sent records, in bytes.
  size_t tls_buffer_bytes(bool is_writing) const {
    return tls_ ? kRecordBytes * (size_t{!tls_->is_drained()} + size_t{is_writing}) : 0;
  }

  executor_type get_executor() { return socket_.get_executor(); }
  tcp::socket& transport() { return socket_; }

  // Requires an encrypted socket. Calls `handler(Error, size_t)`.
  template <typename Handler>
  void async_handshake(Handler&& handler) {
    start([](TlsSession& tls) { return tls.handshake(); }, std::forward<Handler>(handler));
  }

  template <typename Handler>
  void async_read_some(boost::asio::mutable_buffer buffer, Handler&& handler) {
    if (!tls_) return socket_.async_read_some(buffer, std::forward<Handler>(handler));
    const auto attempt = [buffer](TlsSession& tls) {
      return tls.read(static_cast<char*>(buffer.data()), buffer.size());
    };
    if (tls_->is_drained()) return wait(Wait::kReadable, attempt, std::forward<Handler>(handler));
    start(attempt, std::forward<Handler>(handler));
  }

  template <typename Buffers, typename Handler>
  void async_write_some(const Buffers& buffers, Handler&& handler) {
    if (!tls_) return socket_.async_write_some(buffers, std::forward<Handler>(handler));
    start([buffers](TlsSession& tls) { return write_record(tls, buffers); },
          std::forward<Handler>(handler));
  }

  // Shuts down the sending side. All writes must have completed.
  void shutdown_send();
  // Completes the operations in flight with operation_aborted.
  void cancel();
  void close();
  // Shuts down the sending side and releases the TCP socket for closing. No operation may be in
  // flight.
  tcp::socket release();

 private:
  using Wait = TlsSession::Wait;
  using IoResult = TlsSession::IoResult;

  // The first byte of a TLS connection, and the maximum record payload (RFC 8446, 5.1).
  static constexpr char kHandshakeRecord = 0x16;
  static constexpr size_t kRecordBytes = 16384;

  // OpenSSL writes a record from contiguous memory, so small buffers are gathered first.
  template <typename Buffers>
  static IoResult write_record(TlsSession& tls, const Buffers& buffers) {
    const boost::asio::const_buffer first = *boost::asio::buffer_sequence_begin(buffers);
    if (first.size() >= kRecordBytes || first.size() == boost::asio::buffer_size(buffers))
      return tls.write({static_cast<const char*>(first.data()), first.size()});
    char gathered[kRecordBytes];
    return tls.write({gathered, boost::asio::buffer_copy(boost::asio::buffer(gathered), buffers)});
  }

  // Retries `attempt` until it completes or fails. The handler is never called inline.
  template <typename Attempt, typename Handler>
  void start(Attempt attempt, Handler&& handler) {
    const IoResult progress = attempt(*tls_);
    if (progress.wait != Wait::kNone)
      return wait(progress.wait, std::move(attempt), std::forward<Handler>(handler));
    boost::asio::post(get_executor(),
                      [progress, handler = std::forward<Handler>(handler)]() mutable {
                        handler(progress.error, progress.bytes);
                      });
  }

  template <typename Attempt, typename Handler>
  void wait(Wait direction, Attempt attempt, Handler&& handler) {
    const auto ready =
        direction == Wait::kReadable ? tcp::socket::wait_read : tcp::socket::wait_write;
    socket_.async_wait(ready, [this, closes = close_count_, attempt = std::move(attempt),
                               handler = std::forward<Handler>(handler)](Error error) mutable {
      // The socket may have been closed and reconnected in the meantime.
      if (closes != close_count_) error = boost::asio::error::operation_aborted;
      if (error) return handler(error, 0);
      const IoResult progress = attempt(*tls_);
      if (progress.wait == Wait::kNone) return handler(progress.error, progress.bytes);
      wait(progress.wait, std::move(attempt), std::move(handler));
    });
  }

  tcp::socket socket_;
  std::unique_ptr<TlsSession> tls_;  // null: plaintext
  uint32_t close_count_ = 0;
  char first_byte_ = 0;
};

}  // namespace vordb::io
