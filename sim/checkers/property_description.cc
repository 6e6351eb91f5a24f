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
      return "An acknowledged put is not lost in a crash.";
    case Property::kRegisterUnknownSettles:
      return "A write with an unknown outcome takes effect at most once.";
    case Property::kRegisterDeletedStays:
      return "A deleted register does not reappear.";
    case Property::kRegisterExpiredHidden:
      return "An expired value is never returned.";
    case Property::kSetMemberAdded:
      return "A set contains only elements that were added to it.";
    case Property::kSetAddNotLost:
      return "An added element is returned until it is removed.";
    case Property::kSetRemovedStays:
      return "A removed set element does not reappear.";
    case Property::kSetAckedSurvives:
      return "An acknowledged set add is not lost in a crash.";
    case Property::kSetContextRemoves:
      return "A remove with a causal context removes the adds that it covers, and no newer ones.";
    case Property::kSetExpiredHidden:
      return "An expired element is never returned.";
    case Property::kSetPagesOrdered:
      return "Pages of a set are in byte order, free of duplicates, and within their bounds.";
    case Property::kCounterSumValid:
      return "A counter equals the sum of the increments since its last reset: all that were acknowledged, and some with an unknown outcome.";
    case Property::kCounterAckedSurvives:
      return "An acknowledged increment is not lost in a crash.";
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
      return "A bucket listing contains every existing key and no other.";
    case Property::kRespondsOnce:
      return "Every request that reaches a running node gets exactly one response.";
    case Property::kRespondsInTime:
      return "Every request gets a response within the response deadline.";
    case Property::kErrorsHaveCause:
      return "Every error has a legitimate cause, such as an injected fault.";
    case Property::kRestarts:
      return "A node restarts after any crash within the fault model.";
    case Property::kDotsUnique:
      return "A dot (replica ID and sequence number) identifies exactly one mutation.";
    case Property::kVnodeClockMonotonic:
      return "The set of mutations that a replica has recorded on disk (its vnode clock) never shrinks.";
    case Property::kAckedDurable:
      return "An acknowledged write is on the disks of at least W replicas.";
    case Property::kRecordsIntact:
      return "Every record on disk is complete and has a valid checksum, except after injected corruption.";
    case Property::kOneConfiguration:
      return "All nodes use the same configuration for a given epoch.";
    case Property::kClusterSettles:
      return "After the faults end, the cluster agrees on one configuration and completes all "
             "partition moves.";
    case Property::kConverged:
      return "After the faults end, all replicas of a partition converge to identical data.";
    case Property::kScrubAgrees:
      return "A scrub finds no difference between replicas.";
    case Property::kAdminResponseValid:
      return "An admin request gets exactly one response, and the response is accurate.";
    case Property::kQuorumReadSeesAck:
      return "With W+R > N, a read through one node sees the writes acknowledged by another.";
    case Property::kWeakValueWritten:
      return "A read with W+R <= N may be stale, but returns only data that was written.";
    case Property::kWeakExpiredHidden:
      return "A read with W+R <= N never returns expired data.";
    case Property::kSessionReadsOwn:
      return "A read sees the writes that its causal context covers.";
    case Property::kNodeReadsOwn:
      return "A read through a node sees the writes that this node acknowledged.";
    case Property::kAuditAgrees:
      return "After the replicas have converged, every node returns the same result for a key.";
    case Property::kAuditKeepsAcked:
      return "After the replicas have converged, buckets with W+R <= N reflect every acknowledged write.";
    case Property::kAuditRemovedStays:
      return "After the replicas have converged, no removed or deleted data is returned.";
    case Property::kTimestampsBounded:
      return "A write's timestamp is within the range of the nodes' clocks during the request.";
    case Property::kMessagesExpected:
      return "A node receives a peer message only in a state in which the protocol allows that message.";
    case Property::kAssertionsHold:
      return "No assertion fails in the code under test.";
    case Property::kMembersConnected:
      return "After the faults end, every member can reach every other, even if addresses have "
             "changed.";
    case Property::kCloneRejected:
      return "A node started from a copy of a member's disk never replaces the running member and never serves requests.";
    case Property::kOnlyAllowedServed:
      return "A user's read or write succeeds only if a configuration that its node used during "
             "the request allows it.";
    case Property::kDeletedUserRejected:
      return "A node rejects a deleted user once it has applied the epoch of the deletion.";
    case Property::kAllowedNotRejected:
      return "A user that holds the required permission throughout a request is not rejected as forbidden.";
    case Property::kUserChangesKept:
      return "User accounts change only as administrators requested, and a node applies a change before it acknowledges it.";
    case Property::kForgedContextRejected:
      return "A request with a modified causal context is rejected.";
    case Property::kQuorumAvailable:
      return "Under permanent faults, a request through a healthy node succeeds if its quorum is "
             "healthy.";
    case Property::kQueuesBounded:
      return "Under permanent faults and under overload, the queues of every node stay bounded.";
    case Property::kGoodputRecovers:
      return "Within recovery_ms after a disturbance, at least 90% of a fixed-rate load succeeds again.";
    case Property::kOverloadShed:
      return "During a load spike, successful throughput stays at or above the normal rate, and no request has an unknown outcome.";
    case Property::kLogBounded:
      return "While all replicas are up, the replication log (dot log) holds at most four sync intervals of writes.";
    case Property::kWorkBounded:
      return "After recovery, a write costs at most twice the CPU time that it did before.";
    case Property::kCanary:
      return "Tests failure reporting: in a scenario with a canary, one run in 100 fails on "
             "purpose.";
  }
  return "";
}

}  // namespace vordb::sim
