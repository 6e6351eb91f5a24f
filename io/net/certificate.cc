#include "io/net/certificate.h"

#include <arpa/inet.h>
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <ctime>
#include <memory>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "core/base/assert.h"
#include "core/base/host_port.h"

namespace vordb::io {
namespace {

using BioPointer = std::unique_ptr<BIO, decltype(&BIO_free)>;
using X509Pointer = std::unique_ptr<X509, decltype(&X509_free)>;
using KeyPointer = std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)>;

constexpr int kAuthorityDays = 3650;

BioPointer memory_bio(const std::string& text) {
  return {BIO_new_mem_buf(text.data(), int(text.size())), BIO_free};
}

template <typename Write>
std::string bio_output(Write write) {
  const BioPointer bio(BIO_new(BIO_s_mem()), BIO_free);
  write(bio.get());
  char* bytes = nullptr;
  const long size = BIO_get_mem_data(bio.get(), &bytes);
  return std::string(bytes, bytes + size);
}

// Without this callback, OpenSSL would prompt for a password on the terminal.
int no_password(char*, int, int, void*) { return -1; }

absl::StatusOr<std::vector<X509Pointer>> parse_chain(const std::string& text) {
  const BioPointer bio = memory_bio(text);
  std::vector<X509Pointer> chain;
  while (X509* const next = PEM_read_bio_X509(bio.get(), nullptr, no_password, nullptr))
    chain.emplace_back(next, X509_free);
  if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE)
    return absl::InvalidArgumentError("corrupt or truncated certificate: " + last_tls_error());
  if (chain.empty()) return absl::InvalidArgumentError("no PEM certificate found");
  return chain;
}

struct ParsedPair {
  std::vector<X509Pointer> chain;
  KeyPointer key;
};

absl::StatusOr<ParsedPair> parse_pair(const CertificateAndKey& pair) {
  absl::StatusOr<std::vector<X509Pointer>> chain = parse_chain(pair.certificate);
  if (!chain.ok()) return chain.status();
  KeyPointer key(PEM_read_bio_PrivateKey(memory_bio(pair.key).get(), nullptr, no_password, nullptr),
                 EVP_PKEY_free);
  if (!key) return absl::InvalidArgumentError("no unencrypted PEM private key found");
  if (X509_check_private_key(chain->front().get(), key.get()) != 1)
    return absl::InvalidArgumentError("the private key does not match the certificate");
  return ParsedPair{*std::move(chain), std::move(key)};
}

std::vector<std::string> alternative_names(const X509* certificate) {
  auto* const all = static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr));
  std::vector<std::string> names;
  for (int i = 0; i < sk_GENERAL_NAME_num(all); ++i) {
    const GENERAL_NAME* const name = sk_GENERAL_NAME_value(all, i);
    if (name->type == GEN_DNS)
      names.push_back(bio_output([&](BIO* out) { ASN1_STRING_print(out, name->d.dNSName); }));
    if (name->type != GEN_IPADD) continue;
    const ASN1_OCTET_STRING& ip = *name->d.iPAddress;
    char text[INET6_ADDRSTRLEN];
    if (ip.length == 4 || ip.length == 16)
      names.emplace_back(
          inet_ntop(ip.length == 4 ? AF_INET : AF_INET6, ip.data, text, sizeof text));
  }
  GENERAL_NAMES_free(all);
  return names;
}

int64_t unix_seconds(const ASN1_TIME* time) {
  std::tm parts{};
  return ASN1_TIME_to_tm(time, &parts) == 1 ? timegm(&parts) : 0;
}

std::string utc_text(std::time_t at) {
  std::tm parts{};
  char text[32];
  return {text, std::strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&at, &parts))};
}

void narrow_validity(const X509* certificate, CertificateInfo* info) {
  info->valid_from = std::max(info->valid_from, unix_seconds(X509_get0_notBefore(certificate)));
  info->expires_at = std::min(info->expires_at, unix_seconds(X509_get0_notAfter(certificate)));
}

CertificateInfo certificate_info(const X509* certificate) {
  CertificateInfo info;
  info.names = alternative_names(certificate);
  info.issuer = bio_output([&](BIO* out) {
    X509_NAME_print_ex(out, X509_get_issuer_name(certificate), 0, XN_FLAG_RFC2253);
  });
  info.valid_from = unix_seconds(X509_get0_notBefore(certificate));
  info.expires_at = unix_seconds(X509_get0_notAfter(certificate));
  std::string hash(32, '\0');
  X509_digest(certificate, EVP_sha256(), reinterpret_cast<uint8_t*>(hash.data()), nullptr);
  info.fingerprint = absl::BytesToHexString(hash);
  return info;
}

// Describes an algorithm of the certificate that common clients reject; empty if there is none.
std::string unsupported_algorithm(X509* certificate) {
  constexpr int kMinSecurityBits = 112;
  const EVP_PKEY* const key = X509_get0_pubkey(certificate);
  if (key == nullptr) return "a key of an unknown type";
  const int type = EVP_PKEY_get_base_id(key);
  if (type == EVP_PKEY_EC) {
    int is_explicit = 0;
    EVP_PKEY_get_int_param(key, OSSL_PKEY_PARAM_EC_DECODED_FROM_EXPLICIT_PARAMS, &is_explicit);
    char name[64] = "";
    if (is_explicit != 0 || EVP_PKEY_get_group_name(key, name, sizeof name, nullptr) != 1)
      return "a key with explicit curve parameters";
    const int curve = OBJ_sn2nid(name);
    if (curve != NID_X9_62_prime256v1 && curve != NID_secp384r1 && curve != NID_secp521r1)
      return absl::StrCat("a key on the curve ", name);
  } else if (type != EVP_PKEY_RSA && type != EVP_PKEY_RSA_PSS && type != EVP_PKEY_ED25519 &&
             type != EVP_PKEY_ED448) {
    return absl::StrCat("a key of the type ", OBJ_nid2sn(type));
  }
  if (EVP_PKEY_get_security_bits(key) < kMinSecurityBits)
    return absl::StrCat("a key of only ", EVP_PKEY_get_bits(key), " bits");
  // Clients do not check the signature of a root.
  int signature_bits = 0;
  X509_get_signature_info(certificate, nullptr, nullptr, &signature_bits, nullptr);
  if (signature_bits < kMinSecurityBits && X509_self_signed(certificate, 0) != 1)
    return absl::StrCat("a signature of the type ",
                        OBJ_nid2ln(X509_get_signature_nid(certificate)));
  return "";
}

struct Extension {
  int id;
  std::string value;  // as in x509v3_config(5)
};

// Creates a key and its certificate, which is self-signed if `authority` is null.
absl::StatusOr<CertificateAndKey> create_certificate(const char* title, int days,
                                                     std::vector<Extension> extensions,
                                                     const ParsedPair* authority) {
  const KeyPointer key(EVP_EC_gen("P-256"), EVP_PKEY_free);
  const X509Pointer certificate(X509_new(), X509_free);
  X509* const raw = certificate.get();
  X509* const issuer = authority ? authority->chain.front().get() : raw;
  uint64_t serial = 0;
  bool ok = key && raw && RAND_bytes(reinterpret_cast<uint8_t*>(&serial), sizeof serial) == 1;
  // The random suffix distinguishes the authorities of different clusters in error messages.
  const std::string name = absl::StrCat(title, " ", absl::Hex(uint32_t(serial), absl::kZeroPad8));
  ok = ok && X509_set_version(raw, X509_VERSION_3) == 1 &&
       ASN1_INTEGER_set_uint64(X509_get_serialNumber(raw), serial) == 1 &&
       X509_NAME_add_entry_by_NID(X509_get_subject_name(raw), NID_commonName, MBSTRING_ASC,
                                  reinterpret_cast<const uint8_t*>(name.c_str()), -1, -1, 0) == 1 &&
       X509_set_issuer_name(raw, X509_get_subject_name(issuer)) == 1 &&
       X509_set_pubkey(raw, key.get()) == 1 &&
       // Backdated by one day, for clients whose clocks are behind.
       X509_time_adj_ex(X509_getm_notBefore(raw), -1, 0, nullptr) &&
       X509_time_adj_ex(X509_getm_notAfter(raw), days, 0, nullptr);
  if (ok && ASN1_TIME_compare(X509_get0_notAfter(raw), X509_get0_notAfter(issuer)) > 0)
    ok = X509_set1_notAfter(raw, X509_get0_notAfter(issuer)) == 1;
  extensions.push_back({NID_subject_key_identifier, "hash"});
  X509V3_CTX context{};
  X509V3_set_ctx(&context, issuer, raw, nullptr, nullptr, 0);
  for (const Extension& each : extensions) {
    X509_EXTENSION* const extension =
        X509V3_EXT_conf_nid(nullptr, &context, each.id, each.value.c_str());
    ok = ok && extension && X509_add_ext(raw, extension, -1) == 1;
    X509_EXTENSION_free(extension);
  }
  if (!ok || X509_sign(raw, authority ? authority->key.get() : key.get(), EVP_sha256()) <= 0)
    return absl::InternalError("cannot create the certificate: " + last_tls_error());
  const auto write_key = [&](BIO* out) {
    PEM_write_bio_PrivateKey(out, key.get(), nullptr, nullptr, 0, nullptr, nullptr);
  };
  return CertificateAndKey{bio_output([&](BIO* out) { PEM_write_bio_X509(out, raw); }),
                           bio_output(write_key)};
}

}  // namespace

int64_t CertificateInfo::seconds_left() const { return expires_at - std::time(nullptr); }

std::string CertificateInfo::expiry_text() const { return utc_text(expires_at); }

std::string CertificateInfo::names_text() const {
  return names.empty() ? "no name" : absl::StrJoin(names, ", ");
}

CertificateAndKey new_certificate_authority() {
  absl::StatusOr<CertificateAndKey> authority =
      create_certificate("VorDB authority", kAuthorityDays,
                         {{NID_basic_constraints, "critical,CA:TRUE,pathlen:0"},
                          {NID_key_usage, "critical,keyCertSign"}},
                         nullptr);
  VORDB_ASSERT(authority.ok(), "OpenSSL failed to create an ECDSA certificate");
  return *std::move(authority);
}

absl::StatusOr<CertificateAndKey> issue_certificate(const CertificateAndKey& authority,
                                                    const std::vector<std::string>& names,
                                                    int days) {
  std::vector<std::string> entries;
  for (const std::string& name : names) {
    if (!is_host(name.starts_with("*.") ? name.substr(2) : name) || is_wildcard_address(name)) {
      return absl::InvalidArgumentError(absl::StrCat(
          "\"", name,
          "\" must be a host name or an IP address that clients connect to, without a port"));
    }
    entries.push_back((is_ip_address(name) ? "IP:" : "DNS:") + name);
  }
  const absl::StatusOr<ParsedPair> signer = parse_pair(authority);
  if (!signer.ok())
    return absl::InvalidArgumentError(
        absl::StrCat("invalid certificate authority: ", signer.status().message()));
  // Clients would reject every certificate that such an authority issues.
  const CertificateInfo info = *parse_certificate(authority.certificate);
  if (info.seconds_left() <= 0)
    return absl::FailedPreconditionError("the certificate authority expired at " +
                                         info.expiry_text());
  if (info.valid_from > std::time(nullptr))
    return absl::FailedPreconditionError("the certificate authority is not valid before " +
                                         utc_text(info.valid_from));
  if (X509_check_ca(signer->chain.front().get()) == 0)
    return absl::FailedPreconditionError("the certificate authority may not sign certificates");
  return create_certificate("VorDB node", days,
                            {{NID_basic_constraints, "critical,CA:FALSE"},
                             {NID_key_usage, "critical,digitalSignature"},
                             {NID_ext_key_usage, "serverAuth"},
                             {NID_authority_key_identifier, "keyid"},
                             {NID_subject_alt_name, absl::StrJoin(entries, ",")}},
                            &*signer);
}

absl::StatusOr<CertificateInfo> parse_certificate(const std::string& text) {
  const absl::StatusOr<std::vector<X509Pointer>> chain = parse_chain(text);
  if (!chain.ok()) return chain.status();
  CertificateInfo info = certificate_info(chain->front().get());
  for (const X509Pointer& each : *chain) narrow_validity(each.get(), &info);
  return info;
}

absl::Status check_usable(const std::string& text) {
  const absl::StatusOr<CertificateInfo> info = parse_certificate(text);
  if (!info.ok()) return info.status();
  const std::vector<X509Pointer> chain = *parse_chain(text);
  const std::string subject = chain.size() > 1 ? "has a chain that " : "";
  if (info->seconds_left() <= 0)
    return absl::FailedPreconditionError(subject + "expired at " + info->expiry_text());
  if (info->valid_from > std::time(nullptr))
    return absl::FailedPreconditionError(subject + "is not valid before " +
                                         utc_text(info->valid_from));
  for (const X509Pointer& each : chain) {
    if (const std::string algorithm = unsupported_algorithm(each.get()); !algorithm.empty()) {
      return absl::FailedPreconditionError(
          absl::StrCat(subject, "has ", algorithm, ", which common clients do not support (use ",
                       "P-256, P-384 or RSA-2048, with SHA-256)"));
    }
  }
  X509* const leaf = chain.front().get();
  if (X509_check_purpose(leaf, X509_PURPOSE_SSL_SERVER, 0) != 1)
    return absl::FailedPreconditionError("has a key usage that excludes TLS servers");
  const auto signed_leaf = [leaf](const X509Pointer& issuer) {
    return X509_verify(leaf, X509_get0_pubkey(issuer.get())) == 1;
  };
  if (chain.size() > 1 && std::none_of(chain.begin(), chain.end(), signed_leaf))
    return absl::FailedPreconditionError(subject + "lacks its issuer " + info->issuer);
  return absl::OkStatus();
}

absl::StatusOr<CertificateInfo> peer_certificate(const TlsSession& session) {
  const X509* const certificate = SSL_get0_peer_certificate(session.native_handle());
  if (certificate == nullptr)
    return absl::FailedPreconditionError("the server did not present a certificate");
  CertificateInfo info = certificate_info(certificate);
  const auto* const chain = SSL_get_peer_cert_chain(session.native_handle());
  for (int i = 0; i < sk_X509_num(chain); ++i) narrow_validity(sk_X509_value(chain, i), &info);
  return info;
}

absl::StatusOr<TlsContext> server_context(const CertificateAndKey& pair) {
  const absl::StatusOr<ParsedPair> parsed = parse_pair(pair);
  if (!parsed.ok()) return parsed.status();
  TlsContext context = new_tls_context();
  bool loaded = SSL_CTX_use_certificate(context.get(), parsed->chain.front().get()) == 1 &&
                SSL_CTX_use_PrivateKey(context.get(), parsed->key.get()) == 1;
  for (size_t i = 1; i < parsed->chain.size(); ++i)
    loaded = loaded && SSL_CTX_add1_chain_cert(context.get(), parsed->chain[i].get()) == 1;
  if (!loaded)
    return absl::InvalidArgumentError("OpenSSL rejected the certificate: " + last_tls_error());
  return context;
}

bool is_ip_address(const std::string& host) {
  in6_addr bytes{};
  return inet_pton(AF_INET, host.c_str(), &bytes) == 1 ||
         inet_pton(AF_INET6, host.c_str(), &bytes) == 1;
}

}  // namespace vordb::io
