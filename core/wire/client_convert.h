// Field-by-field conversion between the client protobuf messages and core/api/client_api.h. Strings
// are moved, not copied. The caller has already validated the individual fields
// (core/schema/constraint_checker.h); constraints that span several fields are checked here.
#pragma once

#include <string_view>

#include "absl/status/status.h"
#include "core/api/client_api.h"

namespace vordb {

namespace pb {
class BucketConfig;
class Request;
class Response;
}  // namespace pb

// Returns the request's operation, or kPing for an AuthRequest or a missing body.
Operation operation_of(const pb::Request& message);

// Moves the message's contents into `request`. Returns InvalidArgument with the field name and the
// violated constraint.
absl::Status from_pb(pb::Request* message, ClientRequest* request);

// `key` is echoed if the response type has a key field.
void to_pb(std::string_view key, ClientReply reply, pb::Response* message);

// Keeps 0 in replication_n and the quorums, and maps an unset TTL to kDefaultTtl; the coordinator
// later substitutes the node's defaults. Returns InvalidArgument for an unknown type or preset, or
// for inconsistent quorums.
absl::Status from_pb(const pb::BucketConfig& message, BucketConfig* config);
void to_pb(const BucketConfig& config, pb::BucketConfig* message);
// A quorum that the message does not state is 0.
BucketQuorums quorums_of(const pb::BucketConfig& message);

}  // namespace vordb
