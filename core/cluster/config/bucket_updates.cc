#include "core/cluster/config/bucket_updates.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"

namespace vordb::cluster {
namespace {

// The bucket's settings once the update has completed. They may be invalid.
BucketConfig updated_config(const Bucket& bucket, const BucketUpdate& update) {
  BucketConfig config = bucket.config;
  config.ttl_seconds = update.ttl_seconds.value_or(config.ttl_seconds);
  config.write_quorum = update.write_quorum;
  config.read_quorum = update.read_quorum;
  config.write_share = update.write_share;
  config.read_share = update.read_share;
  config.fill_quorums(bucket.target_quorums());
  return config;
}

// Without a TTL, keys are read and written without regard to expiry. Turning it off would therefore
// revive expired keys, and turning it on would split a key into parts with and without an expiry.
// This does not apply to Redis keys, each of which has its own expiration time.
absl::Status check_ttl_update(const BucketConfig& before, uint64_t ttl_seconds) {
  if (before.type == BucketType::kRedis || (before.ttl_seconds == 0) == (ttl_seconds == 0))
    return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("ttl_seconds cannot change from ", before.ttl_seconds, " to ", ttl_seconds,
                   ", because expiry cannot be turned on or off; create another bucket, and copy "
                   "the keys with dump and load"));
}

absl::Status check_site_sizes(const Configuration& current, BucketQuorums from, BucketQuorums to) {
  const size_t raised = std::max(to.write.count > from.write.count ? to.write.count : 0,
                                 to.read.count > from.read.count ? to.read.count : 0);
  for (SiteId site = 0; site < SiteId(current.sites.size()); ++site) {
    const size_t members = count_remaining_members(current, site);
    if (members == 0 || members >= raised) continue;
    return absl::FailedPreconditionError(
        absl::StrCat("a quorum of ", raised, " would make requests fail, because ",
                     current.has_several_sites() ? "site " + current.sites[site] : "the cluster",
                     " has only ", members, members == 1 ? " member" : " members",
                     "; add members first, or set accept_loss (--accept-loss) to proceed"));
  }
  return absl::OkStatus();
}

}  // namespace

const Bucket* bucket_to_update(const Configuration& configuration, const BucketUpdate& update) {
  const Bucket* bucket = configuration.bucket(std::string_view(update.name));
  return bucket ? bucket : configuration.unopened_database(update.name);
}

BucketQuorums updated_quorums(const Bucket& bucket, const BucketUpdate& update) {
  return updated_config(bucket, update).quorums();
}

bool raises_quorum(const Bucket& bucket, BucketQuorums to) {
  const BucketQuorums from = bucket.established_quorums();
  const uint8_t n = bucket.config.replication_n;
  return to.write.exceeds(from.write, n) || to.read.exceeds(from.read, n);
}

absl::StatusOr<Configuration> update_bucket(const Configuration& current,
                                            const BucketUpdate& update, bool accept_loss) {
  const Bucket* before = bucket_to_update(current, update);
  if (!before) return absl::NotFoundError("bucket not found");
  Bucket after{before->id, updated_config(*before, update)};
  const BucketQuorums from = before->established_quorums(), to = after.config.quorums();
  absl::Status valid = check_bucket_config(after.config);
  if (valid.ok()) valid = check_ttl_update(before->config, after.config.ttl_seconds);
  if (valid.ok() && !accept_loss) valid = check_site_sizes(current, before->quorums(), to);
  if (!valid.ok()) return valid;
  const bool keeps_quorums = to == before->target_quorums();
  // An update without effect takes an entry too, because `current` may be outdated.
  Configuration next = successor(current);
  if (keeps_quorums) {
    after.change = before->change;
  } else if (raises_quorum(*before, to)) {
    after.change = QuorumChange{next.epoch, from, to};
    // Owners then reject the requests of coordinators that still use the old quorums (C11).
    for (Partition& partition : next.partitions) partition.partition_version = next.epoch;
  }
  after.config.set_quorums(after.quorums());
  next.add_bucket(std::move(after));
  return next;
}

bool try_finish_quorum_changes(Configuration& next, uint64_t barrier_epoch,
                               BucketQuorums defaults) {
  // A later owner may have copied its data from owners that had not passed the barrier yet.
  const auto has_changed = [&](const Partition& p) { return p.partition_version > barrier_epoch; };
  if (next.quorum_change_epoch() == 0 ||
      std::any_of(next.partitions.begin(), next.partitions.end(), has_changed))
    return false;
  for (auto& [id, bucket] : next.buckets) {
    bucket.config.set_quorums(bucket.target_quorums());
    bucket.change.reset();
  }
  if (std::exchange(next.has_unchecked_databases, false)) {
    for (auto& [id, empty] : next.unopened_databases) set_database_defaults(empty.config, defaults);
  }
  return true;
}

}  // namespace vordb::cluster
