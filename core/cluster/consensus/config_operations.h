// Configuration operations: pure functions from one configuration to the next. Members propose
// operations rather than results (C7). If a competing operation is chosen first, the losing
// operation is reapplied to the new configuration, where its precondition may no longer hold.
#pragma once

#include <cstddef>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "core/base/fields.h"
#include "core/cluster/config/configuration.h"

namespace vordb::cluster {

// Returns how many current owners a pending owner must copy from to have every acknowledged write
// and count as caught up (q in C18). The result covers all buckets of the placement (a partition at
// one replication factor) in one site. It is capped at the number of owners that have not been
// removed, which matters after an operator has accepted data loss.
size_t handoff_quorum(const Configuration& configuration, PlacementId placement, SiteId site);
// Like handoff_quorum(), but without the cap.
size_t uncapped_handoff_quorum(const Configuration& configuration, PlacementId placement,
                               SiteId site);

// The number of pending owners that must be caught up before they become owners (the cutover, C20).
size_t cutover_quorum(const Configuration& configuration, PlacementId placement, SiteId site);
using IsCaughtUp = std::function<bool(NodeNumber node, PlacementId placement)>;
// Whether cutover_quorum() pending owners are caught up, for each replication factor in use.
bool has_cutover_quorum(const Configuration& configuration, uint16_t partition, SiteId site,
                        const IsCaughtUp& is_caught_up);

// Whether any member other than `node`, in any site, may have a replica of the placement.
bool has_other_replicas(const Configuration& configuration, PlacementId placement, NodeNumber node);

// A node that asks to join the cluster.
struct Joiner {
  std::string node_id;
  std::string address;
  std::string zone;
  uint32_t ring_size = 0;
  uint64_t nonce = 0;  // identifies the disk
  Features features;
  NodeNumber replaced_node = 0;  // the lost member with the same name; 0: none
  std::string site = kDefaultSite;
  VORDB_FIELDS(Joiner, node_id, address, zone, ring_size, nonce, features, replaced_node, site)
};

// A partition move whose pending owners are ready to become the owners.
struct CompletedMove {
  uint16_t partition = 0;
  uint64_t move_epoch = 0;
  std::vector<NodeNumber> lagging_owners = {};  // the pending owners that are not caught up
  SiteId site = 0;
  bool operator==(const CompletedMove&) const = default;
  VORDB_FIELDS(CompletedMove, partition, move_epoch, lagging_owners, site)
};

// As of `epoch`, `node` has handed off and deleted its data of the partition.
struct CompletedHandoff {
  NodeNumber node = 0;
  uint16_t partition = 0;
  uint64_t epoch = 0;
  bool operator==(const CompletedHandoff&) const = default;
  VORDB_FIELDS(CompletedHandoff, node, partition, epoch)
};

struct ConfigOperation {
  enum class Kind : uint8_t {
    kCreateBucket,     // creates `bucket`
    kDeleteBucket,     // deletes the bucket named `bucket.name`
    kAdmit,            // adds `joiner` as a member that has no partitions and no vote yet
    kConfirm,          // gives partitions to `node`, which has stored its admission with `nonce`
    kLeave,            // makes `node` start handing off its partitions; see `accept_loss`
    kLeaveForRebuild,  // like kLeave, but rejected while partitions move; see `is_exclusive`
    kFinishLeave,      // removes `node` after its handoff
    kMarkDown,         // marks `node` as down
    kMarkUp,           // marks `node` as up again
    kRemove,           // removes `node` without a handoff; see `accept_loss`
    kReplace,          // like kRemove, but requires a member that can take the place of `node`
    kProgress,         // applies `completed_moves`, `completed_handoffs` and `barrier_epoch`
    kSetLocation,      // sets the `address` and `zone` of `node`
    kSetFeatures,      // records the `features` that the binary of `node` supports
    kEnableFeatures,   // enables `features`, which all remaining members must support
    kChangeUser,       // applies the change in `user`
    kFlushBucket,      // empties the Redis database `bucket`
    kStop,             // marks `node` as stopping, and applies its `home_moves`
    kResume,           // clears that mark
    kClaimHomes,       // applies the `home_moves` that `node` proposes
    kLeaveSite,        // like kLeave, for all members of `site`
    kRemoveSite,       // like kRemove, for all members of `site`
    kUpdateBucket,     // applies `bucket_update`; see `accept_loss`
  };
  Kind kind = Kind::kProgress;
  uint64_t id = 0;  // a random ID that stays the same when the operation is retried
  BucketConfig bucket;
  Joiner joiner;
  NodeNumber node = 0;
  uint64_t nonce = 0;
  bool accept_loss = false;   // proceed even if writes may be lost, or buckets become unusable
  bool is_exclusive = false;  // fail if another member is joining or leaving
  bool blocks_move = false;   // unless `is_exclusive`, do not wait for the moves to end
  std::string address;
  std::string zone;
  std::string site;
  Features features;
  std::vector<CompletedMove> completed_moves;
  std::vector<CompletedHandoff> completed_handoffs;
  std::vector<HomeMove> home_moves;
  UserChange user;
  BucketUpdate bucket_update;
  uint64_t barrier_epoch = 0;     // see try_finish_quorum_changes(); 0: some owner has not passed
  BucketQuorums default_quorums;  // the proposer's, for unopened databases
  VORDB_FIELDS(ConfigOperation, kind, id, bucket, joiner, node, nonce, accept_loss, is_exclusive,
               blocks_move, address, zone, site, features, completed_moves, completed_handoffs,
               home_moves, user, bucket_update, barrier_epoch, default_quorums)
};

// Returns the next configuration, or:
// - AlreadyExists: the operation is already in effect, or the bucket name is taken.
// - NotFound: the member, bucket or user is unknown.
// - InvalidArgument, PermissionDenied, FailedPrecondition: the operation is not allowed.
// - Unavailable: a retry may succeed.
absl::StatusOr<Configuration> apply(const ConfigOperation& operation, const Configuration& current);

// Marks the member as removed and stops waiting for its handoffs.
void remove_member(Configuration& next, NodeNumber node);

// The number of epochs that a forced change skips. The other members may have chosen epochs unknown
// to this one, and bucket IDs, which are epochs, must not be reused (C26).
inline constexpr uint64_t kForcedEpochSkip = 1 << 20;
// Returns a configuration with a new cluster ID in which only `survivors` are members. Data that
// only the other members hold is lost (C10, F1). This is not part of apply(), because it bypasses
// consensus.
Configuration force_members(const Configuration& current, std::span<const NodeNumber> survivors,
                            std::string cluster_id);

// Whether this is a cluster that a node with a lost disk may have created by accident: it has never
// had a second member, and was not forced (C37).
bool can_be_displaced(const Configuration& configuration);

// Whether a member of the site of `failed` was admitted after `last_epoch`, the last epoch that
// `failed` is known to have used. It is then the replacement, even if it has raised the number of
// replicas for now, as the third of three does.
bool has_replacement(const Configuration& configuration, const Member& failed, uint64_t last_epoch);

// Returns the names of the buckets whose read or write quorum can be met by the members that own
// partitions in `current`, but not by those in `next`. Sites that `next` dissolves do not count.
std::vector<std::string> newly_unusable_buckets(const Configuration& current,
                                                const Configuration& next);

// Returns the member with this node ID, ignoring removed members; null if there is none.
const Member* member_by_id(const Configuration& configuration, std::string_view node_id);

struct PlannedMove {
  uint16_t partition = 0;
  std::vector<NodeNumber> from;
  std::vector<NodeNumber> to;
  VORDB_FIELDS(PlannedMove, partition, from, to)
};
struct Plan {
  std::vector<PlannedMove> moves;
  std::vector<std::string> unusable_buckets;  // see newly_unusable_buckets()
  bool needs_accept_loss = false;
};
// Whether members would stay after `leavers` have left, but none in a site that has a copy of every
// partition (S5).
bool leaves_only_incomplete_sites(const Configuration& configuration,
                                  const std::vector<NodeNumber>& leavers);
// Returns the effects of going from `current` to `next`, once all moves have completed.
Plan effects_of_change(const Configuration& current, const Configuration& next);
enum class PlannedChange : uint8_t { kJoin, kLeave, kRemove, kReplace };
// Performs a dry run of a membership change, as if with `accept_loss`. Returns its effects, or the
// error of apply(). `zone` applies to kJoin only. `site` is that of the joining node, or, without a
// `node_id`, the site that leaves or is removed.
absl::StatusOr<Plan> plan(const Configuration& configuration, PlannedChange change,
                          std::string_view node_id, std::string_view zone,
                          std::string_view site = kDefaultSite);

}  // namespace vordb::cluster
