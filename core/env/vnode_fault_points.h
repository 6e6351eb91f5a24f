// Rare but legal behaviors of vnodes that the simulator can force (core/env/buggify.h).
#pragma once

#include <cstdint>

namespace vordb {

enum class VnodeFaultPoint : uint8_t {
  // ---- reads
  kBypassCacheOnLoad,      // a mutation loads its key from the disk
  kBypassCacheOnRead,      // a read loads its key from the disk
  kSkipCachingLoad,        // a key loaded for a mutation is not cached
  kSkipCachingRead,        // a key loaded for a read is not cached
  kSkipCachingWrite,       // a key that was just written is not cached
  kSingleEntryDeleteStep,  // a deletion removes one entry of the key per batch
  kSingleRecordListPage,
  // ---- writes and replication
  kCommitEmptyBatch,
  kRewriteVnodeRecord,  // although it is unchanged
  kDelayAnnouncement,   // the periodic message with the vnode's replication state
  kRepeatAnnouncement,
  kRequestAnnouncementReply,
  kDuplicateMutationReply,
  kDuplicateAck,
  kSendAckAsRejection,
  kRejectEarlyAck,           // instead of deferring it until its partition version arrives
  kDuplicateDelta,           // a replication message is sent twice
  kFlushDeltaEarly,          // a replication message is sent before it is full
  kGossipInFlightMutations,  // although their replication is probably still in progress
  kStartCatchUpEarly,        // although the backlog is below the threshold
  kDelayGossip,
  kSingleMutationGossip,
  kSingleKeyUpdateMessage,
  kRejectPushRequest,  // a coordinator's request to repair other replicas
  kDuplicatePush,
  // ---- snapshots
  kAbortSnapshotFetch,
  kDelaySnapshotFetch,
  kForceSnapshotFetch,  // although the vnode's clock covers the peer's
  kDuplicatePartRequest,
  kRequestPartWithoutDelay,
  kDropSenderSession,
  kTimeOutSenderSession,
  kSingleRecordSnapshotPart,
  // ---- background work
  kDelaySweep,  // the periodic garbage collection scan
  kSingleRecordSweepPage,
  kDelayLogTrim,
  kKeepLogRecord,        // although it could be trimmed
  kKeepStoredResult,     // although its idempotency key has expired
  kPurgeWithoutStagger,  // an expired key is purged without waiting for earlier owners
  kDelayPurge,
  kKeepObsoleteEntry,  // an entry that no longer has any effect is kept
  kDelayContextStrip,  // the compaction of entries' causal contexts
  kStripSingleEntry,
  kStartScrubEarly,  // the comparison of the replicas' entries
  kAbortScrub,
  kReportScrubIncomparable,
  kDelayHandoff,
  kDelayErase,       // of data that was handed off
  kDelayStableTime,  // the time up to which all mutations are known to be merged
  kSkipTick,
};

}  // namespace vordb
