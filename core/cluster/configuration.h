// The configuration of a cluster: members, owners of partitions, buckets and users. Immutable;
// configuration e+1 is an operation applied to e. Durable before use (C1 and C6).
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "core/api/client_api.h"
#include "core/api/features.h"
#include "core/api/users.h"
#include "core/base/fields.h"
#include "core/base/ids.h"

namespace vordb {

namespace pb {
class Configuration;
class UserRecord;
}  // namespace pb

struct Bucket {
  BucketId id = 0;
  BucketConfig config;
  uint64_t ttl_ms() const { return config.ttl_seconds * 1000; }
  // Whether its keys expire as a whole: each has an entry for its deadline (registers hold their
  // own).
  bool has_deadlines() const { return config.type != BucketType::kLww && config.ttl_seconds > 0; }
  bool operator==(const Bucket&) const = default;
  VORDB_FIELDS(Bucket, id, config)
};

enum class MemberStatus : uint8_t { kJoining, kUp, kLeaving, kDown, kRemoved };
const char* to_string(MemberStatus status);

// One disk that was admitted once. A node that comes back with another disk is another member: its
// number is new, and with it every replica id, vote and acknowledgement (C3, C23).
struct Member {
  NodeNumber node = 0;
  std::string node_id;
  std::string address;  // host:port of its cluster port
  std::string zone;
  MemberStatus status = MemberStatus::kUp;
  uint64_t admitted = 0;  // the epoch of the entry that admitted it
  uint64_t nonce = 0;     // drawn by the joiner for its attempt
  std::string disk_id;    // of a founder of the cluster; else empty
  Features features;      // of its program, as last reported
  bool operator==(const Member&) const = default;
  VORDB_FIELDS(Member, node, node_id, address, zone, status, admitted, nonce, disk_id, features)
};

// The owners of one partition: the first n of `owners` hold its placement n. While the partition
// moves, the first n of `next` are its owners to be.
struct Partition {
  uint64_t pv = 0;    // the epoch at which its owner sets, or its answerer, last changed
  uint64_t move = 0;  // the epoch that began the move; 0: none
  std::vector<NodeNumber> owners;
  std::vector<NodeNumber> next;
  // Owners of earlier sets that have not reported yet that they handed everything over. They take
  // no part in quorums, but stable time waits for them: they may hold data that no other node has.
  std::vector<NodeNumber> draining;  // ascending
  // The epoch since which its first owner answers request tokens; 0: no other owner ever did.
  uint64_t answering_since = 0;
  bool operator==(const Partition&) const = default;
  VORDB_FIELDS(Partition, pv, move, owners, next, draining, answering_since)
};

inline constexpr uint8_t kReplicationMax = 9;
inline constexpr size_t kGrantsMax = 32;  // of one user
inline constexpr size_t kRecentOperations = 32;
// The highest number of a member; each disk that joins takes one.
inline constexpr NodeNumber kNodesMax = 1 << 20;

struct Configuration {
  uint64_t epoch = 0;  // 0: none is known, the node serves nothing
  // 16 random bytes. Also the key that authenticates causal contexts (C32): never show it to
  // clients.
  std::string cluster_id;
  uint64_t previous_checksum = 0;
  uint32_t ring_size = 0;
  std::vector<Member> members;  // by node number; removed ones stay as long as they matter
  NodeNumber last_node = 0;
  uint64_t removed_epoch = 0;  // when a member was last removed
  std::vector<Partition> partitions;
  std::array<uint64_t, kReplicationMax> replication_since{};  // by n - 1: first used at; 0: never
  std::map<BucketId, Bucket> buckets;
  std::map<std::string, BucketId, std::less<>> bucket_names;
  // The ids of the last operations, oldest first: their proposers see whether they went through.
  std::vector<uint64_t> recent_operations;
  // Switched on, for ever: every member that is neither leaving nor removed has these features.
  Features features_on;
  std::vector<User> users;  // ascending by id

  const Bucket* bucket(BucketId id) const;
  const Bucket* bucket(std::string_view name) const;
  const User* user(UserId id) const;
  const User* user(std::string_view name) const;
  const Member* member(NodeNumber node) const;
  // Whether the node is known and not removed.
  bool is_member(NodeNumber node) const;
  // Whether there is a member beside `node`.
  bool has_others(NodeNumber node) const;

  const Partition& partition(PlacementId placement) const {
    return partitions[placement.partition];
  }
  // The present owners of a placement, and its owners to be (empty unless it moves), in ring order.
  // Removed members stay in these sets until the move that replaces them is over: they never count,
  // but quorums are not lowered (C13).
  std::span<const NodeNumber> owners(PlacementId placement) const;
  std::span<const NodeNumber> next_owners(PlacementId placement) const;
  // The one owner that answers request tokens: the first that was not removed; 0: none is left.
  NodeNumber answerer(PlacementId placement) const;
  // Whether this operation made one of the last kRecentOperations entries.
  bool applied(uint64_t operation) const;
  uint64_t cluster_hash() const;  // of the cluster id: what messages carry

  void add_bucket(Bucket bucket);
  bool operator==(const Configuration&) const = default;
  VORDB_FIELDS(Configuration, epoch, cluster_id, previous_checksum, ring_size, members, last_node,
               removed_epoch, partitions, replication_since, buckets, bucket_names,
               recent_operations, features_on, users)
};

// Ids below are reserved; the founding configuration has this epoch.
inline constexpr uint64_t kFirstEpoch = 16;
constexpr BucketId default_bucket(BucketType type) { return BucketId(1 + uint8_t(type)); }
inline constexpr BucketId kDefaultLww = default_bucket(BucketType::kLww);
inline constexpr BucketId kDefaultSet = default_bucket(BucketType::kOrswot);
inline constexpr BucketId kDefaultCounter = default_bucket(BucketType::kPnCounter);
inline bool is_default_bucket(BucketId id) { return id < kFirstEpoch; }

// The first configuration of a cluster with these members, ascending by node.
Configuration found_cluster(std::string cluster_id, uint32_t ring_size, std::vector<Member> members,
                            const BucketConfig& defaults);

// The configuration that follows `current`, with nothing changed yet.
Configuration successor(const Configuration& current);

// The members that must have every feature that is on.
std::vector<const Member*> staying_members(const Configuration& configuration);
// The features that can be switched on: they are off, and all members that stay have them.
Features to_switch_on(const Configuration& configuration);

// Checks the values of a bucket that is to be created. InvalidArgument says what would be right.
absl::Status check_bucket_config(const BucketConfig& config);

// The next configuration; AlreadyExists or NotFound when the operation is void, PermissionDenied
// for a default bucket.
absl::StatusOr<Configuration> create_bucket(const Configuration& current, BucketConfig config);
absl::StatusOr<Configuration> delete_bucket(const Configuration& current, std::string_view name);

// Check a user that a configuration is to hold. InvalidArgument says what would be right.
absl::Status check_user_name(std::string_view name);
absl::Status check_user(const User& user);

void to_pb(const User& from, pb::UserRecord* to);
void to_pb(const Configuration& from, pb::Configuration* to);
absl::StatusOr<Configuration> from_pb(const pb::Configuration& from);

// Checks the invariants of a configuration. DataLoss says which one is broken.
absl::Status check_configuration(const Configuration& configuration);

// Over the canonical bytes. The next configuration names it to identify its predecessor.
uint64_t checksum(const Configuration& configuration);

}  // namespace vordb
