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
  if (row.is_key_op || request.operation == Operation::kListKeys) return request.bucket;
  return target_bucket_name(request);
}

}  // namespace

bool is_granted(const ClientRequest& request, const Configuration& configuration) {
  const std::string_view bucket = bucket_acted_on(request);
  if (has_permission(configuration, request.user, row_of(request.operation).permission, bucket))
    return true;
  if (request.operation == Operation::kGetBucket)
    return can_see_bucket(configuration, request.user, bucket);
  // The list is filtered to the buckets that the user may see.
  return request.operation == Operation::kListBuckets && configuration.user(request.user);
}

void Coordinator::reject_forbidden(const AdmittedRequest& request, Turn& turn) {
  ClientError error =
      forbidden_error(row_of(request.operation).permission, bucket_acted_on(request));
  reject(request, error.code, std::move(error.message), std::move(error.hint), turn);
}

}  // namespace vordb::coordinator
