// Detects peer messages that contain dots (mutation IDs) of this vnode that it has not issued yet.
// A correct peer never sends one: a dot is sent only once it is durable, and a vnode that loses
// data restarts under a new replica ID. If such a dot were merged, the vnode would later assign it
// to a different mutation (invariant I7).
#pragma once

#include <cstdint>

#include "core/crdt/dot.h"

namespace vordb {

namespace pb {
class PeerMessage;
}

namespace vnode {

// Returns true if any dot, clock or context in `message` has a counter of `self` above `highest`,
// the highest counter that `self` has issued.
bool has_unissued_dots(const crdt::ReplicaId& self, uint64_t highest,
                       const pb::PeerMessage& message);

}  // namespace vnode
}  // namespace vordb
