#include "core/coordinator/key_requests.h"

#include <algorithm>
#include <utility>

#include "core/cluster/config/ring.h"
#include "core/coordinator/reader.h"
#include "core/coordinator/writer.h"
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

}  // namespace

// The read takes no locks, because it completes within this call. It must still not overtake a
// conflicting request of its connection. Only the normal path checks a causal context.
bool KeyRequests::try_cached_read(const ClientRequest& request) {
  const bool reads_whole_key = row_of(request.operation).is_key_op && !mutates(request.operation) &&
                               request.elements.empty() && request.limit == 0 && !request.after;
  if (!reads_whole_key || !request.context.empty() || request.key.empty() ||
      request.replica_wait_ms != 0)
    return false;
  if (!serves_reads(turn) || !is_allowed(request, turn)) return false;
  const LockTable& locks = shared.responder.locks();
  if (locks.lock_count() != 0 && !locks.can_acquire(locks_for(request))) return false;
  // Unlike bucket_of(), this skips unopened (not yet created) Redis databases: see check_bucket().
  const Bucket* bucket = request.bucket.empty()
                             ? bucket_of(request, turn)
                             : turn.configuration.bucket(std::string_view(request.bucket));
  if (!bucket) return false;
  const types::DataType& type = types::data_type(*bucket);
  const Operation operation =
      type.layout().runs_programs ? Operation::kRedisRead : row_of(bucket->config.type).read;
  // kGet reads a key of any native type.
  if (request.operation != operation &&
      (request.operation != Operation::kGet || !type.accepts(request.operation)))
    return false;
  types::ReadQuery query{.operation = operation,
                         .program = request.value,
                         .parsed = &request.parsed,
                         .is_resp3 = request.is_resp3};
  const types::LoadPlan plan = type.plan_read(query, turn.env.random);
  // A page or sample of a cached key is left to the vnode, and so is a watch or a wait.
  if (plan.selection.limit != 0 || plan.interest.kind != KeyInterest::Kind::kNone) return false;
  std::optional<CachedKey> found =
      find_cached(request, *bucket, /*needs_members=*/!plan.selection.is_header_only());
  if (!found) return false;
  query.now_ms = found->now_ms;
  ClientReply reply = type.read(query, *found->state);
  reply.operation = operation;
  reply.context = std::move(found->context);
  shared.responder.respond(request.client, {}, std::move(reply), turn);
  return true;
}

std::optional<CachedKey> KeyRequests::find_cached(const ClientRequest& request,
                                                  const Bucket& bucket, bool needs_members) {
  const Quorum r = read_quorum(bucket, request.r);
  CachedRead read;
  read.bucket = bucket.id;
  read.key = request.key;
  read.key_hash = cluster::ring_hash(bucket.id, request.key);
  read.placement = placement_of(bucket, read.key, read.key_hash, turn.configuration);
  read.wants_context = !types::data_type(bucket).layout().runs_programs;
  read.needs_members = needs_members;
  const bool local_suffices =
      is_sole_quorum(r, read.placement, turn) ||
      (r == 1 && !bucket.is_strict() && is_local_quorum(read.placement, turn));
  // `all_replicas` needs every owner, so this node must be the only one. Its reply must also have a
  // causal context, which a cached Redis reply lacks.
  if (request.all_replicas && !(read.wants_context && is_sole_owner(read.placement, turn)))
    return std::nullopt;
  read.needs_home = needs_home(request);
  if (!local_suffices || should_avoid_local(read.placement)) return std::nullopt;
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
  // In a single-node cluster whose vnodes are all usable, Writer::start() sends each mutation
  // directly to its vnode, which keeps their order. Mutations of one key can then share its lock.
  const bool in_order = turn.configuration.members.size() == 1 &&
                        shared.local_replicas.are_all_usable() && !turn.disk_stalled;
  return locks_for_request(request, name, in_order);
}

void KeyRequests::access_key(AdmittedRequest&& request) {
  const Bucket* bucket = bucket_of(request, turn);
  if (std::optional<ClientError> error = check_bucket(bucket, request.bucket, turn))
    return reject(request, *std::move(error));
  // kGet reads a key of any native type.
  if (request.operation == Operation::kGet) request.operation = row_of(bucket->config.type).read;
  if (std::optional<ClientError> error = check_key_request(request, *bucket))
    return reject(request, *std::move(error));
  if (mutates(request.operation)) {
    Writer(*this).start(std::move(request), *bucket);
  } else {
    Reader(*this).start(std::move(request), *bucket);
  }
}

}  // namespace vordb::coordinator
