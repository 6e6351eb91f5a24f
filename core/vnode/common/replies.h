// Helpers for a vnode's replies to local and remote coordinators: addressing, and the errors with
// which requests are rejected.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "core/api/client_api.h"
#include "core/api/messages.h"

namespace vordb::vnode {

// Addresses `reply` to the coordinator of `request`. `request.from` is the coordinator's node (0 or
// `self` if local), and `request.shard` is its shard. In an Envelope, node 0 means this node.
template <typename Request>
Envelope to_coordinator(NodeNumber self, const Request& request, Message&& reply) {
  return Envelope{ActorId{ActorKind::kCoordinator, request.shard, {}}, std::move(reply),
                  request.from == self ? 0 : request.from};
}

ClientError not_owner();
ClientError corrupt_partition();
ClientError disputed_copy();
ClientError read_failed();            // a disk read failed without evidence of corruption
ClientError not_synced();             // the vnode is new and has too little data to serve
ClientError idempotency_not_ready();  // a previous owner may have handled the idempotency key
ClientError clock_ahead();
ClientError disk_stalled();
ClientError disk_full(const char* message, const char* hint);

// Rejects a request for a partition for which this node has no vnode, without creating one. Such
// requests come from peers with a different configuration.
void reject_without_vnode(const KeyMutation& mutation, NodeNumber self,
                          std::vector<Envelope>& outbox);
void reject_without_vnode(const KeyRead& read, NodeNumber self, std::vector<Envelope>& outbox);
void reject_without_vnode(const KeyList& list, NodeNumber self, std::vector<Envelope>& outbox);
void reject_without_vnode(const KeyPush& push, NodeNumber self, std::vector<Envelope>& outbox);
// A node without a vnode has no mutations that the home could lack, and reports that.
void reject_without_vnode(const HomeProbe& probe, NodeNumber self, std::vector<Envelope>& outbox);

}  // namespace vordb::vnode
