#include "core/cluster/access/authorization.h"

#include <algorithm>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"

namespace vordb {

bool has_permission(const Configuration& configuration, UserId user, Permission permission,
                    std::string_view bucket) {
  if (user == kAdminUser || permission == Permission::kNone) return true;
  const User* known = configuration.user(user);
  if (!known) return false;
  return std::any_of(known->grants.begin(), known->grants.end(), [&](const Grant& grant) {
    return grant.allows(Permission::kAdmin) ||
           (grant.allows(permission) && (!is_bucket_scoped(permission) || grant.covers(bucket)));
  });
}

bool can_see_bucket(const Configuration& configuration, UserId user, std::string_view bucket) {
  for (const Permission permission : {Permission::kRead, Permission::kWrite, Permission::kScript,
                                      Permission::kBuckets, Permission::kMonitor}) {
    if (has_permission(configuration, user, permission, bucket)) return true;
  }
  return false;
}

ClientError forbidden_error(Permission permission, std::string_view bucket) {
  Grant missing{bit_of(permission), ""};
  // The hint gets pasted into a shell, where a name such as "x admin" or "*" would grant more.
  const bool is_plain = std::all_of(bucket.begin(), bucket.end(), [](char c) {
    return absl::ascii_isalnum(uint8_t(c)) || c == '_' || c == '-' || c == '.';
  });
  if (is_bucket_scoped(permission))
    missing.pattern = bucket.empty() || !is_plain ? "BUCKET" : bucket;
  return {ErrorCode::kForbidden, Outcome::kRejected,
          absl::StrCat("the user lacks the permission '", to_string(permission), "'",
                       is_bucket_scoped(permission) ? " on this bucket" : ""),
          absl::StrCat("an administrator can grant it with: vordb-cli user grant NAME ",
                       to_string(missing))};
}

}  // namespace vordb
