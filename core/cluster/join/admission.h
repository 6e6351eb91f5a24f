// The member's side of a join: admits the node that sends a join request (C8).
#pragma once

#include "core/cluster/node/context.h"
#include "proto/peer.pb.h"

namespace vordb::cluster {

// Rejects the request, asks the joiner to repeat it from its address, or submits the admission. The
// joiner repeats its request until it receives the configuration that admits it.
void receive_join_request(const pb::JoinRequest& request, Context& ctx);

}  // namespace vordb::cluster
