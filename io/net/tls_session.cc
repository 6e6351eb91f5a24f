#include "io/net/tls_session.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/socket.h>

#include <cerrno>
#include <utility>

#include "core/base/assert.h"
#include "io/net/asio.h"

namespace vordb::io {
namespace {

// The socket of a BIO. OpenSSL's own socket BIO is not used because it raises SIGPIPE when the peer
// has closed the connection.
int socket_of(BIO* bio) { return *static_cast<const int*>(BIO_get_data(bio)); }

int socket_write(BIO* bio, const char* bytes, int size) {
  const int sent = int(::send(socket_of(bio), bytes, size_t(size), MSG_NOSIGNAL));
  BIO_clear_retry_flags(bio);
  if (sent < 0 && BIO_sock_should_retry(sent) != 0) BIO_set_retry_write(bio);
  return sent;
}

int socket_read(BIO* bio, char* bytes, int size) {
  errno = 0;  // at the end of the stream, callers must not see an earlier error
  const int received = int(::recv(socket_of(bio), bytes, size_t(size), 0));
  BIO_clear_retry_flags(bio);
  if (received < 0 && BIO_sock_should_retry(received) != 0) BIO_set_retry_read(bio);
  if (received == 0) BIO_set_flags(bio, BIO_FLAGS_IN_EOF);
  return received;
}

long socket_control(BIO* bio, int command, long /*number*/, void* /*pointer*/) {
  if (command == BIO_CTRL_EOF) return BIO_test_flags(bio, BIO_FLAGS_IN_EOF) != 0 ? 1 : 0;
  return command == BIO_CTRL_FLUSH ? 1 : 0;
}

const BIO_METHOD* socket_method() {
  static const BIO_METHOD* const method = [] {
    BIO_METHOD* const made =
        BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "socket without SIGPIPE");
    BIO_meth_set_ctrl(made, socket_control);
    BIO_meth_set_read(made, socket_read);
    BIO_meth_set_write(made, socket_write);
    return made;
  }();
  return method;
}

// SSL_get_error() would attribute this thread's earlier errors to the next call.
void clear_tls_errors() {
  if (ERR_peek_error() != 0) ERR_clear_error();
}

}  // namespace

TlsContext new_tls_context() {
  TlsContext context(SSL_CTX_new(TLS_method()), SSL_CTX_free);
  SSL_CTX* const raw = context.get();
  // OpenSSL 3.0's default group list makes a handshake four times as expensive. A TLS 1.2
  // client must also list the curve of the server's certificate.
  const bool ready = raw != nullptr && SSL_CTX_set_min_proto_version(raw, TLS1_2_VERSION) == 1 &&
                     SSL_CTX_set1_groups_list(raw, "X25519:P-256:P-384:P-521") == 1 &&
                     SSL_CTX_set_cipher_list(raw, "ECDHE+AESGCM:ECDHE+CHACHA20") == 1;
  VORDB_ASSERT(ready, "OpenSSL failed to create a TLS context");
  // Many clients would choose SHA-384, which few processors accelerate.
  SSL_CTX_set_ciphersuites(
      raw, "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256");
  SSL_CTX_set_options(raw, SSL_OP_CIPHER_SERVER_PREFERENCE);
  SSL_CTX_set_num_tickets(raw, 0);
  SSL_CTX_set_session_cache_mode(raw, SSL_SESS_CACHE_OFF);
  // All protocols delimit their messages, so truncation is detected even without close_notify.
  SSL_CTX_set_options(raw,
                      SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION | SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_mode(raw, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                            SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  SSL_CTX_set_read_ahead(raw, 1);
  return context;
}

std::string last_tls_error() {
  const char* const text = ERR_reason_error_string(ERR_peek_last_error());
  return text != nullptr ? text : "unknown TLS error";
}

TlsSession::TlsSession(const TlsContext& context, TlsRole role, int descriptor)
    : ssl_(SSL_new(context.get())), descriptor_(descriptor) {
  BIO* const bio = BIO_new(socket_method());
  VORDB_ASSERT(ssl_ != nullptr && bio != nullptr, "out of memory for a TLS session");
  BIO_set_data(bio, &descriptor_);
  BIO_set_init(bio, 1);
  SSL_set_bio(ssl_, bio, bio);
  SSL_set_app_data(ssl_, this);
  if (role == TlsRole::kClient) {
    SSL_set_connect_state(ssl_);
  } else {
    SSL_set_accept_state(ssl_);
  }
}

TlsSession::~TlsSession() { SSL_free(ssl_); }

TlsSession::IoResult TlsSession::handshake() {
  clear_tls_errors();
  const int result = SSL_do_handshake(ssl_);
  if (result != 1) return classify_failure(result);
  SSL_free_buffers(ssl_);
  drained_ = SSL_has_pending(ssl_) == 0;
  return {};
}

TlsSession::IoResult TlsSession::read(char* buffer, size_t size) {
  clear_tls_errors();
  drained_ = false;
  size_t bytes = 0;
  while (bytes < size && !drained_) {
    size_t count = 0;
    const int result = SSL_read_ex(ssl_, buffer + bytes, size - bytes, &count);
    if (result != 1 && bytes == 0) return classify_failure(result);
    if (result != 1) break;  // the next read reports the same condition
    bytes += count;
    // After a full record, the socket probably has more.
    drained_ = SSL_has_pending(ssl_) == 0 && count < SSL3_RT_MAX_PLAIN_LENGTH;
  }
  return {.bytes = bytes};
}

TlsSession::IoResult TlsSession::write(std::string_view bytes) {
  clear_tls_errors();
  size_t sent = 0;
  do {
    size_t count = 0;
    const int result = SSL_write_ex(ssl_, bytes.data() + sent, bytes.size() - sent, &count);
    if (result != 1 && sent == 0) return classify_failure(result);
    if (result != 1) break;  // the next write reports the same condition
    sent += count;
  } while (sent < bytes.size());
  return {.bytes = sent};
}

void TlsSession::send_close_notify() {
  if (failure_.empty() && SSL_is_init_finished(ssl_) == 1) SSL_shutdown(ssl_);
}

TlsSession::IoResult TlsSession::classify_failure(int result) {
  switch (SSL_get_error(ssl_, result)) {
    case SSL_ERROR_WANT_READ:
      return {.wait = Wait::kReadable};
    case SSL_ERROR_WANT_WRITE:
      return {.wait = Wait::kWritable};
    case SSL_ERROR_ZERO_RETURN:
      return {.error = boost::asio::error::eof};
    case SSL_ERROR_SYSCALL:
      failure_ = "connection closed by peer";
      return {.error = boost::asio::error::connection_reset};
    default:
      failure_ = last_tls_error();
      return {.error = make_error_code(boost::system::errc::protocol_error)};
  }
}

bool TlsSession::has_received_data() const { return BIO_number_read(SSL_get_rbio(ssl_)) > 0; }

std::string TlsSession::error_text(const boost::system::error_code& error) const {
  return failure_.empty() ? error.message() : failure_;
}

void TlsSession::set_psk_identity(SSL* ssl, std::string name) {
  static_cast<TlsSession*>(SSL_get_app_data(ssl))->psk_identity_ = std::move(name);
}

}  // namespace vordb::io
