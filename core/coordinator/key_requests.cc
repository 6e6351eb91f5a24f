#include "core/coordinator/key_requests.h"

#include <algorithm>
#include <utility>

#include "core/base/big_endian.h"
#include "core/cluster/config/ring.h"
#include "core/coordinator/node_context.h"
#include "core/coordinator/reader.h"
#include "core/coordinator/redis_reader.h"
#include "core/coordinator/writer.h"
#include "core/storage/causal_token.h"
#include "core/vnode/state/key_cache.h"

namespace vordb::coordinator {

namespace {

// The bucket for a request that does not specify one: the default bucket of the operation's type.
BucketId default_bucket(Operation operation) { return default_bucket(row_of(operation).type); }

const Bucket* bucket_of(const ClientRequest& request, const Turn& turn) {
  return request.bucket.empty() ? turn.configuration.bucket(default_bucket(request.operation))
                                : named_bucket(request, turn.configuration);
}

// Whether this node serves reads. If not, check_ready() reports the reason.
bool serves_reads(const Turn& turn) {
  return turn.configuration.is_member(turn.node) && turn.site.has_replicas &&
         (turn.service == ServiceLevel::kNormal || turn.service == ServiceLevel::kReadOnly);
}

bool can_expire(const Bucket& bucket) {
  return bucket.config.ttl_seconds != 0 || bucket.is_redis();
}

// Clients choose idempotency keys independently, so each user has its own in each bucket (D17).
std::string scoped_request_token(const ClientRequest& request, BucketId bucket) {
  std::string token;
  append_big_endian(token, request.user);
  append_big_endian(token, bucket);
  return token + request.request_token;
}

}  // namespace

// The read takes no locks, because it completes within this call.
bool KeyRequests::try_cached_read(const ClientRequest& request) {
  const bool reads_whole_key = row_of(request.operation).is_key_op && !mutates(request.operation) &&
                               request.elements.empty() && request.limit == 0 && !request.after;
  if (!reads_whole_key || !request.context.empty() || request.key.empty()) return false;
  if (!serves_reads(turn) || !is_allowed(request, turn)) return false;
  const LockTable& locks = shared.responder.locks();
  if (locks.lock_count() != 0 && !locks.can_acquire(locks_for(request))) return false;
  if (is_redis(request.operation)) return RedisReader(*this).try_cached_redis_read(request);
  const Bucket* bucket = bucket_of(request, turn);
  if (!bucket || bucket->is_redis()) return false;
  const Operation operation = row_of(bucket->config.type).read;
  if (request.operation != Operation::kGet && request.operation != operation) return false;
  std::optional<CachedKey> found = find_cached(request, *bucket);
  if (!found) return false;
  ClientReply reply = types::data_type(*bucket).read({operation, found->now_ms}, *found->state);
  reply.operation = operation;
  reply.context = std::move(found->context);
  shared.responder.respond(request.client, {}, std::move(reply), turn);
  return true;
}

std::optional<CachedKey> KeyRequests::find_cached(const ClientRequest& request,
                                                  const Bucket& bucket) {
  const uint32_t r = request.r == 0 ? bucket.config.read_quorum : request.r;
  CachedRead read;
  read.bucket = bucket.id;
  read.key = request.key;
  read.key_hash = cluster::ring_hash(bucket.id, request.key);
  read.placement = placement_of(bucket, read.key, read.key_hash, turn.configuration);
  read.wants_context = !bucket.is_redis();
  const bool local_suffices = is_sole_owner(read.placement, turn) ||
                              (!is_strict(bucket) && is_local_quorum(read.placement, turn));
  if (request.all_replicas && !is_sole_owner(read.placement, turn)) return std::nullopt;
  read.needs_home = needs_home(request);
  if (r != 1 || !local_suffices || should_avoid_local(read.placement)) return std::nullopt;
  if (read.needs_home && turn.configuration.home(read.placement, turn.site.id).node != turn.node)
    return std::nullopt;
  read.partition_version = turn.configuration.partition(read.placement).partition_version;
  if (can_expire(bucket)) read.now_ms = shared.hlc.tick(turn.env.clock.now()).ms();
  std::optional<CachedKey> found = turn.vnodes.find_cached(read);
  if (found && found->now_ms > read.now_ms)
    shared.hlc.observe(Hlc::from_ms(found->now_ms), turn.env.clock.now());
  return found;
}

// Locks use the bucket's name rather than its ID, because the bucket may not exist yet.
LockRequest KeyRequests::locks_for(const ClientRequest& request) const {
  if (request.connection == 0) return {};
  std::string_view name = target_bucket_name(request);
  if (name.empty() && row_of(request.operation).is_key_op) {
    const Bucket* bucket = turn.configuration.bucket(default_bucket(request.operation));
    if (bucket) name = bucket->config.name;
  }
  // In a single-node cluster without a recent rejection, mutate() sends every mutation directly to
  // its vnode.
  const bool in_order = turn.configuration.members.size() == 1 &&
                        shared.local_replicas.are_all_usable() && !turn.disk_stalled;
  return locks_for_request(request, name, in_order);
}

void KeyRequests::access_key(AdmittedRequest&& request) {
  const Bucket* bucket = bucket_of(request, turn);
  if (std::optional<ClientError> error = check_bucket(bucket, turn))
    return reject(request, *std::move(error));
  // kGet reads a key of any type.
  if (request.operation == Operation::kGet) request.operation = row_of(bucket->config.type).read;
  if (std::optional<ClientError> error = check_key_request(request, *bucket))
    return reject(request, *std::move(error));
  if (mutates(request.operation)) {
    mutate(std::move(request), *bucket);
  } else {
    read(std::move(request), *bucket);
  }
}

RequestState KeyRequests::make_key_state(const AdmittedRequest& request, const Bucket& bucket,
                                         PlacementId placement) const {
  RequestState pending = make_pending(request);
  pending.type = bucket.config.type;
  pending.is_uncontended = shared.concurrency.is_uncontended(shared.requests.size());
  pending.placement = placement;
  if ((mutates(request.operation) ? request.w : request.r) == 0) pending.quorum_bucket = bucket.id;
  pending.partition_version = turn.configuration.partition(placement).partition_version;
  return pending;
}

void KeyRequests::mutate(AdmittedRequest&& request, const Bucket& bucket) {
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

  const uint8_t w = uint8_t(request.w == 0 ? bucket.config.write_quorum : request.w);
  const bool sole = w == 1 && is_sole_owner(mutation.placement, turn);
  const bool is_dependent = type.depends_on_state(mutation, bucket);
  // The executing owner must act on the state of a read quorum (C16), unless it is the only owner.
  const bool read_first = !sole && is_dependent && is_strict(bucket);
  mutation.uses_node_context = is_dependent && uses_node_context(bucket, turn);
  mutation.checks_node_context = mutation.uses_node_context && !pending.has_single_entry();
  // A mutation with a context or an idempotency key may need another owner: one that has seen every
  // dot of the context, or the one that is responsible for idempotency keys (D17).
  const bool any_owner = sole || (!mutation.causal_context && mutation.request_token.empty());
  // A large value needs a reservation, because it will be replicated.
  const bool is_large = !sole && payload_bytes(mutation) > max_unreserved_bytes(turn);
  // The direct path: the local vnode's reply completes the request.
  const bool is_local =
      needs_home(request)
          ? turn.configuration.home(mutation.placement, turn.site.id).node == turn.node
          : any_owner && !should_avoid_local(mutation.placement);
  if (w == 1 && !read_first && !is_large && is_local && is_local_quorum(mutation.placement, turn)) {
    mutation.timeout_ms = pending.apply_timeout_ms(turn);
    mutation.op = shared.requests.insert(std::move(pending));
    const ActorId to{ActorKind::kVnode, 0, mutation.placement};
    turn.outbox.push_back(Envelope{to, std::move(mutation)});
    return;
  }
  pending.quorum = plan_mutation(std::move(mutation), bucket, w, read_first, turn);
  if (read_first) {
    if (std::optional<ClientError> error =
            check_replica_count(pending.quorum->responses_needed, pending.quorum->sets, turn))
      return reject(request, *std::move(error));
  }
  Writer(*this).begin_mutation(shared.requests.insert(std::move(pending)));
}

void KeyRequests::read(AdmittedRequest&& request, const Bucket& bucket) {
  KeyRead read;
  if (std::optional<ClientError> error = parse_context(request, turn, &read.causal_context))
    return reject(request, *std::move(error));
  if (read.causal_context) {
    observe_token_time(*read.causal_context, turn.env.clock.now(), turn.options.max_clock_drift_ms,
                       shared.hlc);
  }
  read.bucket = bucket.id;
  read.key_hash = cluster::ring_hash(bucket.id, request.key);
  turn.cache.prefetch(read.key_hash);
  read.placement = placement_of(bucket, request.key, read.key_hash, turn.configuration);
  if (std::optional<ClientError> error = check_quorum(request, bucket, read.placement, turn))
    return reject(request, *std::move(error));
  RequestState pending = make_key_state(request, bucket, read.placement);
  // HLC timestamps never decrease, so an expired key cannot become visible again.
  if (can_expire(bucket)) pending.now_ms = shared.hlc.tick(turn.env.clock.now()).ms();
  read.partition_version = pending.partition_version;
  read.now_ms = pending.now_ms;
  read.shard = shared.shard;
  read.key = std::move(request.key);
  const uint64_t seed = types::data_type(bucket).plan_read(request, turn.env.random, read);

  const uint8_t r = uint8_t(request.r == 0 ? bucket.config.read_quorum : request.r);
  QuorumState quorum;
  quorum.sets = OwnerSets::of(turn.configuration, read.placement, turn.site.id);
  // A request with an r below the bucket's R gets no consistency guarantee.
  quorum.is_strict = is_strict(bucket) && r >= bucket.config.read_quorum &&
                     !(r == 1 && is_sole_owner(read.placement, turn));
  // A backup of the last replica must be possible, even if R is 1 and W is higher.
  if (request.all_replicas && request.r == 1) quorum.is_strict = false;
  quorum.w = quorum.is_strict ? bucket.config.write_quorum : 0;
  // A strict read completes once W owners hold its result, which W equal responses prove (C14).
  quorum.responses_needed = std::max(r, quorum.w);
  quorum.read = std::move(read);
  if (needs_home(request)) quorum.home = HomeRoute::required();
  if (bucket.is_redis()) {
    quorum.redis_read = Box<RedisRead>(
        {std::move(request.value), request.is_resp3, seed, request.after.value_or(std::string())});
  }
  if (std::optional<ClientError> error =
          check_replica_count(quorum.responses_needed, quorum.sets, turn))
    return reject(request, *std::move(error));
  quorum.wants_all_replicas = request.all_replicas;
  const bool single_replica =
      quorum.responses_needed == 1 && !quorum.is_strict && !request.all_replicas;
  quorum.read.single_replica = single_replica;
  if (!single_replica) quorum.causal_context = std::move(quorum.read.causal_context);
  pending.quorum = Box<QuorumState>(std::move(quorum));
  const OpId op = shared.requests.insert(std::move(pending));
  if (single_replica) {
    Reader(*this).read_next_replica(op);
  } else {
    Reader(*this).begin_quorum_read(op);
  }
}

}  // namespace vordb::coordinator
