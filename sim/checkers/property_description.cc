#include "sim/checkers/property_description.h"

namespace vordb::sim {

// NOLINTNEXTLINE(readability-function-size): one switch, so that a missing property is a warning
const char* describe_property(Property property) {
  switch (property) {
    case Property::kRegisterNoPhantomValues:
      return "A read returns only a value that was written to this key, byte for byte.";
    case Property::kRegisterLinearizable:
      return "Register operations are linearizable.";
    case Property::kRegisterDurability:
      return "An acknowledged put is not lost in a crash.";
    case Property::kRegisterAtMostOnce:
      return "A write with an unknown outcome takes effect at most once.";
    case Property::kRegisterNoResurrection:
      return "A deleted register does not reappear.";
    case Property::kRegisterExpiry:
      return "An expired value is never returned.";
    case Property::kSetNoPhantomElements:
      return "A set contains only elements that were added to it.";
    case Property::kSetNoLostAdds:
      return "An added element is returned until it is removed.";
    case Property::kSetNoResurrection:
      return "A removed set element does not reappear.";
    case Property::kSetDurability:
      return "An acknowledged set add is not lost in a crash.";
    case Property::kSetObservedRemove:
      return "A remove with a causal context removes the adds that it covers, and no newer ones.";
    case Property::kSetExpiry:
      return "An expired element is never returned.";
    case Property::kSetPagesOrdered:
      return "Pages of a set are in byte order, free of duplicates, and within their bounds.";
    case Property::kCounterSumValid:
      return "A counter equals the sum of the increments since its last reset: all that were "
             "acknowledged, and some with an unknown outcome.";
    case Property::kCounterDurability:
      return "An acknowledged increment is not lost in a crash.";
    case Property::kCounterNoResurrection:
      return "Increments observed by a counter delete never reappear.";
    case Property::kCounterExpiry:
      return "An expired counter is never returned.";
    case Property::kRetryIdempotent:
      return "A request that is retried with its idempotency key takes effect once and gets the "
             "same response.";
    case Property::kTimestampsMonotonic:
      return "The timestamps of a key never decrease.";
    case Property::kBucketPresence:
      return "A bucket exists from its creation until its deletion.";
    case Property::kBucketNoResurrection:
      return "The data of a dropped bucket never reappears.";
    case Property::kKeyListingAccurate:
      return "A bucket listing contains every existing key and no other.";
    case Property::kExactlyOneResponse:
      return "Every request that reaches a running node gets exactly one response.";
    case Property::kResponseWithinDeadline:
      return "Every request gets a response within the response deadline.";
    case Property::kErrorsHaveCause:
      return "Every error has a legitimate cause, such as an injected fault.";
    case Property::kRestarts:
      return "A node restarts after any crash within the fault model.";
    case Property::kDotsUnique:
      return "A dot (replica ID and sequence number) identifies exactly one mutation.";
    case Property::kVnodeClockMonotonic:
      return "The set of mutations that a replica has recorded on disk (its vnode clock) never "
             "shrinks.";
    case Property::kWriteDurability:
      return "An acknowledged write is on the disks of at least W replicas.";
    case Property::kRecordsIntact:
      return "Every record on disk is complete and has a valid checksum, except after injected "
             "corruption.";
    case Property::kConfigurationAgreement:
      return "All nodes use the same configuration for a given epoch.";
    case Property::kClusterConvergence:
      return "After the faults end, the cluster agrees on one configuration and completes all "
             "partition moves.";
    case Property::kConverged:
      return "After the faults end, all replicas of a partition converge to identical data.";
    case Property::kScrubNoMismatch:
      return "A scrub finds no difference between replicas.";
    case Property::kAdminResponseValid:
      return "An admin request gets exactly one response, and the response is accurate.";
    case Property::kQuorumReadYourWrites:
      return "With W+R > N, a read through one node sees the writes acknowledged by another.";
    case Property::kWeakNoPhantomValues:
      return "A read with W+R <= N may be stale, but returns only data that was written.";
    case Property::kWeakExpiry:
      return "A read with W+R <= N never returns expired data.";
    case Property::kSessionReadYourWrites:
      return "A read sees the writes that its causal context covers.";
    case Property::kNodeReadYourWrites:
      return "A read through a node sees the writes that this node acknowledged.";
    case Property::kNodeRemovalEffective:
      return "A removal or overwrite through a node cancels the writes that this node has returned "
             "or acknowledged.";
    case Property::kFinalReadAgreement:
      return "After the replicas have converged, every node returns the same result for a key.";
    case Property::kFinalNoLostWrites:
      return "After the replicas have converged, buckets with W+R <= N reflect every acknowledged "
             "write.";
    case Property::kFinalNoResurrection:
      return "After the replicas have converged, no removed or deleted data is returned.";
    case Property::kTimestampsBounded:
      return "A write's timestamp is within the range of the nodes' clocks during the request.";
    case Property::kProtocolConformance:
      return "A node receives a peer message only in a state in which the protocol allows that "
             "message.";
    case Property::kAssertionsHold:
      return "No assertion fails in the code under test.";
    case Property::kMembersConnected:
      return "After the faults end, every member can reach every other, even if addresses have "
             "changed.";
    case Property::kCloneRejected:
      return "A node started from a copy of a member's disk never replaces the running member and "
             "never serves requests.";
    case Property::kNoUnauthorizedAccess:
      return "A user's read or write succeeds only if a configuration that its node used during "
             "the request allows it.";
    case Property::kDeletedUserRejected:
      return "A node rejects a deleted user once it has applied the epoch of the deletion.";
    case Property::kNoFalseDenials:
      return "A user that holds the required permission throughout a request is not rejected as "
             "forbidden.";
    case Property::kUserChangesConsistent:
      return "User accounts change only as administrators requested, and a node applies a change "
             "before it acknowledges it.";
    case Property::kTamperedContextRejected:
      return "A request with a modified causal context is rejected.";
    case Property::kQuorumAvailable:
      return "Under permanent faults, a request through a healthy node succeeds if its quorum is "
             "healthy.";
    case Property::kQueuesBounded:
      return "Under permanent faults and under overload, the queues of every node stay bounded.";
    case Property::kStableTimeAdvances:
      return "While all sites are connected, garbage collection keeps advancing under continuous "
             "writes.";
    case Property::kGoodputRecovery:
      return "Within recovery_ms after a disturbance, at least 90% of a fixed-rate load succeeds "
             "again.";
    case Property::kLoadShedding:
      return "During a load spike, successful throughput stays at or above the normal rate, and at "
             "most one request per dropped message has an unknown outcome.";
    case Property::kLogBounded:
      return "While all replicas are up, the replication log (dot log) holds at most four sync "
             "intervals of writes.";
    case Property::kCpuCostBounded:
      return "After recovery, a write costs at most twice the CPU time that it did before.";
    case Property::kRedisNoLostWrites:
      return "No acknowledged Redis increment or addition is lost, even if transactions drain its "
             "key, its TTL is renewed, or its database was flushed before.";
    case Property::kRedisLinearizable:
      return "Redis commands on one key are linearizable through all nodes, unless a node has "
             "counted a fallback for that key, a disk with one of its writes was lost, or a "
             "failover followed a write with an unknown outcome.";
    case Property::kRedisNoDisruption:
      return "If nodes only restart, upgrade, join and leave, no Redis command fails or falls "
             "back.";
    case Property::kRedisPublishOrder:
      return "A subscriber that stays connected receives each published message once and in order.";
    case Property::kRedisJobDelivery:
      return "An acknowledged job leaves its queue only through a pop or the loss of a disk, "
             "and without a fallback or such a loss, it is popped only once.";
    case Property::kRedisJobData:
      return "A worker sees the data that the producer wrote before the push, unless that key has "
             "had a fallback or lost a write with a disk.";
    case Property::kRedisWorkersWake:
      return "No worker stays blocked on a queue that has a job: for 400 ms before the first fault "
             "or planned change, or for 3 s after recovery.";
    case Property::kRedisWatchIsolation:
      return "No increment under WATCH is lost, unless its key has had a fallback or lost a write "
             "with a disk.";
    case Property::kRedisLocksExclusive:
      return "If W+R > N, a Redis lock has one holder until it is released or a clock has reached "
             "its expiration time.";
    case Property::kRedisIncrementsUnique:
      return "If W+R > N, each INCR returns a new result, which exceeds all earlier ones.";
    case Property::kRedisWritesKept:
      return "If W+R > N, no acknowledged Redis write is overwritten by one that was executed "
             "earlier.";
    case Property::kRedisSequential:
      return "A Redis key behaves as on a single server if it has one client and W+R > N, and once "
             "its conflicts are merged.";
    case Property::kRedisSummaries:
      return "A Redis key's summary, gaps, score index and garbage collection time match its "
             "entries.";
    case Property::kFallbacksHaveCause:
      return "A node executes a Redis command as a fallback only if a fault has affected another "
             "node or the network, and never if W+R > N.";
    case Property::kPartitionsWritable:
      return "After the faults have ended, every partition of every bucket accepts a new key in "
             "every site.";
    case Property::kExpiredValuesFreed:
      return "A node frees large expired values within a few sweeps, even if other owners are "
             "away.";
    case Property::kLossReported:
      return "If writes were lost with a disk, the cluster reports a lost member.";
    case Property::kReadyServes:
      return "A node that reports that it is ready serves requests, one that is shutting down does "
             "not report it, and a slow site makes no other site unready.";
    case Property::kHealthAccurate:
      return "The health check declares a restart safe only if all members are up, settled and "
             "caught up, and it does so once the cluster has recovered.";
    case Property::kLagBoundsTruth:
      return "A node has all writes that another site made before the lag that the node reports.";
    case Property::kScrubAccurate:
      return "A scrub does not report a partition as verified while a record differs between its "
             "replicas.";
    case Property::kBackupComplete:
      return "A dump that succeeds has every acknowledged key, and a load that succeeds restores "
             "exactly the dump.";
    case Property::kConnectionLimits:
      return "A node keeps its limits on connections, idle time, buffer memory and logged "
             "rejections.";
    case Property::kTurnsBounded:
      return "Matching the patterns of subscribers never keeps a node from its other work for "
             "long.";
    case Property::kTimelineExpectations:
      return "Each request in the scenario's timeline returns its expected result.";
    case Property::kTimelineStepsRun:
      return "Each step in the scenario's timeline can run at its scheduled time.";
    case Property::kCanary:
      return "Tests failure reporting: in a scenario with a canary, one run in 100 fails on "
             "purpose.";
  }
  return "";
}

}  // namespace vordb::sim
