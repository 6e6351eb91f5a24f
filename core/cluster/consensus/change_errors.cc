#include "core/cluster/consensus/change_errors.h"

#include <string>

namespace vordb::cluster {

ClientError to_client_error(const absl::Status& status, ConfigOperation::Kind kind) {
  const bool is_bucket_operation = kind == ConfigOperation::Kind::kCreateBucket ||
                                   kind == ConfigOperation::Kind::kDeleteBucket ||
                                   kind == ConfigOperation::Kind::kUpdateBucket ||
                                   kind == ConfigOperation::Kind::kFlushBucket;
  ErrorCode code = ErrorCode::kBadRequest;
  if (absl::IsAlreadyExists(status)) code = ErrorCode::kBucketExists;
  if (absl::IsNotFound(status) && is_bucket_operation) code = ErrorCode::kBucketNotFound;
  if (absl::IsPermissionDenied(status)) code = ErrorCode::kForbidden;
  if (absl::IsFailedPrecondition(status)) code = ErrorCode::kConflict;
  if (absl::IsUnavailable(status)) code = ErrorCode::kUnavailable;
  return ClientError{code, Outcome::kRejected, std::string(status.message()), ""};
}

ClientError left_cluster_error() {
  return {ErrorCode::kLeftCluster, Outcome::kRejected, "the node has left its cluster", ""};
}

ClientError timeout_error(bool never_proposed) {
  return ClientError{ErrorCode::kUnavailable,
                     never_proposed ? Outcome::kRejected : Outcome::kUnknown,
                     "timed out waiting for a majority of the members",
                     "configuration changes need a reachable majority of the members"};
}

ClientError leave_timeout_error() {
  ClientError error = timeout_error(/*never_proposed=*/false);
  error.hint =
      "start the other members, and keep the leaving node running until they no longer list it: "
      "it may have the only copy of its removal";
  return error;
}

}  // namespace vordb::cluster
