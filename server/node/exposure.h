// Prevents a node from being exposed to the network by accident: decides whether its security
// settings are sufficient for its listen address (docs/operations/security.md).
#pragma once

#include <string>
#include <vector>

#include "io/net/host_lookup.h"
#include "server/common/settings.h"

namespace vordb::server {

// Whether only this machine can connect to a host with these addresses.
bool is_loopback_only(const io::IpAddresses& addresses);

struct ExposureCheck {
  // The missing protections, as /status lists them: "cluster_secret", "tls", "users", "plaintext".
  std::vector<std::string> missing_protections;
  std::string message;  // one log line with the remedies; empty if nothing is missing
  bool blocks_startup = false;
};

ExposureCheck check_exposure(const Settings& settings, bool is_loopback);

}  // namespace vordb::server
