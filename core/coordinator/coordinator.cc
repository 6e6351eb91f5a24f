// Admission, rejection, timeouts and retries of requests; configuration changes; bucket operations.
#include "core/coordinator/coordinator.h"

#include <algorithm>
#include <bit>
#include <climits>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/api/redis_database.h"
#include "core/base/assert.h"
#include "core/base/fingerprint.h"
#include "core/cluster/access/authorization.h"
#include "core/env/coordinator_fault_points.h"
#include "core/env/coordinator_knobs.h"
#include "proto/peer.pb.h"

namespace vordb::coordinator {

namespace {

// Routing penalties. A replica that only mutates can do without one of its links. Within a read
// quorum, a broken link prevents the write-back, which is worse than a slow member.
constexpr int kBrokenLinkPenalty = 1;
constexpr int kBrokenQuorumLinkPenalty = 101;
constexpr int kSlowPenalty = 100;
constexpr int kSuspectedPenalty = 1000;

// A request that takes longer may be stuck.
constexpr uint64_t kSlowRequestUs = 250'000;
// Longer than the gaps between the batches of responses that an overloaded replica sends.
constexpr uint64_t kSilentReplicaUs = 1'000'000;

uint64_t elapsed_us(const RequestState& pending, const Turn& turn) {
  return turn.env.clock.monotonic_us() + timeout_us(pending.operation, turn) - pending.deadline_us;
}

// Retrying a large transfer too early would duplicate it. Returns the additional retry delay: half
// of the timeout for a transfer of the node's whole byte budget.
uint64_t transfer_delay_us(const RequestState& pending, const Turn& turn) {
  const uint64_t budget = turn.options.max_bytes_in_flight;
  return timeout_us(pending.operation, turn) / 2 * std::min(pending.reserved_bytes, budget) /
         budget;
}

// Whether the transfer runs alone on its shard. The budget cannot reduce the concurrency of such
// transfers any further, so they are subject to TransferBackoff.
bool is_exclusive_transfer(const RequestState& pending, const Turn& turn) {
  return pending.transfer_bytes > shard_byte_budget(turn) / 2;
}

ClientError overloaded() {
  return {ErrorCode::kUnavailable, Outcome::kRejected, kOverloadedMessage,
          "retry after a delay, or send fewer requests"};
}

OwnerMask awaited_replicas(const QuorumState& quorum) {
  switch (quorum.stage) {
    case Stage::kWaiting:
      return 0;
    case Stage::kMutating:
    case Stage::kRepairingOwner:
      return quorum.sets.bit(quorum.mutator);
    case Stage::kReadingOne:
    case Stage::kReadingQuorum:
      return quorum.sets.members & ~quorum.responders;
    case Stage::kCollecting:
    case Stage::kWritingBack:
      return quorum.sets.members & ~quorum.holders;
  }
  return 0;
}

// Pings and operations on buckets are served under overload too.
bool needs_admission(Operation operation) {
  return row_of(operation).is_key_op || operation == Operation::kListKeys ||
         operation == Operation::kRedisScan;
}

// Trying another replica is cheap and bounded by the number of replicas, so it needs no budget.
// Retries in these stages are neither.
bool needs_retry_budget(const RequestState& pending) {
  if (!pending.quorum) return false;
  const Stage stage = pending.quorum->stage;
  return stage == Stage::kMutating || stage == Stage::kCollecting ||
         stage == Stage::kRepairingOwner || stage == Stage::kWritingBack;
}

// Returns 0 for a healthy node that is connected to all replicas in `candidates`.
int routing_penalty(NodeNumber node, const OwnerSets& sets, OwnerMask candidates, int link_penalty,
                    const Turn& turn) {
  if (turn.peers.is_suspected(node)) return kSuspectedPenalty;
  int penalty = turn.peers.is_slow(node) ? kSlowPenalty : 0;
  for (const NodeNumber other : sets.nodes) {
    if (turn.peers.is_link_broken(node, other) && (sets.bit(other) & candidates) != 0)
      penalty += link_penalty;
  }
  return penalty;
}

}  // namespace

uint64_t timeout_us(Operation operation, const Turn& turn) {
  return 1000 * (mutates(operation) ? turn.options.write_quorum_timeout_ms
                                    : turn.options.read_quorum_timeout_ms);
}

OwnerMask suspected_replicas(const OwnerSets& sets, const Turn& turn) {
  OwnerMask suspected = 0;
  for (const NodeNumber node : turn.peers.suspected_nodes) suspected |= sets.bit(node);
  return suspected;
}

uint32_t apply_timeout_ms(const RequestState& pending, const Turn& turn) {
  const uint64_t now_us = turn.env.clock.monotonic_us();
  const uint64_t left_ms = (std::max(pending.deadline_us, now_us) - now_us) / 1000;
  return uint32_t(left_ms - left_ms / 4 + 1);
}

uint64_t retry_delay_us(uint8_t round, const Turn& turn) {
  if (turn.env.buggify(CoordinatorFaultPoint::kRetryWithoutDelay)) return 0;
  return std::min(turn.env.knobs.coordinator.retry_us << std::min<uint8_t>(round, 8),
                  turn.env.knobs.coordinator.max_retry_us);
}

NodeNumber choose_replica(const OwnerSets& sets, OwnerMask candidates, OwnerMask excluded,
                          bool self_last, const Turn& turn) {
  const OwnerMask remaining = candidates & sets.members & ~excluded;
  NodeNumber best = 0;
  int best_rank = INT_MAX;
  for (const NodeNumber node : sets.nodes) {
    if ((sets.bit(node) & remaining) == 0) continue;
    const int own_rank = self_last ? kSuspectedPenalty : -1;
    const int rank = node == turn.node
                         ? own_rank
                         : routing_penalty(node, sets, sets.members, kBrokenLinkPenalty, turn);
    if (rank < best_rank) {
      best = node;
      best_rank = rank;
    }
  }
  return best;
}

OwnerMask preferred_quorum(const QuorumState& quorum, const Turn& turn) {
  const OwnerSets& sets = quorum.sets;
  const OwnerMask suspected = suspected_replicas(sets, turn);
  OwnerMask preferred = sets.members & ~suspected;
  for (;;) {
    OwnerMask worst = 0;
    int worst_penalty = 0;
    for (const NodeNumber node : sets.nodes) {
      if (node == quorum.mutator) continue;  // the others must be able to repair it
      const int penalty = routing_penalty(node, sets, preferred, kBrokenQuorumLinkPenalty, turn);
      if (penalty <= worst_penalty || (sets.bit(node) & preferred) == 0) continue;
      worst = sets.bit(node);
      worst_penalty = penalty;
    }
    // Querying suspected members is harmless: one that responds has recovered.
    if (worst == 0 || !sets.has_quorum(preferred & ~worst, quorum.responses_needed))
      return preferred | suspected;
    preferred &= ~worst;
  }
}

std::string_view target_bucket_name(const ClientRequest& request) {
  return request.config.name.empty() ? request.bucket : request.config.name;
}

void Coordinator::submit(ClientRequest&& request, Turn& turn) {
  concurrency_limit_ = load_.limit.value(turn.options.max_requests_in_flight);
  if (admission_.has_requests(request.connection)) return enqueue(std::move(request), turn);
  if (try_cached_read(request, turn)) return;
  if ((admission_.empty() && has_capacity()) || !needs_admission(request.operation))
    return start(std::move(request), turn);
  enqueue(std::move(request), turn);
}

void Coordinator::start(ClientRequest&& request, Turn& turn) {
  retry_budget_.record_request();
  const LockRequest locks = locks_for(request, turn);
  AdmittedRequest admitted(std::move(request), locks);
  if (admitted.connection == 0 || locks_.acquire(admitted)) run(std::move(admitted), turn);
}

// A full queue still takes one request of each connection, so that a flood cannot lock others out.
void Coordinator::enqueue(ClientRequest&& request, Turn& turn) {
  if (admission_.size() >= kMaxQueueFactor * concurrency_limit_ &&
      admission_.has_requests(request.connection))
    return shed(request, turn);
  admission_.push(std::move(request),
                  turn.env.clock.monotonic_us() + turn.env.knobs.coordinator.queue_timeout_us);
}

void Coordinator::shed(const ClientRequest& request, Turn& turn) {
  ++load_.shed_requests;
  ClientReply reply = ClientReply::from_error(overloaded());
  reply.operation = request.operation;
  respond(request.client, {}, std::move(reply), turn);
}

// Suspends the request until `bytes` are reserved for it, and then restarts it. It is shed after
// a third of its timeout, so that the transfer is not spent on a request that will time out.
void Coordinator::wait_for_bytes(OpId op, uint64_t bytes, Turn& turn) {
  op = renew_id(op);
  RequestState& pending = *pending_ops_.find(op);
  byte_budget_.release(std::exchange(pending.reserved_bytes, 0));
  pending.awaits_bytes = true;
  pending.transfer_bytes = 0;
  // The byte budget limits the request from now on, so it leaves its slot to a small one.
  if (exempt_count_ < turn.options.max_requests_in_flight)
    exempt_count_ += !std::exchange(pending.is_exempt, true);
  pending.is_uncontended = false;
  pending.quorum->stage = Stage::kWaiting;
  pending.quorum->retry_us = pending.deadline_us - timeout_us(pending.operation, turn) * 2 / 3;
  // The margin lets a set grow in the meantime.
  byte_budget_.enqueue(op, bytes + bytes / 8, shard_byte_budget(turn));
}

void Coordinator::grant_bytes(Turn& turn) {
  const auto [op, bytes] = byte_budget_.grant();
  RequestState* pending = pending_ops_.find(op);
  if (!pending) return byte_budget_.release(bytes);
  const uint64_t now_us = turn.env.clock.monotonic_us();
  if (transfer_backoff_.should_reject(bytes, now_us)) {
    byte_budget_.release(bytes);
    ++load_.shed_requests;
    return fail(op, overloaded(), turn);
  }
  pending->awaits_bytes = false;
  pending->reserved_bytes = pending->transfer_bytes = bytes;
  pending->transfer_start_us = now_us;
  QuorumState& quorum = *pending->quorum;
  if (quorum.mutation) return begin_mutation(op, turn);
  restart_read(op, turn);
}

// A transfer is slow if it timed out, or would have after the longest wait for a reservation. A
// delay caused by failed replicas is not a sign of overload (I10).
void Coordinator::record_transfer(const RequestState& pending, const Turn& turn) {
  const uint64_t now_us = turn.env.clock.monotonic_us();
  const uint64_t duration_us = now_us - pending.transfer_start_us;
  if (now_us < pending.deadline_us && duration_us <= timeout_us(pending.operation, turn) * 2 / 3) {
    transfer_backoff_.record_fast();
  } else if ((suspected_replicas(pending.quorum->sets, turn) & awaited_replicas(*pending.quorum)) ==
             0) {
    // With more shards, the node as a whole exceeds its budget by more, and must back off longer.
    const uint64_t factor =
        1 + pending.transfer_bytes * (turn.options.shards - 1) / turn.options.max_bytes_in_flight;
    transfer_backoff_.record_slow(pending.transfer_bytes,
                                  duration_us * std::min<uint64_t>(factor, turn.options.shards),
                                  now_us, turn.env.random.next());
  }
}

// Ends the reservation of a completed request. A large write is still in flight until the remaining
// replicas have stored it. Otherwise writes with a low W would outrun their replication.
void Coordinator::release_when_replicated(OpId op, const RequestState& pending, const Turn& turn) {
  const QuorumState& quorum = *pending.quorum;
  if (!quorum.mutation) {
    completed_read_bytes_ += pending.reserved_bytes;
    return;
  }
  if (!quorum.is_applied() || !quorum.mutation->wants_acks)
    return byte_budget_.release(pending.reserved_bytes);
  Replication& replication = replications_[op];
  replication.bytes = pending.reserved_bytes;
  replication.deadline_us =
      turn.env.clock.monotonic_us() + kSlowRequestUs + transfer_delay_us(pending, turn);
  const OwnerMask awaited = awaited_replicas(quorum);
  for (const NodeNumber node : quorum.sets.nodes) {
    if ((quorum.sets.bit(node) & awaited) != 0) replication.nodes.push_back(node);
  }
  update_replication(op, 0, turn);
}

// Releases the bytes of a completed write once no healthy replica lacks it, or at its deadline.
void Coordinator::update_replication(OpId op, NodeNumber acknowledged_by, const Turn& turn) {
  const auto at = replications_.find(op);
  if (at == replications_.end()) return;
  std::erase_if(at->second.nodes, [&](NodeNumber node) {
    return node == acknowledged_by || turn.peers.is_suspected(node) || turn.peers.is_slow(node);
  });
  if (!at->second.nodes.empty() && turn.env.clock.monotonic_us() < at->second.deadline_us) return;
  byte_budget_.release(at->second.bytes);
  replications_.erase(at);
}

void Coordinator::record_response(NodeNumber from, const Turn& turn) {
  if (from != 0) load_.last_response_us[from] = turn.env.clock.monotonic_us();
}

// An overloaded replica responds late but steadily, unlike one that is down or cut off.
bool Coordinator::is_responsive(NodeNumber node, const Turn& turn) const {
  if (node == turn.node) return !turn.disk_stalled;
  const auto last = load_.last_response_us.find(node);
  return last != load_.last_response_us.end() &&
         turn.env.clock.monotonic_us() < last->second + kSilentReplicaUs &&
         !turn.peers.is_suspected(node) && !turn.peers.is_slow(node);
}

bool Coordinator::awaits_responsive_replica(const QuorumState& quorum, const Turn& turn) const {
  const OwnerMask awaited = awaited_replicas(quorum);
  return std::any_of(quorum.sets.nodes.begin(), quorum.sets.nodes.end(), [&](NodeNumber node) {
    return (quorum.sets.bit(node) & awaited) != 0 && is_responsive(node, turn);
  });
}

// Whether the missing responses are probably late rather than lost, so that a retry would only add
// load.
bool Coordinator::is_delayed_by_overload(const QuorumState& quorum, const Turn& turn) const {
  const OwnerMask awaited = awaited_replicas(quorum) & ~suspected_replicas(quorum.sets, turn);
  return turn.env.clock.monotonic_us() < load_.overloaded_until_us && awaited != 0 &&
         std::all_of(quorum.sets.nodes.begin(), quorum.sets.nodes.end(), [&](NodeNumber node) {
           return (quorum.sets.bit(node) & awaited) == 0 || is_responsive(node, turn);
         });
}

// A transfer that waits only for unresponsive replicas must not hold up the others (I10). Unless
// they are suspected, their silence may be due to the transfer itself.
bool Coordinator::is_transfer_blocked(const RequestState& pending, const Turn& turn) const {
  const QuorumState& quorum = *pending.quorum;
  if ((awaited_replicas(quorum) & ~suspected_replicas(quorum.sets, turn)) == 0) return true;
  if (is_exclusive_transfer(pending, turn)) return false;
  const uint64_t duration_us = turn.env.clock.monotonic_us() - pending.transfer_start_us;
  return duration_us >= kSlowRequestUs + transfer_delay_us(pending, turn) &&
         !awaits_responsive_replica(quorum, turn);
}

// Requests that wait only for unresponsive replicas use no capacity, and must not keep the others
// from being admitted (I10).
void Coordinator::exempt_stuck_requests(Turn& turn) {
  std::vector<OpId> stuck;
  pending_ops_.for_each([&](OpId op, const RequestState& pending) {
    if (!pending.quorum || pending.is_exempt || pending.awaits_bytes ||
        elapsed_us(pending, turn) < kSlowRequestUs)
      return;
    if (!awaits_responsive_replica(*pending.quorum, turn)) stuck.push_back(op);
  });
  for (const OpId op : stuck) pending_ops_.find(op)->is_exempt = true;
  exempt_count_ += stuck.size();
}

void Coordinator::run_ready(Turn& turn) {
  if (byte_budget_.can_grant()) return grant_bytes(turn);
  if (next_ready_ == ready_requests_.size()) {
    ClientRequest request = admission_.pop();
    if (!try_cached_read(request, turn)) start(std::move(request), turn);
    return;
  }
  AdmittedRequest request = std::move(ready_requests_[next_ready_++]);
  if (next_ready_ == ready_requests_.size()) {
    ready_requests_.clear();
    next_ready_ = 0;
  }
  run(std::move(request), turn);
}

void Coordinator::run(AdmittedRequest&& request, Turn& turn) {
  if (request.operation == Operation::kPing) {
    ClientReply reply;
    reply.operation = Operation::kPing;
    reply.timestamp_ms = turn.env.clock.wall_ms();
    return respond(request.client, request.locks, std::move(reply), turn);
  }
  if (!is_allowed(request, turn)) return reject_forbidden(request, turn);
  if (reject_if_unready(request, turn)) return;
  switch (request.operation) {
    case Operation::kListBuckets:
    case Operation::kGetBucket:
      return serve_bucket_query(request, turn);
    case Operation::kCreateBucket:
    case Operation::kDeleteBucket:
    case Operation::kRedisOpen:
    case Operation::kRedisFlush:
      return change_bucket(std::move(request), turn);
    case Operation::kListKeys:
    case Operation::kRedisScan:
      return list_keys(std::move(request), turn);
    default:
      return access_key(std::move(request), turn);
  }
}

// A node outside a cluster serves nothing. A node that is about to join another cluster rejects
// mutations, because it would lose them. Returns true if the request was rejected.
bool Coordinator::reject_if_unready(const AdmittedRequest& request, Turn& turn) {
  if (turn.configuration.epoch == 0) {
    const bool bootstrapping = !turn.options.initial_members.empty();
    reject(request, ErrorCode::kNotReady,
           bootstrapping ? "the cluster is still bootstrapping"
                         : "the node is still joining its cluster",
           bootstrapping ? "retry once the initial members have bootstrapped the cluster"
                         : "retry once the node has joined its cluster",
           turn);
  } else if (!turn.configuration.is_member(turn.node)) {
    reject(request, ErrorCode::kLeftCluster, "this node has left its cluster",
           "send the request to a member of the cluster", turn);
  } else if (turn.service == ServiceLevel::kUnconfirmed) {
    reject(request, ErrorCode::kNotReady,
           "the node has just started and is waiting for other members", "retry on another node",
           turn);
  } else if (turn.service == ServiceLevel::kQuarantined) {
    reject(request, ErrorCode::kNotReady,
           "the node is quarantined: its timestamps are too far ahead",
           "retry on another node; see this node's log for the remedy", turn);
  } else if (turn.service == ServiceLevel::kDisplaced) {
    reject(request, ErrorCode::kNotReady,
           "this node is displaced: it belongs to another cluster than the members that contact it",
           "retry on another node; see /readyz on this node for the remedy", turn);
  } else if (has_no_vnodes(turn.service)) {
    reject(request, ErrorCode::kNotReady, "this node's disk is a stale clone and is not served",
           "retry on another node", turn);
  } else if (turn.service != ServiceLevel::kNormal && mutates(request.operation)) {
    reject(request, ErrorCode::kNotReady, "the node is joining another cluster",
           "retry on another node", turn);
  } else if (turn.clock_ahead && mutates(request.operation)) {
    reject(request, ErrorCode::kUnavailable,
           "this node's clock is ahead of the other members by more than max_clock_drift_ms=" +
               std::to_string(turn.options.max_clock_drift_ms),
           "retry on another node, and correct this node's clock", turn);
  } else {
    return false;
  }
  return true;
}

void Coordinator::respond(ClientId client, const LockRequest& locks, ClientReply&& reply,
                          Turn& turn) {
  locks_.release(locks, ready_requests_);
  if (!reply.context.empty()) sign_token(turn.configuration.cluster_id, &reply.context);
  if (reply.context.size() > kMaxTokenBytes) {
    reply.context.clear();
    ++omitted_contexts_;
  }
  turn.env.network.reply(client, std::move(reply));
}

// If every request times out, there are no successes to lower the limit. A timeout therefore counts
// too, unless it is due to a failed replica (I10).
void Coordinator::record_latency(const RequestState& pending, bool has_failed, const Turn& turn) {
  if (pending.is_exempt || !row_of(pending.operation).is_key_op) return;
  const uint64_t now_us = turn.env.clock.monotonic_us();
  if (has_failed && (now_us < pending.deadline_us || !pending.quorum ||
                     !awaits_responsive_replica(*pending.quorum, turn)))
    return;
  const bool is_uncontended = !has_failed && pending.is_uncontended &&
                              pending_ops_.size() <= ConcurrencyLimit::kMin + exempt_count_;
  load_.limit.record_latency(elapsed_us(pending, turn), is_uncontended, now_us);
}

void Coordinator::finish(OpId op, ClientReply&& reply, Turn& turn) {
  const RequestState pending = pending_ops_.take(op);
  exempt_count_ -= pending.is_exempt;
  if (is_exclusive_transfer(pending, turn)) record_transfer(pending, turn);
  if (pending.reserved_bytes != 0) release_when_replicated(op, pending, turn);
  record_latency(pending, reply.kind == ClientReply::Kind::kError, turn);
  reply.operation = pending.operation;
  if (pending.quorum && pending.quorum->observation && hold_reply(op, pending, reply, turn)) return;
  respond(pending.client, pending.locks, std::move(reply), turn);
}

void Coordinator::fail(OpId op, ClientError error, Turn& turn) {
  const RequestState& pending = *pending_ops_.find(op);
  if (pending.quorum && (pending.quorum->was_resent || pending.quorum->is_applied()))
    error.outcome = Outcome::kUnknown;
  finish(op, ClientReply::from_error(std::move(error)), turn);
}

void Coordinator::reject(const AdmittedRequest& request, ErrorCode code, std::string message,
                         std::string hint, Turn& turn) {
  ClientReply reply = ClientReply::from_error(
      ClientError{code, Outcome::kRejected, std::move(message), std::move(hint)});
  reply.operation = request.operation;
  respond(request.client, request.locks, std::move(reply), turn);
}

void Coordinator::serve_bucket_query(const AdmittedRequest& request, Turn& turn) {
  ClientReply reply;
  reply.kind = ClientReply::Kind::kBuckets;
  reply.operation = request.operation;
  if (request.operation == Operation::kListBuckets) {
    reply.member_count = uint32_t(remaining_members(turn.configuration).size());
    reply.is_disk_full = turn.env.disk.free_space() != FreeSpace::kEnough;
    if (request.user == kAdminUser) {
      reply.items.emplace_back(to_string(Permission::kAdmin));
    } else if (const User* user = turn.configuration.user(request.user)) {
      for (const Grant& grant : user->grants) reply.items.push_back(to_string(grant));
    }
    for (const auto& [name, id] : turn.configuration.bucket_names) {
      if (!can_see_bucket(turn.configuration, request.user, name)) continue;
      reply.buckets.push_back(turn.configuration.bucket(id)->config);
    }
  } else {
    const Bucket* bucket = turn.configuration.bucket(target_bucket_name(request));
    if (!bucket) {
      return reject(request, ErrorCode::kBucketNotFound, "bucket not found",
                    "create the bucket first, or check its name", turn);
    }
    reply.buckets.push_back(bucket->config);
  }
  respond(request.client, request.locks, std::move(reply), turn);
}

void Coordinator::change_bucket(AdmittedRequest&& request, Turn& turn) {
  BucketChange change;
  change.kind = request.operation == Operation::kDeleteBucket ? BucketChange::Kind::kDelete
                : request.operation == Operation::kRedisFlush ? BucketChange::Kind::kFlush
                                                              : BucketChange::Kind::kCreate;
  const bool is_create = change.kind == BucketChange::Kind::kCreate;
  if (is_redis(request.operation))
    request.config = {request.bucket, BucketType::kRedis, 0, 0, 1, 1};
  if (request.operation == Operation::kRedisOpen && redis::database_number(request.bucket) < 0) {
    return reject(request, ErrorCode::kBucketNotFound, "bucket not found",
                  "create the bucket first, or check its name", turn);
  }
  if (!is_create && request.config.name.empty()) request.config.name = request.bucket;
  if (is_create) {
    BucketConfig& config = request.config;
    if (config.ttl_seconds == kDefaultTtl)
      config.ttl_seconds = config.type == BucketType::kRedis ? 0 : turn.options.default_ttl_seconds;
    if (config.replication_n == 0) config.replication_n = turn.options.replication_n;
    if (config.write_quorum == 0) config.write_quorum = turn.options.default_write_quorum;
    if (config.read_quorum == 0) config.read_quorum = turn.options.default_read_quorum;
    const absl::Status valid = check_bucket_config(config);
    if (!valid.ok()) {
      return reject(request, ErrorCode::kBadRequest, std::string(valid.message()), "", turn);
    }
  }
  if (is_create && turn.env.disk.free_space() != FreeSpace::kEnough) {
    return reject(request, ErrorCode::kDiskFull, "the disk has less free space than min_free_mb",
                  "free some disk space; reads are still served", turn);
  }
  RequestState pending;
  pending.client = request.client;
  pending.locks = request.locks;
  pending.operation = request.operation;
  pending.deadline_us = turn.env.clock.monotonic_us() + timeout_us(request.operation, turn);
  change.op = pending_ops_.insert(std::move(pending));
  if (request.replaces_bucket) change.kind = BucketChange::Kind::kFlush;
  change.shard = shard_;
  change.config = std::move(request.config);
  turn.outbox.push_back(Envelope{ActorId{ActorKind::kMembership, 0, {}}, std::move(change)});
}

void Coordinator::step(BucketChangeReply reply, Turn& turn) {
  if (!pending_ops_.find(reply.op)) return;
  finish(reply.op, reply.error ? ClientReply::from_error(*std::move(reply.error)) : ClientReply{},
         turn);
}

ReceiverState Coordinator::state_for(const pb::PeerMessage& response) const {
  const OpId op = response.has_mutate_reply() ? response.mutate_reply().op()
                  : response.has_read_reply() ? response.read_reply().op()
                  : response.has_list_reply() ? response.list_reply().op()
                                              : response.ack().op();
  const RequestState* pending = pending_ops_.find(op);
  if (!pending) return ReceiverState::kNoOperation;
  if (pending->part) return ReceiverState::kListing;
  if (!pending->quorum) return ReceiverState::kLocalOperation;
  static_assert(uint8_t(ReceiverState::kWritingBack) - uint8_t(ReceiverState::kReadingOne) ==
                uint8_t(Stage::kWritingBack));
  return ReceiverState(uint8_t(ReceiverState::kReadingOne) + uint8_t(pending->quorum->stage));
}

void Coordinator::check_invariants(const Turn& turn) const {
  size_t exempt = 0;
  uint64_t reserved = completed_read_bytes_;
  for (const auto& [op, replication] : replications_) reserved += replication.bytes;
  pending_ops_.for_each([&](OpId, const RequestState& pending) {
    exempt += pending.is_exempt;
    reserved += pending.reserved_bytes;
    if (!pending.quorum) return;
    const QuorumState& quorum = *pending.quorum;
    VORDB_ASSERT(quorum.sets.partition_version ==
                     OwnerSets::of(turn.configuration, pending.placement).partition_version,
                 "a request must use the current partition version (C11)");
    VORDB_ASSERT(!quorum.is_applied() || quorum.stage == Stage::kCollecting ||
                     quorum.stage == Stage::kWritingBack,
                 "an applied mutation must only be replicated (C13)");
    VORDB_ASSERT(quorum.stage != Stage::kReadingQuorum ||
                     size_t(std::popcount(quorum.responders)) == quorum.responses.size(),
                 "each counted owner must have one response (C14)");
  });
  VORDB_ASSERT(exempt == exempt_count_, "the concurrency limit must count every request (I8)");
  VORDB_ASSERT(reserved == byte_budget_.reserved(),
               "every reserved byte must belong to a request (I8)");
}

// ---- timeouts and retries

void Coordinator::tick(Turn& turn) {
  if (slow_assertions_enabled) check_invariants(turn);
  const uint64_t now_us = turn.env.clock.monotonic_us();
  std::erase_if(avoid_local_until_us_, [&](const auto& row) { return row.second <= now_us; });
  retry_budget_.refill(turn.env.knobs.coordinator.retries_per_tick);
  load_.limit.adjust(
      turn.options.max_requests_in_flight, pending_ops_.size() - exempt_count_ + admission_.size(),
      std::min(turn.options.read_quorum_timeout_ms, turn.options.write_quorum_timeout_ms) * 1000 /
          3,
      now_us);
  concurrency_limit_ = load_.limit.value(turn.options.max_requests_in_flight);
  if (!admission_.empty()) {
    load_.overloaded_until_us = now_us + turn.options.write_quorum_timeout_ms * 1000;
    for (const ClientRequest& request : admission_.take_expired(now_us)) shed(request, turn);
    exempt_stuck_requests(turn);
  }
  for (auto at = replications_.begin(); at != replications_.end();)
    update_replication((at++)->first, 0, turn);
  if (pending_ops_.empty()) return;
  std::vector<OpId> expired;
  std::vector<OpId> due;
  std::vector<OpId> blocked;
  pending_ops_.for_each([&](OpId op, const RequestState& pending) {
    uint64_t transfer_us = 0;
    if (pending.reserved_bytes != 0) {
      transfer_us = std::min(now_us, transfer_delay_us(pending, turn));
      if (is_transfer_blocked(pending, turn)) blocked.push_back(op);
    }
    if (pending.part) {
      if (pending.part->retry_us <= now_us && !pending.part->is_done) due.push_back(op);
    } else if (pending.deadline_us <= now_us) {
      expired.push_back(op);
    } else if (pending.quorum && pending.quorum->retry_us <= now_us - transfer_us) {
      due.push_back(op);
    }
  });
  for (const OpId op : blocked)
    byte_budget_.release(std::exchange(pending_ops_.find(op)->reserved_bytes, 0));
  for (const OpId op : expired) expire(op, turn);
  for (const OpId op : due) retry(op, turn);
}

// A mutation that was sent to an owner may have been applied, or may still be: its outcome is
// unknown.
void Coordinator::expire(OpId op, Turn& turn) {
  RequestState& pending = *pending_ops_.find(op);
  if (pending.listing) {
    return end_listing(op,
                       ClientReply::from_error({ErrorCode::kUnavailable, Outcome::kRejected,
                                                "timed out waiting for replicas", "retry"}),
                       turn);
  }
  const QuorumState* quorum = pending.quorum ? &*pending.quorum : nullptr;
  const bool sent = !quorum || quorum->may_be_applied();
  const bool unknown = mutates(pending.operation) && sent;
  if (!unknown && quorum && quorum->awaits_handoff()) {
    return fail(op,
                ClientError{ErrorCode::kUnavailable, Outcome::kRejected,
                            absl::StrCat("the request needs ", quorum->largest_quorum(),
                                         " replicas, and the partition has ",
                                         quorum->sets.max_quorum(), " until its handoff completes"),
                            "retry; `vordb-cli cluster handoff` shows the progress"},
                turn);
  }
  if (!unknown && quorum && quorum->error) {
    ClientError error = *quorum->error;
    error.outcome = Outcome::kRejected;
    return fail(op, std::move(error), turn);
  }
  const bool needs_consensus = mutates(pending.operation) && !row_of(pending.operation).is_key_op;
  const char* const message = needs_consensus ? "timed out waiting for a majority of the members"
                                              : "timed out waiting for replicas";
  fail(op,
       ClientError{ErrorCode::kUnavailable, unknown ? Outcome::kUnknown : Outcome::kRejected,
                   message, "retry"},
       turn);
}

void Coordinator::retry(OpId op, Turn& turn) {
  RequestState* pending = pending_ops_.find(op);
  if (!pending) return;
  if (pending->part) return request_part(op, turn);
  if (pending->awaits_bytes) {
    ++load_.shed_requests;
    return fail(op, overloaded(), turn);
  }
  if (needs_retry_budget(*pending) && !retry_budget_.try_acquire()) {
    ++load_.deferred_retries;
    return;
  }
  QuorumState& quorum = *pending->quorum;
  quorum.retry_us = turn.env.clock.monotonic_us() + retry_delay_us(++quorum.retry_round, turn);
  switch (quorum.stage) {
    case Stage::kReadingOne:
      return quorum.responses.empty() ? read_next_replica(op, turn) : merge_reads(op, turn);
    case Stage::kReadingQuorum:
      if (quorum.wants_all_replicas && try_merge_reads(op, turn)) return;
      // All replicas have responded, but the responses were insufficient. Read them again, because
      // they may have received more data since.
      if ((quorum.sets.members & ~quorum.responders) == 0)
        return begin_quorum_read(renew_id(op), turn);
      if (is_delayed_by_overload(quorum, turn)) return;
      return send_reads(op, ~quorum.responders, turn);
    case Stage::kRepairingOwner:
    case Stage::kWritingBack: {
      // A sender may be down, and gossip may have delivered its data anyway, so every other round
      // repeats the read.
      if (quorum.responders == 0 || (quorum.retry_round % 2 != 0 &&
                                     !turn.env.buggify(CoordinatorFaultPoint::kRepeatQuorumRead)))
        return push_entries(op, turn);
      // The mutation has not been sent yet, so another owner may execute it instead.
      if (quorum.stage == Stage::kRepairingOwner)
        quorum.tried_owners |= quorum.sets.bit(quorum.mutator);
      return begin_quorum_read(renew_id(op), turn);
    }
    case Stage::kWaiting:
      return begin_mutation(renew_id(op), turn);
    case Stage::kMutating:
      // An idempotency key makes it safe to resend the mutation, but only to the same owner.
      // Under overload, the reply is probably late rather than lost. A resend would add load, and
      // would turn the owner's rejection into an unknown outcome.
      if (!quorum.mutation->request_token.empty() &&
          turn.env.clock.monotonic_us() >= load_.overloaded_until_us) {
        quorum.was_resent = true;
        quorum.mutation->timeout_ms = apply_timeout_ms(*pending, turn);
        turn.outbox.push_back(to_owner(quorum.mutator, *quorum.mutation, turn));
      }
      return;
    case Stage::kCollecting:
      return push_mutation(op, turn);
  }
}

// ---- configuration changes

void Coordinator::configuration_changed(Turn& turn) {
  std::vector<OpId> affected;
  pending_ops_.for_each([&](OpId op, const RequestState& pending) {
    if (pending.quorum) affected.push_back(op);
  });
  for (const OpId op : affected) apply_configuration(op, turn);
}

// Gives the operation a new ID, so that responses to the previous attempt are ignored.
OpId Coordinator::renew_id(OpId op) { return pending_ops_.insert(pending_ops_.take(op)); }

void Coordinator::apply_configuration(OpId op, Turn& turn) {
  RequestState& pending = *pending_ops_.find(op);
  QuorumState& quorum = *pending.quorum;
  const BucketId bucket = quorum.mutation ? quorum.mutation->bucket : quorum.read.bucket;
  if (bucket != 0 && !turn.configuration.bucket(bucket)) return fail_bucket_dropped(op, turn);
  const OwnerSets sets = OwnerSets::of(turn.configuration, pending.placement);
  if (sets == quorum.sets) return;
  if (sets.partition_version == quorum.sets.partition_version) {
    // A member was removed: its responses no longer count.
    quorum.sets.members = sets.members;
    return;
  }
  const bool mutating = quorum.stage == Stage::kMutating;
  quorum.sets = sets;
  quorum.tried_owners = quorum.retry_round = 0;
  if (pending.awaits_bytes) return;
  if (quorum.stage == Stage::kReadingOne) quorum.clear_responses();
  if (mutating) {
    quorum.ignore_acks = true;
    quorum.holders = 0;
    return;
  }
  op = renew_id(op);
  switch (pending_ops_.find(op)->quorum->stage) {
    case Stage::kReadingOne:
      return read_next_replica(op, turn);
    case Stage::kCollecting:
      pending_ops_.find(op)->quorum->holders = 0;
      return push_mutation(op, turn);
    case Stage::kWritingBack:
      // A mutation does not read again: its write-back comes from the owner that executed it.
      if (mutates(pending_ops_.find(op)->operation)) {
        pending_ops_.find(op)->quorum->holders = 0;
        return write_back_unmodified(op, turn);
      }
      return begin_quorum_read(op, turn);
    case Stage::kWaiting:
      return begin_mutation(op, turn);
    default:
      return begin_quorum_read(op, turn);
  }
}

// Requests on a dropped bucket fail. A mutation that was sent to an owner may have been applied,
// and read by a client, before the bucket was dropped.
void Coordinator::fail_bucket_dropped(OpId op, Turn& turn) {
  const RequestState& pending = *pending_ops_.find(op);
  // The read overlaps a FLUSHDB, and takes effect right after it.
  if (pending.quorum->redis_read) return finish(op, redis_reply(pending, {}, false, {}), turn);
  if (mutates(pending.operation) && pending.quorum->may_be_applied()) {
    return fail(op,
                ClientError{ErrorCode::kUnavailable, Outcome::kUnknown,
                            is_redis(pending.operation)
                                ? "the database was flushed or deleted during the command"
                                : "the bucket was deleted while the request was in flight",
                            ""},
                turn);
  }
  fail(op,
       ClientError{ErrorCode::kBucketNotFound, Outcome::kRejected, "the bucket was deleted", ""},
       turn);
}

}  // namespace vordb::coordinator
