// Authorization of client requests (C31).
#include <utility>

#include "core/cluster/access/authorization.h"
#include "core/coordinator/coordinator.h"

namespace vordb::coordinator {

namespace {

// Returns the name of the bucket that the request will act on. It must come from the same field
// that the request's handler reads.
std::string_view bucket_acted_on(const ClientRequest& request) {
  const OperationRow& row = row_of(request.operation);
  if (row.is_key_op && request.bucket.empty()) return row_of(row.type).default_bucket;
  if (row.is_key_op || is_redis(request.operation) || request.operation == Operation::kListKeys)
    return request.bucket;
  return target_bucket_name(request);
}

}  // namespace

bool is_granted(const ClientRequest& request, const Configuration& configuration) {
  const std::string_view bucket = bucket_acted_on(request);
  if (request.returns_data &&
      !has_permission(configuration, request.user, Permission::kRead, bucket))
    return false;
  if (has_permission(configuration, request.user, row_of(request.operation).permission, bucket))
    return true;
  if (request.operation == Operation::kGetBucket)
    return can_see_bucket(configuration, request.user, bucket);
  // The list is filtered to the buckets that the user may see.
  return request.operation == Operation::kListBuckets && configuration.user(request.user);
}

void Coordinator::reject_forbidden(const AdmittedRequest& request, Turn& turn) {
  const std::string_view bucket = bucket_acted_on(request);
  Permission missing = row_of(request.operation).permission;
  if (request.returns_data && has_permission(turn.configuration, request.user, missing, bucket))
    missing = Permission::kRead;
  ClientError error = forbidden_error(missing, bucket);
  reject(request, error.code, std::move(error.message), std::move(error.hint), turn);
}

}  // namespace vordb::coordinator
