// Changes of users as operations of the chain (C30). An operation is the change, not the record
// that results, so that of two concurrent grants neither is lost.
#pragma once

#include <cstddef>

#include "absl/status/statusor.h"
#include "core/api/users.h"
#include "core/cluster/configuration.h"

namespace vordb::cluster {

// Of all users together: every entry of the chain carries them to every member.
inline constexpr size_t kUsersBytesMax = 64 << 10;

// The next configuration. InvalidArgument: the change is ill-formed; NotFound: the user is unknown;
// FailedPrecondition: the present state does not allow it. Never AlreadyExists, which counts as
// done without a majority: `current` may be stale, so a grant that adds nothing is an entry too.
absl::StatusOr<Configuration> change_user(const Configuration& current, const UserChange& change);

}  // namespace vordb::cluster
