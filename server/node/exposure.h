// Prevents a node from being exposed to the network by accident: decides whether its security
// settings are sufficient for its listen address (docs/operations/security.md).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "io/net/host_lookup.h"
#include "server/common/settings.h"

namespace vordb::server {

// The reachability of an address, narrowest first.
enum class AddressScope : uint8_t {
  kLoopback,
  kPrivate,  // 10/8, 172.16/12, 192.168/16, fc00::/7
  kPublic,   // all others, including wildcard addresses
};

// Returns the widest scope among a host's addresses.
AddressScope widest_scope(const io::IpAddresses& addresses);

struct ExposureCheck {
  // The missing protections, as /status lists them: "cluster_secret", "tls", "users", "plaintext".
  std::vector<std::string> missing_protections;
  std::string message;  // one log line with the remedies; empty if nothing is missing
  bool blocks_startup = false;
};

// Checks the security settings for an address of `scope`.
ExposureCheck check_exposure(const Settings& settings, AddressScope scope);

}  // namespace vordb::server
