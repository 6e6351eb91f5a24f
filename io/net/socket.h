// A TCP connection, plain or encrypted with TLS. It is an AsyncStream of Asio, so
// boost::asio::async_write takes it as it takes a tcp::socket. The handler of an operation keeps
// the socket alive, and a socket is not moved while an operation is under way.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "io/net/asio.h"
#include "io/net/tls_session.h"

namespace vordb::io {

class Socket {
 public:
  using tcp = boost::asio::ip::tcp;
  using Error = boost::system::error_code;
  using executor_type = tcp::socket::executor_type;

  explicit Socket(boost::asio::io_context& loop) : socket_(loop) {}
  explicit Socket(tcp::socket socket) : socket_(std::move(socket)) {}

  // Waits for the client's first byte and leaves it unread: `handler(Error, bool speaks_tls)`.
  template <typename Handler>
  void async_detect_tls(Handler&& handler) {
    socket_.async_receive(
        boost::asio::buffer(&first_byte_, 1), tcp::socket::message_peek,
        [this, handler = std::forward<Handler>(handler)](Error error, size_t) mutable {
          handler(error, first_byte_ == kHandshakeRecord);
        });
  }

  // From now on the connection is encrypted. The first operation begins with the handshake.
  void encrypt(const TlsContext& context, TlsRole role);
  bool is_encrypted() const { return tls_ != nullptr; }
  const TlsSession& tls() const { return *tls_; }
  // Why an operation ended with `error`, for logs.
  std::string reason(const Error& error) const;
  // The IP address of the other side; empty once it has gone.
  std::string remote_address() const;

  // Limits the unsent bytes that the kernel queues, which otherwise grow to megabytes when the
  // other side does not read. 0 restores the system default.
  void limit_unsent_bytes(int bytes);
  // Estimates the memory that OpenSSL holds for partly received or partly sent records, in bytes.
  size_t tls_buffer_bytes(bool writing) const {
    return tls_ ? kRecordBytes * (size_t{!tls_->is_drained()} + size_t{writing}) : 0;
  }

  executor_type get_executor() { return socket_.get_executor(); }
  tcp::socket& transport() { return socket_; }

  // Of an encrypted socket: `handler(Error, size_t)`.
  template <typename Handler>
  void async_handshake(Handler&& handler) {
    start([](TlsSession& tls) { return tls.handshake(); }, std::forward<Handler>(handler));
  }

  template <typename Handler>
  void async_read_some(boost::asio::mutable_buffer room, Handler&& handler) {
    if (!tls_) return socket_.async_read_some(room, std::forward<Handler>(handler));
    const auto attempt = [room](TlsSession& tls) {
      return tls.read(static_cast<char*>(room.data()), room.size());
    };
    if (tls_->is_drained()) return wait(Wait::kToRead, attempt, std::forward<Handler>(handler));
    start(attempt, std::forward<Handler>(handler));
  }

  template <typename Buffers, typename Handler>
  void async_write_some(const Buffers& buffers, Handler&& handler) {
    if (!tls_) return socket_.async_write_some(buffers, std::forward<Handler>(handler));
    start([buffers](TlsSession& tls) { return write_record(tls, buffers); },
          std::forward<Handler>(handler));
  }

  // Everything was written before.
  void end_sending();
  // Ends a read under way as if the other side had ended.
  void end_receiving();
  void close();
  // Ends sending and gives the connection away, to be closed. No operation is under way.
  tcp::socket release();

 private:
  using Wait = TlsSession::Wait;
  using Progress = TlsSession::Progress;

  // The first byte of a TLS connection, and the most that one record holds (RFC 8446, 5.1).
  static constexpr char kHandshakeRecord = 0x16;
  static constexpr size_t kRecordBytes = 16384;

  // A record is made of one piece of memory, so small buffers are gathered first.
  template <typename Buffers>
  static Progress write_record(TlsSession& tls, const Buffers& buffers) {
    const boost::asio::const_buffer first = *boost::asio::buffer_sequence_begin(buffers);
    if (first.size() >= kRecordBytes || first.size() == boost::asio::buffer_size(buffers))
      return tls.write({static_cast<const char*>(first.data()), first.size()});
    char gathered[kRecordBytes];
    return tls.write({gathered, boost::asio::buffer_copy(boost::asio::buffer(gathered), buffers)});
  }

  // Repeats `attempt` until it has nothing to wait for. The handler is never called from here.
  template <typename Attempt, typename Handler>
  void start(Attempt attempt, Handler&& handler) {
    const Progress progress = attempt(*tls_);
    if (progress.wait != Wait::kNone)
      return wait(progress.wait, std::move(attempt), std::forward<Handler>(handler));
    boost::asio::post(get_executor(),
                      [progress, handler = std::forward<Handler>(handler)]() mutable {
                        handler(progress.error, progress.bytes);
                      });
  }

  template <typename Attempt, typename Handler>
  void wait(Wait what, Attempt attempt, Handler&& handler) {
    const auto ready = what == Wait::kToRead ? tcp::socket::wait_read : tcp::socket::wait_write;
    socket_.async_wait(ready, [this, closes = closes_, attempt = std::move(attempt),
                               handler = std::forward<Handler>(handler)](Error error) mutable {
      // A socket that was closed meanwhile may have a new connection by now.
      if (closes != closes_) error = boost::asio::error::operation_aborted;
      if (error) return handler(error, 0);
      const Progress progress = attempt(*tls_);
      if (progress.wait == Wait::kNone) return handler(progress.error, progress.bytes);
      wait(progress.wait, std::move(attempt), std::move(handler));
    });
  }

  tcp::socket socket_;
  std::unique_ptr<TlsSession> tls_;  // null: plain
  uint32_t closes_ = 0;
  char first_byte_ = 0;
};

}  // namespace vordb::io
