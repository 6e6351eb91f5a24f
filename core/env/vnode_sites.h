// The fault points of vnodes (core/env/buggify.h).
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
  kCommitsEmptyBatch,  // a batch is committed without any change
  kRewritesRecord,     // the vnode's record is rewritten although it is unchanged
  kAnnouncesLater,
  kAnnouncesAgain,
  kAnnouncementWantsReply,
  kRepliesTwice,   // the reply to a mutation is sent twice
  kAcksTwice,      // an acknowledgement is sent twice
  kRejectsAck,     // an acknowledgement is sent as a rejection
  kDropsEarlyAck,  // an ack for a future placement version is rejected instead of deferred
  kDeltaTwice,
  kDeltaEndsEarly,
  kGossipsInFlight,  // gossips dots whose deltas are probably still in flight
  kCatchesUpEarly,
  kGossipsLater,
  kGossipOfOneDot,
  kBodyOfOneKey,
  kRejectsPush,
  kPushTwice,
  // ---- snapshots
  kAbandonsFetch,  // an incoming transfer is abandoned
  kFetchesLater,
  kFetchesAnyway,  // although the vnode's clock covers the peer's
  kPullTwice,
  kPullsAtOnce,
  kSenderDropsSession,
  kSenderTimesOut,
  kPartOfOne,
  // ---- background work
  kSweepsLater,
  kSweepPageOfOne,
  kTrimsLogLater,
  kKeepsLogRecord,
  kKeepsStoredResult,
  kPurgesOutOfTurn,
  kPurgesLater,
  kKeepsDroppableEntry,  // an entry that no longer has any effect is kept
  kStripsLater,
  kStripsOne,
  kScrubsNow,
  kAbandonsScrub,
  kScrubIncomparable,
  kHandsOffLater,
  kDropsLater,  // data that was handed off is erased later
  kStableLater,
  kTicksLater,
};

}  // namespace vordb
