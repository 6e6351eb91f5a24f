// Authorization checks against the users and grants in a configuration (C31). Buckets are matched
// by name, so the result does not reveal whether a bucket exists.
#pragma once

#include <string_view>

#include "core/api/client_api.h"
#include "core/api/users.h"
#include "core/cluster/config/configuration.h"

namespace vordb {

// Whether the user has the permission. An unknown user has only Permission::kNone.
bool has_permission(const Configuration& configuration, UserId user, Permission permission,
                    std::string_view bucket = {});

// Whether the user may see the bucket's existence and settings. Requires any permission on the
// bucket, or Permission::kMonitor.
bool can_see_bucket(const Configuration& configuration, UserId user, std::string_view bucket);

// Returns a kForbidden error that names the missing permission and the command that grants it.
ClientError forbidden_error(Permission permission, std::string_view bucket = {});

}  // namespace vordb
