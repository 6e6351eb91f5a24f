// Compression of replica IDs in peer messages. The full form writes every replica ID in full, in
// about 16 bytes. The short form writes each ID only at its first occurrence, in the traversal
// order of peer_wire.cc, and uses a back-reference afterwards.
//
// Received messages are expanded to the full form before any actor sees them.
#pragma once

#include <string_view>

#include "absl/status/status.h"
#include "core/base/ids.h"
#include "core/cluster/config/configuration.h"

namespace vordb {

namespace pb {
class PeerMessage;
}

enum class WireForm : uint8_t { kFull, kShort };

// Returns the short form for nodes in the configuration, and the full form for others.
WireForm wire_form(const Configuration& configuration, NodeNumber to);

// Converts `message`, which may be in either form, to `form`. The two forms are identical if no
// replica ID occurs twice.
void convert_to_form(WireForm form, pb::PeerMessage* message);

// Parses bytes from a peer into the full form. Returns InvalidArgument if they are malformed.
absl::Status read_peer_message(std::string_view bytes, pb::PeerMessage* message);

}  // namespace vordb
