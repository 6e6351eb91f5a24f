// The full and the short form of messages between nodes. The full form writes out every replica id:
// node, incarnation and life, 16 bytes. The short form writes a replica id out only where it first
// occurs, in the order of this file's walk, and from then on gives its position among those.
//
// Received messages are turned into the full form before any actor sees them.
#pragma once

#include <string_view>

#include "absl/status/status.h"
#include "core/base/ids.h"
#include "core/cluster/configuration.h"

namespace vordb {

namespace pb {
class PeerMessage;
}

enum class WireForm : uint8_t { kFull, kShort };

// Returns the short form for nodes in the configuration, and the full form for others.
WireForm wire_form(const Configuration& configuration, NodeNumber to);

// Accepts a message in either form. Both forms are the same if no replica occurs twice.
void put_in_form(WireForm form, pb::PeerMessage* message);

// Parses bytes from a peer into the full form. Returns InvalidArgument if they are malformed.
absl::Status read_peer_message(std::string_view bytes, pb::PeerMessage* message);

}  // namespace vordb
