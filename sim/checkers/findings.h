// The properties that the simulator checks, and the results of one run: counts for each property
// and the first violations. A check is relevant if the situation that the property covers actually
// occurred, so that a bug would have been detected. If a required property had no relevant check,
// the run is reported as UNDER-TESTED instead of passing.
// Rules such as I3 are in docs/internals/replication.md, and those such as C31 in membership.md.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace vordb::sim {

// See property_description.cc for the meaning of each property. The comments cite the invariant (I)
// or protocol rule (C) that it checks.
enum class Property : uint8_t {
  kRegisterNoPhantomValues,  // I3 I9
  kRegisterLinearizable,     // I4
  kRegisterDurability,       // I1
  kRegisterAtMostOnce,       // I4
  kRegisterNoResurrection,   // I6
  kRegisterExpiry,           // I6
  kSetNoPhantomElements,     // I3 I9
  kSetNoLostAdds,            // I1 I3
  kSetNoResurrection,        // I6
  kSetDurability,            // I1
  kSetObservedRemove,        // I3
  kSetExpiry,                // I6
  kSetPagesOrdered,
  kCounterSumValid,        // I3
  kCounterDurability,      // I1
  kCounterNoResurrection,  // I6
  kCounterExpiry,          // I6
  kRetryIdempotent,
  kTimestampsMonotonic,  // I7
  kBucketPresence,
  kBucketNoResurrection,  // I6
  kKeyListingAccurate,
  kExactlyOneResponse,
  kResponseWithinDeadline,
  kErrorsHaveCause,
  kRestarts,
  kDotsUnique,           // I7
  kVnodeClockMonotonic,  // I7
  kWriteDurability,      // I1
  kRecordsIntact,        // I9
  kConfigurationAgreement,
  kClusterConvergence,
  kConverged,  // I2
  kScrubNoMismatch,
  kAdminResponseValid,
  kQuorumReadYourWrites,   // I4
  kWeakNoPhantomValues,    // I3
  kWeakExpiry,             // I6
  kSessionReadYourWrites,  // I5
  kNodeReadYourWrites,
  kNodeRemovalEffective,  // I5
  kFinalReadAgreement,    // I2
  kFinalNoLostWrites,     // I1 I3
  kFinalNoResurrection,   // I6
  kTimestampsBounded,     // I7
  kProtocolConformance,
  kAssertionsHold,
  kMembersConnected,
  kCloneRejected,            // a node on a stale copy of a disk does not serve
  kNoUnauthorizedAccess,     // C31
  kDeletedUserRejected,      // C31
  kNoFalseDenials,           // C31
  kUserChangesConsistent,    // C30
  kTamperedContextRejected,  // C32
  kQuorumAvailable,          // I10
  kQueuesBounded,            // I10
  kStableTimeAdvances,       // S10
  kGoodputRecovery,          // I8
  kLoadShedding,             // I8
  kLogBounded,               // I8
  kCpuCostBounded,           // I8
  kRedisNoLostWrites,        // I1 I3
  kRedisSequential,          // I4
  kRedisLinearizable,
  kRedisNoDisruption,
  kRedisPublishOrder,
  kRedisJobDelivery,
  kRedisJobData,
  kRedisWorkersWake,
  kRedisWatchIsolation,
  kRedisLocksExclusive,
  kRedisIncrementsUnique,
  kRedisWritesKept,
  kRedisSummaries,      // a Redis key's stored metadata agrees with its contents
  kFallbacksHaveCause,  // H4
  kPartitionsWritable,
  kLossReported,        // H6
  kExpiredValuesFreed,  // D26
  kReadyServes,
  kHealthAccurate,
  kLagBoundsTruth,
  kScrubAccurate,
  kBackupComplete,
  kConnectionLimits,
  kTurnsBounded,
  kTimelineExpectations,
  kTimelineStepsRun,
  kCanary,  // fails on purpose, to test failure reporting
};
inline constexpr int kPropertyCount = int(Property::kCanary) + 1;

// The name of a property in reports, such as "register_linearizable".
const char* to_string(Property property);
// Returns nullopt if no property has this name.
std::optional<Property> find_property(std::string_view name);

struct PropertyCount {
  uint64_t checks = 0;
  uint64_t relevant_checks = 0;
  uint64_t failed_checks = 0;
  // Checks that were skipped because faults had exceeded the budget. Not included in `checks`.
  uint64_t excused_checks = 0;

  uint64_t excused_percent() const {
    return excused_checks == 0 ? 0 : 100 * excused_checks / (checks + excused_checks);
  }
};

struct Violation {
  Property property;
  uint64_t step;
  uint64_t time_us;
  std::string text;
};

class Findings {
 public:
  void record_check(Property property, bool relevant) {
    PropertyCount& count = counts_[size_t(property)];
    ++count.checks;
    count.relevant_checks += relevant;
  }

  void record_excuse(Property property) { ++counts_[size_t(property)].excused_checks; }

  // The run ends shortly after a violation. Only the first few messages are kept.
  void record_violation(Property property, std::string text);

  // Sets the step and time that subsequent violations are recorded with.
  void set_position(uint64_t step, uint64_t time_us) {
    step_ = step;
    time_us_ = time_us;
  }

  const PropertyCount& count(Property property) const { return counts_[size_t(property)]; }
  const std::vector<Violation>& violations() const { return violations_; }
  bool has_no_violations() const { return violations_.empty(); }

 private:
  std::array<PropertyCount, kPropertyCount> counts_{};
  std::vector<Violation> violations_;
  uint64_t step_ = 0;
  uint64_t time_us_ = 0;
};

}  // namespace vordb::sim
