// The production implementation of ByteStream: an asynchronous TCP connection with optional TLS. It
// must not be moved while an operation is in flight.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/env/byte_stream.h"
#include "io/net/asio.h"
#include "io/net/tls_session.h"

namespace vordb::io {

class Socket final : public ByteStream {
 public:
  using tcp = boost::asio::ip::tcp;
  using Error = boost::system::error_code;

  explicit Socket(boost::asio::io_context& loop) : socket_(loop) {}
  explicit Socket(tcp::socket socket) : socket_(std::move(socket)) {}

  void connect(const std::string& host, uint16_t port, Handler handler) override;
  void read(std::span<char> buffer, Handler handler) override;
  void write(std::span<const std::string_view> parts, Handler handler) override;
  void try_write(std::string_view bytes) override;
  void limit_unsent_bytes(int bytes) override;
  void shutdown_send() override;
  void cancel() override;
  void close() override;
  StreamPtr release() override;
  bool is_reset() override;
  std::string error_text() const override;
  std::string remote_address() const override;
  std::string remote_endpoint() const override;
  bool is_loopback() const override;
  void detect_tls(std::move_only_function<void(StreamResult, bool is_tls)> done) override;
  bool is_encrypted() const override { return tls_ != nullptr; }
  std::string key_name() const override { return tls_ ? tls_->psk_identity() : ""; }
  bool has_tls_response() const override { return tls_ && tls_->has_received_data(); }
  size_t tls_buffer_bytes(bool is_writing) const override {
    return tls_ ? kRecordBytes * (size_t{!tls_->is_drained()} + size_t{is_writing}) : 0;
  }

  // Enables TLS. The first operation afterwards performs the handshake.
  void encrypt(const TlsContext& context, TlsRole role);
  // Requires an encrypted socket.
  void handshake(Handler handler);

  tcp::socket& transport() { return socket_; }

 private:
  using Wait = TlsSession::Wait;
  using IoResult = TlsSession::IoResult;

  // The first byte of a TLS connection, and the maximum record payload (RFC 8446, 5.1).
  static constexpr char kHandshakeRecord = 0x16;
  static constexpr size_t kRecordBytes = 16384;

  StreamResult to_result(Error error);
  // Returns an Asio completion handler.
  auto adapt(Handler handler);
  IoResult write_record();
  // Retries `attempt` until it completes or fails. The handler is never called inline.
  template <typename Attempt>
  void start(Attempt attempt, Handler handler);
  template <typename Attempt>
  void wait(Wait direction, Attempt attempt, Handler handler);

  tcp::socket socket_;
  std::unique_ptr<TlsSession> tls_;  // null: plaintext
  std::vector<boost::asio::const_buffer> write_parts_;
  Error last_error_;
  uint32_t close_count_ = 0;
  char first_byte_ = 0;
};

}  // namespace vordb::io
