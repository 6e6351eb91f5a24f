// The invariants of configurations.
#include <algorithm>
#include <functional>
#include <set>

#include "absl/strings/str_cat.h"
#include "core/base/host_port.h"
#include "core/cluster/configuration.h"

namespace vordb {

namespace {

absl::Status check_members(const Configuration& configuration) {
  NodeNumber before = 0;
  for (const Member& m : configuration.members) {
    if (m.node <= before || m.node > configuration.last_node) {
      return absl::DataLossError("the configuration's members are not in order");
    }
    before = m.node;
    if (m.admitted < kFirstEpoch || m.admitted > configuration.epoch || m.node_id.empty()) {
      return absl::DataLossError("a member of the configuration is ill-formed");
    }
    if (m.status == MemberStatus::kRemoved) continue;
    for (const Member& other : configuration.members) {
      const bool twice = other.node != m.node && other.node_id == m.node_id;
      if (twice && other.status != MemberStatus::kRemoved) {
        return absl::DataLossError("two members of the configuration have one name");
      }
    }
  }
  if (before == 0) return absl::DataLossError("the configuration has no members");
  return absl::OkStatus();
}

bool ascend(const Features& features) {
  return std::adjacent_find(features.begin(), features.end(), std::greater_equal<>()) ==
         features.end();
}

absl::Status check_features(const Configuration& configuration) {
  bool ordered = ascend(configuration.features_on);
  for (const Member& m : configuration.members) ordered = ordered && ascend(m.features);
  if (!ordered) return absl::DataLossError("features of the configuration are not in order");
  for (const Member* m : staying_members(configuration)) {
    if (lacking(configuration.features_on, m->features).empty()) continue;
    return absl::DataLossError("a feature is switched on that a member does not have");
  }
  return absl::OkStatus();
}

absl::Status check_users(const Configuration& configuration) {
  if (!configuration.users.empty() && !has(configuration.features_on, kUsers))
    return absl::DataLossError("the configuration has users though their feature is off");
  UserId before = kFirstEpoch;
  std::set<std::string_view> names;
  for (const User& user : configuration.users) {
    if (user.id <= before || user.id > configuration.epoch)
      return absl::DataLossError("the configuration's users are not in order");
    before = user.id;
    if (!names.insert(user.name).second)
      return absl::DataLossError("two users of the configuration have one name");
    if (absl::Status valid = check_user(user); !valid.ok())
      return absl::DataLossError(absl::StrCat("a user of the configuration: ", valid.message()));
  }
  return absl::OkStatus();
}

// Distinct nodes that the configuration knows, no more than any placement can use.
bool are_owners(const Configuration& configuration, const std::vector<NodeNumber>& nodes) {
  if (nodes.size() > kReplicationMax) return false;
  for (size_t i = 0; i < nodes.size(); ++i) {
    if (!configuration.member(nodes[i])) return false;
    if (std::find(nodes.begin(), nodes.begin() + ptrdiff_t(i), nodes[i]) !=
        nodes.begin() + ptrdiff_t(i))
      return false;
  }
  return true;
}

bool well_formed(const Configuration& configuration, const Partition& partition) {
  if (partition.pv < kFirstEpoch || partition.pv > configuration.epoch) return false;
  if (partition.move > partition.pv) return false;
  if (partition.answering_since > configuration.epoch) return false;
  if ((partition.move == 0) != partition.next.empty()) return false;
  if (partition.owners.empty() || !are_owners(configuration, partition.owners)) return false;
  if (!are_owners(configuration, partition.next)) return false;
  const std::vector<NodeNumber>& draining = partition.draining;
  for (const NodeNumber node : draining) {
    if (!configuration.is_member(node)) return false;
  }
  return std::adjacent_find(draining.begin(), draining.end(), std::greater_equal<>()) ==
         draining.end();
}

}  // namespace

absl::Status check_user_name(std::string_view name) {
  if (!is_node_id(name))
    return absl::InvalidArgumentError("a user's name is 1 to 64 letters, digits, '.', '_' or '-'");
  if (name == kAdminName)
    return absl::InvalidArgumentError("admin is built in: its secret is a file on each node");
  return absl::OkStatus();
}

absl::Status check_user(const User& user) {
  if (absl::Status name = check_user_name(user.name); !name.ok()) return name;
  const std::vector<std::string>& hashes = user.secret_hashes;
  if (user.name == kAnonymousName) {
    if (!hashes.empty()) return absl::InvalidArgumentError("anonymous has no secret");
  } else if (hashes.empty() || hashes.size() > 2 || hashes.front().size() != kSecretHashBytes ||
             hashes.back().size() != kSecretHashBytes) {
    return absl::InvalidArgumentError(
        "a user needs a secret, given as the 32 bytes of its SHA-256");
  }
  if (user.grants.size() > kGrantsMax)
    return absl::InvalidArgumentError("a user has at most 32 grants: replace some by a prefix");
  for (size_t i = 0; i < user.grants.size(); ++i) {
    if (absl::Status valid = check_grant(user.grants[i]); !valid.ok()) return valid;
    if (i > 0 && user.grants[i - 1].pattern >= user.grants[i].pattern)
      return absl::InvalidArgumentError("a user's grants ascend by their patterns");
  }
  return absl::OkStatus();
}

absl::Status check_configuration(const Configuration& configuration) {
  const uint32_t ring_size = configuration.ring_size;
  if (configuration.epoch < kFirstEpoch || ring_size == 0 || ring_size > 65536) {
    return absl::DataLossError("the configuration's epoch or ring size is out of range");
  }
  if (configuration.cluster_id.empty()) {
    return absl::DataLossError("the configuration names no cluster");
  }
  if (absl::Status members = check_members(configuration); !members.ok()) return members;
  if (absl::Status features = check_features(configuration); !features.ok()) return features;
  if (absl::Status users = check_users(configuration); !users.ok()) return users;
  if (configuration.partitions.size() != ring_size) {
    return absl::DataLossError("the configuration has more or fewer partitions than its ring");
  }
  for (const Partition& partition : configuration.partitions) {
    if (well_formed(configuration, partition)) continue;
    return absl::DataLossError("a partition of the configuration is ill-formed");
  }
  if (configuration.bucket_names.size() != configuration.buckets.size()) {
    return absl::DataLossError("two buckets of the configuration have one name");
  }
  for (const auto& [id, bucket] : configuration.buckets) {
    if (configuration.replication_since[bucket.config.replication_n - 1] == 0) {
      return absl::DataLossError("a bucket's replication is not said to be in use");
    }
  }
  return absl::OkStatus();
}

}  // namespace vordb
