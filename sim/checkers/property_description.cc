#include "sim/checkers/property_description.h"

namespace vordb::sim {

// NOLINTNEXTLINE(readability-function-size): one switch, so that a missing property is a warning
const char* description_of(Property property) {
  switch (property) {
    case Property::kRegisterValueWritten:
      return "A read returns only a value that was written to this key, byte for byte.";
    case Property::kRegisterLinearizable:
      return "Register operations are linearizable.";
    case Property::kRegisterAckedSurvives:
      return "An acknowledged put survives a crash.";
    case Property::kRegisterUnknownSettles:
      return "A write with an unknown outcome takes effect at most once.";
    case Property::kRegisterDeletedStays:
      return "A deleted register stays deleted.";
    case Property::kRegisterExpiredHidden:
      return "An expired value is never returned.";
    case Property::kSetMemberAdded:
      return "A set contains only elements that were added to it.";
    case Property::kSetAddNotLost:
      return "An added element is returned until it is removed.";
    case Property::kSetRemovedStays:
      return "A removed element stays removed.";
    case Property::kSetAckedSurvives:
      return "An acknowledged set add survives a crash.";
    case Property::kSetContextRemoves:
      return "A remove with a causal context removes the adds that it covers, and no newer ones.";
    case Property::kSetExpiredHidden:
      return "An expired element is never returned.";
    case Property::kSetPagesOrdered:
      return "Pages of a set are in byte order, free of duplicates, and within their bounds.";
    case Property::kCounterSumValid:
      return "A counter equals the sum of the acknowledged increments and some of the uncertain "
             "ones since its last reset.";
    case Property::kCounterAckedSurvives:
      return "An acknowledged increment survives a crash.";
    case Property::kCounterResetStays:
      return "Increments that a counter delete observed never reappear.";
    case Property::kCounterExpiredHidden:
      return "An expired counter is never returned.";
    case Property::kRetryIdempotent:
      return "A request that is retried with its idempotency key takes effect once and gets the "
             "same response.";
    case Property::kTimestampsMonotonic:
      return "The timestamps of a key never decrease.";
    case Property::kBucketPresence:
      return "A bucket exists from its creation until its deletion.";
    case Property::kBucketDroppedStays:
      return "The data of a dropped bucket never reappears.";
    case Property::kKeysListed:
      return "A listing contains every existing key and no other.";
    case Property::kRespondsOnce:
      return "Every request that reaches a running node gets exactly one response.";
    case Property::kRespondsInTime:
      return "Every request gets a response within the response deadline.";
    case Property::kErrorsHaveCause:
      return "Every error has a legitimate cause, such as an injected fault.";
    case Property::kRestarts:
      return "A node restarts after any crash within the fault model.";
    case Property::kDotsUnique:
      return "A dot identifies exactly one mutation.";
    case Property::kVnodeClockMonotonic:
      return "The vnode clock on disk never regresses.";
    case Property::kAckedDurable:
      return "An acknowledged write is on the disks of at least W replicas.";
    case Property::kRecordsIntact:
      return "Every record on disk is complete and has a valid checksum, except after injected bit "
             "rot.";
    case Property::kOneConfiguration:
      return "All nodes use the same configuration for a given epoch.";
    case Property::kClusterSettles:
      return "After the faults end, the cluster agrees on one configuration and completes all "
             "partition moves.";
    case Property::kConverged:
      return "After the faults end, all owners of a partition converge to identical data.";
    case Property::kScrubAgrees:
      return "A scrub finds no difference between owners.";
    case Property::kAdminResponseValid:
      return "An admin request gets exactly one response, and the response is accurate.";
    case Property::kQuorumReadSeesAck:
      return "With W+R > N, a read through one node sees the writes acknowledged by another.";
    case Property::kWeakValueWritten:
      return "A read with W+R <= N may be stale, but returns only data that was written.";
    case Property::kWeakExpiredHidden:
      return "A read with W+R <= N never returns expired data.";
    case Property::kSessionReadsOwn:
      return "A read sees the writes that its causal token covers.";
    case Property::kNodeReadsOwn:
      return "A read through a node sees the writes that this node acknowledged.";
    case Property::kAuditAgrees:
      return "In the final audit, every node returns the same result for a key.";
    case Property::kAuditKeepsAcked:
      return "In the final audit, buckets with W+R <= N reflect every acknowledged write.";
    case Property::kAuditRemovedStays:
      return "In the final audit, no removed or deleted data is returned.";
    case Property::kTimestampsBounded:
      return "A write's timestamp is within the range of the nodes' clocks during the request.";
    case Property::kMessagesExpected:
      return "A message reaches its receiver only in a state that the message table allows.";
    case Property::kAssertionsHold:
      return "No assertion fails in the code under test.";
    case Property::kMembersConnected:
      return "After the faults end, every member can reach every other, even if addresses have "
             "changed.";
    case Property::kCloneRejected:
      return "A clone of a member's disk never displaces the running member and never serves "
             "requests.";
    case Property::kOnlyAllowedServed:
      return "A user's read or write succeeds only if a configuration that its node used during "
             "the request allows it.";
    case Property::kDeletedUserRejected:
      return "A node rejects a deleted user once it has applied the epoch of the deletion.";
    case Property::kAllowedNotRejected:
      return "A user that holds the required right throughout a request is not rejected as "
             "forbidden.";
    case Property::kUserChangesKept:
      return "Users change only as operators requested, and a node applies a change before it "
             "acknowledges it.";
    case Property::kForgedContextRejected:
      return "A request with a modified causal context is rejected.";
    case Property::kQuorumAvailable:
      return "Under permanent faults, a request through a healthy node succeeds if its quorum is "
             "healthy.";
    case Property::kQueuesBounded:
      return "Under permanent faults and under overload, the queues of every node stay bounded.";
    case Property::kGoodputRecovers:
      return "Within recovery_ms after a trigger, 90% of an open-loop load succeeds again.";
    case Property::kOverloadShed:
      return "During a load spike, goodput stays at or above the normal rate, and no outcome is "
             "unknown.";
    case Property::kLogBounded:
      return "While all replicas are up, the dot log holds at most four sync intervals of writes.";
    case Property::kWorkBounded:
      return "After recovery, a write costs at most twice the CPU time that it did before.";
    case Property::kCanary:
      return "Tests failure reporting: in a scenario with a canary, one run in 100 fails on "
             "purpose.";
  }
  return "";
}

}  // namespace vordb::sim
