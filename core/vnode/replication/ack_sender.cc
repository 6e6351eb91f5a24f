#include "core/vnode/replication/ack_sender.h"

#include <utility>

#include "core/base/assert.h"
#include "core/env/vnode_fault_points.h"
#include "core/env/vnode_knobs.h"

namespace vordb::vnode {

void AckSender::acknowledge_merge(const AckWaiter& waiter, bool is_rejected) {
  if (is_rejected) {
    send_ack(waiter, /*is_rejected=*/true);
  } else if (CommitGroup* newest = vnode.uncommitted.newest_group()) {
    // Batches become durable in order. Even a merge that changed nothing must wait, because an
    // earlier copy of its data may be in a pending batch.
    newest->acks.push_back(waiter);
  } else {
    acknowledge_durable(waiter);
  }
}

void AckSender::acknowledge_durable(const AckWaiter& waiter) {
  if (waiter.partition_version > vnode.roles.partition_version &&
      !turn.env.buggify(VnodeFaultPoint::kRejectEarlyAck) &&
      state_.delayed_acks_.size() < turn.env.knobs.vnode.max_early_acks)
    return state_.delayed_acks_.push_back(waiter);
  send_ack(waiter, waiter.partition_version != vnode.roles.partition_version ||
                       !vnode.roles.is_serving() ||
                       turn.env.buggify(VnodeFaultPoint::kSendAckAsRejection));
}

void AckSender::send_delayed_acks() {
  for (const AckWaiter& waiter : std::exchange(state_.delayed_acks_, {}))
    acknowledge_durable(waiter);
}

void AckSender::send_ack(const AckWaiter& waiter, bool is_rejected) {
  VORDB_ASSERT(is_rejected || waiter.partition_version == vnode.roles.partition_version,
               "an acknowledgement must have the request's partition version (C12)");
  KeyAck ack;
  ack.op = waiter.op;
  ack.source = waiter.source;
  ack.is_rejected = is_rejected;
  ack.is_unverified = vnode.unverified_source(turn.options) != 0;
  if (turn.env.buggify(VnodeFaultPoint::kDuplicateAck)) reply_to(waiter, ack);
  reply_to(waiter, ack);
}

}  // namespace vordb::vnode
