// A TLS session on a non-blocking descriptor. Calls never block; they return the event to wait for
// before retrying. OpenSSL uses the descriptor directly, so an idle connection needs a fifth of the
// memory of a boost::asio::ssl::stream.
#pragma once

#include <boost/system/error_code.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

using SSL_CTX = struct ssl_ctx_st;
using SSL = struct ssl_st;

namespace vordb::io {

using TlsContext = std::shared_ptr<SSL_CTX>;

// Returns a context for TLS 1.2 and later, without keys. Session resumption is disabled because a
// ticket would outlive the secret for which it was issued.
TlsContext new_tls_context();

// Returns OpenSSL's description of the last error on this thread.
std::string last_tls_error();

enum class TlsRole : uint8_t { kClient, kServer };

class TlsSession {
 public:
  enum class Wait : uint8_t { kNone, kReadable, kWritable };
  struct IoResult {
    size_t bytes = 0;
    Wait wait = Wait::kNone;
    boost::system::error_code error;  // boost::asio::error::eof if the peer has closed
  };

  // The caller keeps ownership of `descriptor`. The session keeps the context alive.
  TlsSession(const TlsContext& context, TlsRole role, int descriptor);
  ~TlsSession();
  TlsSession(const TlsSession&) = delete;
  TlsSession& operator=(const TlsSession&) = delete;

  // Optional: read() and write() perform the handshake if necessary.
  IoResult handshake();
  IoResult read(char* buffer, size_t size);
  IoResult write(std::string_view bytes);
  // Sends close_notify if that is possible without blocking.
  void send_close_notify();

  // Whether OpenSSL has no buffered input, so that read() needs the descriptor to be readable.
  bool is_drained() const { return drained_; }
  bool has_received_data() const;
  // Describes `error`, using OpenSSL's reason if there is one.
  std::string error_text(const boost::system::error_code& error) const;

  // The identity of the pre-shared key (PSK) that the client offered, or empty if none. The OpenSSL
  // callbacks that select the key call set_psk_identity().
  const std::string& psk_identity() const { return psk_identity_; }
  static void set_psk_identity(SSL* ssl, std::string name);

  SSL* native_handle() const { return ssl_; }

 private:
  IoResult classify_failure(int result);

  SSL* const ssl_;
  int descriptor_;  // read by the BIO of ssl_
  bool drained_ = false;
  std::string psk_identity_;
  std::string failure_;
};

}  // namespace vordb::io
