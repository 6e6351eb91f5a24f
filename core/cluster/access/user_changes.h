// Configuration operations on users (C30). An operation describes the change rather than the
// resulting record, so concurrent grants do not overwrite each other.
#pragma once

#include <cstddef>

#include "absl/status/statusor.h"
#include "core/api/users.h"
#include "core/cluster/config/configuration.h"

namespace vordb::cluster {

// Limit on the total size of all user records, because every configuration contains them all.
inline constexpr size_t kMaxUsersBytes = 64 << 10;

// Returns the next configuration, or InvalidArgument for a malformed change, NotFound for an
// unknown user, or FailedPrecondition if the current state does not allow it. Even a redundant
// grant creates a new configuration. Returning AlreadyExists would report success without
// consensus, although `current` may be stale.
absl::StatusOr<Configuration> change_user(const Configuration& current, const UserChange& change);

}  // namespace vordb::cluster
