#include "server/node/exposure.h"

#include <fmt/format.h>

#include <algorithm>

#include "io/net/asio.h"

namespace vordb::server {

bool is_loopback_only(const io::IpAddresses& addresses) {
  namespace ip = boost::asio::ip;
  return std::ranges::all_of(addresses, [](const ip::address& address) {
    const bool is_mapped = address.is_v6() && address.to_v6().is_v4_mapped();
    return is_mapped ? ip::make_address_v4(ip::v4_mapped, address.to_v6()).is_loopback()
                     : address.is_loopback();
  });
}

ExposureCheck check_exposure(const Settings& settings, bool is_loopback) {
  ExposureCheck exposure;
  if (is_loopback) return exposure;
  std::vector<std::string> remedies;
  const auto check = [&](bool is_missing, const char* name, std::string remedy) {
    if (!is_missing) return;
    exposure.missing_protections.emplace_back(name);
    remedies.push_back(std::move(remedy));
  };
  check(settings.cluster_secret_file.empty(), "cluster_secret",
        "set cluster_secret_file (vordb-cli secret cluster.secret)");
  check(settings.tls_cert_file.empty(), "tls",
        fmt::format("set tls_cert_file and tls_key_file (vordb-cli cert create tls {})",
                    settings.advertise));
  check(settings.admin_secret_file.empty(), "users",
        "set admin_secret_file (vordb-cli secret admin.secret)");
  exposure.blocks_startup = !remedies.empty() && !settings.insecure;
  check(settings.accept_plaintext, "plaintext",
        "unset accept_plaintext once all connections are encrypted");
  if (remedies.empty()) return exposure;
  exposure.message = fmt::format(
      "host = \"{}\" {} this node to the network, but it is not fully secured: {}{}; "
      "see docs/operations/security.md",
      settings.host, exposure.blocks_startup ? "would expose" : "exposes",
      fmt::join(remedies, ", "),
      exposure.blocks_startup ? "; or set insecure = true to allow this" : "");
  return exposure;
}

}  // namespace vordb::server
