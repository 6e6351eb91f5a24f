// Validates peer messages before any actor sees them. It checks the field constraints declared in
// proto/peer.proto, cluster.proto and storage.proto, and the few constraints that span several
// fields. Peers are assumed not to be malicious, but may be faulty: a valid message can hold wrong
// data, but nothing that a handler cannot process safely.
#pragma once

#include "absl/status/status.h"

namespace vordb {

namespace pb {
class PeerMessage;
}

// Returns InvalidArgument for the first violation, such as "Updates.hlc: must be at most
// 9223372036854775807". The error never contains field values.
absl::Status check_peer_message(const pb::PeerMessage& message);

}  // namespace vordb
