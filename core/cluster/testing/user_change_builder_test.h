// Builds UserChange values for tests, with grants in their command-line syntax.
#pragma once

#include <string>
#include <vector>

#include "core/api/users.h"

namespace vordb {

// The secret hash is all 'a' for a creation and all 'b' for a rotation.
inline UserChange user_change(UserChange::Kind kind, const std::string& name,
                              const std::vector<std::string>& grants = {}) {
  UserChange change{kind, name, "", {}};
  if (kind == UserChange::Kind::kCreate) change.secret_hash.assign(kSecretHashBytes, 'a');
  if (kind == UserChange::Kind::kRotate) change.secret_hash.assign(kSecretHashBytes, 'b');
  for (const std::string& grant : grants) change.grants.push_back(parse_grant(grant).value());
  return change;
}

}  // namespace vordb
