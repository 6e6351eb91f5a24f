#include "core/coordinator/validation.h"

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "core/cluster/access/authorization.h"
#include "core/cluster/config/acceptors.h"
#include "core/coordinator/state/home_route.h"
#include "core/coordinator/state/routing.h"
#include "core/types/data_type.h"

namespace vordb::coordinator {

namespace {

// Returns the name of the bucket that the request will act on. It must come from the same field
// that the request's handler reads, or the permissions of another bucket would be checked.
std::string_view bucket_acted_on(const ClientRequest& request) {
  const OperationRow& row = row_of(request.operation);
  if (row.is_key_op && request.bucket.empty()) return row_of(row.type).default_bucket;
  if (row.is_key_op || is_redis(request.operation) || request.operation == Operation::kListKeys)
    return request.bucket;
  return target_bucket_name(request);
}

// The operation's own permission. A read-only Redis script is sent as a write, but needs only read.
Permission basic_permission(const ClientRequest& request) {
  return request.is_read_only ? Permission::kRead : row_of(request.operation).permission;
}

}  // namespace

ClientError bucket_not_found(std::string_view name) {
  return rejected(
      ErrorCode::kBucketNotFound, "bucket not found",
      absl::StrCat("create the bucket '", absl::CHexEscape(std::string(name.substr(0, 64))),
                   "' first, or check its name"));
}

// Without a majority of the Paxos acceptors, this node may have missed that an operator has created
// the database with higher quorums than the default (H9).
std::optional<ClientError> check_bucket(const Bucket* bucket, std::string_view name,
                                        const Turn& turn) {
  if (!bucket) return bucket_not_found(name);
  const Configuration& configuration = turn.configuration;
  if (!bucket->is_redis() || !configuration.unopened_databases.contains(bucket->id) ||
      cluster::has_available_majority(configuration, turn.peers))
    return std::nullopt;
  return rejected(ErrorCode::kUnavailable,
                  "the database is unknown to this node, which cannot reach a majority",
                  "retry on another node");
}

std::string_view target_bucket_name(const ClientRequest& request) {
  return request.config.name.empty() ? request.bucket : request.config.name;
}

bool is_granted(const ClientRequest& request, const Configuration& configuration) {
  const std::string_view bucket = bucket_acted_on(request);
  // A Redis write that returns stored data also needs the read permission.
  if (request.returns_data &&
      !has_permission(configuration, request.user, Permission::kRead, bucket))
    return false;
  if (request.runs_script &&
      !has_permission(configuration, request.user, Permission::kScript, bucket))
    return false;
  if (request.restores_long_key &&
      !has_permission(configuration, request.user, Permission::kBuckets, bucket))
    return false;
  if (has_permission(configuration, request.user, basic_permission(request), bucket)) return true;
  if (request.operation == Operation::kGetBucket)
    return can_see_bucket(configuration, request.user, bucket);
  // The list is filtered to the buckets that the user may see.
  return request.operation == Operation::kListBuckets && configuration.user(request.user);
}

ClientError permission_error(const ClientRequest& request, const Configuration& configuration) {
  const std::string_view bucket = bucket_acted_on(request);
  // Report the first permission that is missing: the operation's own, then read, then script.
  Permission missing = basic_permission(request);
  if (request.returns_data && has_permission(configuration, request.user, missing, bucket))
    missing = Permission::kRead;
  if (request.runs_script && has_permission(configuration, request.user, missing, bucket))
    missing = Permission::kScript;
  if (request.restores_long_key && has_permission(configuration, request.user, missing, bucket))
    missing = Permission::kBuckets;
  return forbidden_error(missing, bucket);
}

// A node outside a cluster serves nothing. Of the service levels (service_level.h), kNormal serves
// everything. kReadOnly is about to join another cluster, and rejects mutations, which it would
// lose. The others reject all requests, except that the shard queues them during kStarting.
std::optional<ClientError> check_ready(Operation operation, const Turn& turn) {
  if (turn.configuration.epoch == 0) {  // no configuration yet
    const bool bootstrapping = !turn.options.initial_members.empty();
    return rejected(ErrorCode::kNotReady,
                    bootstrapping ? "the cluster is still bootstrapping"
                                  : "the node is still joining its cluster",
                    bootstrapping ? "retry once the initial members have bootstrapped the cluster"
                                  : "retry once the node has joined its cluster");
  }
  if (!turn.configuration.is_member(turn.node)) {
    return rejected(ErrorCode::kLeftCluster, "this node has left its cluster",
                    "send the request to a member of the cluster");
  }
  // The other members may not know this node yet, and would drop a command that it sends to the
  // key's home, the owner that executes its Redis commands.
  if (is_redis(operation) &&
      turn.configuration.member(turn.node)->status == MemberStatus::kJoining) {
    return rejected(ErrorCode::kNotReady, "the node is still joining its cluster",
                    "retry once the node has joined its cluster");
  }
  if (turn.service == ServiceLevel::kUnconfirmed) {
    return rejected(ErrorCode::kNotReady,
                    "the node has just started and is waiting for other members",
                    "retry on another node");
  }
  if (turn.service == ServiceLevel::kQuarantined) {
    return rejected(ErrorCode::kNotReady,
                    "the node is quarantined: its timestamps are too far ahead",
                    "retry on another node; see this node's log for the remedy");
  }
  if (turn.service == ServiceLevel::kDisplaced) {
    return rejected(
        ErrorCode::kNotReady,
        "this node is displaced: it belongs to another cluster than the members that contact it",
        "retry on another node; see /readyz on this node for the remedy");
  }
  if (turn.service == ServiceLevel::kNoData) {
    return rejected(ErrorCode::kNotReady,
                    "the node has discarded its data and is rejoining its cluster",
                    "retry on another node");
  }
  if (turn.service == ServiceLevel::kClone) {
    return rejected(ErrorCode::kNotReady, "this node's disk is a stale clone and is not served",
                    "retry on another node");
  }
  if (turn.service != ServiceLevel::kNormal && mutates(operation)) {
    return rejected(ErrorCode::kNotReady, "the node is joining another cluster",
                    "retry on another node");
  }
  const bool needs_replicas = row_of(operation).is_key_op || operation == Operation::kListKeys ||
                              operation == Operation::kRedisScan;
  if (!turn.site.has_replicas && needs_replicas) {
    return rejected(ErrorCode::kNotReady,
                    absl::StrCat("site ", turn.options.site,
                                 " is joining or leaving the cluster, and lacks replicas"),
                    "use another site; `vordb-cli cluster handoff` shows the progress");
  }
  if (turn.clock_ahead && mutates(operation)) {
    return rejected(
        ErrorCode::kUnavailable,
        "this node's clock is ahead of the other members by more than max_clock_drift_ms=" +
            std::to_string(turn.options.max_clock_drift_ms),
        "retry on another node, and correct this node's clock");
  }
  return std::nullopt;
}

std::optional<ClientError> check_type(const ClientRequest& request, const Bucket& bucket) {
  const BucketType type = bucket.config.type;
  // The native types are all types other than Redis.
  const bool accepts_any_native_type =
      request.operation == Operation::kDelete || request.operation == Operation::kListKeys;
  if (accepts_any_native_type ? !bucket.is_redis() : row_of(request.operation).type == type)
    return std::nullopt;
  const char* const hint = bucket.is_redis() ? "access its keys through the Redis protocol"
                           : is_redis(request.operation) ? "select another database"
                                                         : "";
  ClientError error = rejected(ErrorCode::kTypeMismatch,
                               absl::StrCat("the bucket has type ", to_string(type),
                                            " and does not support ", to_string(request.operation)),
                               hint);
  error.expected_type = to_string(type);
  return error;
}

std::optional<ClientError> check_key_request(const ClientRequest& request, const Bucket& bucket) {
  if (request.key.empty())
    return rejected(ErrorCode::kBadRequest, "the key is empty", "a key must have at least 1 byte");
  if (std::optional<ClientError> error = check_type(request, bucket)) return error;
  return types::data_type(bucket).validate(request);
}

std::optional<ClientError> check_quorum(const ClientRequest& request, const Bucket& bucket,
                                        PlacementId placement, const Turn& turn) {
  const bool is_write = mutates(request.operation);
  const uint32_t requested = is_write ? request.w : request.r;
  const uint8_t n = bucket.config.replication_n;
  if (requested > n) {
    return rejected(
        ErrorCode::kBadRequest, absl::StrCat(is_write ? "w" : "r", " is too large: ", requested),
        absl::StrCat("use a value from 1 to the bucket's replication_n, which is ", int(n)));
  }
  const Quorum needed = is_write ? write_quorum(bucket, requested) : read_quorum(bucket, requested);
  // A shortcut that avoids building the OwnerSets: this node is an owner, so one replica exists.
  if (needed.count == 1 && is_local_quorum(placement, turn)) return std::nullopt;
  return check_replica_count(needed, OwnerSets::of(turn.configuration, placement, turn.site.id),
                             turn);
}

std::optional<ClientError> check_replica_count(Quorum quorum, const OwnerSets& sets,
                                               const Turn& turn) {
  const unsigned needed = quorum.count;  // a share fits any number of members
  if (needed <= sets.max_quorum()) return std::nullopt;
  const size_t members = count_remaining_members(turn.configuration, turn.site.id);
  if (needed <= members) return std::nullopt;
  if (!turn.site.is_only_site) {
    return rejected(ErrorCode::kUnavailable,
                    absl::StrCat("the request needs ", needed, " replicas, but site ",
                                 turn.options.site, " has ", members),
                    "quorums count within a site: add nodes to it, or lower the quorum");
  }
  return rejected(
      ErrorCode::kUnavailable,
      absl::StrCat("the request needs ", needed, " replicas, but the cluster has ", members),
      "add nodes");
}

std::optional<ClientError> check_mutation(const ClientRequest& request, const Bucket& bucket,
                                          const KeyMutation& mutation, const Turn& turn) {
  size_t bytes = 0;
  for (const std::string& element : request.elements) bytes += element.size();
  if (bytes > types::kMaxDotBytes) {
    return rejected(ErrorCode::kTooLarge,
                    "the elements of a request must not exceed 4 MiB in total",
                    "send them in several requests");
  }
  if (request.expires_at_ms != 0 && bucket.config.ttl_seconds == 0) {
    return rejected(ErrorCode::kBadRequest, "expires_at was given, but the bucket has no TTL",
                    "omit expires_at, or use a bucket with ttl_seconds");
  }
  // A removal removes exactly the writes in its context, which covers only one placement.
  if (types::is_removal(request.operation) && mutation.causal_context &&
      mutation.causal_context->placement != mutation.placement) {
    return rejected(ErrorCode::kBadRequest, "the context belongs to a key in another partition",
                    "use the context from a response for the same key");
  }
  if (std::optional<ClientError> error = check_fenced_home(bucket.id, mutation.placement, turn))
    return error;
  return check_quorum(request, bucket, mutation.placement, turn);
}

std::optional<ClientError> parse_context(const ClientRequest& request, const Turn& turn,
                                         std::shared_ptr<const CausalToken>* causal_context) {
  if (request.context.empty()) return std::nullopt;
  absl::StatusOr<CausalToken> token = verify_token(turn.configuration.cluster_id, request.context);
  if (!token.ok()) {
    return rejected(
        ErrorCode::kBadRequest, std::string(token.status().message()),
        "send the context exactly as it was returned, or read the key again without one");
  }
  *causal_context = std::make_shared<const CausalToken>(*std::move(token));
  return std::nullopt;
}

}  // namespace vordb::coordinator
