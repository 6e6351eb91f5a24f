#include "core/node/access/remaining_access.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace vordb {
namespace {

bool grants_overlap(const Grant& held, const Grant& revoked) {
  if (held.allows(Permission::kAdmin)) return true;
  return (held.permissions & revoked.permissions) != 0 &&
         (held.covers(revoked.pattern) || revoked.covers(held.pattern));
}

}  // namespace

std::vector<std::string> remaining_access_warnings(const UserChange& change,
                                                   const std::vector<User>& users,
                                                   bool authentication_enabled) {
  const bool deleted = change.kind == UserChange::Kind::kDelete;
  if (!deleted && change.kind != UserChange::Kind::kRevoke) return {};
  if (!authentication_enabled)
    return {
        "access is still possible because this node does not check credentials; set "
        "admin_secret_file to enable authentication"};
  std::vector<std::string> warnings;
  for (const User& user : users) {
    if (user.name != change.name && user.name != kAnonymousName) continue;
    for (const Grant& held : user.grants) {
      const auto overlaps = [&](const Grant& revoked) { return grants_overlap(held, revoked); };
      if (!deleted && std::none_of(change.grants.begin(), change.grants.end(), overlaps)) continue;
      warnings.push_back(absl::StrCat("access is still allowed by grant ", to_string(held),
                                      " of user ", user.name, "; revoke it to end that access"));
    }
  }
  return warnings;
}

}  // namespace vordb
