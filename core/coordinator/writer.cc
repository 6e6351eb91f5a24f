#include "core/coordinator/writer.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/base/sort_unique.h"
#include "core/cluster/config/ring.h"
#include "core/coordinator/node_context.h"
#include "core/coordinator/reader.h"
#include "core/coordinator/redis_reader.h"
#include "core/coordinator/repairer.h"
#include "core/crdt/register.h"
#include "core/crdt/set.h"

namespace vordb::coordinator {

namespace {

bool can_try_other_owner(ErrorCode code) {
  return code == ErrorCode::kUnavailable || code == ErrorCode::kNotReady ||
         code == ErrorCode::kCorrupt || code == ErrorCode::kDiskFull;
}

// Returns the read of the entries that a mutation acts on. Without subkeys, it reads the whole key.
KeyRead read_for_mutation(const KeyMutation& mutation, const Bucket& bucket, bool has_subkeys) {
  KeyRead read;
  read.shard = mutation.shard;
  read.placement = mutation.placement;
  read.bucket = mutation.bucket;
  read.key_hash = mutation.key_hash;
  read.key = mutation.key;
  read.now_ms = mutation.now_ms;
  if (has_subkeys) read.subkeys = types::data_type(bucket).dependencies(mutation, bucket);
  return read;
}

bool is_entry_present(BucketType type, const KeyState& state, const std::string& subkey) {
  const crdt::Entry* entry = state.find(subkey);
  if (!entry) return false;
  if (subkey == crdt::meta_subkey()) return !entry->live.empty();
  return types::data_type(type).is_visible(subkey, *entry, /*now_ms=*/0);
}

// Returns the entries that the reply makes a claim about although the mutation's dot does not touch
// them. For a no-op, these are all entries of the request.
std::vector<std::string> unmodified_subkeys(const RequestState& pending, const Turn& turn) {
  const QuorumState& quorum = *pending.quorum;
  if (quorum.is_applied()) return quorum.write_back_always;
  const KeyMutation& mutation = *quorum.mutation;
  if (pending.has_single_entry()) return {std::string(crdt::kRegisterSubkey)};
  if (mutation.operation == Operation::kDelete || is_redis(mutation.operation))
    return quorum.write_back_if_no_op;
  const Bucket* bucket = turn.configuration.bucket(mutation.bucket);
  if (!bucket) return {};
  return types::data_type(*bucket).dependencies(mutation, *bucket);
}

}  // namespace

Box<QuorumState> plan_mutation(KeyMutation&& planned, const Bucket& bucket, uint8_t w,
                               bool read_first, const Turn& turn) {
  Box<QuorumState> box = Box<QuorumState>::make();
  QuorumState& quorum = *box;
  quorum.mutation = Box<KeyMutation>(std::move(planned));
  const KeyMutation& mutation = *quorum.mutation;
  quorum.sets = OwnerSets::of(turn.configuration, mutation.placement, turn.site.id);
  quorum.w = w;
  quorum.needs_read = read_first;
  quorum.responses_needed = bucket.config.read_quorum;
  if (mutation.home_role != HomeRole::kNone) quorum.home = HomeRoute::required();
  quorum.read =
      read_for_mutation(mutation, bucket, /*has_subkeys=*/read_first || !bucket.is_redis());
  if (types::data_type(bucket).layout() == types::Layout::kCollection &&
      mutation.operation == Operation::kDelete) {
    // If nothing is left to delete, W owners must agree on that. W owners are read, because an
    // owner that has removed an entry no longer knows its subkey.
    quorum.responses_needed = std::max(quorum.responses_needed, bucket.config.write_quorum);
  }
  return box;
}

uint64_t payload_bytes(const KeyMutation& mutation) {
  uint64_t bytes = mutation.value.size();
  for (const std::string& element : mutation.elements) bytes += element.size();
  return bytes;
}

// Returns the owner that will execute the mutation, or 0 if none is available. Only one owner
// handles idempotency keys (D17).
NodeNumber Writer::choose_mutator(RequestState& pending) const {
  QuorumState& quorum = *pending.quorum;
  if (quorum.home.is_required()) return quorum.home.choose(quorum.sets, pending.placement, turn);
  if (quorum.mutation->request_token.empty()) {
    return choose_replica(quorum.sets, quorum.sets.owners, quorum.tried_owners,
                          should_avoid_local(pending.placement), turn);
  }
  const NodeNumber node = turn.configuration.idempotency_owner(pending.placement, turn.site.id);
  return turn.peers.is_suspected(node) ? 0 : node;
}

void Writer::begin_mutation(OpId op) {
  RequestState& pending = state_of(op);
  QuorumState& quorum = *pending.quorum;
  if (quorum.awaits_handoff()) {
    quorum.stage = Stage::kWaiting;
    quorum.retry_us = UINT64_MAX;  // apply_configuration() resumes the request
    return;
  }
  quorum.mutator = choose_mutator(pending);
  if (quorum.mutator == 0) return wait_for_owner(op);
  const uint64_t bytes = payload_bytes(*quorum.mutation);
  if (bytes > pending.reserved_bytes &&
      (bytes > max_unreserved_bytes(turn) ||
       turn.env.buggify(CoordinatorFaultPoint::kForceByteReservation)))
    return wait_for_bytes(op, bytes);
  if (quorum.needs_read) {
    Reader(*this).begin_quorum_read(op);
  } else {
    send_mutation(op);
  }
}

void Writer::prepare_mutation(OpId op, const MergedResponses& merged) {
  RequestState& pending = state_of(op);
  QuorumState& quorum = *pending.quorum;
  // The meta entry holds the expiration time of a set or counter.
  const crdt::Entry* meta = merged.state->find(crdt::meta_subkey());
  if (meta && !quorum.read.subkeys.empty()) {
    const uint64_t now_ms = shared.hlc.at(turn.env.clock.now()).ms();
    if (crdt::is_expired_at(*meta, now_ms)) {
      // The mutation first purges the expired key, so its owner needs all entries of the key.
      quorum.read.subkeys.clear();
      return Reader(*this).begin_quorum_read(renew_id(op));
    }
  }
  quorum.mutator = choose_mutator(pending);
  const OwnerMask mutator = quorum.sets.bit(quorum.mutator);
  if (mutator == 0) return wait_for_owner(op);
  if (pending.type == BucketType::kRedis) attach_read_result(quorum, *merged.state);
  // Collect the entries that the mutator lacks (`subkeys`), and those that must reach W owners
  // after the mutation: if it is a no-op, or always, because its delta might not remove them.
  quorum.entry_holders = quorum.responders;
  for (const MergedResponses::EntryHolders& entry : merged.entries) {
    if (pending.operation == Operation::kDelete && !pending.has_single_entry()) {
      quorum.write_back_if_no_op.push_back(entry.subkey);
      const bool held = is_entry_present(pending.type, *merged.state, entry.subkey)
                            ? (entry.holders & mutator) != 0
                            : quorum.sets.has_quorum(entry.holders, quorum.w);
      if (!held) quorum.write_back_always.push_back(entry.subkey);
    }
    if (pending.type == BucketType::kRedis && !quorum.sets.has_quorum(entry.holders, quorum.w)) {
      quorum.write_back_if_no_op.push_back(entry.subkey);
      if (!merged.state->find(entry.subkey)) quorum.write_back_always.push_back(entry.subkey);
    }
    if ((entry.holders & mutator) != 0) continue;
    quorum.entry_holders &= entry.holders;
    quorum.subkeys.push_back(entry.subkey);
  }
  if (quorum.subkeys.empty()) return send_mutation(op);
  quorum.stage = Stage::kRepairingOwner;
  quorum.senders = quorum.entry_holders != 0 ? pick_owner(quorum.entry_holders, quorum.sets, turn)
                                             : quorum.responders;
  Repairer(*this).push_entries(op);
}

// No owner accepted the mutation. Retries after a delay, for a limited number of rounds. A Redis
// command is retried at every tick until its deadline (H3).
void Writer::wait_for_owner(OpId op) {
  QuorumState& quorum = quorum_of(op);
  if (quorum.home.is_required()) {
    quorum.stage = Stage::kWaiting;
    quorum.retry_us = 0;
    return;
  }
  if (!quorum.mutation->request_token.empty() && !quorum.error) {
    return fail(op, rejected(ErrorCode::kUnavailable,
                             "the replica responsible for this idempotency key is unreachable",
                             "retry later with the same idempotency key"));
  }
  const bool transient = !quorum.error || quorum.error->code == ErrorCode::kUnavailable ||
                         quorum.error->code == ErrorCode::kNotReady;
  if (quorum.error &&
      (!transient || quorum.retry_round >= turn.env.knobs.coordinator.max_retry_rounds))
    return fail(op, *quorum.error);
  quorum.stage = Stage::kWaiting;
  quorum.tried_owners = 0;
  quorum.retry_us = turn.env.clock.monotonic_us() + retry_delay_us(quorum.retry_round, turn);
}

void Writer::send_mutation(OpId op) {
  if (turn.service != ServiceLevel::kNormal) {
    return fail(op, rejected(ErrorCode::kNotReady, "the node is joining another cluster",
                             "retry on another node"));
  }
  RequestState& pending = state_of(op);
  QuorumState& quorum = *pending.quorum;
  if (!turn.configuration.bucket(quorum.mutation->bucket)) return restart_after_flush(op);
  if (const uint64_t bytes = quorum.mutation->value.size(); bytes > max_unreserved_bytes(turn))
    shared.transfers.response_sizes().record(quorum.read, bytes, max_unreserved_bytes(turn));
  VORDB_ASSERT(!quorum.may_be_applied(), "a mutation must be executed at most once (C13)");
  VORDB_ASSERT((quorum.sets.bit(quorum.mutator) & quorum.sets.owners) != 0,
               "only a current owner may execute a mutation (C21)");
  VORDB_ASSERT(!quorum.needs_read || quorum.stage == Stage::kReadingQuorum ||
                   quorum.stage == Stage::kRepairingOwner,
               "a state-dependent mutation must follow its read (C16)");
  quorum.stage = Stage::kMutating;
  quorum.ignore_acks = false;
  quorum.entry_holders = quorum.mutation_holders = 0;
  pending.partition_version = quorum.mutation->partition_version = quorum.sets.partition_version;
  quorum.mutation->op = op;
  quorum.mutation->home_role = quorum.home.role();
  quorum.mutation->timeout_ms = pending.apply_timeout_ms(turn);
  // A large write keeps its byte reservation until the other owners acknowledge it, even if W is 1.
  quorum.mutation->wants_acks = pending.reserved_bytes > max_unreserved_bytes(turn) ||
                                !quorum.sets.has_quorum(quorum.sets.bit(quorum.mutator), quorum.w);
  const bool idempotent = !quorum.mutation->request_token.empty();
  quorum.retry_us =
      idempotent ? turn.env.clock.monotonic_us() + retry_delay_us(0, turn) : UINT64_MAX;
  if (quorum.mutator != turn.node && turn.env.buggify(CoordinatorFaultPoint::kDuplicateMutation))
    turn.outbox.push_back(to_owner(quorum.mutator, *quorum.mutation, turn));
  turn.outbox.push_back(to_owner(quorum.mutator, *quorum.mutation, turn));
}

// A flush replaces the bucket with an empty one of the same name and another ID.
void Writer::restart_after_flush(OpId op) {
  RequestState& pending = state_of(op);
  const Bucket* bucket = pending.current_database(turn.configuration);
  if (!bucket) return fail(op, bucket_deleted());
  KeyMutation mutation = std::move(*pending.quorum->mutation);
  mutation.bucket = pending.quorum_bucket = bucket->id;
  mutation.key_hash = cluster::ring_hash(bucket->id, mutation.key);
  mutation.placement = pending.placement =
      placement_of(*bucket, mutation.key, mutation.key_hash, turn.configuration);
  mutation.causal_context = nullptr;
  pending.quorum = plan_mutation(std::move(mutation), *bucket, bucket->config.write_quorum,
                                 /*read_first=*/is_strict(*bucket), turn);
  begin_mutation(renew_id(op));
}

void Writer::handle_mutation_reply(KeyMutationReply&& reply) {
  shared.concurrency.record_response(reply.node, turn);
  RequestState* pending = shared.requests.find(reply.op);
  if (!pending) return;  // the request has already completed or timed out
  const NodeNumber node = node_or_self(reply.node, turn);
  if (reply.is_in_progress) {  // a mutation in several steps restarts its timeout
    if (mutates(pending->operation) &&
        node == (pending->quorum ? pending->quorum->mutator : turn.node))
      pending->deadline_us = turn.env.clock.monotonic_us() + timeout_us(pending->operation, turn);
    return;
  }
  if (!pending->quorum) {
    // The mutation was sent only to the local vnode.
    if (node == turn.node) handle_local_reply(std::move(reply));
    return;
  }
  QuorumState& quorum = *pending->quorum;
  if (quorum.stage != Stage::kMutating || node != quorum.mutator) return;
  pending->timer.record_event(node == turn.node, turn);
  OpId op = reply.op;
  if (reply.error) return handle_rejection(std::move(reply));
  shared.hlc.observe(Hlc::from_ms(reply.timestamp_ms), turn.env.clock.now());
  quorum.reply.timestamp_ms = reply.timestamp_ms;
  quorum.reply.context = std::move(reply.context);
  quorum.reply.value = std::move(reply.result);
  quorum.dot = reply.dot;
  // The write has taken effect just before a flush, so nothing is left to replicate.
  if (!pending->database.empty() && !turn.configuration.bucket(quorum.mutation->bucket))
    return finish(op, std::move(quorum.reply));
  if (node != turn.node) NodeContextTracker(*this).observe_mutation(*pending);
  if (!reply.has_version_changed && !quorum.ignore_acks)
    quorum.mutation_holders |= quorum.sets.bit(node);
  if (!quorum.is_applied()) {
    std::vector<std::string>& subkeys = quorum.write_back_if_no_op;
    subkeys.insert(subkeys.end(), reply.unconfirmed_subkeys.begin(),
                   reply.unconfirmed_subkeys.end());
    sort_unique(subkeys);
    return write_back_unmodified(op);
  }
  quorum.stage = Stage::kCollecting;
  quorum.retry_round = 0;
  // If the owners have changed in the meantime, the acknowledgements are collected again (C13).
  if (std::exchange(quorum.ignore_acks, false)) return Repairer(*this).push_mutation(renew_id(op));
  quorum.retry_us = turn.env.clock.monotonic_us() + retry_delay_us(0, turn);
  check_write_quorum(op);
}

void Writer::handle_rejection(KeyMutationReply&& reply) {
  const OpId op = reply.op;
  ClientError error = *std::move(reply.error);
  RequestState& pending = state_of(op);
  QuorumState& quorum = *pending.quorum;
  // An attempt in the last quarter of the timeout would probably end with an unknown outcome.
  const bool is_late = turn.env.clock.monotonic_us() + timeout_us(pending.operation, turn) / 4 >=
                       pending.deadline_us;
  // After a flush, any effect is gone with the bucket, and the next attempt uses the new one.
  const bool is_flushed = error.code == ErrorCode::kBucketNotFound && !pending.database.empty();
  const bool can_retry = error.outcome == Outcome::kRejected && can_try_other_owner(error.code);
  if (!(can_retry || is_flushed) || is_late) return fail(op, std::move(error));
  quorum.error = std::move(error);
  quorum.stage = Stage::kWaiting;
  if (quorum.home.is_required()) {
    if (!quorum.home.record_rejection(quorum.sets, quorum.mutator, *quorum.error))
      return wait_for_owner(op);
    if (quorum.home.have_all_failed(quorum.sets)) return fail(op, *quorum.error);
    return begin_mutation(renew_id(op));
  }
  // With `needs_read`, the owner may lack writes that this node has shown to clients (D19).
  if (try_plan_read_first(quorum, reply)) return begin_mutation(renew_id(op));
  if (reply.needs_read) {
    // An attempt on a suspected owner would turn the rejection into an unknown outcome.
    quorum.tried_owners |= suspected_replicas(quorum.sets, turn);
    quorum.error->message = kUnreachableWritesMessage;
  }
  if (!quorum.mutation->request_token.empty()) return wait_for_owner(op);
  quorum.tried_owners |= quorum.sets.bit(quorum.mutator);
  begin_mutation(renew_id(op));
}

// Handles the reply to a W=1 mutation that was sent directly to the local vnode.
void Writer::handle_local_reply(KeyMutationReply&& reply) {
  const OpId op = reply.op;
  RequestState& pending = state_of(op);
  if (reply.error) {
    // The coordinator keeps no copy of such a mutation. It can try again only if the vnode has
    // returned the mutation, as it does for a Redis command and when a read must come first (D19).
    const Bucket* bucket =
        reply.mutation ? turn.configuration.bucket(reply.mutation->bucket) : nullptr;
    if (reply.mutation && !bucket) bucket = pending.current_database(turn.configuration);
    if (bucket) {
      pending.quorum =
          plan_mutation(std::move(*reply.mutation), *bucket, /*w=*/1, /*read_first=*/false, turn);
      pending.raise_quorums(turn.configuration);
      if (pending.quorum->home.is_required()) pending.quorum->mutator = turn.node;
      reply.mutation = {};
      return handle_rejection(std::move(reply));
    }
    if (reply.error->code == ErrorCode::kNotReady || reply.error->code == ErrorCode::kCorrupt)
      shared.local_replicas.avoid(pending.placement, turn);
    return fail(op, *std::move(reply.error));
  }
  shared.hlc.observe(Hlc::from_ms(reply.timestamp_ms), turn.env.clock.now());
  ClientReply out;
  out.timestamp_ms = reply.timestamp_ms;
  out.context = std::move(reply.context);
  out.value = std::move(reply.result);
  // The partition version changes with the owners. A no-op has no dot, and nothing to replicate.
  const bool current = pending.placement.partition < turn.configuration.partitions.size() &&
                       turn.configuration.partition(pending.placement).partition_version ==
                           pending.partition_version;
  if ((current && !reply.has_version_changed) || reply.dot.counter == 0) {
    return finish(op, std::move(out));
  }
  // The mutation is durable under an outdated partition version. It must be acknowledged again
  // under the current one.
  QuorumState quorum;
  quorum.stage = Stage::kCollecting;
  quorum.sets = OwnerSets::of(turn.configuration, pending.placement, turn.site.id);
  quorum.mutator = turn.node;
  quorum.dot = reply.dot;
  quorum.reply = std::move(out);
  pending.quorum = Box<QuorumState>(std::move(quorum));
  pending.raise_quorums(turn.configuration);
  Repairer(*this).push_mutation(renew_id(op));
}

void Writer::check_write_quorum(OpId op) {
  QuorumState& quorum = quorum_of(op);
  if (quorum.sets.has_quorum(quorum.mutation_holders, quorum.w)) write_back_unmodified(op);
}

// With W > 1, the reply also vouches for state that the owner observed without changing it, such as
// the absence of an element. W owners must hold that state, and no dot replicates it, so it is
// pushed to them like the write-back of a read. (If W+R <= N, an entirely empty set or counter has
// no entry to push. The reply then means only that this owner had nothing to delete.)
void Writer::write_back_unmodified(OpId op) {
  RequestState* pending = shared.requests.find(op);
  QuorumState* quorum = &*pending->quorum;
  VORDB_ASSERT(quorum->stage != Stage::kCollecting ||
                   quorum->sets.has_quorum(quorum->mutation_holders, quorum->w),
               "a write must be on W owners of each set before its reply (C13)");
  quorum->subkeys = unmodified_subkeys(*pending, turn);
  if (quorum->w <= 1 || quorum->subkeys.empty()) return finish(op, std::move(quorum->reply));
  const OwnerMask mutator = quorum->sets.bit(quorum->mutator) & quorum->sets.members;
  if (mutator == 0) {
    return fail(op,
                rejected(ErrorCode::kUnavailable, "the owners of the key are changing", "retry"));
  }
  const OwnerMask held = std::exchange(quorum->mutation_holders, 0) & mutator;
  op = renew_id(op);
  quorum = &quorum_of(op);
  quorum->stage = Stage::kWritingBack;
  quorum->ignore_acks = false;
  quorum->responders = 0;  // there is no read to repeat
  quorum->acked_senders.clear();
  quorum->entry_holders = held;
  quorum->senders = mutator;
  quorum->retry_round = 0;
  Repairer(*this).push_entries(op);
}

}  // namespace vordb::coordinator
