// The compatibility surface of this version: everything that clients, operators and nodes of other
// versions may depend on. It is derived from the tables and schemas that the server itself uses.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

namespace vordb::server {

// Returns the surface of this binary as an object with these members:
//
//   actors      actor names
//   states      receiver states, which determine how a message is handled
//   messages    peer messages: sender, receiver, and the effect in each receiver state
//   schema      protobuf messages: file, whether it is sent between nodes, and the type and
//               constraints of each field
//   enums       enum values by name
//   operations  client operations
//   features    feature gates that this version supports
//   timers      default timeouts and intervals, in the unit of the name's suffix
//   settings    node settings, with default and range
nlohmann::json surface();

std::string text_of_surface(const nlohmann::json& surface);

// Returns one line for each change that can break a client, operator or node that depends on
// `older`. Both arguments are results of surface(); throws nlohmann::json::exception if one is
// malformed.
std::vector<std::string> breaking_changes(const nlohmann::json& older, const nlohmann::json& newer);

}  // namespace vordb::server
