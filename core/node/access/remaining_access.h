// Warns the operator when a user still has access after a revocation, for example through an
// overlapping grant.
#pragma once

#include <string>
#include <vector>

#include "core/api/users.h"

namespace vordb {

// Returns one warning for each grant in `users` (the state after `change`) that still gives some of
// the revoked access. Empty unless the change revokes grants or deletes a user.
std::vector<std::string> remaining_access_warnings(const UserChange& change,
                                                   const std::vector<User>& users,
                                                   bool authentication_enabled);

}  // namespace vordb
