// The fault points of vnodes (core/env/buggify.h).
#pragma once

#include <cstdint>

namespace vordb {

enum class VnodeSite : uint8_t {
  // ---- reads
  kLoadsPastCache,  // a mutation loads its key from the disk
  kReadsPastCache,  // a read loads its key from the disk
  kKeepsNoLoad,     // a key loaded for a mutation is not cached
  kKeepsNoRead,     // a key loaded for a read is not cached
  kKeepsNoWrite,    // a key that was just written is not cached
  kStepOfOne,       // a deletion removes one entry of the key per batch
  kListPageOfOne,
  // ---- writes and replication
  kWritesForNothing,  // a batch is committed without any change
  kRecordAgain,       // the vnode's record is rewritten although it is unchanged
  kAnnouncesLater,
  kAnnouncesAgain,
  kAnnouncementAsks,
  kAnswersTwice,   // the reply to a mutation is sent twice
  kAcksTwice,      // an acknowledgement is sent twice
  kRefusesAck,     // an acknowledgement is sent as a rejection
  kDropsEarlyAck,  // an ack for a future placement version is rejected instead of deferred
  kDeltaTwice,
  kDeltaEndsEarly,
  kGossipsInFlight,  // gossips dots whose deltas are probably still in flight
  kCatchesUpEarly,
  kGossipsLater,
  kGossipOfOneDot,
  kBodyOfOneKey,
  kRefusesPush,
  kPushTwice,
  // ---- snapshots
  kFetchEnds,  // an incoming transfer is abandoned
  kFetchesLater,
  kFetchesAnyway,  // although the vnode's clock covers the peer's
  kPullTwice,
  kPullsAtOnce,
  kGiverForgets,
  kGiverLosesPatience,
  kPartOfOne,
  // ---- background work
  kSweepsLater,
  kSweepPageOfOne,
  kForgetsLater,
  kKeepsDot,
  kKeepsAnswer,
  kPurgesOutOfTurn,
  kPurgesLater,
  kKeepsSpent,  // an entry that no longer has any effect is kept
  kStripsLater,
  kStripsOne,
  kScrubsNow,
  kScrubGivesUp,
  kScrubIncomparable,
  kHandsOverLater,
  kDropsLater,  // data that was handed off is erased later
  kStableLater,
  kTicksLater,
};

}  // namespace vordb
