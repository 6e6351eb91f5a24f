#include "server/node/exposure.h"

#include <fmt/format.h>

#include <algorithm>

#include "io/net/asio.h"

namespace vordb::server {
namespace {

namespace ip = boost::asio::ip;

AddressScope address_scope(const ip::address& address) {
  if (address.is_loopback()) return AddressScope::kLoopback;
  if (address.is_v6()) {
    const ip::address_v6 v6 = address.to_v6();
    if (v6.is_v4_mapped()) return address_scope(ip::make_address_v4(ip::v4_mapped, v6));
    return (v6.to_bytes()[0] & 0xfe) == 0xfc ? AddressScope::kPrivate : AddressScope::kPublic;
  }
  const auto bytes = address.to_v4().to_bytes();
  const bool is_private = bytes[0] == 10 || (bytes[0] == 172 && (bytes[1] & 0xf0) == 16) ||
                          (bytes[0] == 192 && bytes[1] == 168);
  return is_private ? AddressScope::kPrivate : AddressScope::kPublic;
}

}  // namespace

AddressScope widest_scope(const io::IpAddresses& addresses) {
  AddressScope widest = AddressScope::kLoopback;
  for (const auto& address : addresses) widest = std::max(widest, address_scope(address));
  return widest;
}

ExposureCheck check_exposure(const Settings& settings, AddressScope scope) {
  ExposureCheck exposure;
  if (scope == AddressScope::kLoopback) return exposure;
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
  exposure.blocks_startup =
      !remedies.empty() && scope == AddressScope::kPublic && !settings.insecure;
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
