#include "sim/workload/user_workload.h"

#include <string>

#include "core/node/access/secret_hash.h"

namespace vordb::sim {

void UserWorkload::on_configuration(const Configuration& configuration) {
  if (configuration.epoch <= newest_epoch_) return;
  newest_epoch_ = configuration.epoch;
  current_users_.clear();
  for (const User& user : configuration.users) {
    current_users_.push_back(user.id);
    // During a rotation, some users keep the old secret until it is revoked.
    credentials_[user.id] = {user.name,
                             secrets_.at(user.secret_hashes[user.id % user.secret_hashes.size()])};
    if (user.id > all_users_.back()) all_users_.push_back(user.id);
  }
}

UserId UserWorkload::pick_user(const ChoiceStream& choices) const {
  if (plan_.users == 0 || !choices.chance(Decision::kSendAsUser, 700'000)) return kAdminUser;
  const bool any = current_users_.empty() || choices.chance(Decision::kAllowDeletedUser, 200'000);
  const std::vector<UserId>& candidates = any ? all_users_ : current_users_;
  return candidates[size_t(choices.below(Decision::kUser, candidates.size()))];
}

std::optional<Credentials> UserWorkload::credentials_of(UserId user) const {
  if (plan_.users == 0 || user == kNoUser) return std::nullopt;
  return user == kAdminUser ? Credentials{std::string(kAdminName), kAdminSecret}
                            : credentials_.at(user);
}

bool UserWorkload::was_granted(UserId user, Permission permission) const {
  return user == kAdminUser || (granted_.at(credentials_.at(user).user) &
                                (bit_of(permission) | bit_of(Permission::kAdmin))) != 0;
}

Grant UserWorkload::pick_grant(const ChoiceStream& choices) const {
  constexpr uint32_t kRead = bit_of(Permission::kRead), kWrite = bit_of(Permission::kWrite),
                     kBuckets = bit_of(Permission::kBuckets);
  constexpr uint32_t kPermissions[] = {kRead, kWrite, kBuckets, kRead | kWrite,
                                       kRead | kWrite | kBuckets};
  const uint64_t drawn = choices.below(Decision::kPermissions, 22);
  if (drawn >= 20) return {bit_of(drawn == 20 ? Permission::kMonitor : Permission::kAdmin), ""};
  std::string pattern =
      plan_.buckets[size_t(choices.below(Decision::kBucket, plan_.buckets.size()))].config.name;
  if (choices.chance(Decision::kIsPrefix, 600'000))
    pattern = pattern.substr(0, size_t(choices.below(Decision::kPrefix, pattern.size() + 1))) + "*";
  return {kPermissions[drawn % std::size(kPermissions)], pattern};
}

ClusterChange UserWorkload::next_change(const Configuration& configuration,
                                        const ChoiceStream& choices) {
  using Kind = UserChange::Kind;
  constexpr Kind kKinds[] = {Kind::kGrant,  Kind::kGrant,  Kind::kGrant,  Kind::kRevoke,
                             Kind::kRevoke, Kind::kRotate, Kind::kRotate, Kind::kDelete};
  ClusterChange request;
  request.kind = ClusterChange::Kind::kUser;
  request.request = kFirstUserRequest + ++change_count_;
  UserChange& change = request.user;
  change.name = "u" + std::to_string(choices.below(Decision::kUser, plan_.users));
  const User* user = configuration.user(std::string_view(change.name));
  change.kind =
      user ? kKinds[choices.below(Decision::kOperation, std::size(kKinds))] : Kind::kCreate;
  if (change.kind == Kind::kRotate && user->secret_hashes.size() == 2)
    change.kind = Kind::kFinishRotation;
  if (change.kind == Kind::kRevoke && user->grants.empty()) change.kind = Kind::kGrant;
  if (change.kind == Kind::kCreate || change.kind == Kind::kRotate) {
    const std::string secret = "secret " + std::to_string(change_count_);
    change.secret_hash = sha256(secret);
    secrets_[change.secret_hash] = secret;
  }
  if (change.kind == Kind::kCreate || change.kind == Kind::kGrant) {
    for (int i = 0; i < 2; ++i)
      granted_[change.name] |= change.grants.emplace_back(pick_grant(choices)).permissions;
  }
  if (change.kind == Kind::kRevoke) {
    Grant held = user->grants[size_t(choices.below(Decision::kGrant, user->grants.size()))];
    // Revoke some or all of the grant's permissions.
    if (const uint32_t part = held.permissions & pick_grant(choices).permissions)
      held.permissions = part;
    change.grants.push_back(held);
  }
  return request;
}

}  // namespace vordb::sim
