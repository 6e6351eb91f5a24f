// Coverage marks: rare branches of the node's logic, mostly those of recovery. Code records a mark
// with Env::mark(), and `vordb-sim swarm` lists those that none of its runs has reached. They have
// no effect in production.
#pragma once

#include <cstddef>
#include <cstdint>
#include <iterator>

namespace vordb {

enum class Mark : uint8_t {
  kStartWithoutPeers,
  kSalvagePartition,
  kFetchSnapshotToDrain,
  kDropCorruptReplica,
  kDiscardExpiredValue,
  kPurgeInSeveralPages,
  kAbortSnapshot,
  kMergePartialSnapshot,
  kSnapshotConflict,
  kSnapshotRemovesEntry,
  kRepairConflict,
  kMergeIntoFullDisk,
  kMergeQueueFull,
  kMergeForDroppedBucket,
  kIgnoreFutureTimestamp,
  kDetectCorruption,
  kVnodeSuperseded,
  kScrubRepair,
  kScrubLeavesDifference,
  kRecountSummary,
  kPurgeBeforeWrite,
  kRerunScript,
  kHomeRefersCommand,
  kHomeFailsOver,
  kDeposedHomeWithholdsReply,
  kGrantEndsBeforeStamp,
  kHomeFindsDifference,
  kFallbackAfterPause,
  kLastResortExecutor,
  kCheckRemoval,
  kOutvoteOwner,
  kPushMutation,
  kInstallForcedConfiguration,
  kRepeatForcedRecovery,
  kDisplaceNode,
  kDetectClone,
  kRejectForkedConfiguration,
  kQuarantineNode,
  kDiskStalled,
  kMovesBlocked,
  kHandoverFails,
  kFlushLacksMember,
};

// The names in reports, in the same order.
inline constexpr const char* kMarkNames[] = {
    "start_without_peers",
    "salvage_partition",
    "fetch_snapshot_to_drain",
    "drop_corrupt_replica",
    "discard_expired_value",
    "purge_in_several_pages",
    "abort_snapshot",
    "merge_partial_snapshot",
    "snapshot_conflict",
    "snapshot_removes_entry",
    "repair_conflict",
    "merge_into_full_disk",
    "merge_queue_full",
    "merge_for_dropped_bucket",
    "ignore_future_timestamp",
    "detect_corruption",
    "vnode_superseded",
    "scrub_repair",
    "scrub_leaves_difference",
    "recount_summary",
    "purge_before_write",
    "rerun_script",
    "home_refers_command",
    "home_fails_over",
    "deposed_home_withholds_reply",
    "grant_ends_before_stamp",
    "home_finds_difference",
    "fallback_after_pause",
    "last_resort_executor",
    "check_removal",
    "outvote_owner",
    "push_mutation",
    "install_forced_configuration",
    "repeat_forced_recovery",
    "displace_node",
    "detect_clone",
    "reject_forked_configuration",
    "quarantine_node",
    "disk_stalled",
    "moves_blocked",
    "handover_fails",
    "flush_lacks_member",
};
inline constexpr size_t kMarkCount = std::size(kMarkNames);
static_assert(kMarkCount == size_t(Mark::kFlushLacksMember) + 1);

}  // namespace vordb
