// Parsing and formatting of node addresses and names. An address is host:port, with an IPv6 address
// in brackets: [::1]:7001.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/fields.h"

namespace vordb {

// Used for a seed that specifies no port.
inline constexpr uint16_t kDefaultClusterPort = 7001;

struct HostPort {
  std::string host;  // a host name, an IPv4 address, or an IPv6 address without brackets
  uint16_t port = 0;
  bool operator==(const HostPort&) const = default;
  VORDB_FIELDS(HostPort, host, port)
};

// A member to contact when joining a cluster: host:port or name@host[:port].
struct Seed {
  std::string name;     // empty: any node
  std::string address;  // in the format of format_address()
  VORDB_FIELDS(Seed, name, address)
};

std::string format_address(std::string_view host, uint16_t port);
// Returns nullopt unless the text is host:port with a port of 1 to 65535. An IPv6 address must be
// in brackets.
std::optional<HostPort> parse_address(std::string_view text);
std::optional<Seed> parse_seed(std::string_view text);
// Returns the addresses of `seeds`, skipping malformed ones.
std::set<std::string> seed_addresses(const std::vector<std::string>& seeds);
// Parses an initial member of a new cluster, node_id=host:port. Rejects wildcard addresses.
std::optional<Seed> parse_initial_member(std::string_view text);

// Strips the brackets around an IPv6 address, if any.
std::string_view without_brackets(std::string_view host);
// Whether `text` consists of 1 to 64 letters, digits, '.', '_' or '-'.
bool is_node_id(std::string_view text);
// Whether `host` is a host name or an IP address, without a port.
bool is_host(std::string_view host);
// Whether `host` is a wildcard address (0.0.0.0, ::), to which other machines cannot connect.
bool is_wildcard_address(std::string_view host);

}  // namespace vordb
