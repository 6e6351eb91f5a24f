#include "server/node/exposure.h"

#include <doctest/doctest.h>

namespace vordb::server::exposure_test {

TEST_CASE("exposure: loopback addresses are recognized in any notation") {
  for (const std::string host : {"127.0.0.1", "127.9.9.9", "::1", "localhost", "::ffff:127.0.0.1"})
    CHECK_MESSAGE(is_loopback_only(io::resolve_host(host).value()), host);
  for (const std::string host : {"10.0.0.1", "172.16.0.1", "192.168.1.1", "fd00::1", "0.0.0.0", "0",
                                 "0x0", "::", "::ffff:0.0.0.0", "2001:db8::1"})
    CHECK_MESSAGE(!is_loopback_only(io::resolve_host(host).value()), host);
}

TEST_CASE("exposure: any other address requires all security files, unless insecure is set") {
  Settings secured;
  secured.cluster_secret_file = secured.tls_cert_file = secured.admin_secret_file = "file";
  CHECK(check_exposure(secured, /*is_loopback=*/false).message == "");
  const auto only_warns = [](const ExposureCheck& exposure) {
    return !exposure.blocks_startup && exposure.missing_protections.size() == 1;
  };
  for (const auto file :
       {&Settings::cluster_secret_file, &Settings::tls_cert_file, &Settings::admin_secret_file}) {
    Settings lacking = secured;
    lacking.*file = "";
    CHECK(check_exposure(lacking, /*is_loopback=*/false).blocks_startup);
    CHECK(check_exposure(lacking, /*is_loopback=*/true).missing_protections.empty());
    lacking.insecure = true;
    CHECK(only_warns(check_exposure(lacking, /*is_loopback=*/false)));
  }
  secured.accept_plaintext = true;
  CHECK(only_warns(check_exposure(secured, /*is_loopback=*/false)));
}

}  // namespace vordb::server::exposure_test
