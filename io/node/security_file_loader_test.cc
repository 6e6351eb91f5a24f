#include "io/node/security_file_loader.h"

#include <doctest/doctest.h>
#include <openssl/ec.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <unistd.h>

#include "io/access/secret_file.h"
#include "io/testing/files.h"
#include "io/testing/memory_log.h"

namespace vordb::io::security_file_loader_test {
namespace {

// Returns the certificate with another validity period, in days from now.
std::string with_validity(const std::string& pem, const CertificateAndKey& signer, int from,
                          int to) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> bio(BIO_new(BIO_s_mem()), BIO_free);
  BIO_puts(bio.get(), (pem + signer.key).c_str());
  X509* const certificate = PEM_read_bio_X509(bio.get(), nullptr, nullptr, nullptr);
  EVP_PKEY* const key = PEM_read_bio_PrivateKey(bio.get(), nullptr, nullptr, nullptr);
  X509_time_adj_ex(X509_getm_notBefore(certificate), from, 0, nullptr);
  X509_time_adj_ex(X509_getm_notAfter(certificate), to, 0, nullptr);
  REQUIRE(X509_sign(certificate, key, EVP_sha256()) > 0);
  PEM_write_bio_X509(bio.get(), certificate);
  X509_free(certificate);
  EVP_PKEY_free(key);
  char text[4096];
  return {text, size_t(BIO_read(bio.get(), text, sizeof text))};
}

// Returns the certificate with another key, which this function frees.
CertificateAndKey with_key(const std::string& pem, const CertificateAndKey& signer, EVP_PKEY* key,
                           const EVP_MD* digest = EVP_sha256()) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> bio(BIO_new(BIO_s_mem()), BIO_free);
  BIO_puts(bio.get(), (pem + signer.key).c_str());
  X509* const certificate = PEM_read_bio_X509(bio.get(), nullptr, nullptr, nullptr);
  EVP_PKEY* const signer_key = PEM_read_bio_PrivateKey(bio.get(), nullptr, nullptr, nullptr);
  REQUIRE(X509_set_pubkey(certificate, key) == 1);
  REQUIRE(X509_sign(certificate, signer_key, digest) > 0);
  PEM_write_bio_X509(bio.get(), certificate);
  PEM_write_bio_PrivateKey(bio.get(), key, nullptr, nullptr, 0, nullptr, nullptr);
  X509_free(certificate);
  EVP_PKEY_free(signer_key);
  EVP_PKEY_free(key);
  char text[4096];
  return {{text, size_t(BIO_read(bio.get(), text, sizeof text))}, ""};
}

// Returns the path of a pipe that holds `text`, as a shell's process substitution does.
std::string pipe_with(const std::string& text, std::vector<int>* descriptors) {
  int ends[2];
  REQUIRE(pipe(ends) == 0);
  REQUIRE(write(ends[1], text.data(), text.size()) == ssize_t(text.size()));
  close(ends[1]);
  return "/dev/fd/" + std::to_string(descriptors->emplace_back(ends[0]));
}

struct Fixture {
  void install(const CertificateAndKey& pair) const {
    std::filesystem::remove(path);
    REQUIRE(create_file(path, pair.certificate + pair.key, 0600).ok());
  }

  TempDir dir;
  const std::string path = dir.path() + "/node.pem";
  testing::MemoryLog log;
  AuditLog audit{log.system};
  SecurityFileLoader files{{.tls_cert = path, .tls_key = path}, log.logger, audit};
  const CertificateAndKey ca = new_certificate_authority();
  CertificateAndKey next = issue_certificate(ca, {"new"}, 365).value();
};

}  // namespace

TEST_CASE_FIXTURE(Fixture, "security files: an unusable certificate does not replace a valid one") {
  install(issue_certificate(ca, {"old"}, 30).value());
  REQUIRE(files.load().ok());
  files.log_changes();
  SUBCASE("expired") { next.certificate = with_validity(next.certificate, ca, -2, -1); }
  SUBCASE("not yet valid") { next.certificate = with_validity(next.certificate, ca, 1, 2); }
  SUBCASE("expired issuer") { next.certificate += with_validity(ca.certificate, ca, -2, -1); }
  SUBCASE("unrelated chain") { next.certificate += new_certificate_authority().certificate; }
  SUBCASE("not for servers") { next = ca; }
  for (const char* curve : {"secp256k1", "brainpoolP256r1", "P-224"}) {
    SUBCASE(curve) { next = with_key(next.certificate, ca, EVP_EC_gen(curve)); }
  }
  SUBCASE("explicit curve parameters") {
    EVP_PKEY* const key = EVP_EC_gen("P-256");
    REQUIRE(EVP_PKEY_set_utf8_string_param(key, "encoding", "explicit") == 1);
    next = with_key(next.certificate, ca, key);
  }
  SUBCASE("short key") { next = with_key(next.certificate, ca, EVP_RSA_gen(1024)); }
  SUBCASE("SHA-1") { next = with_key(next.certificate, ca, EVP_EC_gen("P-256"), EVP_sha1()); }
  install(next);
  CHECK_FALSE(files.reload());
  CHECK(files.secrets().certificate->names_text() == "old");
  CHECK(log.count("[error]") == 1);
}

TEST_CASE_FIXTURE(Fixture, "security files: the expiry is the earliest one in the chain") {
  install(next);
  REQUIRE(files.load().ok());
  next.certificate += with_validity(ca.certificate, ca, -1, 1);
  install(next);
  files.reload();
  CHECK((files.secrets().certificate->seconds_left() + 3600) / 86400 == 1);
}

TEST_CASE_FIXTURE(Fixture, "security files: certificates with common key types are loaded") {
  install(next);
  REQUIRE(files.load().ok());
  for (EVP_PKEY* key : {EVP_EC_gen("P-384"), EVP_EC_gen("P-521"), EVP_RSA_gen(2048),
                        EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519")}) {
    files.log_changes();
    install(with_key(next.certificate, ca, key));
    CHECK(files.reload());
  }
  CHECK(log.count("[error]") == 0);
}

TEST_CASE_FIXTURE(Fixture, "security files: a pipe is read only once") {
  std::vector<int> descriptors;
  const std::string secret = new_secret();
  SecurityPaths paths{pipe_with(secret, &descriptors), path, pipe_with(next.key, &descriptors),
                      pipe_with(secret, &descriptors)};
  install(next);
  SUBCASE("certificate in a file") {}
  SUBCASE("certificate in a pipe") { paths.tls_cert = pipe_with(next.certificate, &descriptors); }
  SecurityFileLoader piped(paths, log.logger, audit);
  REQUIRE(piped.load().ok());
  piped.log_changes();
  CHECK_FALSE(piped.reload());
  CHECK(piped.secrets().admin == std::vector{secret});
  CHECK(log.count("[error]") == 0);
  CHECK(log.count("is a pipe") == descriptors.size());
  for (const int descriptor : descriptors) close(descriptor);
}

}  // namespace vordb::io::security_file_loader_test
