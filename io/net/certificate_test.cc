#include "io/net/certificate.h"

#include <doctest/doctest.h>

namespace vordb::io::certificate_test {

TEST_CASE("certificate: it has the requested names and expires no later than its authority") {
  const CertificateAndKey authority = new_certificate_authority();
  const std::vector<std::string> names = {"node3", "*.db.example", "10.0.0.2", "::1"};
  const CertificateInfo info =
      parse_certificate(issue_certificate(authority, names, 30).value().certificate).value();
  CHECK(info.names == names);
  CHECK(info.issuer.starts_with("CN=VorDB authority "));
  CHECK((info.seconds_left() + 3600) / 86400 == 30);
  CHECK(parse_certificate(issue_certificate(authority, names, 9999)->certificate)->expires_at ==
        parse_certificate(authority.certificate)->expires_at);
  for (const char* name : {"", "node3:4001", "a,DNS:b", "0.0.0.0", "https://a"})
    CHECK_MESSAGE(!issue_certificate(authority, {name}, 30).ok(), std::string(name));
}

TEST_CASE(
    "certificate: a complete matching pair loads even if expired, and other pairs are rejected") {
  const CertificateAndKey authority = new_certificate_authority();
  const CertificateAndKey pair = issue_certificate(authority, {"a"}, -1).value();
  const auto problem = [](const std::string& certificate, const std::string& key) {
    return std::string(server_context({certificate, key}).status().message());
  };
  CHECK(problem(pair.certificate + authority.certificate, pair.key) == "");
  CHECK(problem(pair.key + pair.certificate, pair.certificate + pair.key) == "");
  CHECK(problem(pair.certificate, authority.key) ==
        "the private key does not match the certificate");
  CHECK(problem("", pair.key) == "no PEM certificate found");
  CHECK(problem(pair.certificate, "").starts_with("no unencrypted PEM private key"));
  CHECK(problem(pair.certificate + authority.certificate.substr(0, 200), pair.key)
            .starts_with("corrupt or truncated certificate"));
}

}  // namespace vordb::io::certificate_test
