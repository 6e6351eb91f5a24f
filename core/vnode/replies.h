// Replies of a vnode to the coordinators that sent it requests, on this node or another: how they
// are addressed, and the errors by which a request is refused.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "core/api/client_api.h"
#include "core/api/messages.h"

namespace vordb::vnode {

// `asked` is the request. It names the coordinator's node in `from`, 0 or `self` for this one, and
// its shard in `shard`.
template <typename Asked>
Envelope to_coordinator(NodeNumber self, const Asked& asked, Message&& answer) {
  return Envelope{ActorId{ActorKind::kCoordinator, asked.shard, {}}, std::move(answer),
                  asked.from == self ? 0 : asked.from};
}

// Nothing of the request was applied, and nothing will be.
ClientError rejected(ErrorCode code, std::string message, std::string hint);

ClientError not_owner();
ClientError damaged();     // the placement's data cannot be trusted
ClientError unreadable();  // a read failed, without a sign of damage
ClientError unmet();       // the vnode is not fenced, or not in step with another owner yet
ClientError behind();      // the client has seen more than this replica
ClientError unsure_of_token();
ClientError clock_ahead();
ClientError disk_stalled();
ClientError bucket_gone();

// Refuse requests for a placement that this node does not serve, and so keeps no vnode for. Such
// requests come from peers with another configuration. No vnode is created for them.
void answer_absent(const KeyMutation& mutation, NodeNumber self, std::vector<Envelope>& outbox);
void answer_absent(const KeyRead& read, NodeNumber self, std::vector<Envelope>& outbox);
void answer_absent(const KeyList& list, NodeNumber self, std::vector<Envelope>& outbox);
void answer_absent(const KeyPush& push, NodeNumber self, std::vector<Envelope>& outbox);

}  // namespace vordb::vnode
