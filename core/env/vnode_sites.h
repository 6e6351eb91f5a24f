// The fault points of vnodes (core/env/buggify.h).
#pragma once

#include <cstdint>

namespace vordb {

enum class VnodeSite : uint8_t {
  // ---- what is read
  kLoadsPastCache,  // a mutation loads its key from the disk
  kReadsPastCache,  // so does a read
  kKeepsNoLoad,     // what a mutation has loaded is not cached,
  kKeepsNoRead,     // what a read has,
  kKeepsNoWrite,    // or what has just been written
  kStepOfOne,       // one entry of a key is removed in a batch
  kListPageOfOne,
  // ---- what is written and told
  kWritesForNothing,  // a batch without a change
  kRecordAgain,       // the vnode's record goes along, though it is the same
  kAnnouncesLater,
  kAnnouncesAgain,
  kAnnouncementAsks,
  kAnswersTwice,   // a coordinator is told twice of its mutation,
  kAcksTwice,      // or of what another owner holds;
  kRefusesAck,     // or the coordinator is told that the owner does not hold it,
  kDropsEarlyAck,  // or nothing
  kDeltaTwice,
  kDeltaEndsEarly,
  kGossipsInFlight,  // dots whose deltas are probably still in flight
  kCatchesUpEarly,
  kGossipsLater,
  kGossipOfOneDot,
  kBodyOfOneKey,
  kRefusesPush,
  kPushTwice,
  // ---- snapshots
  kFetchEnds,  // a transfer that is being received is given up
  kFetchesLater,
  kFetchesAnyway,  // though the vnode's clock covers the peer's
  kPullTwice,
  kPullsAtOnce,
  kGiverForgets,
  kGiverLosesPatience,
  kPartOfOne,
  // ---- what runs by itself
  kSweepsLater,
  kSweepPageOfOne,
  kForgetsLater,
  kKeepsDot,
  kKeepsAnswer,
  kPurgesOutOfTurn,
  kPurgesLater,
  kKeepsSpent,  // an entry that has no effect any more
  kStripsLater,
  kStripsOne,
  kScrubsNow,
  kScrubGivesUp,
  kScrubIncomparable,
  kHandsOverLater,
  kDropsLater,  // the data that was handed over
  kStableLater,
  kTicksLater,
};

}  // namespace vordb
