// Validation of configurations.
#include <algorithm>
#include <functional>
#include <set>

#include "absl/strings/str_cat.h"
#include "core/base/host_port.h"
#include "core/cluster/configuration.h"

namespace vordb {

namespace {

absl::Status check_members(const Configuration& configuration) {
  NodeNumber previous = 0;
  for (const Member& m : configuration.members) {
    if (m.node <= previous || m.node > configuration.last_node) {
      return absl::DataLossError("invalid configuration: member numbers are out of order or range");
    }
    previous = m.node;
    if (m.admitted < kFirstEpoch || m.admitted > configuration.epoch || m.node_id.empty()) {
      return absl::DataLossError(
          "invalid configuration: a member has an empty name or a bad epoch");
    }
    if (m.status == MemberStatus::kRemoved) continue;
    for (const Member& other : configuration.members) {
      const bool same_name = other.node != m.node && other.node_id == m.node_id;
      if (same_name && other.status != MemberStatus::kRemoved) {
        return absl::DataLossError("invalid configuration: duplicate member name");
      }
    }
  }
  if (previous == 0) return absl::DataLossError("invalid configuration: no members");
  return absl::OkStatus();
}

bool is_ascending(const Features& features) {
  return std::adjacent_find(features.begin(), features.end(), std::greater_equal<>()) ==
         features.end();
}

absl::Status check_features(const Configuration& configuration) {
  bool ordered = is_ascending(configuration.enabled_features);
  for (const Member& m : configuration.members) ordered = ordered && is_ascending(m.features);
  if (!ordered) return absl::DataLossError("invalid configuration: features are not sorted");
  for (const Member* m : staying_members(configuration)) {
    if (missing_features(configuration.enabled_features, m->features).empty()) continue;
    return absl::DataLossError("invalid configuration: a member lacks an enabled feature");
  }
  return absl::OkStatus();
}

absl::Status check_users(const Configuration& configuration) {
  if (!configuration.users.empty() && !has_feature(configuration.enabled_features, kUsers))
    return absl::DataLossError("invalid configuration: users exist, but the feature is disabled");
  UserId previous = kFirstEpoch;
  std::set<std::string_view> names;
  for (const User& user : configuration.users) {
    if (user.id <= previous || user.id > configuration.epoch)
      return absl::DataLossError("invalid configuration: user IDs are out of order or range");
    previous = user.id;
    if (!names.insert(user.name).second)
      return absl::DataLossError("invalid configuration: duplicate user name");
    if (absl::Status valid = check_user(user); !valid.ok())
      return absl::DataLossError(absl::StrCat("invalid user in configuration: ", valid.message()));
  }
  return absl::OkStatus();
}

// Whether `nodes` are at most kReplicationMax distinct, known members.
bool is_valid_owner_list(const Configuration& configuration, const std::vector<NodeNumber>& nodes) {
  if (nodes.size() > kReplicationMax) return false;
  for (size_t i = 0; i < nodes.size(); ++i) {
    if (!configuration.member(nodes[i])) return false;
    if (std::find(nodes.begin(), nodes.begin() + ptrdiff_t(i), nodes[i]) !=
        nodes.begin() + ptrdiff_t(i))
      return false;
  }
  return true;
}

bool is_valid_partition(const Configuration& configuration, const Partition& partition) {
  if (partition.pv < kFirstEpoch || partition.pv > configuration.epoch) return false;
  if (partition.move > partition.pv) return false;
  if (partition.idempotency_owner_since > configuration.epoch) return false;
  if ((partition.move == 0) != partition.next.empty()) return false;
  if (partition.owners.empty() || !is_valid_owner_list(configuration, partition.owners))
    return false;
  if (!is_valid_owner_list(configuration, partition.next)) return false;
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
    return absl::InvalidArgumentError("user name must be 1 to 64 letters, digits, '.', '_' or '-'");
  if (name == kAdminName)
    return absl::InvalidArgumentError(
        "the user admin is built in; its secret is a file on each node");
  return absl::OkStatus();
}

absl::Status check_user(const User& user) {
  if (absl::Status name = check_user_name(user.name); !name.ok()) return name;
  const std::vector<std::string>& hashes = user.secret_hashes;
  if (user.name == kAnonymousName) {
    if (!hashes.empty())
      return absl::InvalidArgumentError("the user anonymous cannot have a secret");
  } else if (hashes.empty() || hashes.size() > 2 || hashes.front().size() != kSecretHashBytes ||
             hashes.back().size() != kSecretHashBytes) {
    return absl::InvalidArgumentError("a user needs a secret, given as its 32-byte SHA-256 hash");
  }
  if (user.grants.size() > kGrantsMax)
    return absl::InvalidArgumentError(
        "a user can have at most 32 grants; combine some with a prefix pattern");
  for (size_t i = 0; i < user.grants.size(); ++i) {
    if (absl::Status valid = check_grant(user.grants[i]); !valid.ok()) return valid;
    if (i > 0 && user.grants[i - 1].pattern >= user.grants[i].pattern)
      return absl::InvalidArgumentError("a user's grants must be sorted by pattern");
  }
  return absl::OkStatus();
}

absl::Status check_configuration(const Configuration& configuration) {
  const uint32_t ring_size = configuration.ring_size;
  if (configuration.epoch < kFirstEpoch || ring_size == 0 || ring_size > 65536) {
    return absl::DataLossError("invalid configuration: epoch or ring size is out of range");
  }
  if (configuration.cluster_id.empty()) {
    return absl::DataLossError("invalid configuration: empty cluster ID");
  }
  if (absl::Status members = check_members(configuration); !members.ok()) return members;
  if (absl::Status features = check_features(configuration); !features.ok()) return features;
  if (absl::Status users = check_users(configuration); !users.ok()) return users;
  if (configuration.partitions.size() != ring_size) {
    return absl::DataLossError("invalid configuration: partition count differs from ring size");
  }
  for (const Partition& partition : configuration.partitions) {
    if (is_valid_partition(configuration, partition)) continue;
    return absl::DataLossError("invalid configuration: malformed partition");
  }
  if (configuration.bucket_names.size() != configuration.buckets.size()) {
    return absl::DataLossError("invalid configuration: duplicate bucket name");
  }
  for (const auto& [id, bucket] : configuration.buckets) {
    if (configuration.replication_since[bucket.config.replication_n - 1] == 0) {
      return absl::DataLossError(
          "invalid configuration: a bucket's replication_n is not marked as in use");
    }
  }
  return absl::OkStatus();
}

}  // namespace vordb
