#include "core/vnode/replication/ack_sender.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/env/vnode_fault_points.h"
#include "core/env/vnode_knobs.h"
#include "core/storage/causal_token.h"
#include "core/storage/codec.h"
#include "core/vnode/common/change_writer.h"
#include "core/vnode/common/replies.h"
#include "proto/storage.pb.h"

namespace vordb::vnode {

using crdt::Dot;

void AckSender::acknowledge(KeyTask& task, const Dot& dot, Hlc hlc) {
  const KeyMutation& m = std::get<MutateTask>(task.action).mutation;
  add_waiter(task, dot, hlc);
  if (m.request_token.empty()) return;
  store_result({m.request_token, StoredResult{dot, hlc, request_fingerprint(m)}});
}

void AckSender::add_waiter(const KeyTask& task, const Dot& dot, Hlc hlc) {
  const KeyMutation& m = std::get<MutateTask>(task.action).mutation;
  open_group().waiters.push_back(Waiter{m.op, m.from, m.shard, m.partition_version, hlc.ms(), dot,
                                        m.wants_acks, make_reply_token(task, hlc)});
}

// The state that made the mutation a no-op may not be durable yet, nor may the reply's timestamp,
// so the reply waits for this turn's batch. The result is stored under the idempotency key even so,
// because a retry must not affect data written later. Results are replicated only with dots, so it
// gets a dot that touches no entry.
void AckSender::acknowledge_noop(KeyTask& task, Hlc hlc) {
  const KeyMutation& m = std::get<MutateTask>(task.action).mutation;
  if (task.load.stored_result) {
    // The other owners may still lack the original mutation, so the reply includes its dot.
    return add_waiter(task, task.load.stored_result->effective_dot(), hlc);
  }
  if (m.request_token.empty()) return add_waiter(task, Dot{}, hlc);
  const Dot carrier = ChangeWriter(*this).assign_dot(task, hlc);
  add_waiter(task, Dot{}, hlc);
  store_result({m.request_token, StoredResult{carrier, hlc, request_fingerprint(m), true}});
  ChangeWriter(*this).log_dot(task, carrier, {}, false);
}

// The client's new causal token covers the token it sent and its own mutation. The reply reveals
// nothing else of the vnode's state.
std::string AckSender::make_reply_token(const KeyTask& task, Hlc hlc) const {
  const MutateTask& mutate = std::get<MutateTask>(task.action);
  if (is_redis(mutate.mutation.operation)) return {};
  if (mutate.dots.size() == 1 && !mutate.mutation.causal_context && !task.load.stored_result)
    return encode_token(vnode.id, hlc, mutate.dots[0]);
  CausalToken seen;
  const CausalToken* given = mutate.mutation.causal_context.get();
  if (given && given->placement == vnode.id) seen = *given;
  seen.placement = vnode.id;
  seen.hlc = std::max(seen.hlc, hlc);
  for (const Dot& dot : mutate.dots) seen.past.add(dot);
  if (task.load.stored_result && task.load.stored_result->dot.counter != 0)
    seen.past.add(task.load.stored_result->dot);
  return encode_token(seen);
}

void AckSender::store_result(const KeyedResult& result) {
  pb::StoredResult record;
  to_pb(result.second, &record);
  const std::string key = record_key(vnode.id, Table::kResults, result.first);
  open_group().batch.put(column_family(), key, encode_record(key, record));
  vnode.uncommitted.add_result(result);
}

void AckSender::reject(const KeyMutation& mutation, ClientError error) {
  KeyMutationReply reply;
  reply.op = mutation.op;
  reply.error = std::move(error);
  turn.outbox.push_back(to_coordinator(vnode.self.node, mutation, std::move(reply)));
}

void AckSender::report_progress(MutateTask& mutate) {
  const uint64_t now_us = turn.env.clock.monotonic_us();
  const uint64_t timeout_us = uint64_t{mutate.mutation.timeout_ms} * 1000;
  if (mutate.dots.empty() || now_us + timeout_us * 3 / 4 < mutate.deadline_us) return;
  mutate.deadline_us = now_us + timeout_us;
  KeyMutationReply reply;
  reply.op = mutate.mutation.op;
  reply.is_in_progress = true;
  turn.outbox.push_back(to_coordinator(vnode.self.node, mutate.mutation, std::move(reply)));
}

// Another owner may execute the next attempt, so the required writes include those that the
// coordinator's own replica has shown. A remote coordinator has added these already.
void AckSender::request_read(KeyMutation&& mutation) {
  const bool is_local = mutation.from == 0;
  crdt::VnodeClock required = is_local ? vnode.durable.exposed_dots() : crdt::VnodeClock();
  if (mutation.node_context) required.join(mutation.node_context->past.clock());
  KeyMutationReply reply;
  reply.op = mutation.op;
  reply.error = rejected(ErrorCode::kUnavailable,
                         "the replica may not have received all writes of the key yet", "retry");
  reply.needs_read = true;
  reply.context = encode_token(covering_token(vnode.id, std::move(required)));
  Envelope envelope = to_coordinator(vnode.self.node, mutation, std::move(reply));
  if (is_local)
    std::get<KeyMutationReply>(envelope.message).mutation = Box<KeyMutation>(std::move(mutation));
  turn.outbox.push_back(std::move(envelope));
}

void AckSender::send_reply(Waiter&& waiter) {
  VORDB_ASSERT(waiter.dot.replica != vnode.self || vnode.durable.clock.contains(waiter.dot),
               "a mutation must be durable before its reply is sent");
  KeyMutationReply reply;
  reply.op = waiter.op;
  reply.timestamp_ms = waiter.timestamp_ms;
  reply.context = std::move(waiter.causal_token);
  reply.result = std::move(waiter.result);
  reply.dot = waiter.dot;
  reply.has_version_changed =
      waiter.partition_version != vnode.roles.partition_version || !vnode.roles.is_serving();
  if (turn.env.buggify(VnodeFaultPoint::kDuplicateMutationReply)) {
    KeyMutationReply copy = reply;
    turn.outbox.push_back(to_coordinator(vnode.self.node, waiter, std::move(copy)));
  }
  turn.outbox.push_back(to_coordinator(vnode.self.node, waiter, std::move(reply)));
}

void AckSender::acknowledge_merge(const AckWaiter& waiter, bool is_rejected) {
  if (is_rejected) {
    send_ack(waiter, true);
  } else if (CommitGroup* newest = vnode.uncommitted.newest_group()) {
    newest->acks.push_back(waiter);
  } else {
    acknowledge_durable(waiter);
  }
}

void AckSender::acknowledge_durable(const AckWaiter& waiter) {
  const bool delayed = waiter.partition_version > vnode.roles.partition_version &&
                       !turn.env.buggify(VnodeFaultPoint::kRejectEarlyAck) &&
                       vnode.requests.delay_ack(waiter, turn.env.knobs.vnode.max_early_acks);
  if (!delayed) {
    send_ack(waiter, waiter.partition_version != vnode.roles.partition_version ||
                         !vnode.roles.is_serving() ||
                         turn.env.buggify(VnodeFaultPoint::kSendAckAsRejection));
  }
}

void AckSender::send_ack(const AckWaiter& waiter, bool is_rejected) {
  VORDB_ASSERT(is_rejected || waiter.partition_version == vnode.roles.partition_version,
               "an acknowledgement must have the request's partition version (C12)");
  KeyAck ack;
  ack.op = waiter.op;
  ack.source = waiter.source;
  ack.is_rejected = is_rejected;
  if (turn.env.buggify(VnodeFaultPoint::kDuplicateAck))
    turn.outbox.push_back(to_coordinator(vnode.self.node, waiter, ack));
  turn.outbox.push_back(to_coordinator(vnode.self.node, waiter, ack));
}

}  // namespace vordb::vnode
