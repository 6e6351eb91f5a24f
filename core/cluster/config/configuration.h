// The cluster configuration: members, partition owners, buckets and users. Configurations are
// immutable and form a log, numbered by epoch. Configuration e+1 is the result of one operation on
// configuration e. A node persists a configuration before it uses it (C1, C6).
// Rules such as C1 are in docs/internals/membership.md, those such as D17 in replication.md,
// those such as H1 in homes.md, and those such as S1 in sites.md.
#pragma once

#include <algorithm>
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
#include "core/api/home.h"
#include "core/api/users.h"
#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/cluster/config/quorum.h"

namespace vordb {

namespace pb {
class Configuration;
class UserRecord;
}  // namespace pb

// A change that raises a quorum, between its two log entries (C39).
struct QuorumChange {
  uint64_t epoch = 0;  // of the first entry
  BucketQuorums from;
  BucketQuorums to;
  bool operator==(const QuorumChange&) const = default;
  VORDB_FIELDS(QuorumChange, epoch, from, to)
};

struct Bucket {
  BucketId id = 0;
  BucketConfig
      config;  // during `change`, it has the higher of the old and new value of each quorum
  std::optional<QuorumChange> change = {};

  // The quorums that requests use.
  BucketQuorums quorums() const {
    if (!change) return config.quorums();
    return {joint(change->from.write, change->to.write), joint(change->from.read, change->to.read)};
  }
  // The quorums whose guarantees hold, and those that will apply once `change` has completed.
  BucketQuorums established_quorums() const { return change ? change->from : quorums(); }
  BucketQuorums target_quorums() const { return change ? change->to : quorums(); }
  uint64_t ttl_ms() const { return config.ttl_seconds * 1000; }
  // Whether a key's expiration time is stored separately from its data and applies to the whole
  // key. Registers store their expiration time with the value instead.
  bool has_expiry_entries() const {
    return config.ttl_seconds > 0 && config.type != BucketType::kLww && !is_redis();
  }
  // Whether every read quorum overlaps every write quorum: W + R > N. They then also overlap among
  // fewer owners.
  bool is_strict() const {
    return quorums_overlap(config.write_quorum, config.read_quorum, config.replication_n);
  }
  bool is_redis() const { return config.type == BucketType::kRedis; }
  bool operator==(const Bucket&) const = default;
  VORDB_FIELDS(Bucket, id, config, change)
};

enum class MemberStatus : uint8_t { kJoining, kUp, kLeaving, kDown, kRemoved };
const char* to_string(MemberStatus status);

// A member's identity is tied to its data directory (disk). A node that returns with a different
// disk is a new member with a new number, so its replica IDs, votes and acknowledgements are
// distinct (C3, C23).
struct Member {
  NodeNumber node = 0;
  std::string node_id;
  std::string address;  // host:port of its cluster port
  std::string zone;
  MemberStatus status = MemberStatus::kUp;
  uint64_t admission_epoch = 0;     // the epoch of the configuration that added the member
  uint64_t nonce = 0;               // the random ID that it sent in its join request
  std::string disk_id;              // set only for the members that created the cluster
  Features features;                // the features that its binary last reported
  bool is_stopping = false;         // it is shutting down, or has not recovered from that yet (H5)
  std::string site = kDefaultSite;  // never changes
  bool is_lost = false;             // it was removed before it had handed off all its data
  bool operator==(const Member&) const = default;
  VORDB_FIELDS(Member, node, node_id, address, zone, status, admission_epoch, nonce, disk_id,
               features, is_stopping, site, is_lost)
};

// The owners (replicas) of one partition in one site. A bucket with n replicas is stored on the
// first n of `owners`. The partition combined with one value of n is called a placement. While the
// partition moves to other nodes, the first n of `next_owners` are the pending (future) owners. A
// site that is being added has only pending owners, and one that has left has neither kind.
struct SitePartition {
  uint64_t move_epoch = 0;  // epoch at which the current move began; 0: not moving
  std::vector<NodeNumber> owners = {};
  std::vector<NodeNumber> next_owners = {};
  // The epoch at which the idempotency owner last changed; 0: never.
  uint64_t idempotency_owner_since = 0;
  // One item per replication factor that has had a Redis database, in ascending order (H1).
  std::vector<Home> homes = {};

  // The owners once the current move, if any, completes.
  const std::vector<NodeNumber>& target() const { return move_epoch == 0 ? owners : next_owners; }
  const Home* recorded_home(uint8_t n) const {
    for (const Home& home : homes) {
      if (home.n == n) return &home;
    }
    return nullptr;
  }
  bool operator==(const SitePartition&) const = default;
  VORDB_FIELDS(SitePartition, move_epoch, owners, next_owners, idempotency_owner_since, homes)
};

// Each site has its own owners of a partition, but all share its version and handoffs (S1).
struct Partition {
  // The epoch of the last change to an owner list, an idempotency owner, a home or a quorum.
  uint64_t partition_version = 0;
  std::vector<SitePartition> sites = {};  // indexed by SiteId
  // Former owners that have not yet reported that they have handed off all their data. They are not
  // part of any quorum, but garbage collection waits for them, because they may hold data that no
  // other node has.
  std::vector<NodeNumber> draining_owners = {};  // ascending

  bool is_moving() const {
    return std::any_of(sites.begin(), sites.end(),
                       [](const SitePartition& site) { return site.move_epoch != 0; });
  }
  bool operator==(const Partition&) const = default;
  VORDB_FIELDS(Partition, partition_version, sites, draining_owners)
};

inline constexpr uint8_t kMaxReplication = 9;
inline constexpr size_t kMaxGrants = 32;  // per user
inline constexpr size_t kMaxRecentOperations = 32;
inline constexpr size_t kMaxFormerClusters = 16;
// The highest member number. Numbers are never reused, so this limits the total number of joins.
inline constexpr NodeNumber kMaxNodeNumber = 1 << 20;

struct Configuration {
  uint64_t epoch = 0;  // 0: the node is not in a cluster
  // 16 random bytes. Also the key that authenticates causal contexts (C32): never show it to
  // clients.
  std::string cluster_id;
  uint64_t previous_checksum = 0;  // checksum() of the preceding configuration
  uint32_t ring_size = 0;          // the number of partitions
  std::vector<Member> members;     // ascending by node; includes removed members
  NodeNumber last_node = 0;        // the highest member number assigned so far
  uint64_t removed_epoch = 0;      // epoch of the last removal of a member
  uint32_t lost_members = 0;       // the number of members that have not handed off all their data
  // The names of the sites, indexed by SiteId. A new site may take the ID of one without members.
  std::vector<std::string> sites = {kDefaultSite};
  std::vector<Partition> partitions;
  // Element n - 1 is the epoch at which a bucket first used replication factor n, or 0 if none has.
  std::array<uint64_t, kMaxReplication> replication_since{};
  std::map<BucketId, Bucket> buckets;
  std::map<std::string, BucketId, std::less<>> bucket_names;
  // The numbered Redis databases that are not in `buckets`. Their IDs are reserved, so that they
  // can be read without a log entry (H9).
  std::map<BucketId, Bucket> unopened_databases;
  // Whether those may have data, which version 0.2.0 could write without opening them (H9).
  bool has_unchecked_databases = false;
  // The IDs of the latest configuration operations, oldest first. A proposer looks for its own ID
  // here to learn that its operation was applied.
  std::vector<uint64_t> recent_operations;
  // Supported by every member that is not leaving or removed. A feature is never disabled.
  Features enabled_features;
  std::vector<User> users;  // ascending by id
  // The cluster_hash() of each cluster that forced recoveries have replaced, oldest first (F4).
  std::vector<uint64_t> former_clusters;

  const Bucket* bucket(BucketId id) const;  // also finds an unopened database
  const Bucket* bucket(std::string_view name) const;
  const Bucket* unopened_database(std::string_view name) const;
  // Whether `buckets` has a Redis database with the replication factor `n`, or with any if it is 0.
  bool has_database(uint8_t n = 0) const;
  // Returns the bucket if it is an opened Redis database with W + R > N (H11), and otherwise null.
  const Bucket* fenced_database(BucketId id) const;
  bool has_fenced_database(uint8_t n) const;  // with this replication factor
  // Whether a later configuration has created the bucket, so that its absence is no deletion. A
  // bucket's ID is the epoch of its creation.
  bool is_future_bucket(BucketId id) const { return id > epoch; }
  // The epoch of the latest quorum change that is pending; 0 if there is none. The check of the
  // unopened databases counts as one.
  uint64_t quorum_change_epoch() const;
  const User* user(UserId id) const;
  const User* user(std::string_view name) const;
  const Member* member(NodeNumber node) const;
  // Whether the node is known and not removed.
  bool is_member(NodeNumber node) const;
  bool is_stopping(NodeNumber node) const;  // false for a removed member
  // Whether any member other than `node` has not been removed.
  bool has_other_members(NodeNumber node) const;
  // Returns kMaxSites if there is no such site or member.
  SiteId site_named(std::string_view name) const;
  SiteId site_of(NodeNumber node) const;
  // The members of a site that have not been removed, in ascending order.
  std::vector<NodeNumber> site_members(SiteId site) const;
  // Whether the members that have not been removed are in more than one site.
  bool has_several_sites() const;

  const Partition& partition(PlacementId placement) const {
    return partitions[placement.partition];
  }
  // Returns an empty value if the placement or the site does not exist.
  const SitePartition& partition(PlacementId placement, SiteId site) const;
  // The current and pending owners of a placement in one site, in ring order. There are pending
  // owners only during a move. A removed member stays in these sets until the move that replaces it
  // completes: it never contributes to a quorum, but the quorum is not lowered (C13).
  std::span<const NodeNumber> owners(PlacementId placement, SiteId site) const;
  std::span<const NodeNumber> next_owners(PlacementId placement, SiteId site) const;
  // The owner that handles requests with idempotency keys: the first that has not been removed, or
  // 0 if there is none (D17).
  NodeNumber idempotency_owner(PlacementId placement, SiteId site) const;
  // The owner that orders Redis commands (H1). Unless one is recorded, it is the idempotency owner.
  Home home(PlacementId placement, SiteId site) const;
  // Whether the operation with this ID produced one of the last kMaxRecentOperations
  // configurations.
  bool has_applied(uint64_t operation) const;
  uint64_t cluster_hash() const;  // hash of cluster_id, sent in every peer message

  void add_bucket(Bucket bucket);
  bool operator==(const Configuration&) const = default;
  VORDB_FIELDS(Configuration, epoch, cluster_id, previous_checksum, ring_size, members, last_node,
               removed_epoch, lost_members, sites, partitions, replication_since, buckets,
               bucket_names, unopened_databases, has_unchecked_databases, recent_operations,
               enabled_features, users, former_clusters)
};

// The facts about a node's own site that every request needs.
struct LocalSite {
  SiteId id = 0;
  bool is_only_site = true;
  // Whether the site has owners of every partition. It has not while it is added or removed.
  bool has_replicas = true;

  static LocalSite of(const Configuration& configuration, NodeNumber node);
  bool operator==(const LocalSite&) const = default;
  VORDB_FIELDS(LocalSite, id, is_only_site, has_replicas)
};

// The epoch of a cluster's first configuration. The ID of a bucket or user is the epoch that
// created it, so lower IDs are free for the built-in ones.
inline constexpr uint64_t kFirstEpoch = 32;
inline constexpr BucketId kFirstDatabaseId = 16;  // initially reserved for Redis database 0
constexpr BucketId default_bucket(BucketType type) { return BucketId(1 + uint8_t(type)); }
inline constexpr BucketId kDefaultLww = default_bucket(BucketType::kLww);
inline constexpr BucketId kDefaultSet = default_bucket(BucketType::kOrswot);
inline constexpr BucketId kDefaultCounter = default_bucket(BucketType::kPnCounter);
inline bool is_default_bucket(BucketId id) { return id < kFirstDatabaseId; }

// Returns the first configuration of a cluster. `members` must be ascending by node.
Configuration initial_configuration(std::string cluster_id, uint32_t ring_size,
                                    std::vector<Member> members, const BucketConfig& defaults);

// Gives a numbered Redis database the default quorums, but at most its number of replicas.
void set_database_defaults(BucketConfig& database, BucketQuorums defaults);

// Returns a copy of `current` with the next epoch, linked to `current` by its checksum.
Configuration successor(const Configuration& current);

// Whether `later` can come after `current` in one log. Two configurations of a cluster that violate
// this belong to different histories, which a restore from a backup creates (C38).
bool can_follow(const Configuration& current, const Configuration& later);
// Whether `next` can directly follow `current`.
bool is_successor(const Configuration& current, const Configuration& next);

// Returns the members that are neither leaving nor removed.
std::vector<const Member*> remaining_members(const Configuration& configuration);
// Returns the number of such members in a site.
size_t count_remaining_members(const Configuration& configuration, SiteId site);
// Returns the features that all remaining members support but that are not enabled yet.
Features features_to_enable(const Configuration& configuration);

// Validates the settings of a new bucket. Returns InvalidArgument with the valid range.
absl::Status check_bucket_config(const BucketConfig& config);

// Returns the next configuration, or InvalidArgument or AlreadyExists. An unopened database keeps
// its ID, and so its data, if `config` has its type and replication factor.
absl::StatusOr<Configuration> create_bucket(const Configuration& current, BucketConfig config);
// Returns the next configuration, or NotFound, or PermissionDenied for a default bucket. A numbered
// database becomes an unopened one with the quorums `defaults`.
absl::StatusOr<Configuration> delete_bucket(const Configuration& current, std::string_view name,
                                            BucketQuorums defaults = {});
// Empties a Redis database by giving its name a new bucket ID. If `config.replication_n` is not 0,
// also applies `config`, creating the bucket if necessary. If it is 0, flushing a missing bucket is
// a no-op and returns AlreadyExists ("already in effect"), which callers report as success. Returns
// InvalidArgument for invalid settings or a non-Redis bucket.
absl::StatusOr<Configuration> flush_bucket(const Configuration& current,
                                           const BucketConfig& config);

// The check_user functions return InvalidArgument with the violated rule.
absl::Status check_user_name(std::string_view name);
absl::Status check_user(const User& user);

void to_pb(const User& from, pb::UserRecord* to);
void to_pb(const Configuration& from, pb::Configuration* to);
// Returns DataLoss if the message is not a valid configuration.
absl::StatusOr<Configuration> from_pb(const pb::Configuration& from);

// Returns DataLoss with the violated invariant.
absl::Status check_configuration(const Configuration& configuration);

// Hash of the serialized configuration. Its successor stores it as previous_checksum.
uint64_t checksum(const Configuration& configuration);

}  // namespace vordb
