#include "sim/checkers/user_oracle.h"

#include "absl/strings/str_cat.h"

namespace vordb::sim {

namespace {

std::set<std::pair<std::string, uint32_t>> single_permissions(const std::vector<Grant>& grants) {
  std::set<std::pair<std::string, uint32_t>> permissions;
  for (const Grant& grant : grants) {
    for (uint32_t bit = 1; bit <= bit_of(Permission::kAdmin); bit <<= 1) {
      if ((grant.permissions & bit) != 0) permissions.emplace(grant.pattern, bit);
    }
  }
  return permissions;
}

}  // namespace

void UserOracle::on_request(const ClusterChange& change, const Configuration& node_config) {
  pending_changes_[change.request] = {change.user, node_config.epoch};
}

bool UserOracle::is_applied_at(const PendingChange& pending, uint64_t cluster,
                               uint64_t epoch) const {
  using Kind = UserChange::Kind;
  const auto before = log_.find({cluster, epoch - 1});
  const auto after = log_.find({cluster, epoch});
  if (before == log_.end() || after == log_.end()) return false;
  const UserChange& change = pending.change;
  Accounts accounts = before->second;
  if (accounts.contains(change.name) == (change.kind == Kind::kCreate)) return false;
  Account& account = accounts[change.name];
  switch (change.kind) {
    case Kind::kCreate:
      account = {epoch, {change.secret_hash}, single_permissions(change.grants)};
      break;
    case Kind::kGrant:
      account.permissions.merge(single_permissions(change.grants));
      break;
    case Kind::kRevoke:
      for (const auto& permission : single_permissions(change.grants))
        account.permissions.erase(permission);
      break;
    case Kind::kRotate:
      account.secret_hashes.push_back(change.secret_hash);
      break;
    case Kind::kFinishRotation:
      account.secret_hashes = {account.secret_hashes.back()};
      break;
    case Kind::kDelete:
      accounts.erase(change.name);
      break;
  }
  return accounts == after->second;
}

void UserOracle::on_configuration(const Configuration& configuration, Findings& findings) {
  const uint64_t cluster = configuration.cluster_hash();
  const auto [entry, is_new] = log_.try_emplace({cluster, configuration.epoch});
  if (!is_new) return;
  for (const User& user : configuration.users)
    entry->second[user.name] = {user.id, user.secret_hashes, single_permissions(user.grants)};
  const auto before = log_.find({cluster, configuration.epoch - 1});
  if (before == log_.end() || before->second == entry->second) return;
  findings.record_check(Property::kUserChangesConsistent, true);
  for (const auto& [request, pending] : pending_changes_) {
    if (is_applied_at(pending, cluster, configuration.epoch)) return;
  }
  findings.record_violation(
      Property::kUserChangesConsistent,
      absl::StrCat("epoch ", configuration.epoch, " changes the users without a matching request"));
}

void UserOracle::on_response(const ClusterChangeReply& reply, uint64_t applied_epoch,
                             Findings& findings) {
  const auto found = pending_changes_.find(reply.request);
  if (found == pending_changes_.end())
    return findings.record_violation(Property::kAdminResponseValid,
                                     "a user change got two responses");
  if (reply.error && reply.error->outcome == Outcome::kUnknown) return;
  const PendingChange pending = std::move(found->second);
  pending_changes_.erase(found);
  if (reply.error) return;
  findings.record_check(Property::kUserChangesConsistent, true);
  // A forced recovery may have changed the cluster's ID meanwhile.
  for (const auto& [entry, accounts] : log_) {
    const auto [cluster, epoch] = entry;
    if (epoch > pending.epoch && epoch <= applied_epoch && is_applied_at(pending, cluster, epoch))
      return;
  }
  findings.record_violation(
      Property::kUserChangesConsistent,
      absl::StrCat("a change of user ", pending.change.name,
                   " was acknowledged, but no entry up to epoch ", applied_epoch, " contains it"));
}

}  // namespace vordb::sim
