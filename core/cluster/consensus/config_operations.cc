#include "core/cluster/consensus/config_operations.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "core/base/assert.h"
#include "core/base/host_port.h"
#include "core/cluster/access/user_changes.h"
#include "core/cluster/config/bucket_updates.h"
#include "core/cluster/config/homes.h"
#include "core/cluster/config/partition_moves.h"
#include "core/cluster/config/quorum.h"

namespace vordb::cluster {

namespace {

using Result = absl::StatusOr<Configuration>;

Member* find(Configuration& configuration, NodeNumber node) {
  for (Member& m : configuration.members) {
    if (m.node == node) return &m;
  }
  return nullptr;
}

absl::Status unknown_member() { return absl::NotFoundError("no such member"); }
absl::Status already_removed() {
  return absl::AlreadyExistsError("the member has already been removed");
}

absl::Status check_address_is_free(const std::string& address, const Configuration& current) {
  for (const Member& m : current.members) {
    if (m.address != address || m.status == MemberStatus::kRemoved) continue;
    return absl::FailedPreconditionError(
        absl::StrCat("the address ", address, " belongs to the member ", m.node_id,
                     "; to replace that member, start this node with node_id ", m.node_id,
                     ", or first run `vordb-cli cluster remove ", m.node_id, "`"));
  }
  return absl::OkStatus();
}

// Gives the site an ID unless it has one. Returns false if there are too many sites.
bool add_site(Configuration& next, const std::string& name) {
  if (next.site_named(name) != kMaxSites) return true;
  for (SiteId site = 0; site < SiteId(next.sites.size()); ++site) {
    const auto has_no_owners = [&](const Partition& p) { return p.sites[site].target().empty(); };
    if (!next.site_members(site).empty() ||
        !std::all_of(next.partitions.begin(), next.partitions.end(), has_no_owners))
      continue;
    next.sites[site] = name;
    return true;
  }
  if (next.sites.size() == kMaxSites) return false;
  next.sites.push_back(name);
  for (Partition& p : next.partitions) p.sites.emplace_back();
  return true;
}

Result admit(const Joiner& joiner, const Configuration& current) {
  if (joiner.ring_size != current.ring_size) {
    return absl::FailedPreconditionError(
        absl::StrCat("the cluster's ring_size is ", current.ring_size, ", not ", joiner.ring_size));
  }
  if (joiner.node_id.empty() || joiner.address.empty() || !is_node_id(joiner.site)) {
    return absl::InvalidArgumentError("a joining node needs a name, an address and a site");
  }
  // For a known disk, a retry is a no-op, and a removed disk cannot return.
  for (const Member& m : current.members) {
    if (m.nonce != joiner.nonce || m.node_id != joiner.node_id) continue;
    if (m.status != MemberStatus::kRemoved) {
      return absl::AlreadyExistsError("this disk has already been admitted");
    }
    return absl::FailedPreconditionError("this disk was removed from the cluster");
  }
  if (current.last_node >= kMaxNodeNumber) {
    return absl::FailedPreconditionError("the cluster has run out of member numbers");
  }
  if (const Features missing = missing_features(current.enabled_features, joiner.features);
      !missing.empty()) {
    return absl::FailedPreconditionError(missing_features_message(missing));
  }
  // If the member with this name was admitted after the request was sent, the request may come from
  // the disk that it replaced.
  const Member* previous = member_by_id(current, joiner.node_id);
  if (previous && previous->node != joiner.replaced_node)
    return absl::UnavailableError("another disk with this node name was admitted concurrently");
  // Its writes may exist only in its own site, which must replace its replicas.
  if (previous && previous->site != joiner.site) {
    return absl::FailedPreconditionError(
        absl::StrCat("the member ", joiner.node_id, " belongs to site ", previous->site, ", not ",
                     joiner.site, "; correct the site setting, or first remove that member"));
  }
  // A forgotten setting would create a site, which copies all data.
  const auto is_in_default_site = [&](const Member& m) {
    return m.site == kDefaultSite && (current.is_member(m.node) || m.node_id == joiner.node_id);
  };
  if (joiner.site == kDefaultSite && std::ranges::none_of(current.members, is_in_default_site)) {
    return absl::FailedPreconditionError(
        absl::StrCat("this node has no site, but all members have one; set site to one of ",
                     absl::StrJoin(current.sites, ", "), ", or to the name of a new site"));
  }
  // An existing member may move to the address of another one that has yet to report its own move.
  if (!previous) {
    if (absl::Status free = check_address_is_free(joiner.address, current); !free.ok()) return free;
  }
  Configuration next = successor(current);
  if (!add_site(next, joiner.site)) {
    return absl::FailedPreconditionError(absl::StrCat("the cluster cannot have more than ",
                                                      int(kMaxSites), " sites; set site to one of ",
                                                      absl::StrJoin(current.sites, ", ")));
  }
  // The node has a new disk, so its previous disk is considered lost.
  if (previous) remove_member(next, previous->node);
  Member member;
  member.node = ++next.last_node;
  member.node_id = joiner.node_id;
  member.address = joiner.address;
  member.zone = joiner.zone;
  member.site = joiner.site;
  member.status = MemberStatus::kJoining;
  member.admission_epoch = next.epoch;
  member.nonce = joiner.nonce;
  member.features = joiner.features;
  next.members.push_back(std::move(member));
  return next;
}

Result confirm(NodeNumber node, uint64_t nonce, const Configuration& current) {
  const Member* member = current.member(node);
  if (!member || member->nonce != nonce) return unknown_member();
  if (member->status == MemberStatus::kRemoved) {
    return absl::FailedPreconditionError("the node was removed before its join completed");
  }
  if (member->status != MemberStatus::kJoining) {
    return absl::AlreadyExistsError("the node has already confirmed its join");
  }
  Configuration next = successor(current);
  find(next, node)->status = MemberStatus::kUp;
  rebalance(next, next.site_of(node));
  return next;
}

bool has_ring_members(const Configuration& configuration) {
  for (SiteId site = 0; site < SiteId(configuration.sites.size()); ++site) {
    if (!ring_members(configuration, site).empty()) return true;
  }
  return false;
}

// `nodes` are members of one site.
Result leave_members(std::span<const NodeNumber> nodes, bool accept_loss,
                     const Configuration& current) {
  Configuration next = successor(current);
  for (const NodeNumber node : nodes) find(next, node)->status = MemberStatus::kLeaving;
  if (next.members == current.members)
    return absl::AlreadyExistsError("the member is already leaving");
  if (!has_ring_members(next)) return absl::FailedPreconditionError("the last member cannot leave");
  if (const auto buckets = newly_unusable_buckets(current, next);
      !buckets.empty() && !accept_loss) {
    return absl::FailedPreconditionError(
        absl::StrCat("too few members would remain for the read or write quorum of these buckets: ",
                     absl::StrJoin(buckets, ", "),
                     "; add a member first, or set accept_loss (--accept-loss) to proceed"));
  }
  rebalance(next, current.site_of(nodes[0]));
  return next;
}

Result leave(NodeNumber node, bool accept_loss, const Configuration& current) {
  const Member* member = current.member(node);
  if (!member) return unknown_member();
  if (member->status == MemberStatus::kRemoved) return already_removed();
  return leave_members({&node, 1}, accept_loss, current);
}

// Two members that leave at the same time could leave a partition with a single owner. But a move
// that needs a corrupt replica would never end.
Result begin_rebuild_leave(const ConfigOperation& operation, const Configuration& current) {
  const NodeNumber node = operation.node;
  const bool exclusive = operation.is_exclusive;
  if (!current.is_member(node)) return leave(node, true, current);
  const SiteId site = current.site_of(node);
  for (const Member& m : current.members) {
    if (current.site_named(m.site) != site) continue;
    const bool stays = m.status == MemberStatus::kUp || m.status == MemberStatus::kRemoved;
    if (m.node == node || stays || (!exclusive && m.status != MemberStatus::kDown)) continue;
    return absl::FailedPreconditionError(
        absl::StrCat(m.node_id, " is ", to_string(m.status), "; the rebuild must wait"));
  }
  for (const Partition& p : current.partitions) {
    if (p.sites[site].move_epoch != 0 ? exclusive || !operation.blocks_move
                                      : exclusive && !p.draining_owners.empty())
      return absl::FailedPreconditionError("partitions are moving; the rebuild must wait");
  }
  Result next = leave(node, true, current);  // the node returns as a new member
  if (next.ok()) ++next->lost_members;
  return next;
}

Result finish_leave(NodeNumber node, const Configuration& current) {
  const Member* member = current.member(node);
  if (!member) return unknown_member();
  if (member->status == MemberStatus::kRemoved) return already_removed();
  if (member->status != MemberStatus::kLeaving) {
    return absl::FailedPreconditionError("the member is not leaving");
  }
  if (has_role_in_ring(current, node)) {
    return absl::FailedPreconditionError("the member has not finished its handoff");
  }
  Configuration next = successor(current);
  remove_member(next, node);
  return next;
}

Result set_status(NodeNumber node, MemberStatus from, MemberStatus to,
                  const Configuration& current) {
  const Member* member = current.member(node);
  if (!member) return unknown_member();
  if (member->status == to) {
    return absl::AlreadyExistsError(absl::StrCat("the member is already ", to_string(to)));
  }
  if (member->status != from) {
    return absl::FailedPreconditionError(
        absl::StrCat("the member is ", to_string(member->status), ", not ", to_string(from)));
  }
  Configuration next = successor(current);
  find(next, node)->status = to;
  return next;
}

// Whether any placement has too few remaining owners in the site to hold all writes that were
// acknowledged there (C25).
bool loses_data(const Configuration& next, SiteId site) {
  for (uint8_t n = 1; n <= kMaxReplication; ++n) {
    const bool used = std::any_of(
        next.buckets.begin(), next.buckets.end(),
        [&](const auto& candidate) { return candidate.second.config.replication_n == n; });
    if (!used) continue;
    for (uint32_t p = 0; p < next.ring_size; ++p) {
      const PlacementId id{n, uint16_t(p)};
      if (!next.owners(id, site).empty() &&
          handoff_quorum(next, id, site) < uncapped_handoff_quorum(next, id, site))
        return true;
    }
  }
  return false;
}

// A leaving site has no owners, but its draining members may have the only copies of its writes.
bool is_draining_site(const Configuration& current, std::span<const NodeNumber> nodes) {
  const SiteId site = current.site_of(nodes[0]);
  return std::ranges::any_of(current.partitions, [&](const Partition& partition) {
    return partition.sites[site].owners.empty() &&
           std::ranges::find_first_of(partition.draining_owners, nodes) !=
               partition.draining_owners.end();
  });
}

// Counts the partitions in which a bucket has no current owner in any site.
size_t count_ownerless_partitions(const Configuration& next) {
  uint8_t lowest_n = kMaxReplication;
  for (const auto& [id, bucket] : next.buckets)
    lowest_n = std::min(lowest_n, bucket.config.replication_n);
  size_t count = 0;
  for (uint32_t p = 0; p < next.ring_size; ++p) {
    bool has_owner = false;
    for (SiteId site = 0; site < SiteId(next.sites.size()); ++site) {
      for (const NodeNumber node : next.owners({lowest_n, uint16_t(p)}, site))
        has_owner |= next.is_member(node);
    }
    count += !has_owner;
  }
  return count;
}

// `nodes` are members of one site.
Result remove_members(std::span<const NodeNumber> nodes, bool accept_loss,
                      const Configuration& current) {
  const SiteId site = current.site_of(nodes[0]);
  Configuration next = successor(current);
  for (const NodeNumber node : nodes) remove_member(next, node);
  if (!has_ring_members(next))
    return absl::FailedPreconditionError(
        "the last member cannot be removed; add another one first");
  if (!accept_loss && (loses_data(next, site) || is_draining_site(current, nodes))) {
    const size_t lost = count_ownerless_partitions(next);
    return absl::FailedPreconditionError(absl::StrCat(
        "acknowledged writes may be lost because too few of their owners would remain",
        lost == 0 ? ""
                  : absl::StrCat(", and ", lost, " of ", next.ring_size,
                                 " partitions would keep only the data of some buckets that other "
                                 "members have copied so far"),
        "; set accept_loss (--accept-loss) to proceed"));
  }
  rebalance(next, site);
  return next;
}

Result remove(NodeNumber node, bool accept_loss, bool to_be_replaced,
              const Configuration& current) {
  const Member* member = current.member(node);
  if (!member) return unknown_member();
  if (member->status == MemberStatus::kRemoved) return already_removed();
  const SiteId site = current.site_of(node);
  size_t others = 0, width = 0;
  for (const RingMember& other : ring_members(current, site)) others += other.node != node;
  for (const Partition& p : current.partitions)
    width = std::max(width, p.sites[site].owners.size());
  if (to_be_replaced && others < width) {
    return absl::FailedPreconditionError(
        "no other member can replace this member; add a member first, or use remove instead");
  }
  return remove_members({&node, 1}, accept_loss, current);
}

Result dissolve_site(const ConfigOperation& operation, const Configuration& current) {
  const std::vector<NodeNumber> nodes = current.site_members(current.site_named(operation.site));
  if (nodes.empty()) return absl::NotFoundError("no such site");
  return operation.kind == ConfigOperation::Kind::kLeaveSite
             ? leave_members(nodes, operation.accept_loss, current)
             : remove_members(nodes, operation.accept_loss, current);
}

Result progress(const ConfigOperation& operation, const Configuration& current) {
  Configuration next = successor(current);
  bool changed =
      try_finish_quorum_changes(next, operation.barrier_epoch, operation.default_quorums);
  for (const CompletedMove& completed : operation.completed_moves) {
    if (completed.move_epoch == 0 ||
        next.partition({1, completed.partition}, completed.site).move_epoch != completed.move_epoch)
      continue;
    cut_over(next, completed.partition, completed.site);
    changed = true;
  }
  for (const CompletedHandoff& drained : operation.completed_handoffs) {
    if (drained.partition >= next.ring_size) continue;
    Partition& partition = next.partitions[drained.partition];
    // The report predates the partition's version, so there may be more data to hand off.
    if (partition.partition_version > drained.epoch) continue;
    changed |= std::erase(partition.draining_owners, drained.node) > 0;
  }
  if (!changed)
    return absl::AlreadyExistsError("the reported progress is already applied or obsolete");
  return next;
}

// Members that have swapped addresses report them one at a time, so duplicate addresses are
// allowed.
Result set_location(const ConfigOperation& operation, const Configuration& current) {
  const Member* member = current.member(operation.node);
  if (!member || member->status == MemberStatus::kRemoved) return unknown_member();
  if (member->address == operation.address && member->zone == operation.zone)
    return absl::AlreadyExistsError("the address and zone are unchanged");
  Configuration next = successor(current);
  Member& moved = *find(next, operation.node);
  moved.address = operation.address;
  moved.zone = operation.zone;
  return next;
}

Result set_features(NodeNumber node, const Features& features, const Configuration& current) {
  const Member* member = current.member(node);
  if (!member || member->status == MemberStatus::kRemoved) return unknown_member();
  if (member->features == features) return absl::AlreadyExistsError("the features are unchanged");
  const Features missing = missing_features(current.enabled_features, features);
  if (!missing.empty() && member->status != MemberStatus::kLeaving) {
    return absl::FailedPreconditionError(missing_features_message(missing));
  }
  Configuration next = successor(current);
  find(next, node)->features = features;
  return next;
}

Result enable_features(const Features& features, const Configuration& current) {
  const Features disabled = missing_features(features, current.enabled_features);
  if (disabled.empty()) return absl::AlreadyExistsError("the features are already enabled");
  for (const Member* m : remaining_members(current)) {
    const Features missing = missing_features(disabled, m->features);
    if (missing.empty()) continue;
    return absl::FailedPreconditionError(
        absl::StrCat(m->node_id, " does not support the feature ", missing[0]));
  }
  Configuration next = successor(current);
  next.enabled_features.insert(next.enabled_features.end(), disabled.begin(), disabled.end());
  std::sort(next.enabled_features.begin(), next.enabled_features.end());
  return next;
}

Result dispatch_operation(const ConfigOperation& operation, const Configuration& current) {
  using Kind = ConfigOperation::Kind;
  switch (operation.kind) {
    case Kind::kCreateBucket:
      return create_bucket(current, operation.bucket);
    case Kind::kDeleteBucket:
      return delete_bucket(current, operation.bucket.name, operation.default_quorums);
    case Kind::kFlushBucket:
      return flush_bucket(current, operation.bucket);
    case Kind::kUpdateBucket:
      return update_bucket(current, operation.bucket_update, operation.accept_loss);
    case Kind::kAdmit:
      return admit(operation.joiner, current);
    case Kind::kConfirm:
      return confirm(operation.node, operation.nonce, current);
    case Kind::kLeave:
      return leave(operation.node, operation.accept_loss, current);
    case Kind::kLeaveForRebuild:
      return begin_rebuild_leave(operation, current);
    case Kind::kFinishLeave:
      return finish_leave(operation.node, current);
    case Kind::kMarkDown:
      return set_status(operation.node, MemberStatus::kUp, MemberStatus::kDown, current);
    case Kind::kMarkUp:
      return set_status(operation.node, MemberStatus::kDown, MemberStatus::kUp, current);
    case Kind::kRemove:
      return remove(operation.node, operation.accept_loss, false, current);
    case Kind::kReplace:
      return remove(operation.node, operation.accept_loss, true, current);
    case Kind::kProgress:
      return progress(operation, current);
    case Kind::kSetLocation:
      return set_location(operation, current);
    case Kind::kSetFeatures:
      return set_features(operation.node, operation.features, current);
    case Kind::kEnableFeatures:
      return enable_features(operation.features, current);
    case Kind::kChangeUser:
      return change_user(current, operation.user);
    case Kind::kStop:
      return stop_member(current, operation.node, operation.home_moves);
    case Kind::kResume:
      return resume_member(current, operation.node);
    case Kind::kClaimHomes:
      return claim_homes(current, operation.home_moves);
    case Kind::kLeaveSite:
    case Kind::kRemoveSite:
      return dissolve_site(operation, current);
  }
  return absl::InvalidArgumentError("unknown operation");
}

// A new idempotency owner also changes the partition version, so nodes that disagree on the
// idempotency owner also disagree on the version (D17).
void update_idempotency_owners(const Configuration& current, Configuration& next) {
  for (uint32_t p = 0; p < next.ring_size; ++p) {
    const PlacementId widest{kMaxReplication, uint16_t(p)};
    Partition& partition = next.partitions[p];
    for (SiteId site = 0; site < SiteId(next.sites.size()); ++site) {
      if (current.idempotency_owner(widest, site) != next.idempotency_owner(widest, site))
        partition.sites[site].idempotency_owner_since = partition.partition_version = next.epoch;
    }
  }
}

}  // namespace

void remove_member(Configuration& next, NodeNumber node) {
  VORDB_ASSERT(next.is_member(node), "the member is unknown or already removed");
  find(next, node)->status = MemberStatus::kRemoved;
  next.removed_epoch = next.epoch;
  find(next, node)->is_lost = has_role_in_ring(next, node);
  next.lost_members += next.member(node)->is_lost;
  stop_draining(next, node);
}

absl::StatusOr<Configuration> apply(const ConfigOperation& operation,
                                    const Configuration& current) {
  Result next = dispatch_operation(operation, current);
  if (!next.ok()) return next;
  VORDB_ASSERT(next->epoch == current.epoch + 1 && next->cluster_id == current.cluster_id,
               "an operation must append one entry to its cluster's log (C1)");
  VORDB_ASSERT(next->last_node >= current.last_node, "member numbers would be reused (C3)");
  delete_empty_sites(*next);
  update_idempotency_owners(current, *next);
  update_homes(current, *next, [&](uint16_t partition, NodeNumber owner) {
    return std::any_of(operation.completed_moves.begin(), operation.completed_moves.end(),
                       [&](const CompletedMove& move) {
                         return move.partition == partition && contains(move.lagging_owners, owner);
                       });
  });
  std::vector<uint64_t>& recent = next->recent_operations;
  recent.push_back(operation.id);
  if (recent.size() > kMaxRecentOperations) recent.erase(recent.begin());
  return next;
}

Configuration force_members(const Configuration& current, std::span<const NodeNumber> survivors,
                            std::string cluster_id) {
  Configuration next = successor(current);
  next.epoch = current.epoch + kForcedEpochSkip;
  next.cluster_id = std::move(cluster_id);
  for (const Member& m : current.members) {
    if (!contains(survivors, m.node) && m.status != MemberStatus::kRemoved)
      remove_member(next, m.node);
  }
  for (const NodeNumber node : survivors) {
    VORDB_ASSERT(current.is_member(node) || survivors.size() == 1,
                 "a removed member can only be forced alone");
    Member& survivor = *find(next, node);
    survivor.status = MemberStatus::kUp;
    survivor.is_lost = false;
    // Another site may have taken the ID of a removed one.
    if (next.site_named(survivor.site) == kMaxSites) next.sites[0] = survivor.site;
  }
  for (SiteId site = 0; site < SiteId(next.sites.size()); ++site) rebalance(next, site);
  delete_empty_sites(next);
  for (uint32_t p = 0; p < next.ring_size; ++p) {
    Partition& partition = next.partitions[p];
    partition.partition_version = next.epoch;
    if (survivors.size() == 1) {
      // A single survivor has nothing to wait for.
      const SiteId site = next.site_of(survivors[0]);
      if (partition.sites[site].move_epoch != 0) cut_over(next, uint16_t(p), site);
      partition.draining_owners.clear();
    } else {
      // A survivor may have data under a role that `current` no longer records.
      for (const NodeNumber node : survivors) add_draining_owner(partition, node);
    }
  }
  update_idempotency_owners(current, next);
  update_homes(current, next);
  return next;
}

bool can_be_displaced(const Configuration& configuration) {
  return configuration.members.size() == 1 && configuration.epoch < kForcedEpochSkip;
}

bool has_replacement(const Configuration& configuration, const Member& failed,
                     uint64_t last_epoch) {
  return std::ranges::any_of(configuration.members, [&](const Member& m) {
    return m.site == failed.site && m.status == MemberStatus::kUp &&
           m.admission_epoch > std::max(last_epoch, failed.admission_epoch);
  });
}

std::vector<std::string> newly_unusable_buckets(const Configuration& current,
                                                const Configuration& next) {
  std::vector<std::string> names;
  for (const auto& [id, bucket] : next.buckets) {
    const size_t quorum = joint(bucket.quorums().read, bucket.quorums().write).count;
    for (SiteId site = 0; site < SiteId(next.sites.size()); ++site) {
      const size_t after = ring_members(next, site).size();
      if (after == 0 || after >= quorum || quorum > ring_members(current, site).size()) continue;
      names.push_back(bucket.config.name);
      break;
    }
  }
  return names;
}

const Member* member_by_id(const Configuration& configuration, std::string_view node_id) {
  for (const Member& m : configuration.members) {
    if (m.node_id == node_id && m.status != MemberStatus::kRemoved) return &m;
  }
  return nullptr;
}

bool leaves_only_incomplete_sites(const Configuration& configuration,
                                  const std::vector<NodeNumber>& leavers) {
  std::vector<const Member*> staying = remaining_members(configuration);
  std::erase_if(staying, [&](const Member* m) { return contains(leavers, m->node); });
  return !staying.empty() && std::none_of(staying.begin(), staying.end(), [&](const Member* m) {
    return LocalSite::of(configuration, m->node).has_replicas;
  });
}

Plan effects_of_change(const Configuration& current, const Configuration& next) {
  Plan result;
  result.unusable_buckets = newly_unusable_buckets(current, next);
  const OwnerLists from = target_owners(current);
  const OwnerLists to = target_owners(next);
  for (size_t p = 0; p < from.size(); ++p) {
    if (from[p] != to[p]) result.moves.push_back({uint16_t(p), from[p], to[p]});
  }
  return result;
}

absl::StatusOr<Plan> plan(const Configuration& configuration, PlannedChange change,
                          std::string_view node_id, std::string_view zone, std::string_view site) {
  const Member* member = member_by_id(configuration, node_id);
  if (change != PlannedChange::kJoin && !member && !node_id.empty()) return unknown_member();
  ConfigOperation operation;
  Configuration current = configuration;
  if (change == PlannedChange::kJoin) {
    ConfigOperation admission;
    admission.kind = ConfigOperation::Kind::kAdmit;
    admission.joiner = {std::string(node_id),
                        "planned:1",
                        std::string(zone),
                        configuration.ring_size,
                        0,
                        configuration.enabled_features,
                        member ? member->node : 0,
                        std::string(site)};
    Result admitted = apply(admission, configuration);
    if (!admitted.ok()) return admitted.status();
    current = *std::move(admitted);
    operation.kind = ConfigOperation::Kind::kConfirm;
    operation.node = current.last_node;
  } else if (!member) {
    operation.kind = change == PlannedChange::kLeave ? ConfigOperation::Kind::kLeaveSite
                                                     : ConfigOperation::Kind::kRemoveSite;
    operation.site = site;
  } else {
    operation.kind = change == PlannedChange::kLeave     ? ConfigOperation::Kind::kLeave
                     : change == PlannedChange::kReplace ? ConfigOperation::Kind::kReplace
                                                         : ConfigOperation::Kind::kRemove;
    operation.node = member->node;
  }
  Plan result;
  Result next = apply(operation, current);
  if (absl::IsFailedPrecondition(next.status())) {
    operation.accept_loss = true;
    next = apply(operation, current);
  }
  if (change == PlannedChange::kLeave && absl::IsAlreadyExists(next.status())) return result;
  if (!next.ok()) return next.status();
  result = effects_of_change(configuration, *next);
  result.needs_accept_loss = operation.accept_loss;
  return result;
}

// Quorums for partition moves, over all buckets of a placement (C18, C20). A majority is always
// required, even for buckets whose read and write quorums do not overlap. A bucket with overlapping
// quorums may need more.

namespace {

struct Quorums {
  size_t lowest = 0;  // lowest W or R of any bucket
  size_t lowest_read = 0;
  size_t highest_write = 0;
};

// For an owner set of the given size.
Quorums quorums_of(const Configuration& configuration, PlacementId placement, size_t owners) {
  const size_t majority = smallest_majority(placement.n);
  Quorums quorums{majority, majority, majority};
  for (const auto& [id, bucket] : configuration.buckets) {
    if (bucket.config.replication_n != placement.n) continue;
    for (const BucketQuorums each :
         {bucket.established_quorums(), bucket.quorums(), bucket.target_quorums()}) {
      if (!quorums_overlap(each.write.of(placement.n), each.read.of(placement.n), placement.n))
        continue;
      const size_t w = each.write.of(owners), r = each.read.of(owners);
      quorums.lowest = std::min({quorums.lowest, w, r});
      quorums.lowest_read = std::min(quorums.lowest_read, r);
      quorums.highest_write = std::max(quorums.highest_write, w);
    }
  }
  return quorums;
}

}  // namespace

bool has_other_replicas(const Configuration& configuration, PlacementId placement,
                        NodeNumber node) {
  const auto has_other = [&](std::span<const NodeNumber> nodes) {
    return std::any_of(nodes.begin(), nodes.end(), [&](NodeNumber other) {
      return other != node && configuration.is_member(other);
    });
  };
  for (SiteId site = 0; site < SiteId(configuration.sites.size()); ++site) {
    if (has_other(configuration.owners(placement, site)) ||
        has_other(configuration.next_owners(placement, site)))
      return true;
  }
  return !configuration.partition(placement).draining_owners.empty();
}

size_t uncapped_handoff_quorum(const Configuration& configuration, PlacementId placement,
                               SiteId site) {
  const size_t owners = configuration.owners(placement, site).size();
  const size_t needed = min_to_overlap(quorums_of(configuration, placement, owners).lowest, owners);
  return std::clamp<size_t>(needed, 1, std::max<size_t>(owners, 1));
}

size_t handoff_quorum(const Configuration& configuration, PlacementId placement, SiteId site) {
  const auto owners = configuration.owners(placement, site);
  const auto remaining = std::count_if(
      owners.begin(), owners.end(), [&](NodeNumber node) { return configuration.is_member(node); });
  return std::min(uncapped_handoff_quorum(configuration, placement, site), size_t(remaining));
}

size_t cutover_quorum(const Configuration& configuration, PlacementId placement, SiteId site) {
  const size_t owners = configuration.next_owners(placement, site).size();
  const Quorums quorums = quorums_of(configuration, placement, owners);
  const size_t needed =
      std::max(quorums.highest_write, min_to_overlap(quorums.lowest_read, owners));
  return std::clamp<size_t>(needed, 1, std::max<size_t>(owners, 1));
}

bool has_cutover_quorum(const Configuration& configuration, uint16_t partition, SiteId site,
                        const IsCaughtUp& is_caught_up) {
  for (uint8_t n = 1; n <= kMaxReplication; ++n) {
    if (configuration.replication_since[n - 1] == 0) continue;
    const PlacementId placement{n, partition};
    size_t remaining = 0, caught_up = 0;
    NodeNumber last = 0;
    for (const NodeNumber node : configuration.next_owners(placement, site)) {
      if (!configuration.is_member(node)) continue;
      ++remaining;
      last = node;
      caught_up += is_caught_up(node, placement);
    }
    // A sole remaining owner has no other replica to catch up from.
    const bool is_sole_owner =
        remaining == 1 && !has_other_replicas(configuration, placement, last);
    if (!is_sole_owner && caught_up < cutover_quorum(configuration, placement, site)) return false;
  }
  return true;
}

}  // namespace vordb::cluster
