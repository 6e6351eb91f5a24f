// What a configuration allows a user (C31). Buckets go by their names, so the answer is the same
// whether a bucket exists or not.
#pragma once

#include <string_view>

#include "core/api/client_api.h"
#include "core/api/users.h"
#include "core/cluster/configuration.h"

namespace vordb {

// A user that the configuration does not hold has only Right::kNone.
bool may(const Configuration& configuration, UserId user, Right right,
         std::string_view bucket = {});

// Whether the user may learn that the bucket exists, and its settings: with any right on it, or
// with Right::kMonitor.
bool may_see(const Configuration& configuration, UserId user, std::string_view bucket);

// Names the right that is lacking, and the command that grants it.
ClientError forbidden(Right right, std::string_view bucket = {});

}  // namespace vordb
