#include "core/cluster/config/configuration.h"
#include "core/api/redis_database.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/base/host_port.h"
#include "core/base/utf8.h"
#include "core/cluster/config/partition_moves.h"
#include "proto/storage.pb.h"

namespace vordb {

namespace {

// Keeps deadlines from overflowing.
constexpr uint64_t kMaxTtlSeconds = 100ull * 365 * 24 * 3600;

void reserve_database(Configuration& next, BucketId id, std::string name, BucketQuorums defaults) {
  const uint8_t n = next.bucket(kDefaultLww)->config.replication_n;
  next.unopened_databases[id] = {id, {std::move(name), BucketType::kRedis, 0, n}};
  set_database_defaults(next.unopened_databases[id].config, defaults);
}

}  // namespace

void set_database_defaults(BucketConfig& database, BucketQuorums defaults) {
  for (Quorum* quorum : {&defaults.write, &defaults.read})
    quorum->count = std::min(quorum->count, database.replication_n);
  database.set_quorums(defaults);
}

Configuration successor(const Configuration& current) {
  Configuration next = current;
  next.epoch = current.epoch + 1;
  next.previous_checksum = checksum(current);
  return next;
}

bool can_follow(const Configuration& current, const Configuration& later) {
  if (later.epoch <= current.epoch || later.cluster_id != current.cluster_id ||
      later.ring_size != current.ring_size || later.members.size() < current.members.size())
    return false;
  if (later.epoch == current.epoch + 1 && later.previous_checksum != checksum(current))
    return false;
  // Members are only appended, and a removal is final.
  for (size_t i = 0; i < later.members.size(); ++i) {
    const Member& after = later.members[i];
    if (i >= current.members.size()) {
      if (after.admission_epoch <= current.epoch) return false;
      continue;
    }
    const Member& before = current.members[i];
    if (after.node != before.node || after.nonce != before.nonce) return false;
    if (before.status == MemberStatus::kRemoved && after.status != before.status) return false;
  }
  // The ID of a bucket or user is the epoch that created it.
  return std::all_of(later.buckets.begin(), later.buckets.end(),
                     [&](const auto& bucket) {
                       return bucket.first > current.epoch || current.bucket(bucket.first);
                     }) &&
         std::all_of(later.users.begin(), later.users.end(), [&](const User& user) {
           return user.id > current.epoch || current.user(user.id);
         });
}

bool is_successor(const Configuration& current, const Configuration& next) {
  return next.epoch == current.epoch + 1 && can_follow(current, next);
}

std::vector<const Member*> remaining_members(const Configuration& configuration) {
  std::vector<const Member*> staying;
  for (const Member& m : configuration.members) {
    if (m.status != MemberStatus::kLeaving && m.status != MemberStatus::kRemoved)
      staying.push_back(&m);
  }
  return staying;
}

size_t count_remaining_members(const Configuration& configuration, SiteId site) {
  const std::vector<const Member*> members = remaining_members(configuration);
  return size_t(std::count_if(members.begin(), members.end(), [&](const Member* member) {
    return configuration.site_named(member->site) == site;
  }));
}

Features features_to_enable(const Configuration& configuration) {
  const std::vector<const Member*> staying = remaining_members(configuration);
  if (staying.empty()) return {};
  Features common = missing_features(staying.front()->features, configuration.enabled_features);
  for (const Member* m : staying) {
    std::erase_if(common, [&](const std::string& name) { return !has_feature(m->features, name); });
  }
  return common;
}

const char* to_string(MemberStatus status) {
  switch (status) {
    case MemberStatus::kJoining:
      return "joining";
    case MemberStatus::kUp:
      return "up";
    case MemberStatus::kLeaving:
      return "leaving";
    case MemberStatus::kDown:
      return "down";
    case MemberStatus::kRemoved:
      return "removed";
  }
  return "";
}

const Bucket* Configuration::bucket(BucketId id) const {
  const auto at = buckets.find(id);
  if (at != buckets.end()) return &at->second;
  const auto unopened = unopened_databases.find(id);
  return unopened == unopened_databases.end() ? nullptr : &unopened->second;
}

const Bucket* Configuration::unopened_database(std::string_view name) const {
  for (const auto& [id, database] : unopened_databases) {
    if (database.config.name == name) return &database;
  }
  return nullptr;
}

bool Configuration::has_database(uint8_t n) const {
  return std::any_of(buckets.begin(), buckets.end(), [n](const auto& row) {
    return row.second.is_redis() && (n == 0 || row.second.config.replication_n == n);
  });
}

const Bucket* Configuration::fenced_database(BucketId id) const {
  const auto at = buckets.find(id);
  return at != buckets.end() && at->second.is_redis() && at->second.is_strict() ? &at->second
                                                                                : nullptr;
}

bool Configuration::has_fenced_database(uint8_t n) const {
  return std::any_of(buckets.begin(), buckets.end(), [&](const auto& row) {
    return row.second.config.replication_n == n && fenced_database(row.first);
  });
}

uint64_t Configuration::quorum_change_epoch() const {
  uint64_t latest = has_unchecked_databases ? kFirstEpoch : 0;
  for (const auto& [id, bucket] : buckets) {
    if (bucket.change) latest = std::max(latest, bucket.change->epoch);
  }
  return latest;
}

const Bucket* Configuration::bucket(std::string_view name) const {
  const auto at = bucket_names.find(name);
  return at == bucket_names.end() ? nullptr : bucket(at->second);
}

const User* Configuration::user(UserId id) const {
  const auto at = std::partition_point(users.begin(), users.end(),
                                       [id](const User& candidate) { return candidate.id < id; });
  return at != users.end() && at->id == id ? &*at : nullptr;
}

const User* Configuration::user(std::string_view name) const {
  for (const User& candidate : users) {
    if (candidate.name == name) return &candidate;
  }
  return nullptr;
}

const Member* Configuration::member(NodeNumber node) const {
  for (const Member& m : members) {
    if (m.node == node) return &m;
  }
  return nullptr;
}

bool Configuration::is_member(NodeNumber node) const {
  const Member* found = member(node);
  return found && found->status != MemberStatus::kRemoved;
}

bool Configuration::is_stopping(NodeNumber node) const {
  const Member* found = member(node);
  return found && found->is_stopping && found->status != MemberStatus::kRemoved;
}

bool Configuration::has_other_members(NodeNumber node) const {
  return std::any_of(members.begin(), members.end(), [&](const Member& member) {
    return member.node != node && member.status != MemberStatus::kRemoved;
  });
}

namespace {
std::span<const NodeNumber> first_n(const std::vector<NodeNumber>& nodes, uint8_t n) {
  return std::span<const NodeNumber>(nodes).first(std::min<size_t>(n, nodes.size()));
}
}  // namespace

SiteId Configuration::site_named(std::string_view name) const {
  const auto at = std::find(sites.begin(), sites.end(), name);
  return at == sites.end() ? kMaxSites : SiteId(at - sites.begin());
}

SiteId Configuration::site_of(NodeNumber node) const {
  const Member* found = member(node);
  return found ? site_named(found->site) : kMaxSites;
}

std::vector<NodeNumber> Configuration::site_members(SiteId site) const {
  std::vector<NodeNumber> nodes;
  for (const Member& m : members) {
    if (m.status != MemberStatus::kRemoved && site_named(m.site) == site) nodes.push_back(m.node);
  }
  return nodes;
}

bool Configuration::has_several_sites() const {
  const Member* first = nullptr;
  for (const Member& m : members) {
    if (m.status == MemberStatus::kRemoved) continue;
    if (first && first->site != m.site) return true;
    first = &m;
  }
  return false;
}

const SitePartition& Configuration::partition(PlacementId placement, SiteId site) const {
  if (placement.partition < partitions.size() && site < partition(placement).sites.size())
    return partition(placement).sites[site];
  static const SitePartition kEmpty;
  return kEmpty;
}

std::span<const NodeNumber> Configuration::owners(PlacementId placement, SiteId site) const {
  return first_n(partition(placement, site).owners, placement.n);
}

std::span<const NodeNumber> Configuration::next_owners(PlacementId placement, SiteId site) const {
  return first_n(partition(placement, site).next_owners, placement.n);
}

NodeNumber Configuration::idempotency_owner(PlacementId placement, SiteId site) const {
  for (const NodeNumber node : owners(placement, site)) {
    if (is_member(node)) return node;
  }
  return 0;
}

Home Configuration::home(PlacementId placement, SiteId site) const {
  const SitePartition& local = partition(placement, site);
  if (const Home* recorded = local.recorded_home(placement.n)) return *recorded;
  return {placement.n, idempotency_owner(placement, site), local.idempotency_owner_since};
}

LocalSite LocalSite::of(const Configuration& configuration, NodeNumber node) {
  const SiteId id = configuration.site_of(node);
  const bool has_replicas = std::all_of(
      configuration.partitions.begin(), configuration.partitions.end(),
      [&](const Partition& p) { return id < p.sites.size() && !p.sites[id].owners.empty(); });
  return {id, !configuration.has_several_sites(), has_replicas};
}

bool Configuration::has_applied(uint64_t operation) const {
  return std::ranges::contains(recent_operations, operation);
}

uint64_t Configuration::cluster_hash() const {
  return cluster_id.empty() ? 0 : XXH3_64bits(cluster_id.data(), cluster_id.size());
}

void Configuration::add_bucket(Bucket bucket) {
  uint64_t& since = replication_since[bucket.config.replication_n - 1];
  if (since == 0) since = epoch;
  if (const Bucket* unopened = unopened_database(bucket.config.name))
    unopened_databases.erase(BucketId(unopened->id));
  bucket_names[bucket.config.name] = bucket.id;
  buckets[bucket.id] = std::move(bucket);
}

Configuration initial_configuration(std::string cluster_id, uint32_t ring_size,
                                    std::vector<Member> members, const BucketConfig& defaults) {
  Configuration initial;
  initial.epoch = kFirstEpoch;
  initial.cluster_id = std::move(cluster_id);
  initial.ring_size = ring_size;
  initial.sites.clear();
  for (Member& m : members) {
    if (initial.site_named(m.site) == kMaxSites) initial.sites.push_back(m.site);
    m.admission_epoch = kFirstEpoch;
    m.status = MemberStatus::kUp;
  }
  initial.last_node = members.back().node;
  initial.members = std::move(members);
  initial.enabled_features = features_to_enable(initial);
  for (const BucketTypeRow& row : kNativeBucketTypes) {
    BucketConfig config = defaults;
    config.type = row.type;
    config.name = row.default_bucket;
    initial.add_bucket(Bucket{default_bucket(row.type), std::move(config)});
  }
  for (int number = 0; number < redis::kDatabaseCount; ++number) {
    reserve_database(initial, kFirstDatabaseId + BucketId(number), redis::database_name(number),
                     defaults.quorums());
  }
  initial.partitions.assign(ring_size, Partition{kFirstEpoch});
  for (SiteId site = 0; site < SiteId(initial.sites.size()); ++site) {
    const cluster::OwnerLists owners =
        cluster::assign_owners(cluster::OwnerLists(ring_size), cluster::ring_members(initial, site),
                               cluster::replication_in_use(initial));
    for (size_t p = 0; p < owners.size(); ++p)
      initial.partitions[p].sites.push_back({.owners = owners[p]});
  }
  return initial;
}

absl::Status check_bucket_config(const BucketConfig& config) {
  if (config.name.empty() || config.name.size() > kMaxBucketNameBytes) {
    return absl::InvalidArgumentError("bucket name must be 1 to 64 bytes");
  }
  if (!is_utf8(config.name)) return absl::InvalidArgumentError("bucket name must be valid UTF-8");
  if (config.ttl_seconds > kMaxTtlSeconds) {
    return absl::InvalidArgumentError(
        absl::StrCat("ttl_seconds must be at most ", kMaxTtlSeconds, " (100 years)"));
  }
  if (config.replication_n < 1 || config.replication_n > kMaxReplication) {
    return absl::InvalidArgumentError("replication_n must be between 1 and 9");
  }
  const auto check_quorum = [&](const char* name, uint8_t quorum, Share share) {
    if (const size_t implied = Quorum(1, share).of(config.replication_n);
        share != Share::kNone && quorum != implied) {
      return absl::InvalidArgumentError(
          absl::StrCat(name, " is ", int(quorum), ", but the consistency level means ", implied,
                       " with replication_n ", int(config.replication_n), "; omit one of them"));
    }
    if (quorum >= 1 && quorum <= config.replication_n) return absl::OkStatus();
    return absl::InvalidArgumentError(absl::StrCat(
        name, " must be between 1 and replication_n, which is ", int(config.replication_n)));
  };
  if (absl::Status w = check_quorum("write_quorum", config.write_quorum, config.write_share);
      !w.ok())
    return w;
  return check_quorum("read_quorum", config.read_quorum, config.read_share);
}

static Configuration with_bucket(const Configuration& current, Configuration next,
                                 BucketConfig config, bool keeps_data) {
  const Bucket* unopened = current.unopened_database(config.name);
  const bool keeps_id = keeps_data && unopened && config.type == BucketType::kRedis &&
                        config.replication_n == unopened->config.replication_n;
  next.add_bucket(Bucket{keeps_id ? unopened->id : next.epoch, std::move(config)});
  const size_t before = cluster::replication_in_use(current);
  if (cluster::replication_in_use(next) > before) cluster::extend_owner_lists(next, before);
  return next;
}

absl::StatusOr<Configuration> create_bucket(const Configuration& current, BucketConfig config) {
  if (absl::Status valid = check_bucket_config(config); !valid.ok()) return valid;
  if (current.bucket(std::string_view(config.name))) {
    return absl::AlreadyExistsError("a bucket with this name already exists");
  }
  // The configuration and each member's usage report are sent as single messages.
  constexpr size_t kMaxBuckets = 10'000;
  if (current.bucket_names.size() >= kMaxBuckets) {
    return absl::InvalidArgumentError(
        absl::StrCat("a cluster is limited to ", kMaxBuckets,
                     " buckets; delete unused ones, or separate data by key prefixes"));
  }
  return with_bucket(current, successor(current), std::move(config), /*keeps_data=*/true);
}

absl::StatusOr<Configuration> delete_bucket(const Configuration& current, std::string_view name,
                                            BucketQuorums defaults) {
  const Bucket* bucket = current.bucket(name);
  if (!bucket) return absl::NotFoundError("bucket not found");
  if (is_default_bucket(bucket->id)) {
    return absl::PermissionDeniedError("the default buckets cannot be deleted");
  }
  Configuration next = successor(current);
  next.bucket_names.erase(std::string(name));
  next.buckets.erase(bucket->id);
  if (redis::database_number(name) >= 0)
    reserve_database(next, next.epoch, std::string(name), defaults);
  return next;
}

absl::StatusOr<Configuration> flush_bucket(const Configuration& current,
                                           const BucketConfig& config) {
  const Bucket* bucket = current.bucket(std::string_view(config.name));
  const bool has_settings = config.replication_n != 0;
  if (config.type != BucketType::kRedis || (bucket && !bucket->is_redis()))
    return absl::InvalidArgumentError("the bucket is not of type redis");
  if (!bucket && !has_settings) return absl::AlreadyExistsError("the database is already empty");
  if (absl::Status valid = check_bucket_config(config); !bucket && !valid.ok()) return valid;
  Configuration next = successor(current);
  if (bucket) next.buckets.erase(bucket->id);
  next = with_bucket(current, std::move(next), has_settings ? config : bucket->config,
                     /*keeps_data=*/false);
  if (!has_settings) next.buckets.at(next.epoch).change = bucket->change;
  return next;
}

uint64_t checksum(const Configuration& configuration) {
  pb::Configuration message;
  to_pb(configuration, &message);
  const std::string bytes = message.SerializeAsString();
  return XXH3_64bits(bytes.data(), bytes.size());
}

// Validation of configurations.

namespace {

absl::Status check_members(const Configuration& configuration) {
  NodeNumber previous = 0;
  for (const Member& m : configuration.members) {
    if (m.node <= previous || m.node > configuration.last_node) {
      return absl::DataLossError("invalid configuration: member numbers are out of order or range");
    }
    previous = m.node;
    if (m.admission_epoch < kFirstEpoch || m.admission_epoch > configuration.epoch ||
        m.node_id.empty()) {
      return absl::DataLossError(
          "invalid configuration: a member has an empty name or a bad epoch");
    }
    if (m.status == MemberStatus::kRemoved) continue;
    if (configuration.site_named(m.site) == kMaxSites)
      return absl::DataLossError("invalid configuration: a member's site is unknown");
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
  for (const Member* m : remaining_members(configuration)) {
    if (missing_features(configuration.enabled_features, m->features).empty()) continue;
    return absl::DataLossError("invalid configuration: a member lacks an enabled feature");
  }
  return absl::OkStatus();
}

absl::Status check_users(const Configuration& configuration) {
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

absl::Status check_sites(const Configuration& configuration) {
  for (size_t site = 0; site < configuration.sites.size(); ++site) {
    const std::string& name = configuration.sites[site];
    if (site >= kMaxSites || !is_node_id(name) || configuration.site_named(name) != site)
      return absl::DataLossError("invalid configuration: malformed list of sites");
  }
  return absl::OkStatus();
}

// Whether `nodes` are at most kMaxReplication distinct, known members of the site.
bool is_valid_owner_list(const Configuration& configuration, SiteId site,
                         const std::vector<NodeNumber>& nodes) {
  if (nodes.size() > kMaxReplication) return false;
  for (size_t i = 0; i < nodes.size(); ++i) {
    if (configuration.site_of(nodes[i]) != site) return false;
    if (std::find(nodes.begin(), nodes.begin() + ptrdiff_t(i), nodes[i]) !=
        nodes.begin() + ptrdiff_t(i))
      return false;
  }
  return true;
}

bool has_valid_owners(const Configuration& configuration, const Partition& partition, SiteId site) {
  const SitePartition& local = partition.sites[site];
  if (local.move_epoch > partition.partition_version) return false;
  if (local.idempotency_owner_since > configuration.epoch) return false;
  if ((local.move_epoch == 0) != local.next_owners.empty()) return false;
  uint8_t previous_n = 0;
  for (const Home& home : local.homes) {
    if (home.n <= std::exchange(previous_n, home.n) || home.n > kMaxReplication ||
        home.epoch > partition.partition_version || home.failover_epoch > home.epoch)
      return false;
    if (home.node != 0 && !contains(first_n(local.owners, home.n), home.node)) return false;
  }
  return is_valid_owner_list(configuration, site, local.owners) &&
         is_valid_owner_list(configuration, site, local.next_owners);
}

bool is_valid_partition(const Configuration& configuration, const Partition& partition) {
  if (partition.partition_version < kFirstEpoch ||
      partition.partition_version > configuration.epoch ||
      partition.sites.size() != configuration.sites.size())
    return false;
  bool has_owners = false;
  for (SiteId site = 0; site < SiteId(partition.sites.size()); ++site) {
    if (!has_valid_owners(configuration, partition, site)) return false;
    has_owners |= !partition.sites[site].target().empty();
  }
  if (!has_owners) return false;
  const std::vector<NodeNumber>& draining = partition.draining_owners;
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
        "the user 'admin' is built in; its secret is stored in a file on each node");
  return absl::OkStatus();
}

absl::Status check_user(const User& user) {
  if (absl::Status name = check_user_name(user.name); !name.ok()) return name;
  const std::vector<std::string>& hashes = user.secret_hashes;
  if (user.name == kAnonymousName) {
    if (!hashes.empty())
      return absl::InvalidArgumentError("the user 'anonymous' cannot have a secret");
  } else if (hashes.empty() || hashes.size() > 2 || hashes.front().size() != kSecretHashBytes ||
             hashes.back().size() != kSecretHashBytes) {
    return absl::InvalidArgumentError("a user needs a secret, given as its 32-byte SHA-256 hash");
  }
  if (user.grants.size() > kMaxGrants)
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
  if (configuration.epoch < kFirstEpoch || configuration.epoch >> 63 || ring_size == 0 ||
      ring_size > 65536) {
    return absl::DataLossError("invalid configuration: epoch or ring size is out of range");
  }
  if (configuration.cluster_id.empty()) {
    return absl::DataLossError("invalid configuration: empty cluster ID");
  }
  if (absl::Status sites = check_sites(configuration); !sites.ok()) return sites;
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
  for (const auto& [id, database] : configuration.unopened_databases) {
    if (!database.is_redis() || configuration.buckets.contains(id) ||
        configuration.bucket(std::string_view(database.config.name)) ||
        configuration.replication_since[database.config.replication_n - 1] == 0)
      return absl::DataLossError("invalid configuration: malformed unopened database");
  }
  if (configuration.quorum_change_epoch() > configuration.epoch)
    return absl::DataLossError("invalid configuration: a quorum change has a future epoch");
  if (!configuration.buckets.contains(kDefaultLww))
    return absl::DataLossError("invalid configuration: a default bucket is missing");
  for (const auto& [id, bucket] : configuration.buckets) {
    if (configuration.replication_since[bucket.config.replication_n - 1] == 0) {
      return absl::DataLossError(
          "invalid configuration: a bucket's replication_n is not marked as in use");
    }
  }
  return absl::OkStatus();
}

// Conversion to and from the canonical protobuf form. Decoding validates the configuration, because
// it comes from a disk or a peer.

void to_pb(const User& from, pb::UserRecord* to) {
  to->set_id(from.id);
  to->set_name(from.name);
  to->mutable_secret_hashes()->Assign(from.secret_hashes.begin(), from.secret_hashes.end());
  for (const Grant& grant : from.grants) {
    pb::GrantRecord* out = to->add_grants();
    out->set_pattern(grant.pattern);
    out->set_permissions(grant.permissions);
  }
}

static void to_pb(const Bucket& from, pb::BucketRecord* to) {
  to->set_id(from.id);
  pb::BucketConfig* config = to->mutable_config();
  config->set_name(from.config.name);
  config->set_type(to_string(from.config.type));
  config->set_ttl_seconds(int64_t(from.config.ttl_seconds));
  config->set_replication_n(from.config.replication_n);
  config->set_write_quorum(from.config.write_quorum);
  config->set_read_quorum(from.config.read_quorum);
  config->set_write_share(uint32_t(from.config.write_share));
  config->set_read_share(uint32_t(from.config.read_share));
  if (!from.change) return;
  pb::QuorumChangeRecord* change = to->mutable_change();
  change->set_epoch(from.change->epoch);
  change->set_old_write_quorum(from.change->from.write.count);
  change->set_old_read_quorum(from.change->from.read.count);
  change->set_new_write_quorum(from.change->to.write.count);
  change->set_new_read_quorum(from.change->to.read.count);
  change->set_old_write_share(uint32_t(from.change->from.write.share));
  change->set_old_read_share(uint32_t(from.change->from.read.share));
  change->set_new_write_share(uint32_t(from.change->to.write.share));
  change->set_new_read_share(uint32_t(from.change->to.read.share));
}

static void to_pb(const Partition& from, pb::PartitionRecord* to) {
  to->set_partition_version(from.partition_version);
  to->mutable_draining()->Assign(from.draining_owners.begin(), from.draining_owners.end());
  for (const SitePartition& site : from.sites) {
    pb::SitePartitionRecord* out = to->add_sites();
    out->set_move(site.move_epoch);
    out->mutable_owners()->Assign(site.owners.begin(), site.owners.end());
    out->mutable_next()->Assign(site.next_owners.begin(), site.next_owners.end());
    out->set_idempotency_owner_since(site.idempotency_owner_since);
    for (const Home& home : site.homes) {
      pb::HomeRecord* record = out->add_homes();
      record->set_replication_n(home.n);
      record->set_node(home.node);
      record->set_epoch(home.epoch);
      record->set_failover_epoch(home.failover_epoch);
    }
  }
}

void to_pb(const Configuration& from, pb::Configuration* to) {
  to->set_epoch(from.epoch);
  to->set_cluster_id(from.cluster_id);
  to->set_previous_checksum(from.previous_checksum);
  to->set_ring_size(from.ring_size);
  for (const Member& m : from.members) {
    pb::MemberRecord* out = to->add_members();
    out->set_node(m.node);
    out->set_node_id(m.node_id);
    out->set_address(m.address);
    out->set_zone(m.zone);
    out->set_site(m.site);
    out->set_status(uint32_t(m.status));
    out->set_admitted(m.admission_epoch);
    out->set_nonce(m.nonce);
    out->set_disk_id(m.disk_id);
    out->set_stopping(m.is_stopping);
    out->set_lost(m.is_lost);
    out->mutable_features()->Assign(m.features.begin(), m.features.end());
  }
  to->set_last_node(from.last_node);
  to->set_removed_epoch(from.removed_epoch);
  to->set_lost_members(from.lost_members);
  to->mutable_sites()->Assign(from.sites.begin(), from.sites.end());
  for (const Partition& p : from.partitions) to_pb(p, to->add_partitions());
  to->mutable_former_clusters()->Assign(from.former_clusters.begin(), from.former_clusters.end());
  to->mutable_replication_since()->Assign(from.replication_since.begin(),
                                          from.replication_since.end());
  for (const auto& [id, bucket] : from.buckets) to_pb(bucket, to->add_buckets());
  for (const auto& [id, bucket] : from.unopened_databases)
    to_pb(bucket, to->add_unopened_databases());
  to->set_databases_checked(!from.has_unchecked_databases);
  to->mutable_recent_operations()->Assign(from.recent_operations.begin(),
                                          from.recent_operations.end());
  to->mutable_enabled_features()->Assign(from.enabled_features.begin(),
                                         from.enabled_features.end());
  for (const User& user : from.users) to_pb(user, to->add_users());
}

namespace {

absl::StatusOr<Bucket> bucket_from_pb(const pb::BucketRecord& from) {
  Bucket bucket;
  bucket.id = from.id();
  BucketConfig& config = bucket.config;
  config.name = from.config().name();
  const BucketTypeRow* type = find_bucket_type(from.config().type());
  if (!type) return absl::DataLossError("invalid configuration: unknown bucket type");
  config.type = type->type;
  config.ttl_seconds = uint64_t(from.config().ttl_seconds());
  config.replication_n = uint8_t(from.config().replication_n());
  config.write_quorum = uint8_t(from.config().write_quorum());
  config.read_quorum = uint8_t(from.config().read_quorum());
  config.write_share = Share(from.config().write_share());
  config.read_share = Share(from.config().read_share());
  if (absl::Status valid = check_bucket_config(config); !valid.ok()) {
    return absl::DataLossError(absl::StrCat("invalid bucket in configuration: ", valid.message()));
  }
  if (!from.has_change()) return bucket;
  const pb::QuorumChangeRecord& record = from.change();
  bucket.change = {record.epoch(),
                   {{uint8_t(record.old_write_quorum()), Share(record.old_write_share())},
                    {uint8_t(record.old_read_quorum()), Share(record.old_read_share())}},
                   {{uint8_t(record.new_write_quorum()), Share(record.new_write_share())},
                    {uint8_t(record.new_read_quorum()), Share(record.new_read_share())}}};
  if (bucket.quorums().write.of(config.replication_n) != config.write_quorum ||
      bucket.quorums().read.of(config.replication_n) != config.read_quorum)
    return absl::DataLossError("invalid configuration: malformed quorum change");
  return bucket;
}

User user_from_pb(const pb::UserRecord& from) {
  User user{from.id(), from.name(), {}, {}};
  user.secret_hashes.assign(from.secret_hashes().begin(), from.secret_hashes().end());
  for (const pb::GrantRecord& g : from.grants())
    user.grants.push_back({g.permissions(), g.pattern()});
  return user;
}

void members_from_pb(const pb::Configuration& from, Configuration* to) {
  to->last_node = from.last_node();
  to->removed_epoch = from.removed_epoch();
  to->lost_members = from.lost_members();
  for (const pb::MemberRecord& m : from.members()) {
    to->members.push_back(Member{m.node(), m.node_id(), m.address(), m.zone(),
                                 MemberStatus(m.status()), m.admitted(), m.nonce(), m.disk_id(),
                                 Features(m.features().begin(), m.features().end()), m.stopping(),
                                 m.site(), m.lost()});
  }
  to->enabled_features.assign(from.enabled_features().begin(), from.enabled_features().end());
}

void partitions_from_pb(const pb::Configuration& from, Configuration* to) {
  to->sites.assign(from.sites().begin(), from.sites().end());
  to->partitions.reserve(size_t(from.partitions_size()));
  for (const pb::PartitionRecord& p : from.partitions()) {
    Partition partition;
    partition.partition_version = p.partition_version();
    partition.draining_owners.assign(p.draining().begin(), p.draining().end());
    for (const pb::SitePartitionRecord& record : p.sites()) {
      SitePartition& site = partition.sites.emplace_back();
      site.move_epoch = record.move();
      site.owners.assign(record.owners().begin(), record.owners().end());
      site.next_owners.assign(record.next().begin(), record.next().end());
      site.idempotency_owner_since = record.idempotency_owner_since();
      for (const pb::HomeRecord& home : record.homes())
        site.homes.push_back(
            {uint8_t(home.replication_n()), home.node(), home.epoch(), home.failover_epoch()});
    }
    to->partitions.push_back(std::move(partition));
  }
}

}  // namespace

absl::StatusOr<Configuration> from_pb(const pb::Configuration& from) {
  Configuration to;
  to.epoch = from.epoch();
  to.cluster_id = from.cluster_id();
  to.previous_checksum = from.previous_checksum();
  to.ring_size = from.ring_size();
  to.former_clusters.assign(from.former_clusters().begin(), from.former_clusters().end());
  for (const pb::MemberRecord& m : from.members()) {
    if (m.status() > uint32_t(MemberStatus::kRemoved)) {
      return absl::DataLossError("invalid configuration: unknown member status");
    }
  }
  members_from_pb(from, &to);
  partitions_from_pb(from, &to);
  for (const pb::BucketRecord& b : from.buckets()) {
    absl::StatusOr<Bucket> bucket = bucket_from_pb(b);
    if (!bucket.ok()) return bucket.status();
    to.add_bucket(*std::move(bucket));
  }
  for (const pb::BucketRecord& b : from.unopened_databases()) {
    absl::StatusOr<Bucket> database = bucket_from_pb(b);
    if (!database.ok()) return database.status();
    to.unopened_databases[b.id()] = *std::move(database);
  }
  to.has_unchecked_databases = !from.databases_checked();
  for (const pb::UserRecord& user : from.users()) to.users.push_back(user_from_pb(user));
  to.recent_operations.assign(from.recent_operations().begin(), from.recent_operations().end());
  if (from.replication_since_size() != kMaxReplication) {
    return absl::DataLossError("invalid configuration: replication_since has the wrong length");
  }
  for (int n = 0; n < kMaxReplication; ++n) {
    to.replication_since[size_t(n)] = from.replication_since(n);
  }
  if (absl::Status status = check_configuration(to); !status.ok()) return status;
  return to;
}

}  // namespace vordb
