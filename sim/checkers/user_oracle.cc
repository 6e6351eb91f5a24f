#include "sim/checkers/user_oracle.h"

#include "absl/strings/str_cat.h"

namespace vordb::sim {

namespace {

std::set<std::pair<std::string, uint32_t>> single_rights(const std::vector<Grant>& grants) {
  std::set<std::pair<std::string, uint32_t>> rights;
  for (const Grant& grant : grants) {
    for (uint32_t bit = 1; bit <= bit_of(Right::kAdmin); bit <<= 1) {
      if ((grant.rights & bit) != 0) rights.emplace(grant.pattern, bit);
    }
  }
  return rights;
}

}  // namespace

void UserOracle::asked(const ClusterChange& change, const Configuration& known) {
  open_[change.request] = {change.user, known.cluster_hash(), known.epoch};
}

bool UserOracle::made(const Asked& asked, uint64_t epoch) const {
  using Kind = UserChange::Kind;
  const auto before = chain_.find({asked.cluster, epoch - 1});
  const auto after = chain_.find({asked.cluster, epoch});
  if (before == chain_.end() || after == chain_.end()) return false;
  const UserChange& change = asked.change;
  Accounts accounts = before->second;
  if (accounts.contains(change.name) == (change.kind == Kind::kCreate)) return false;
  Account& account = accounts[change.name];
  switch (change.kind) {
    case Kind::kCreate:
      account = {epoch, {change.secret_hash}, single_rights(change.grants)};
      break;
    case Kind::kGrant:
      account.rights.merge(single_rights(change.grants));
      break;
    case Kind::kRevoke:
      for (const auto& right : single_rights(change.grants)) account.rights.erase(right);
      break;
    case Kind::kRotate:
      account.hashes.push_back(change.secret_hash);
      break;
    case Kind::kFinishRotation:
      account.hashes = {account.hashes.back()};
      break;
    case Kind::kDelete:
      accounts.erase(change.name);
      break;
  }
  return accounts == after->second;
}

void UserOracle::used(const Configuration& configuration, Findings& findings) {
  const uint64_t cluster = configuration.cluster_hash();
  const auto [entry, is_new] = chain_.try_emplace({cluster, configuration.epoch});
  if (!is_new) return;
  for (const User& user : configuration.users)
    entry->second[user.name] = {user.id, user.secret_hashes, single_rights(user.grants)};
  const auto before = chain_.find({cluster, configuration.epoch - 1});
  if (before == chain_.end() || before->second == entry->second) return;
  findings.evaluated(Property::kUserChangesKept, true);
  for (const auto& [request, asked] : open_) {
    if (made(asked, configuration.epoch)) return;
  }
  findings.violated(
      Property::kUserChangesKept,
      absl::StrCat("epoch ", configuration.epoch, " changes the users without a matching request"));
}

void UserOracle::answered(const ClusterChangeReply& reply, uint64_t in_use, Findings& findings) {
  const auto found = open_.find(reply.request);
  if (found == open_.end())
    return findings.violated(Property::kOperatorAnswered, "a user change got two responses");
  if (reply.error && reply.error->outcome == Outcome::kUnknown) return;
  const Asked asked = std::move(found->second);
  open_.erase(found);
  if (reply.error) return;
  findings.evaluated(Property::kUserChangesKept, true);
  for (uint64_t epoch = asked.epoch + 1; epoch <= in_use; ++epoch) {
    if (made(asked, epoch)) return;
  }
  findings.violated(
      Property::kUserChangesKept,
      absl::StrCat("a change of user ", asked.change.name,
                   " was acknowledged, but no entry up to epoch ", in_use, " contains it"));
}

}  // namespace vordb::sim
