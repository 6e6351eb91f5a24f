#include "io/peer/peer_security.h"

#include <openssl/hmac.h>
#include <openssl/ssl.h>

#include <algorithm>

#include "absl/strings/escaping.h"
#include "absl/strings/str_join.h"
#include "core/base/assert.h"
#include "io/access/secret_file.h"
#include "io/net/socket.h"

namespace vordb::io {

namespace {

using KeyList = std::vector<ClusterKey>;

// The cipher suite's hash must match that of the pre-shared key (SHA-256). With its default list,
// OpenSSL picks a suite with another hash and then ignores the key.
constexpr const char* kSuite = "TLS_AES_128_GCM_SHA256";
constexpr uint8_t kSuiteId[] = {0x13, 0x01};
// With peer verification enabled, OpenSSL accepts a session only if its ID context matches.
constexpr uint8_t kContextId[] = {'v', 'o', 'r', 'd', 'b'};

void free_keys(void*, void* keys, CRYPTO_EX_DATA*, int, long, void*) {
  delete static_cast<KeyList*>(keys);
}

// The ex_data index under which an SSL_CTX stores its keys.
int keys_index() {
  static const int index = SSL_CTX_get_ex_new_index(0, nullptr, nullptr, nullptr, free_keys);
  return index;
}

const KeyList& keys_of(const SSL_CTX* context) {
  return *static_cast<const KeyList*>(SSL_CTX_get_ex_data(context, keys_index()));
}

SSL_SESSION* new_psk_session(SSL* ssl, const ClusterKey& key) {
  SSL_SESSION* const session = SSL_SESSION_new();
  const SSL_CIPHER* const suite = SSL_CIPHER_find(ssl, kSuiteId);
  const bool ok =
      session != nullptr && suite != nullptr &&
      SSL_SESSION_set1_master_key(session, reinterpret_cast<const uint8_t*>(key.bytes.data()),
                                  key.bytes.size()) == 1 &&
      SSL_SESSION_set_cipher(session, suite) == 1 &&
      SSL_SESSION_set_protocol_version(session, TLS1_3_VERSION) == 1 &&
      SSL_SESSION_set1_id_context(session, kContextId, sizeof kContextId) == 1;
  VORDB_ASSERT(ok, "OpenSSL rejected the pre-shared key");
  return session;
}

// The connecting side offers its first key.
int offer_key(SSL* ssl, const EVP_MD*, const uint8_t** name, size_t* name_bytes,
              SSL_SESSION** session) {
  const ClusterKey& key = keys_of(SSL_get_SSL_CTX(ssl)).front();
  TlsSession::set_psk_identity(ssl, key.name);
  *name = reinterpret_cast<const uint8_t*>(key.name.data());
  *name_bytes = key.name.size();
  *session = new_psk_session(ssl, key);
  return 1;
}

// The accepting side looks up the offered key. If it is unknown, the handshake fails, because there
// is no certificate to fall back on.
int find_key(SSL* ssl, const uint8_t* name, size_t name_bytes, SSL_SESSION** session) {
  const std::string_view offered(reinterpret_cast<const char*>(name), name_bytes);
  // The name is untrusted input that will be logged, so truncate and escape it.
  TlsSession::set_psk_identity(ssl, absl::CHexEscape(std::string(offered.substr(0, 64))));
  *session = nullptr;
  for (const ClusterKey& key : keys_of(SSL_get_SSL_CTX(ssl))) {
    if (key.name == offered) *session = new_psk_session(ssl, key);
  }
  return 1;
}

// A peer without the key could present a certificate instead, so all certificates are rejected.
int reject_certificate(int, X509_STORE_CTX*) { return 0; }

TlsContext make_context(const KeyList& keys) {
  TlsContext context = new_tls_context();
  SSL_CTX* const ctx = context.get();
  const bool ready = SSL_CTX_set_min_proto_version(ctx, TLS1_3_VERSION) == 1 &&
                     SSL_CTX_set_ciphersuites(ctx, kSuite) == 1 &&
                     SSL_CTX_set_session_id_context(ctx, kContextId, sizeof kContextId) == 1 &&
                     SSL_CTX_set_ex_data(ctx, keys_index(), new KeyList(keys)) == 1;
  VORDB_ASSERT(ready, "cannot configure TLS 1.3 in OpenSSL");
  SSL_CTX_set_verify(ctx, SSL_VERIFY_PEER, reject_certificate);
  SSL_CTX_set_psk_use_session_callback(ctx, offer_key);
  SSL_CTX_set_psk_find_session_callback(ctx, find_key);
  return context;
}

}  // namespace

ClusterKey cluster_key(std::string_view secret) {
  constexpr std::string_view kPurpose = "vordb cluster v1";
  std::string bytes(32, '\0');
  const uint8_t* const digest =
      HMAC(EVP_sha256(), secret.data(), int(secret.size()),
           reinterpret_cast<const uint8_t*>(kPurpose.data()), kPurpose.size(),
           reinterpret_cast<uint8_t*>(bytes.data()), nullptr);
  VORDB_ASSERT(digest != nullptr, "OpenSSL failed to compute an HMAC");
  return {bytes, "vordb1:" + absl::BytesToHexString(sha256(bytes).substr(0, 8))};
}

void PeerSecurity::set_secrets(const std::vector<std::string>& secrets) {
  VORDB_ASSERT(!secrets.empty(), "the list of cluster secrets is empty");
  KeyList keys;
  for (const std::string& secret : secrets) keys.push_back(cluster_key(secret));
  TlsContext next = make_context(keys);
  const std::lock_guard<std::mutex> lock(mutex_);
  context_ = std::move(next);
}

TlsContext PeerSecurity::context() const {
  const std::lock_guard<std::mutex> lock(mutex_);
  return context_;
}

std::string PeerSecurity::accepted_key_names() const {
  const auto current = context();
  return absl::StrJoin(keys_of(current.get()), ", ",
                       [](std::string* out, const ClusterKey& key) { out->append(key.name); });
}

void PeerSecurity::encrypt(ByteStream& stream, bool is_client) const {
  if (const auto current = context())
    static_cast<Socket&>(stream).encrypt(current, is_client ? TlsRole::kClient : TlsRole::kServer);
}

bool PeerSecurity::is_revoked(const ByteStream& stream) const {
  const auto current = context();
  const std::string name = stream.key_name();
  return current && !name.empty() &&
         !std::ranges::contains(keys_of(current.get()), name, &ClusterKey::name);
}

}  // namespace vordb::io
