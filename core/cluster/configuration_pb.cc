// Conversion to and from the canonical protobuf form. Decoding validates the configuration, because
// it comes from a disk or a peer.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/cluster/configuration.h"
#include "proto/storage.pb.h"

namespace vordb {

void to_pb(const User& from, pb::UserRecord* to) {
  to->set_id(from.id);
  to->set_name(from.name);
  to->mutable_secret_hashes()->Assign(from.secret_hashes.begin(), from.secret_hashes.end());
  for (const Grant& grant : from.grants) {
    pb::GrantRecord* out = to->add_grants();
    out->set_pattern(grant.pattern);
    out->set_rights(grant.rights);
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
    out->set_status(uint32_t(m.status));
    out->set_admitted(m.admitted);
    out->set_nonce(m.nonce);
    out->set_disk_id(m.disk_id);
    out->mutable_features()->Assign(m.features.begin(), m.features.end());
  }
  to->set_last_node(from.last_node);
  to->set_removed_epoch(from.removed_epoch);
  for (const Partition& p : from.partitions) {
    pb::PartitionRecord* out = to->add_partitions();
    out->set_pv(p.pv);
    out->set_move(p.move);
    out->mutable_owners()->Assign(p.owners.begin(), p.owners.end());
    out->mutable_next()->Assign(p.next.begin(), p.next.end());
    out->mutable_draining()->Assign(p.draining.begin(), p.draining.end());
    out->set_idempotency_owner_since(p.idempotency_owner_since);
  }
  to->mutable_replication_since()->Assign(from.replication_since.begin(),
                                          from.replication_since.end());
  for (const auto& [id, bucket] : from.buckets) {
    pb::BucketRecord* out = to->add_buckets();
    out->set_id(id);
    pb::BucketConfig* config = out->mutable_config();
    config->set_name(bucket.config.name);
    config->set_type(to_string(bucket.config.type));
    config->set_ttl_seconds(int64_t(bucket.config.ttl_seconds));
    config->set_replication_n(bucket.config.replication_n);
    config->set_write_quorum(bucket.config.write_quorum);
    config->set_read_quorum(bucket.config.read_quorum);
  }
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
  if (absl::Status valid = check_bucket_config(config); !valid.ok()) {
    return absl::DataLossError(absl::StrCat("invalid bucket in configuration: ", valid.message()));
  }
  return bucket;
}

User user_from_pb(const pb::UserRecord& from) {
  User user{from.id(), from.name(), {}, {}};
  user.secret_hashes.assign(from.secret_hashes().begin(), from.secret_hashes().end());
  for (const pb::GrantRecord& g : from.grants()) user.grants.push_back({g.rights(), g.pattern()});
  return user;
}

void members_from_pb(const pb::Configuration& from, Configuration* to) {
  to->last_node = from.last_node();
  to->removed_epoch = from.removed_epoch();
  for (const pb::MemberRecord& m : from.members()) {
    to->members.push_back(Member{m.node(), m.node_id(), m.address(), m.zone(),
                                 MemberStatus(m.status()), m.admitted(), m.nonce(), m.disk_id(),
                                 Features(m.features().begin(), m.features().end())});
  }
  to->enabled_features.assign(from.enabled_features().begin(), from.enabled_features().end());
}

void partitions_from_pb(const pb::Configuration& from, Configuration* to) {
  to->partitions.reserve(size_t(from.partitions_size()));
  for (const pb::PartitionRecord& p : from.partitions()) {
    Partition partition;
    partition.pv = p.pv();
    partition.move = p.move();
    partition.owners.assign(p.owners().begin(), p.owners().end());
    partition.next.assign(p.next().begin(), p.next().end());
    partition.draining.assign(p.draining().begin(), p.draining().end());
    partition.idempotency_owner_since = p.idempotency_owner_since();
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
  for (const pb::UserRecord& user : from.users()) to.users.push_back(user_from_pb(user));
  to.recent_operations.assign(from.recent_operations().begin(), from.recent_operations().end());
  if (from.replication_since_size() != kReplicationMax) {
    return absl::DataLossError("invalid configuration: replication_since has the wrong length");
  }
  for (int n = 0; n < kReplicationMax; ++n) {
    to.replication_since[size_t(n)] = from.replication_since(n);
  }
  if (absl::Status status = check_configuration(to); !status.ok()) return status;
  return to;
}

}  // namespace vordb
