#include "core/coordinator/writer.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/base/big_endian.h"
#include "core/base/sort_unique.h"
#include "core/cluster/config/ring.h"
#include "core/coordinator/node_context.h"
#include "core/coordinator/reader.h"
#include "core/coordinator/repairer.h"
#include "core/crdt/register.h"
#include "core/crdt/set.h"

namespace vordb::coordinator {

namespace {

// Concurrent removals also cause rereads (D24), and must not starve a mutation.
constexpr uint8_t kMaxRereads = 2;

// Whether the error describes the state of one owner, rather than a problem with the request.
bool can_try_other_owner(ErrorCode code) {
  return code == ErrorCode::kUnavailable || code == ErrorCode::kNotReady ||
         code == ErrorCode::kCorrupt || code == ErrorCode::kDiskFull;
}

// Returns the sorted subkeys of the entries that a mutation acts on. Empty means the whole key. The
// meta entry is included because it holds the expiration time of a set or counter.
std::vector<std::string> dependencies(const KeyMutation& mutation, const Bucket& bucket,
                                      const Turn& turn) {
  const types::DataType& type = types::data_type(bucket);
  if (type.layout().runs_programs) return {};
  Selection selection = type.plan_write(mutation, {bucket, /*resume_after=*/std::nullopt,
                                                   /*allows_blind_writes=*/false, turn.env.random})
                            .selection;
  if (!selection.members.empty() && bucket.has_expiry_entries())
    selection.members.insert(selection.members.begin(), crdt::meta_subkey());
  return std::move(selection.members);
}

// Returns the read of the entries that a mutation acts on.
KeyRead read_for_mutation(const KeyMutation& mutation, const Bucket& bucket, const Turn& turn) {
  KeyRead read;
  read.shard = mutation.shard;
  read.placement = mutation.placement;
  read.bucket = mutation.bucket;
  read.key_hash = mutation.key_hash;
  read.key = mutation.key;
  read.now_ms = mutation.now_ms;
  read.subkeys = dependencies(mutation, bucket, turn);
  return read;
}

// Whether the entry is in effect, ignoring expiry. A removed entry may still be stored.
bool is_entry_present(BucketType type, const KeyState& state, const std::string& subkey) {
  const crdt::Entry* entry = state.find(subkey);
  if (!entry) return false;
  if (subkey == crdt::meta_subkey()) return !entry->live.empty();
  return types::data_type(type).is_visible({{KeyEntry{subkey, state.share(subkey)}}}, /*now_ms=*/0);
}

// Returns the entries that the reply depends on, but that the mutation's delta may not replicate.
// For a no-op, these are all entries that it acts on. A program has none. An empty result means no
// entries, rather than the whole key as in dependencies().
std::vector<std::string> unmodified_subkeys(const RequestState& pending, const Turn& turn) {
  const QuorumState& quorum = *pending.quorum;
  if (quorum.is_applied()) return quorum.write->write_back_always;
  const KeyMutation& mutation = quorum.write->mutation;
  if (pending.has_single_entry()) return {std::string(crdt::kRegisterSubkey)};
  if (mutation.operation == Operation::kDelete) return quorum.write->write_back_if_no_op;
  const Bucket* bucket = turn.configuration.bucket(mutation.bucket);
  if (!bucket) return {};
  return dependencies(mutation, *bucket, turn);
}

// Clients choose idempotency keys independently, so each user has its own in each bucket (D17).
std::string scoped_request_token(const ClientRequest& request, BucketId bucket) {
  std::string token;
  append_big_endian(token, request.user);
  append_big_endian(token, bucket);
  return token + request.request_token;
}

// Returns the initial state for a mutation that is not, or is no longer, on the direct path. With
// `read_first`, each attempt begins with a quorum read.
Box<QuorumState> plan_mutation(KeyMutation&& planned, const Bucket& bucket, Quorum w,
                               bool read_first, const Turn& turn) {
  Box<QuorumState> box = Box<QuorumState>::make();
  QuorumState& quorum = *box;
  quorum.write = Box<WriteState>::make();
  quorum.write->mutation = std::move(planned);
  const KeyMutation& mutation = quorum.write->mutation;
  quorum.sets = OwnerSets::of(turn.configuration, mutation.placement, turn.site.id);
  quorum.w = w;
  quorum.write->needs_read = read_first;
  quorum.responses_needed = bucket.quorums().read;
  if (mutation.home_role != HomeRole::kNone) quorum.home = HomeRoute::required();
  quorum.read = read_for_mutation(mutation, bucket, turn);
  if (!types::data_type(bucket).layout().is_single_entry() &&
      mutation.operation == Operation::kDelete) {
    // A deletion that finds nothing must still write the earlier removals back to W owners. The
    // mutator may have forgotten the removed subkeys, so W owners are read to learn them.
    quorum.responses_needed = joint(quorum.responses_needed, bucket.quorums().write);
  }
  return box;
}

// If W + R > N, lets the mutator of a program obtain the quorums itself (H7). Returns the write
// quorum that is left to the coordinator: 1 in that case, and otherwise `w`.
Quorum delegate_quorums(const Bucket& bucket, Quorum w, KeyMutation& mutation,
                        RequestState& pending, const Turn& turn) {
  const bool delegates =
      bucket.is_strict() && bucket.is_redis() && !is_sole_quorum(w, mutation.placement, turn);
  mutation.quorums = delegates ? owner_quorums(bucket, /*r=*/0) : OwnerQuorums{};
  if (mutation.quorums.write == 0) return w;
  pending.quorum_bucket = 0;  // the mutator follows later increases of the bucket's quorums
  return 1;
}

// Returns an error if `w` owners are available, but too many of them have a full disk. The write
// would time out, and in a strict bucket its key would stay unreadable until the owners accept it.
std::optional<ClientError> check_free_space(const KeyMutation& mutation, const Bucket& bucket,
                                            Quorum w, const Turn& turn) {
  if (w == 1 || turn.peers.full_nodes.empty()) return std::nullopt;
  const auto owners = turn.configuration.owners(mutation.placement, turn.site.id);
  const size_t needed = w.of(owners.size());
  size_t available = 0, full = 0;
  for (const NodeNumber owner : owners) {
    if (!turn.peers.is_available(owner)) continue;
    ++available;
    full += size_t{turn.peers.is_full(owner)};
  }
  if (needed == 1 || available < needed || available - full >= needed ||
      !types::data_type(bucket).traits(mutation, bucket).adds_data)
    return std::nullopt;
  return rejected(ErrorCode::kDiskFull,
                  "too few replicas have free disk space for the write quorum",
                  "free up disk space on the nodes that `vordb-cli check` names");
}

}  // namespace

uint64_t payload_bytes(const KeyMutation& mutation) {
  uint64_t bytes = mutation.value.size();
  for (const std::string& element : mutation.elements) bytes += element.size();
  return bytes;
}

void Writer::start(AdmittedRequest&& request, const Bucket& bucket) {
  const types::DataType& type = types::data_type(bucket);
  KeyMutation mutation;
  if (std::optional<ClientError> error = parse_context(request, turn, &mutation.causal_context))
    return reject(request, *std::move(error));
  mutation.bucket = bucket.id;
  mutation.key_hash = cluster::ring_hash(bucket.id, request.key);
  mutation.placement = placement_of(bucket, request.key, mutation.key_hash, turn.configuration);
  if (std::optional<ClientError> error = check_mutation(request, bucket, mutation, turn))
    return reject(request, *std::move(error));
  RequestState pending = make_key_state(request, bucket, mutation.placement);
  mutation.partition_version = pending.partition_version;
  mutation.shard = shared.shard;
  mutation.operation = request.operation;
  mutation.key = std::move(request.key);
  mutation.value = std::move(request.value);
  mutation.parsed = std::move(request.parsed);
  mutation.elements = std::move(request.elements);
  mutation.amount = request.amount;
  mutation.is_resp3 = request.is_resp3;
  if (needs_home(request)) {
    mutation.home_role = HomeRole::kHome;
    pending.database = bucket.config.name;
  }
  mutation.expires_at_ms = request.expires_at_ms;
  if (!request.request_token.empty())
    mutation.request_token = scoped_request_token(request, bucket.id);
  if (can_expire(bucket)) mutation.now_ms = shared.hlc.tick(turn.env.clock.now()).ms();

  const Quorum requested_w = write_quorum(bucket, request.w);
  if (std::optional<ClientError> error = check_free_space(mutation, bucket, requested_w, turn))
    return reject(request, *std::move(error));
  const Quorum w = delegate_quorums(bucket, requested_w, mutation, pending, turn);
  const bool sole = is_sole_quorum(w, mutation.placement, turn);
  const bool is_dependent =
      !type.layout().runs_programs && type.traits(mutation, bucket).depends_on_state;
  // If W + R > N, the mutator must act on the state of a read quorum (C16).
  const bool read_first =
      is_dependent && bucket.is_strict() && (!sole || bucket.quorums().read.count == 1);
  // If W + R <= N, it must still supersede the writes that this node has shown to clients (D19). A
  // higher timestamp suffices for a register. Other types may need the writes on the mutator.
  mutation.uses_node_context = is_dependent && uses_node_context(bucket, turn);
  mutation.checks_node_context = mutation.uses_node_context && !pending.has_single_entry();
  // A mutation with a context or an idempotency key may need another owner: one that has seen every
  // dot of the context, or the one that is responsible for idempotency keys (D17).
  const bool any_owner = sole || (!mutation.causal_context && mutation.request_token.empty());
  // A large value that will be replicated must first reserve its size in the shard's ByteBudget.
  const bool is_large = !sole && payload_bytes(mutation) > max_unreserved_bytes(turn);
  // Whether this node may be the mutator, which is one condition for the direct path.
  const bool is_local =
      needs_home(request)
          ? turn.configuration.home(mutation.placement, turn.site.id).node == turn.node &&
                (sole || !turn.peers.is_full(turn.node))
          : any_owner && !should_avoid_local(mutation.placement);
  // The read quorum that precedes the mutation, obtained here or by the mutator. 0: none.
  const Quorum r = read_first ? bucket.quorums().read : mutation.quorums.read;
  // A sole owner has the state of every quorum.
  if (is_local &&
      (sole || (w == 1 && r == 0 && !is_large && is_local_quorum(mutation.placement, turn)))) {
    mutation.timeout_ms = pending.apply_timeout_ms(turn);
    mutation.op = shared.requests.insert(std::move(pending));
    const ActorId to{ActorKind::kVnode, 0, mutation.placement};
    turn.outbox.push_back(Envelope{to, std::move(mutation)});
    return;
  }
  pending.quorum = plan_mutation(std::move(mutation), bucket, w, read_first, turn);
  const Quorum needed = read_first ? pending.quorum->responses_needed : r;
  if (std::optional<ClientError> error = check_replica_count(needed, pending.quorum->sets, turn))
    return reject(request, *std::move(error));
  write(shared.requests.insert(std::move(pending)), WriteStep::kChooseOwner);
}

void Writer::write(OpId op, WriteStep step, const MergedResponses* merged) {
  QuorumState& quorum = quorum_of(op);
  switch (step) {
    case WriteStep::kChooseOwner:
      // 1. Choose the mutator, and reserve the bytes of a large value.
      if (!try_begin_attempt(op)) return;
      // 2. If the key's state must be read first, continue at step 3 with the result (C16, D19).
      if (quorum.write->needs_read) return Reader(*this).begin_quorum_read(op);
      [[fallthrough]];
    case WriteStep::kRepairOwner:
      // 3. Have the entries that the mutator lacks pushed to it.
      if (merged && !try_confirm_mutator(op, *merged)) return;
      [[fallthrough]];
    case WriteStep::kExecute:
      // 4. The mutator executes and replicates it. A retryable rejection leads back to step 1.
      return send_mutation(op);
    case WriteStep::kReplicate:
      // 5. Wait until W owners have stored the mutation (C13). A no-op has nothing to replicate.
      if (quorum.is_applied() && !quorum.sets.has_quorum(quorum.write->mutation_holders, quorum.w))
        return;
      [[fallthrough]];
    case WriteStep::kWriteBack:
      // 6. Copy to W owners the entries that the reply depends on but the mutation did not change.
      if (try_write_back_unmodified(op)) return;
      [[fallthrough]];
    case WriteStep::kReply:
      return finish(op, std::move(quorum.reply));
  }
}

void Writer::retry(OpId op) {
  RequestState& pending = state_of(op);
  QuorumState& quorum = *pending.quorum;
  if (quorum.stage == Stage::kWaiting) return write(renew_id(op), WriteStep::kChooseOwner);
  if (quorum.stage == Stage::kCollecting) return Repairer(*this).push_mutation(op);
  // An idempotency key makes it safe to resend the mutation, but only to the same owner.
  // Under overload, the reply is probably late rather than lost. A resend would add load, and
  // would turn the owner's rejection into an unknown outcome.
  if (!quorum.write->mutation.request_token.empty() && !shared.concurrency.is_overloaded(turn)) {
    quorum.write->was_resent = true;
    quorum.write->mutation.timeout_ms = pending.apply_timeout_ms(turn);
    turn.outbox.push_back(to_owner(quorum.write->mutator, quorum.write->mutation, turn));
  }
}

// Acknowledgements from the old partition version no longer count (C13). A mutation whose reply is
// outstanding may have been applied, so it keeps its ID and waits. Any other gets a new ID.
void Writer::adopt_new_owners(OpId op) {
  QuorumState& quorum = quorum_of(op);
  if (quorum.stage == Stage::kMutating) {
    quorum.write->ignore_acks = true;
    quorum.write->mutation_holders = 0;
  } else if (quorum.stage == Stage::kCollecting) {
    quorum.write->mutation_holders = 0;
    Repairer(*this).push_mutation(renew_id(op));
  } else if (quorum.stage == Stage::kWritingBack && !quorum.reads.is_checking_removal()) {
    write(renew_id(op), WriteStep::kWriteBack);
  } else if (quorum.stage == Stage::kWaiting) {
    write(renew_id(op), WriteStep::kChooseOwner);
  } else {
    // The quorum read, its removal check (repairer.h) or the push to the mutator was in flight.
    Reader(*this).begin_quorum_read(renew_id(op));
  }
}

// Returns the owner that will execute the mutation, or 0 if none is left to try. Only one owner
// handles idempotency keys (D17), and it is not tried if it is suspected or its copy is corrupt.
NodeNumber Writer::choose_mutator(RequestState& pending, OwnerMask candidates) const {
  QuorumState& quorum = *pending.quorum;
  if (quorum.home.is_required())
    return quorum.home.choose(quorum.sets, pending.placement, quorum.read.bucket, turn);
  candidates &= ~quorum.reads.outvoted_owners;
  if (quorum.write->mutation.request_token.empty()) {
    return choose_replica(quorum.sets, candidates, quorum.tried_owners,
                          should_avoid_local(pending.placement), turn);
  }
  const NodeNumber node = turn.configuration.idempotency_owner(pending.placement, turn.site.id);
  return (quorum.sets.bit(node) & candidates) == 0 || turn.peers.is_suspected(node) ? 0 : node;
}

// Chooses the mutator. Returns false if the partition has too few owners for the quorum until its
// move ends, if no owner is left to try, or if a large payload needs a byte reservation.
bool Writer::try_begin_attempt(OpId op) {
  RequestState& pending = state_of(op);
  QuorumState& quorum = *pending.quorum;
  if (quorum.awaits_handoff()) {
    quorum.stage = Stage::kWaiting;
    quorum.retry_us = UINT64_MAX;  // adopt_new_owners() resumes the request
    return false;
  }
  quorum.write->mutator = choose_mutator(pending, quorum.sets.owners);
  const uint64_t bytes = payload_bytes(quorum.write->mutation);
  if (quorum.write->mutator == 0) {
    wait_for_owner(op);
  } else if (bytes > pending.reserved_bytes &&
             (bytes > max_unreserved_bytes(turn) ||
              turn.env.buggify(CoordinatorFaultPoint::kForceByteReservation))) {
    wait_for_bytes(op, bytes);
  } else {
    return true;
  }
  return false;
}

// Returns true if the mutator has all merged entries. Otherwise starts a push, or another attempt.
bool Writer::try_confirm_mutator(OpId op, const MergedResponses& merged) {
  RequestState& pending = state_of(op);
  QuorumState& quorum = *pending.quorum;
  const crdt::Entry* meta = merged.state->find(crdt::meta_subkey());
  if (meta && !quorum.read.subkeys.empty()) {
    const uint64_t now_ms = shared.hlc.at(turn.env.clock.now()).ms();
    if (crdt::is_expired_at(*meta, now_ms)) {
      // The mutation first purges the expired key, so its owner needs all entries of the key.
      quorum.read.subkeys.clear();
      Reader(*this).begin_quorum_read(renew_id(op));
      return false;
    }
  }
  // Only the copy of a responder has been compared with another (D24).
  quorum.write->mutator = choose_mutator(pending, quorum.sets.owners & quorum.reads.responders);
  const OwnerMask mutator = quorum.sets.bit(quorum.write->mutator);
  if (mutator == 0) {
    wait_for_owner(op);
    return false;
  }
  KeyMutation& mutation = quorum.write->mutation;
  if (!mutation.uses_node_context && quorum.write->rereads < kMaxRereads) {
    mutation.min_input_weight =
        types::data_type(pending.type).weigh_inputs(mutation, *merged.state, quorum.write->mutator);
  }
  // Collect the entries that the mutator lacks (`push.subkeys`). For the deletion of a set or
  // counter, also collect those to write back afterwards: all if it is a no-op, and otherwise those
  // that its delta might not remove, because the mutator lacks them or they were already removed
  // on fewer than W owners.
  quorum.push.entry_holders = quorum.reads.responders;
  for (const MergedResponses::EntryHolders& entry : merged.entries) {
    if (pending.operation == Operation::kDelete && !pending.has_single_entry()) {
      quorum.write->write_back_if_no_op.push_back(entry.subkey);
      const bool held = is_entry_present(pending.type, *merged.state, entry.subkey)
                            ? (entry.holders & mutator) != 0
                            : quorum.sets.has_quorum(entry.holders, quorum.w);
      if (!held) quorum.write->write_back_always.push_back(entry.subkey);
    }
    if ((entry.holders & mutator) != 0) continue;
    quorum.push.entry_holders &= entry.holders;
    quorum.push.subkeys.push_back(entry.subkey);
  }
  if (quorum.push.subkeys.empty()) return true;
  quorum.stage = Stage::kRepairingOwner;
  quorum.push.senders = choose_senders(quorum.push.entry_holders, quorum, turn);
  Repairer(*this).push_entries(op);
  return false;
}

// No owner can take the mutation now. A Redis command is retried at every tick until its deadline
// (H3). Any other mutation fails if the last error is permanent or the retries are used up, and
// otherwise tries the owners again after a delay.
void Writer::wait_for_owner(OpId op) {
  QuorumState& quorum = quorum_of(op);
  if (quorum.home.is_required()) {
    quorum.stage = Stage::kWaiting;
    quorum.retry_us = 0;
    return;
  }
  // If no owner has reported an error, choose_mutator() has found the owner for idempotency keys
  // to be suspected. No other may replace it (D17).
  if (!quorum.write->mutation.request_token.empty() && !quorum.error) {
    return fail(op, rejected(ErrorCode::kUnavailable,
                             "the replica responsible for this idempotency key is unreachable",
                             "retry later with the same idempotency key"));
  }
  const bool transient = !quorum.error || quorum.error->code == ErrorCode::kUnavailable ||
                         quorum.error->code == ErrorCode::kNotReady;
  const int round = quorum.retry_round - (quorum.write->mutation.causal_context != nullptr);
  if (quorum.error && (!transient || round >= int(turn.env.knobs.coordinator.max_retry_rounds)))
    return fail(op, *quorum.error);
  quorum.stage = Stage::kWaiting;
  quorum.tried_owners = 0;
  quorum.retry_us = turn.env.clock.monotonic_us() + retry_delay_us(round, turn);
}

void Writer::send_mutation(OpId op) {
  // The node may have stopped accepting writes since it admitted the request.
  if (turn.service != ServiceLevel::kNormal) {
    return fail(op, rejected(ErrorCode::kNotReady, "the node has stopped accepting writes",
                             "retry on another node"));
  }
  RequestState& pending = state_of(op);
  QuorumState& quorum = *pending.quorum;
  if (!turn.configuration.bucket(quorum.write->mutation.bucket)) return restart_after_flush(op);
  // Record the size of a large value, so that later reads of the key can reserve it in advance.
  if (const uint64_t bytes = quorum.write->mutation.value.size();
      bytes > max_unreserved_bytes(turn))
    shared.transfers.response_sizes().record(quorum.read, bytes, max_unreserved_bytes(turn));
  VORDB_ASSERT(!quorum.may_be_applied(), "a mutation must be executed at most once (C13)");
  VORDB_ASSERT((quorum.sets.bit(quorum.write->mutator) & quorum.sets.owners) != 0,
               "only a current owner may execute a mutation (C21)");
  VORDB_ASSERT(!quorum.write->needs_read || quorum.stage == Stage::kReadingQuorum ||
                   quorum.stage == Stage::kRepairingOwner,
               "a state-dependent mutation must follow its read (C16)");
  // A reservation for the read alone would block large reads until a deletion is fully replicated.
  if (quorum.write->needs_read &&
      payload_bytes(quorum.write->mutation) <= max_unreserved_bytes(turn)) {
    shared.transfers.release(pending);
    pending.transfer_bytes = 0;
  }
  quorum.stage = Stage::kMutating;
  quorum.write->ignore_acks = quorum.push.is_declined = false;
  quorum.push.entry_holders = quorum.write->mutation_holders = 0;
  pending.partition_version = quorum.write->mutation.partition_version =
      quorum.sets.partition_version;
  quorum.write->mutation.op = op;
  quorum.write->mutation.home_role = quorum.home.role();
  quorum.write->mutation.timeout_ms = pending.apply_timeout_ms(turn);
  // Even if W is 1, a large write needs acknowledgements, which release its byte reservation.
  quorum.write->mutation.wants_acks =
      pending.reserved_bytes > max_unreserved_bytes(turn) ||
      !quorum.sets.has_quorum(quorum.sets.bit(quorum.write->mutator), quorum.w);
  const bool idempotent = !quorum.write->mutation.request_token.empty();
  quorum.retry_us =
      idempotent ? turn.env.clock.monotonic_us() + retry_delay_us(0, turn) : UINT64_MAX;
  if (quorum.write->mutator != turn.node &&
      turn.env.buggify(CoordinatorFaultPoint::kDuplicateMutation))
    turn.outbox.push_back(to_owner(quorum.write->mutator, quorum.write->mutation, turn));
  turn.outbox.push_back(to_owner(quorum.write->mutator, quorum.write->mutation, turn));
}

// The new bucket has the same name but another ID, so the key may have another placement.
void Writer::restart_after_flush(OpId op) {
  RequestState& pending = state_of(op);
  const Bucket* bucket = pending.current_database(turn.configuration);
  if (!bucket) return fail(op, bucket_deleted());
  KeyMutation mutation = std::move(pending.quorum->write->mutation);
  mutation.bucket = pending.quorum_bucket = bucket->id;
  mutation.key_hash = cluster::ring_hash(bucket->id, mutation.key);
  mutation.placement = pending.placement =
      placement_of(*bucket, mutation.key, mutation.key_hash, turn.configuration);
  const Quorum w = delegate_quorums(*bucket, bucket->quorums().write, mutation, pending, turn);
  pending.quorum = plan_mutation(std::move(mutation), *bucket, w, /*read_first=*/false, turn);
  write(renew_id(op), WriteStep::kChooseOwner);
}

void Writer::handle_mutation_reply(KeyMutationReply&& reply) {
  shared.concurrency.record_response(reply.node, turn);
  RequestState* pending = shared.requests.find(reply.op);
  if (!pending) return;  // the request has already completed or timed out
  const NodeNumber node = node_or_self(reply.node, turn);
  if (reply.is_in_progress) {  // a long mutation, such as a large deletion, restarts its timeout
    if (mutates(pending->operation) &&
        node == (pending->quorum ? pending->quorum->mutator() : turn.node))
      pending->deadline_us = turn.env.clock.monotonic_us() + timeout_us(pending->operation, turn);
    return;
  }
  if (!pending->quorum) {
    // The mutation was sent only to the local vnode.
    if (node == turn.node) handle_local_reply(std::move(reply));
    return;
  }
  QuorumState& quorum = *pending->quorum;
  // Drop a duplicate, or a reply from an owner that is not the mutator.
  if (quorum.stage != Stage::kMutating || node != quorum.write->mutator) return;
  pending->timer.record_event(node == turn.node, turn);
  OpId op = reply.op;
  if (reply.error) return handle_rejection(std::move(reply));
  shared.hlc.observe(Hlc::from_ms(reply.timestamp_ms), turn.env.clock.now());
  quorum.reply.timestamp_ms = reply.timestamp_ms;
  quorum.reply.context = std::move(reply.context);
  quorum.reply.value = std::move(reply.result);
  quorum.write->dot = reply.dot;
  // A repeated result replicates nothing, so the byte reservation awaits no acknowledgements.
  if (reply.is_repeated) quorum.write->mutation.wants_acks = false;
  // The write has taken effect just before a flush, so nothing is left to replicate.
  if (!pending->database.empty() && !turn.configuration.bucket(quorum.write->mutation.bucket))
    return finish(op, std::move(quorum.reply));
  if (node != turn.node) NodeContextTracker(*this).observe_mutation(*pending);
  if (!reply.has_version_changed && !quorum.write->ignore_acks)
    quorum.write->mutation_holders |= quorum.sets.bit(node);
  if (!quorum.is_applied()) return write(op, WriteStep::kWriteBack);
  quorum.stage = Stage::kCollecting;
  quorum.retry_round = 0;
  // If the owners have changed in the meantime, the acknowledgements are collected again (C13).
  // So are those of an earlier attempt, which has received them under another ID.
  if (std::exchange(quorum.write->ignore_acks, false) ||
      (reply.is_repeated && !quorum.sets.has_quorum(quorum.write->mutation_holders, quorum.w)))
    return Repairer(*this).push_mutation(renew_id(op));
  quorum.retry_us = turn.env.clock.monotonic_us() + retry_delay_us(0, turn);
  write(op, WriteStep::kReplicate);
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
  // The owner has found less data than the quorum read. The next one reveals a lost record (D24).
  const bool must_reread =
      std::exchange(quorum.write->mutation.min_input_weight, 0) != 0 && reply.needs_read;
  const bool can_retry =
      must_reread || (error.outcome == Outcome::kRejected && can_try_other_owner(error.code));
  if (!(can_retry || is_flushed) || is_late) return fail(op, std::move(error));
  quorum.error = std::move(error);
  quorum.stage = Stage::kWaiting;
  // Redis: if the rejection reveals that the owner has failed or is stale, choose another now.
  // Otherwise retry at the next tick.
  if (quorum.home.is_required()) {
    // Only an owner that reports free space can take over, because reads must go there too (H5).
    if (quorum.error->code == ErrorCode::kDiskFull && !any_has_free_space(quorum.sets.nodes, turn))
      return fail(op, *quorum.error);
    if (!quorum.home.record_rejection(quorum.sets, quorum.write->mutator, *quorum.error))
      return wait_for_owner(op);
    if (quorum.home.have_all_failed(quorum.sets)) return fail(op, *quorum.error);
    return write(renew_id(op), WriteStep::kChooseOwner);
  }
  if (must_reread) {
    quorum.write->was_resent |= quorum.error->outcome == Outcome::kUnknown;
    ++quorum.write->rereads;
    quorum.error.reset();
    return write(renew_id(op), WriteStep::kChooseOwner);
  }
  // With `reply.needs_read`, the owner may lack writes that this node has shown to clients (D19).
  // The first such rejection adds a quorum read to the next attempt.
  if (try_plan_read_first(quorum, reply)) return write(renew_id(op), WriteStep::kChooseOwner);
  if (reply.needs_read) {
    // An attempt on a suspected owner would turn the rejection into an unknown outcome.
    quorum.tried_owners |= suspected_replicas(quorum.sets, turn);
    quorum.error->message = kUnreachableWritesMessage;
  }
  if (!quorum.write->mutation.request_token.empty()) return wait_for_owner(op);
  quorum.tried_owners |= quorum.sets.bit(quorum.write->mutator);
  write(renew_id(op), WriteStep::kChooseOwner);
}

// Handles the reply to a mutation on the direct path.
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
      // HomeRoute needs the rejecting owner. Other mutations choose their mutator again.
      if (pending.quorum->home.is_required()) pending.quorum->write->mutator = turn.node;
      reply.mutation = {};
      return handle_rejection(std::move(reply));
    }
    // This mutation is lost to the coordinator, but the client's retry can go to another owner.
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
  quorum.write = Box<WriteState>::make();
  quorum.write->mutator = turn.node;
  quorum.write->dot = reply.dot;
  quorum.reply = std::move(out);
  pending.quorum = Box<QuorumState>(std::move(quorum));
  pending.raise_quorums(turn.configuration);
  Repairer(*this).push_mutation(renew_id(op));
}

// With W > 1, the reply also depends on state that the mutator observed without changing it, such
// as the absence of an element. W owners must hold that state, and no delta carries it, so it is
// pushed to them like the write-back of a read. (If W+R <= N, an entirely empty set or counter has
// no entry to push. The reply then means only that this owner had nothing to delete.)
bool Writer::try_write_back_unmodified(OpId op) {
  RequestState* pending = shared.requests.find(op);
  QuorumState* quorum = &*pending->quorum;
  VORDB_ASSERT(quorum->stage != Stage::kCollecting ||
                   quorum->sets.has_quorum(quorum->write->mutation_holders, quorum->w),
               "a write must be on W owners of each set before its reply (C13)");
  quorum->push.subkeys = unmodified_subkeys(*pending, turn);
  if (!quorum->w.exceeds_one() || quorum->push.subkeys.empty()) return false;
  const OwnerMask mutator = quorum->sets.bit(quorum->write->mutator) & quorum->sets.members;
  // Only the mutator is known to have that state, and it is no longer an owner.
  if (mutator == 0) {
    fail(op, rejected(ErrorCode::kUnavailable, "the owners of the key are changing", "retry"));
    return true;
  }
  const OwnerMask held = std::exchange(quorum->write->mutation_holders, 0) & mutator;
  op = renew_id(op);
  quorum = &quorum_of(op);
  quorum->stage = Stage::kWritingBack;
  quorum->write->ignore_acks = false;
  quorum->reads.responders = 0;      // there is no read to repeat
  quorum->reads.removal_check = {};  // it may be sized for earlier owners
  quorum->push.acked_senders.clear();
  quorum->push.entry_holders = held;
  quorum->push.senders = mutator;
  quorum->retry_round = 0;
  Repairer(*this).push_entries(op);
  return true;
}

}  // namespace vordb::coordinator
