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
  kRewriteVnodeRecord,  // the vnode's metadata is written although it is unchanged
  kDelayAnnouncement,   // the periodic message with the vnode clock is postponed
  kRepeatAnnouncement,
  kRequestAnnouncementReply,
  kDuplicateMutationReply,
  kDuplicateAck,
  kSendAckAsRejection,
  kRejectEarlyAck,           // an ack for a future partition version is not deferred
  kDuplicateDelta,           // a replication message is sent twice
  kFlushDeltaEarly,          // a replication message is sent before it is full
  kGossipInFlightMutations,  // anti-entropy resends mutations that are probably in flight
  kStartCatchUpEarly,        // a backlog is requested although it is below the threshold
  kDelayGossip,
  kSingleMutationGossip,
  kSingleKeyUpdateMessage,
  kRejectPushRequest,  // a coordinator's request to repair other replicas is rejected
  kDuplicatePush,
  // ---- snapshots
  kAbortSnapshotFetch,
  kDelaySnapshotFetch,
  kForceSnapshotFetch,  // a snapshot is fetched although no mutation is missing
  kDuplicatePartRequest,
  kRequestPartWithoutDelay,
  kDropSenderSession,
  kTimeOutSenderSession,
  kSingleRecordSnapshotPart,  // a part has one entry, without its dots
  // ---- background work
  kDelaySweep,  // the periodic garbage collection scan is postponed
  kSingleRecordSweepPage,
  kCheckpointEarly,  // a segment of the journal ends before it is due
  kDelayLogTrim,
  kKeepLogRecord,        // a replication log record is kept although it could be trimmed
  kKeepStoredResult,     // the result for an expired idempotency key is kept
  kPurgeWithoutStagger,  // an expired key is removed without waiting for earlier owners
  kDelayPurge,
  kKeepObsoleteEntry,  // an entry that no longer has any effect is kept
  kDelayContextStrip,  // the compaction of entries' causal contexts is postponed
  kStripSingleEntry,
  kStartScrubEarly,  // the comparison of the replicas' entries starts before it is due
  kAbortScrub,
  kReportScrubIncomparable,
  kDelayHandoff,
  kDelayErase,       // the deletion of data that was handed off is postponed
  kDelayStableTime,  // the stable time, which bounds garbage collection, does not advance
  kSkipTick,
};

}  // namespace vordb
