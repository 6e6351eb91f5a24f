// Changes the quorums and the TTL of an existing bucket. A change that raises a quorum takes two
// log entries, between which requests use the higher of the old and new value of each quorum (C39).
// Rules such as C39 are in docs/internals/membership.md.
#pragma once

#include <cstdint>

#include "absl/status/statusor.h"
#include "core/api/client_api.h"
#include "core/cluster/config/configuration.h"

namespace vordb::cluster {

// Returns the named bucket, which may be an unopened Redis database, or null.
const Bucket* bucket_to_update(const Configuration& configuration, const BucketUpdate& update);

// The quorums that `bucket` has once the update has completed.
BucketQuorums updated_quorums(const Bucket& bucket, const BucketUpdate& update);

// Whether a change to these quorums needs two log entries.
bool raises_quorum(const Bucket& bucket, BucketQuorums to);

// Returns the configuration that applies or begins the update, which replaces a pending one.
// Errors:
// - NotFound, InvalidArgument.
// - FailedPrecondition: a site has too few members for a raised quorum, and `accept_loss` is false.
absl::StatusOr<Configuration> update_bucket(const Configuration& current,
                                            const BucketUpdate& update, bool accept_loss);

// Completes all pending quorum changes, given that every owner has passed their barrier in
// `barrier_epoch` or later (C40). Returns false if there is none, or if owners have changed since.
// The barrier also shows that unchecked databases are empty, which then get the `defaults` (H9).
bool try_finish_quorum_changes(Configuration& next, uint64_t barrier_epoch, BucketQuorums defaults);

}  // namespace vordb::cluster
