// One TLS connection on a non-blocking descriptor. No call waits: each says what to wait for before
// it is repeated. OpenSSL reads and writes the descriptor itself, which costs an idle connection a
// fifth of the memory that boost::asio::ssl::stream does.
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

// TLS 1.2 and later, without keys yet. Sessions are never resumed: a ticket would outlive the
// secret that it was given for.
TlsContext new_tls_context();

// OpenSSL's reason for the last failure on this thread.
std::string last_tls_error();

enum class TlsRole : uint8_t { kClient, kServer };

class TlsSession {
 public:
  enum class Wait : uint8_t { kNone, kToRead, kToWrite };
  struct Progress {
    size_t bytes = 0;
    Wait wait = Wait::kNone;
    boost::system::error_code error;  // boost::asio::error::eof: the other side has ended
  };

  // The descriptor stays the caller's. The session keeps the context alive.
  TlsSession(const TlsContext& context, TlsRole role, int descriptor);
  ~TlsSession();
  TlsSession(const TlsSession&) = delete;
  TlsSession& operator=(const TlsSession&) = delete;

  // Optional: read() and write() begin with the handshake if it is not done.
  Progress handshake();
  Progress read(char* room, size_t size);
  Progress write(std::string_view bytes);
  // Tells the other side that nothing was cut off, if that can be written at once.
  void end_sending();

  // A read gives nothing before the descriptor is readable.
  bool is_drained() const { return drained_; }
  bool has_received() const;
  // Why a call ended with `error`.
  std::string reason(const boost::system::error_code& error) const;

  // The name of the pre-shared key that the client has offered; empty: none. note_key() is for the
  // callbacks of OpenSSL that choose the key.
  const std::string& key_name() const { return key_name_; }
  static void note_key(SSL* ssl, std::string name);

  SSL* native_handle() const { return ssl_; }

 private:
  Progress no_progress(int result);

  SSL* const ssl_;
  int descriptor_;  // read by the BIO of ssl_
  bool drained_ = false;
  std::string key_name_;
  std::string failure_;
};

}  // namespace vordb::io
