// Rare but legal behaviors of vnodes that the simulator can force (core/env/buggify.h).
#pragma once

#include <cstdint>

namespace vordb {

enum class VnodeSite : uint8_t {
  // ---- reads
  kLoadBypassesCache,  // a mutation loads its key from the disk
  kReadBypassesCache,  // a read loads its key from the disk
  kLoadNotCached,      // a key loaded for a mutation is not cached
  kReadNotCached,      // a key loaded for a read is not cached
  kWriteNotCached,     // a key that was just written is not cached
  kDeleteStepOfOne,    // a deletion removes one entry of the key per batch
  kListPageOfOne,
  // ---- writes and replication
  kCommitsEmptyBatch,
  kRewritesRecord,  // although it is unchanged
  kAnnouncesLater,  // the periodic message with the vnode's replication state
  kAnnouncesAgain,
  kAnnouncementWantsReply,
  kRepliesTwice,
  kAcksTwice,
  kRejectsAck,
  kDropsEarlyAck,  // instead of deferring it until its partition version arrives
  kDeltaTwice,  // a replication message is sent twice
  kDeltaEndsEarly,  // a replication message is sent before it is full
  kGossipsInFlight,  // although their replication is probably still in progress
  kCatchesUpEarly,  // although the backlog is below the threshold
  kGossipsLater,
  kGossipOfOneDot,
  kBodyOfOneKey,
  kRejectsPush,  // a coordinator's request to repair other replicas
  kPushTwice,
  // ---- snapshots
  kAbandonsFetch,
  kFetchesLater,
  kFetchesAnyway,  // although the vnode's clock covers the peer's
  kPullTwice,
  kPullsAtOnce,
  kSenderDropsSession,
  kSenderTimesOut,
  kPartOfOne,
  // ---- background work
  kSweepsLater,  // the periodic garbage collection scan
  kSweepPageOfOne,
  kTrimsLogLater,
  kKeepsLogRecord,  // although it could be trimmed
  kKeepsStoredResult,  // although its idempotency key has expired
  kPurgesOutOfTurn,  // an expired key is purged without waiting for earlier owners
  kPurgesLater,
  kKeepsDroppableEntry,  // an entry that no longer has any effect is kept
  kStripsLater,  // the compaction of entries' causal contexts
  kStripsOne,
  kScrubsNow,  // the comparison of the replicas' entries
  kAbandonsScrub,
  kScrubIncomparable,
  kHandsOffLater,
  kDropsLater,  // of data that was handed off
  kStableLater,  // the time up to which all mutations are known to be merged
  kTicksLater,
};

}  // namespace vordb
