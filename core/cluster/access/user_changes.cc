#include "core/cluster/access/user_changes.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "proto/storage.pb.h"

namespace vordb::cluster {

namespace {

// Counts two hashes per user, so that a rotation never exceeds the limit.
absl::Status check_users_size(const std::vector<User>& users) {
  pb::Configuration message;
  for (User user : users) {
    user.secret_hashes.resize(2, std::string(kSecretHashBytes, '\0'));
    to_pb(user, message.add_users());
  }
  if (message.ByteSizeLong() <= kMaxUsersBytes) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "the total size of all users is limited to 64 KiB; delete users, or combine grants with a "
      "prefix pattern");
}

absl::Status check_change(const UserChange& change) {
  using Kind = UserChange::Kind;
  if (absl::Status name = check_user_name(change.name); !name.ok()) return name;
  if ((change.kind == Kind::kGrant || change.kind == Kind::kRevoke) && change.grants.empty())
    return absl::InvalidArgumentError(
        "no grant was given; specify at least one, such as read:cart*");
  for (const Grant& grant : change.grants) {
    if (absl::Status valid = check_grant(grant); !valid.ok()) return valid;
  }
  return absl::OkStatus();
}

void add_grants(const std::vector<Grant>& grants, User& user) {
  for (const Grant& grant : grants) {
    const auto at = std::find_if(user.grants.begin(), user.grants.end(),
                                 [&](const Grant& held) { return held.pattern >= grant.pattern; });
    if (at != user.grants.end() && at->pattern == grant.pattern) {
      at->permissions |= grant.permissions;
    } else {
      user.grants.insert(at, grant);
    }
  }
}

// Every grant must revoke something; otherwise a typo would silently leave a permission in place.
absl::Status revoke_grants(const std::vector<Grant>& grants, User& user) {
  const std::vector<Grant> before = user.grants;
  for (const Grant& grant : grants) {
    const auto at = std::find_if(before.begin(), before.end(), [&](const Grant& held) {
      return held.pattern == grant.pattern && (held.permissions & grant.permissions) != 0;
    });
    if (at == before.end()) {
      std::string text = absl::StrCat(user.name, " has no grant ", to_string(grant),
                                      "; its grants:", before.empty() ? " none" : "");
      for (const Grant& held : before) absl::StrAppend(&text, " ", to_string(held));
      return absl::FailedPreconditionError(text);
    }
    user.grants[size_t(at - before.begin())].permissions &= ~grant.permissions;
  }
  std::erase_if(user.grants, [](const Grant& held) { return held.permissions == 0; });
  return absl::OkStatus();
}

absl::Status begin_rotation(const std::string& secret_hash, User& user) {
  if (user.secret_hashes.size() == 2) {
    return absl::FailedPreconditionError(
        absl::StrCat("a rotation is already in progress; finish it with vordb-cli user rotate ",
                     user.name, " --finish"));
  }
  if (user.secret_hashes == std::vector{secret_hash})
    return absl::InvalidArgumentError("the new secret must differ from the current one");
  user.secret_hashes.push_back(secret_hash);
  return check_user(user);
}

absl::Status finish_rotation(User& user) {
  if (user.secret_hashes.size() != 2) {
    return absl::FailedPreconditionError(absl::StrCat(
        "no rotation is in progress; start one with vordb-cli user rotate ", user.name));
  }
  user.secret_hashes.erase(user.secret_hashes.begin());
  return absl::OkStatus();
}

absl::Status edit_users(const UserChange& change, Configuration& next) {
  using Kind = UserChange::Kind;
  std::vector<User>& users = next.users;
  auto user = std::find_if(users.begin(), users.end(),
                           [&](const User& candidate) { return candidate.name == change.name; });
  if (user == users.end() && change.kind != Kind::kCreate)
    return absl::NotFoundError(absl::StrCat("no such user: ", change.name));
  switch (change.kind) {
    case Kind::kCreate:
      if (user != users.end())
        return absl::FailedPreconditionError(
            absl::StrCat("the user ", change.name, " already exists"));
      user = users.insert(user, User{next.epoch, change.name, {}, {}});
      if (!change.secret_hash.empty()) user->secret_hashes.push_back(change.secret_hash);
      [[fallthrough]];
    case Kind::kGrant:
      add_grants(change.grants, *user);
      if (absl::Status valid = check_user(*user); !valid.ok()) return valid;
      return check_users_size(users);
    case Kind::kRevoke:
      return revoke_grants(change.grants, *user);
    case Kind::kRotate:
      return begin_rotation(change.secret_hash, *user);
    case Kind::kFinishRotation:
      return finish_rotation(*user);
    case Kind::kDelete:
      users.erase(user);
      break;
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<Configuration> change_user(const Configuration& current, const UserChange& change) {
  if (absl::Status valid = check_change(change); !valid.ok()) return valid;
  Configuration next = successor(current);
  if (absl::Status edited = edit_users(change, next); !edited.ok()) return edited;
  return next;
}

}  // namespace vordb::cluster
