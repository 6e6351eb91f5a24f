#include "core/coordinator/responder.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/storage/causal_token.h"

namespace vordb::coordinator {

AdmittedRequest Responder::pop_unblocked() {
  AdmittedRequest request = std::move(unblocked_[next_unblocked_++]);
  if (next_unblocked_ == unblocked_.size()) {
    unblocked_.clear();
    next_unblocked_ = 0;
  }
  return request;
}

void Responder::respond(ClientId client, const LockRequest& locks, ClientReply&& reply,
                        Turn& turn) {
  locks_.release(locks, unblocked_);
  if (!reply.context.empty()) sign_token(turn.configuration.cluster_id, &reply.context);
  if (reply.context.size() > kMaxTokenBytes) {
    reply.context.clear();
    ++omitted_contexts_;
  }
  turn.env.network.reply(client, std::move(reply));
}

// Returns true if it has taken `reply` to hold it, and false if the node context already covers the
// reply. That is known only for registers, whose observation is a timestamp without dots.
bool Responder::try_hold_reply(OpId op, const RequestState& pending, ClientReply& reply,
                               Turn& turn) {
  Observation observation = *pending.quorum->observation;
  const uint16_t key_shard = uint16_t(pending.placement.partition % turn.options.shards);
  if (observation.dots.empty() && observation.hlc <= recorded_hlcs_[key_shard]) return false;
  observation.op = op;
  observation.shard = shard_;
  observation.placement = pending.placement;
  observation.key_hash = pending.quorum->read.key_hash;
  held_replies_.emplace(op, HeldReply{pending.client, pending.locks, std::move(reply)});
  turn.outbox.push_back(to_owner(turn.node, std::move(observation), turn));
  return true;
}

void Responder::release_held_reply(const Observation& recorded, Turn& turn) {
  Hlc& hlc = recorded_hlcs_[uint16_t(recorded.placement.partition % turn.options.shards)];
  hlc = std::max(hlc, recorded.hlc);
  auto held = held_replies_.extract(recorded.op);
  VORDB_ASSERT(held, "an observation must return once, to its coordinator (D19)");
  respond(held.mapped().client, held.mapped().locks, std::move(held.mapped().reply), turn);
}

}  // namespace vordb::coordinator
