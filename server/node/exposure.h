// Keeps a node from being open by accident: whether it may listen at its address with the security
// that it has (docs/security.md).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "io/net/host_lookup.h"
#include "server/common/settings.h"

namespace vordb::server {

// From where an address can be reached, narrowest first.
enum class AddressScope : uint8_t {
  kLoopback,
  kPrivate,  // 10/8, 172.16/12, 192.168/16, fc00::/7
  kPublic,   // every other, and the wildcards
};

// The widest of a host's addresses.
AddressScope scope_of(const io::IpAddresses& addresses);

struct Exposure {
  // What other machines find unprotected, as /status names it: "cluster_secret", "tls", "users",
  // "plaintext".
  std::vector<std::string> insecure;
  std::string message;  // one line about them, with the commands that mend them
  bool refused = false;
};

// `exempt`: the data directory may have been served openly by a version without this check, and an
// upgrade must not stop its cluster.
Exposure judge_exposure(const Settings& settings, AddressScope scope, bool exempt);

// Whether the directory holds a store and has not been marked by end_exemption().
bool is_exempt(const std::string& data_dir);
absl::Status end_exemption(const std::string& data_dir);

}  // namespace vordb::server
