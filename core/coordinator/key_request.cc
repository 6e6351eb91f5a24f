// Validates and dispatches single-key requests. A request that a local vnode can serve alone is
// sent to it directly. Any other request gets a QuorumState and involves other replicas.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/base/big_endian.h"
#include "core/base/prefetch.h"
#include "core/base/sort_unique.h"
#include "core/cluster/config/quorum.h"
#include "core/cluster/config/ring.h"
#include "core/coordinator/coordinator.h"
#include "core/crdt/set.h"
#include "core/env/coordinator_fault_points.h"
#include "core/types/redis/commands/program.h"
#include "core/storage/causal_token.h"
#include "core/vnode/state/key_cache.h"
#include "core/vnode/state/key_task.h"

namespace vordb::coordinator {

namespace {

// The bucket for a request that does not specify one: the default bucket of the operation's type.
BucketId default_bucket(Operation operation) { return default_bucket(row_of(operation).type); }

const Bucket* bucket_of(const ClientRequest& request, const Turn& turn) {
  return request.bucket.empty() ? turn.configuration.bucket(default_bucket(request.operation))
                                : turn.configuration.bucket(std::string_view(request.bucket));
}

// Whether this node serves reads. If not, reject_if_unready() reports the reason.
bool serves_reads(const Turn& turn) {
  return turn.configuration.is_member(turn.node) &&
         (turn.service == ServiceLevel::kNormal || turn.service == ServiceLevel::kReadOnly);
}

bool is_set_update(Operation operation) {
  return operation == Operation::kSetAdd || operation == Operation::kSetRemove;
}

// Whether every read quorum of the bucket overlaps every write quorum (W+R > N).
bool is_strict(const Bucket& bucket) {
  return quorums_overlap(bucket.config.write_quorum, bucket.config.read_quorum,
                         bucket.config.replication_n);
}

bool can_expire(const Bucket& bucket) {
  return bucket.config.ttl_seconds != 0 || bucket.is_redis();
}

// Whether this node is the only owner of the placement.
bool is_sole_owner(PlacementId placement, const Turn& turn) {
  const auto owners = turn.configuration.owners(placement);
  return owners.size() == 1 && owners[0] == turn.node &&
         turn.configuration.next_owners(placement).empty();
}

// Whether the local vnode alone forms a quorum of 1.
bool is_owned_here(PlacementId placement, const Turn& turn) {
  return turn.configuration.next_owners(placement).empty() &&
         contains(turn.configuration.owners(placement), turn.node);
}

// Whether the effect of the mutation depends on the key's state (C16, D19).
bool depends_on_state(const KeyMutation& mutation, const Bucket& bucket) {
  if (bucket.config.type == BucketType::kLww || can_expire(bucket)) return true;
  switch (mutation.operation) {
    case Operation::kSetRemove:
      return !mutation.causal_context;
    case Operation::kDelete:
      return true;
    default:
      return false;
  }
}

// Returns the read of the entries that a mutation acts on. Without subkeys, it reads the whole key.
KeyRead read_for_mutation(const KeyMutation& mutation, const Bucket& bucket) {
  KeyRead read;
  read.shard = mutation.shard;
  read.placement = mutation.placement;
  read.bucket = mutation.bucket;
  read.key_hash = mutation.key_hash;
  read.key = mutation.key;
  read.now_ms = mutation.now_ms;
  if (is_set_update(mutation.operation)) {
    for (const std::string& element : mutation.elements) {
      read.subkeys.push_back(crdt::element_subkey(element));
    }
    if (bucket.config.ttl_seconds != 0) read.subkeys.push_back(crdt::meta_subkey());
    sort_unique(read.subkeys);
  }
  if (bucket.is_redis()) read.subkeys = redis::Program(mutation.value).select({}, 0).members;
  return read;
}

// Clients choose idempotency keys independently, so each user has its own in each bucket (D17).
std::string scoped_request_token(const ClientRequest& request, BucketId bucket) {
  std::string token;
  append_big_endian(token, request.user);
  append_big_endian(token, bucket);
  return token + request.request_token;
}

}  // namespace

Box<QuorumState> plan_mutation(KeyMutation&& planned, const Bucket& bucket, uint8_t w,
                               bool read_first, const Turn& turn) {
  Box<QuorumState> box = Box<QuorumState>::make();
  QuorumState& quorum = *box;
  quorum.mutation = Box<KeyMutation>(std::move(planned));
  const KeyMutation& mutation = *quorum.mutation;
  quorum.sets = OwnerSets::of(turn.configuration, mutation.placement);
  quorum.w = w;
  quorum.needs_read = read_first;
  quorum.responses_needed = bucket.config.read_quorum;
  quorum.read = read_for_mutation(mutation, bucket);
  if (bucket.config.type != BucketType::kLww && mutation.operation == Operation::kDelete) {
    // If nothing is left to delete, W owners must agree on that. W owners are read, because an
    // owner that has removed an entry no longer knows its subkey.
    quorum.responses_needed = std::max(quorum.responses_needed, bucket.config.write_quorum);
  }
  return box;
}

bool uses_node_context(const Bucket& bucket, const Turn& turn) {
  return turn.configuration.members.size() > 1 && !is_strict(bucket) && !bucket.is_redis();
}

PlacementId placement_of(const Bucket& bucket, std::string_view key, uint64_t key_hash,
                         const Configuration& configuration) {
  return {bucket.config.replication_n,
          bucket.is_redis() ? redis::partition_of(key, configuration.ring_size)
                            : cluster::partition_of(key_hash, configuration.ring_size)};
}

// Locks use the bucket's name rather than its ID, because the bucket may not exist yet.
LockRequest Coordinator::locks_for(const ClientRequest& request, const Turn& turn) const {
  if (request.connection == 0) return {};
  std::string_view name = target_bucket_name(request);
  if (name.empty() && row_of(request.operation).is_key_op) {
    const Bucket* bucket = turn.configuration.bucket(default_bucket(request.operation));
    if (bucket) name = bucket->config.name;
  }
  // In a single-node cluster without a recent rejection, mutate() sends every mutation directly to
  // its vnode.
  const bool in_order =
      turn.configuration.members.size() == 1 && avoid_local_until_us_.empty() && !turn.disk_stalled;
  return locks_for_request(request, name, in_order);
}

// Serves a read of a whole key from the cache, if the local vnode may serve it alone. Returns false
// if the read must take the normal path. It takes no locks, because it completes within this call.
bool Coordinator::try_cached_read(const ClientRequest& request, Turn& turn) {
  const bool reads_whole_key = row_of(request.operation).is_key_op && !mutates(request.operation) &&
                               request.elements.empty() && request.limit == 0 && !request.after;
  if (!reads_whole_key || !request.context.empty() || request.key.empty()) return false;
  if (!serves_reads(turn) || !is_allowed(request, turn)) return false;
  if (locks_.lock_count() != 0 && !locks_.can_acquire(locks_for(request, turn))) return false;
  if (is_redis(request.operation)) return try_cached_redis_read(request, turn);
  const Bucket* bucket = bucket_of(request, turn);
  if (!bucket || bucket->is_redis()) return false;
  const Operation operation = row_of(bucket->config.type).read;
  if (request.operation != Operation::kGet && request.operation != operation) return false;
  std::optional<CachedKey> found = find_cached(request, *bucket, turn);
  if (!found) return false;
  ClientReply reply = to_reply(operation, *found->state, found->now_ms);
  reply.operation = operation;
  reply.context = std::move(found->context);
  respond(request.client, {}, std::move(reply), turn);
  return true;
}

std::optional<CachedKey> Coordinator::find_cached(const ClientRequest& request,
                                                  const Bucket& bucket, Turn& turn) {
  const uint32_t r = request.r == 0 ? bucket.config.read_quorum : request.r;
  CachedRead read;
  read.bucket = bucket.id;
  read.key = request.key;
  read.key_hash = cluster::ring_hash(bucket.id, request.key);
  read.placement = placement_of(bucket, read.key, read.key_hash, turn.configuration);
  read.wants_context = !bucket.is_redis();
  const bool local_suffices = is_sole_owner(read.placement, turn) ||
                              (!is_strict(bucket) && is_owned_here(read.placement, turn));
  if (request.all_replicas && !is_sole_owner(read.placement, turn)) return std::nullopt;
  if (r != 1 || !local_suffices || should_avoid_local(read.placement, turn)) return std::nullopt;
  read.partition_version = turn.configuration.partition(read.placement).partition_version;
  if (can_expire(bucket)) read.now_ms = hlc_.tick(turn.env.clock.now()).ms();
  std::optional<CachedKey> found = turn.vnodes.find_cached(read);
  if (found && found->now_ms > read.now_ms)
    hlc_.observe(Hlc::from_ms(found->now_ms), turn.env.clock.now());
  return found;
}

void Coordinator::access_key(AdmittedRequest&& request, Turn& turn) {
  const Bucket* bucket = bucket_of(request, turn);
  if (!bucket) return handle_missing_bucket(request, turn);
  if (request.operation == Operation::kGet) request.operation = row_of(bucket->config.type).read;
  if (request.key.empty()) {
    return reject(request, ErrorCode::kBadRequest, "the key is empty",
                  "a key must have at least 1 byte", turn);
  }
  if (!check_type(request, *bucket, turn)) return;
  if (bucket->is_redis()) {
    const redis::Program program(request.value);
    if (!program.is_valid() || program.has(redis::Command::kWrites) != mutates(request.operation)) {
      return reject(request, ErrorCode::kBadRequest, "the command is malformed or too large",
                    "send at most 10,000,000 bytes per key", turn);
    }
  }
  if (mutates(request.operation)) {
    mutate(std::move(request), *bucket, turn);
  } else {
    read(std::move(request), *bucket, turn);
  }
}

bool Coordinator::check_type(const AdmittedRequest& request, const Bucket& bucket, Turn& turn) {
  const BucketType type = bucket.config.type;
  const bool accepts_any_native_type =
      request.operation == Operation::kDelete || request.operation == Operation::kListKeys;
  if (accepts_any_native_type ? !bucket.is_redis() : row_of(request.operation).type == type)
    return true;
  const char* const hint = bucket.is_redis() ? "access its keys through the Redis protocol"
                           : is_redis(request.operation) ? "select another database"
                                                         : "";
  ClientReply reply = ClientReply::from_error(
      ClientError{ErrorCode::kTypeMismatch, Outcome::kRejected,
                  absl::StrCat("the bucket has type ", to_string(type), " and does not support ",
                               to_string(request.operation)),
                  hint});
  reply.error.expected_type = to_string(type);
  reply.operation = request.operation;
  respond(request.client, request.locks, std::move(reply), turn);
  return false;
}

bool Coordinator::check_quorum(const AdmittedRequest& request, const Bucket& bucket,
                               PlacementId placement, Turn& turn) {
  const bool is_write = mutates(request.operation);
  const uint32_t requested = is_write ? request.w : request.r;
  const uint8_t n = bucket.config.replication_n;
  if (requested > n) {
    reject(request, ErrorCode::kBadRequest,
           absl::StrCat(is_write ? "w" : "r", " is too large: ", requested),
           absl::StrCat("use a value from 1 to the bucket's replication_n, which is ", int(n)),
           turn);
    return false;
  }
  const uint32_t bucket_quorum = is_write ? bucket.config.write_quorum : bucket.config.read_quorum;
  const uint32_t needed = requested == 0 ? bucket_quorum : requested;
  if (needed == 1 && is_owned_here(placement, turn)) return true;
  QuorumState quorum;
  quorum.sets = OwnerSets::of(turn.configuration, placement);
  quorum.responses_needed = uint8_t(needed);
  return check_replica_count(request, quorum, turn);
}

// Rejects a request that needs more replicas than the cluster can have: quorums are never lowered.
// If there are enough members, a handoff will add the missing replicas, and the request waits.
bool Coordinator::check_replica_count(const AdmittedRequest& request, const QuorumState& quorum,
                                      Turn& turn) {
  if (quorum.responses_needed <= quorum.sets.max_quorum()) return true;
  const size_t members = remaining_members(turn.configuration).size();
  if (quorum.responses_needed <= members) return true;
  reject(request, ErrorCode::kUnavailable,
         absl::StrCat("the request needs ", int(quorum.responses_needed),
                      " replicas, but the cluster has ", members),
         "add nodes", turn);
  return false;
}

RequestState Coordinator::make_pending(const AdmittedRequest& request, const Bucket& bucket,
                                       PlacementId placement, Turn& turn) const {
  RequestState pending;
  pending.client = request.client;
  pending.locks = request.locks;
  pending.operation = request.operation;
  pending.type = bucket.config.type;
  pending.is_uncontended = pending_ops_.size() <= ConcurrencyLimit::kMin + exempt_count_;
  pending.placement = placement;
  pending.partition_version = turn.configuration.partition(placement).partition_version;
  pending.deadline_us = turn.env.clock.monotonic_us() + timeout_us(request.operation, turn);
  return pending;
}

// Verifies and decodes the request's causal context, if any. Returns false if the request was
// rejected.
bool Coordinator::parse_context(const AdmittedRequest& request,
                                std::shared_ptr<const CausalToken>* causal_context, Turn& turn) {
  if (request.context.empty()) return true;
  absl::StatusOr<CausalToken> token = verify_token(turn.configuration.cluster_id, request.context);
  if (!token.ok()) {
    reject(request, ErrorCode::kBadRequest, std::string(token.status().message()),
           "send the context exactly as it was returned, or read the key again without one", turn);
    return false;
  }
  *causal_context = std::make_shared<const CausalToken>(*std::move(token));
  return true;
}

// Returns false if the mutation was rejected.
bool Coordinator::check_mutation(const AdmittedRequest& request, const Bucket& bucket,
                                 const KeyMutation& mutation, Turn& turn) {
  size_t bytes = 0;
  for (const std::string& element : request.elements) bytes += element.size();
  if (bytes > vnode::kMaxDotBytes) {
    reject(request, ErrorCode::kTooLarge,
           "the elements of a request must not exceed 4 MiB in total",
           "send them in several requests", turn);
    return false;
  }
  if (is_set_update(request.operation) && request.elements.empty()) {
    reject(request, ErrorCode::kBadRequest, "no element was given", "send 1 to 1,000 elements",
           turn);
    return false;
  }
  if (request.expires_at_ms != 0 && bucket.config.ttl_seconds == 0) {
    reject(request, ErrorCode::kBadRequest, "expires_at was given, but the bucket has no TTL",
           "omit expires_at, or use a bucket with ttl_seconds", turn);
    return false;
  }
  const bool is_removal =
      request.operation == Operation::kDelete || request.operation == Operation::kSetRemove;
  if (is_removal && mutation.causal_context &&
      mutation.causal_context->placement != mutation.placement) {
    reject(request, ErrorCode::kBadRequest, "the context belongs to a key in another partition",
           "use the context from a response for the same key", turn);
    return false;
  }
  return check_quorum(request, bucket, mutation.placement, turn);
}

void Coordinator::mutate(AdmittedRequest&& request, const Bucket& bucket, Turn& turn) {
  KeyMutation mutation;
  if (!parse_context(request, &mutation.causal_context, turn)) return;
  mutation.bucket = bucket.id;
  mutation.key_hash = cluster::ring_hash(bucket.id, request.key);
  mutation.placement = placement_of(bucket, request.key, mutation.key_hash, turn.configuration);
  if (!check_mutation(request, bucket, mutation, turn)) return;
  RequestState pending = make_pending(request, bucket, mutation.placement, turn);
  mutation.partition_version = pending.partition_version;
  mutation.shard = shard_;
  mutation.operation = request.operation;
  mutation.key = std::move(request.key);
  mutation.value = std::move(request.value);
  mutation.elements = std::move(request.elements);
  mutation.amount = request.amount;
  mutation.is_resp3 = request.is_resp3;
  mutation.expires_at_ms = request.expires_at_ms;
  if (!request.request_token.empty())
    mutation.request_token = scoped_request_token(request, bucket.id);
  if (can_expire(bucket)) mutation.now_ms = hlc_.tick(turn.env.clock.now()).ms();

  const uint8_t w = uint8_t(request.w == 0 ? bucket.config.write_quorum : request.w);
  const bool sole = w == 1 && is_sole_owner(mutation.placement, turn);
  const bool is_dependent = depends_on_state(mutation, bucket);
  const bool read_first = !sole && is_dependent && is_strict(bucket);
  mutation.uses_node_context = is_dependent && uses_node_context(bucket, turn);
  mutation.checks_node_context = mutation.uses_node_context && pending.type != BucketType::kLww;
  // A mutation with a context or an idempotency key may need another owner: one that has seen every
  // dot of the context, or the one that is responsible for idempotency keys (D17).
  const bool any_owner = sole || (!mutation.causal_context && mutation.request_token.empty());
  // A large value needs a reservation, because it will be replicated.
  const bool is_large = !sole && payload_bytes(mutation) > max_unreserved_bytes(turn);
  if (w == 1 && !read_first && !is_large && any_owner && is_owned_here(mutation.placement, turn) &&
      !should_avoid_local(mutation.placement, turn)) {
    mutation.timeout_ms = apply_timeout_ms(pending, turn);
    mutation.op = pending_ops_.insert(std::move(pending));
    const ActorId to{ActorKind::kVnode, 0, mutation.placement};
    turn.outbox.push_back(Envelope{to, std::move(mutation)});
    return;
  }
  pending.quorum = plan_mutation(std::move(mutation), bucket, w, read_first, turn);
  if (read_first && !check_replica_count(request, *pending.quorum, turn)) return;
  begin_mutation(pending_ops_.insert(std::move(pending)), turn);
}

void Coordinator::read(AdmittedRequest&& request, const Bucket& bucket, Turn& turn) {
  KeyRead read;
  if (!parse_context(request, &read.causal_context, turn)) return;
  if (read.causal_context) {
    observe_token_time(*read.causal_context, turn.env.clock.now(), turn.options.max_clock_drift_ms,
                       hlc_);
  }
  if (request.operation == Operation::kSetContains && request.elements.size() != 1) {
    return reject(request, ErrorCode::kBadRequest, "no element was given", "send exactly 1 element",
                  turn);
  }
  read.bucket = bucket.id;
  read.key_hash = cluster::ring_hash(bucket.id, request.key);
  turn.cache.prefetch(read.key_hash);
  read.placement = placement_of(bucket, request.key, read.key_hash, turn.configuration);
  if (!check_quorum(request, bucket, read.placement, turn)) return;
  RequestState pending = make_pending(request, bucket, read.placement, turn);
  // HLC timestamps never decrease, so an expired key cannot become visible again.
  if (can_expire(bucket)) pending.now_ms = hlc_.tick(turn.env.clock.now()).ms();
  if (request.operation == Operation::kSetMembers) pending.limit = request.limit;
  read.partition_version = pending.partition_version;
  read.limit = pending.limit;
  read.now_ms = pending.now_ms;
  read.shard = shard_;
  read.key = std::move(request.key);
  if (request.operation == Operation::kSetContains) {
    read.subkeys.push_back(crdt::element_subkey(request.elements[0]));
  }
  if (request.operation == Operation::kSetMembers) read.after = std::move(request.after);
  const uint8_t r = uint8_t(request.r == 0 ? bucket.config.read_quorum : request.r);
  QuorumState quorum;
  quorum.sets = OwnerSets::of(turn.configuration, read.placement);
  // A request with an r below the bucket's R gets no consistency guarantee.
  quorum.is_strict = is_strict(bucket) && r >= bucket.config.read_quorum &&
                     !(r == 1 && is_sole_owner(read.placement, turn));
  // A backup of the last replica must be possible, even if R is 1 and W is higher.
  if (request.all_replicas && request.r == 1) quorum.is_strict = false;
  quorum.w = quorum.is_strict ? bucket.config.write_quorum : 0;
  quorum.responses_needed = std::max(r, quorum.w);
  quorum.read = std::move(read);
  if (bucket.is_redis()) plan_redis_read(request, quorum, turn);
  if (!check_replica_count(request, quorum, turn)) return;
  quorum.wants_all_replicas = request.all_replicas;
  const bool single_replica =
      quorum.responses_needed == 1 && !quorum.is_strict && !request.all_replicas;
  quorum.read.single_replica = single_replica;
  if (!single_replica) quorum.causal_context = std::move(quorum.read.causal_context);
  pending.quorum = Box<QuorumState>(std::move(quorum));
  const OpId op = pending_ops_.insert(std::move(pending));
  if (single_replica) {
    read_next_replica(op, turn);
  } else {
    begin_quorum_read(op, turn);
  }
}

bool Coordinator::should_avoid_local(PlacementId placement, Turn& turn) const {
  if (turn.disk_stalled || turn.env.buggify(CoordinatorFaultPoint::kAvoidLocalReplica)) return true;
  if (avoid_local_until_us_.empty()) return false;
  const auto at = avoid_local_until_us_.find(placement);
  return at != avoid_local_until_us_.end() && turn.env.clock.monotonic_us() < at->second;
}

}  // namespace vordb::coordinator
