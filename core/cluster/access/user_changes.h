// Configuration operations on users (C30). An operation describes the change rather than the
// resulting record, so concurrent grants do not overwrite each other.
// Rule numbers refer to docs/internals/membership.md.
#pragma once

#include <cstddef>

#include "absl/status/statusor.h"
#include "core/api/users.h"
#include "core/cluster/config/configuration.h"

namespace vordb::cluster {

// Limit on the total size of all users, which every configuration carries to every member.
inline constexpr size_t kMaxUsersBytes = 64 << 10;

// Returns the next configuration, or InvalidArgument for a malformed change, NotFound for an
// unknown user, or FailedPrecondition if the current state does not allow it. Never returns
// AlreadyExists, which would report success without consensus: `current` may be stale, so even a
// redundant grant creates an entry.
absl::StatusOr<Configuration> change_user(const Configuration& current, const UserChange& change);

}  // namespace vordb::cluster
