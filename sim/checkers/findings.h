// The properties that the simulator checks, and the results of one run: counts for each property
// and the first violations. A check is relevant if the situation that the property covers actually
// occurred, so that a bug would have been detected. If a required property was never relevant, the
// run is UNDER-TESTED instead of passing.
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
  kRegisterValueWritten,    // I3 I9
  kRegisterLinearizable,    // I4
  kRegisterAckedSurvives,   // I1
  kRegisterUnknownSettles,  // I4
  kRegisterDeletedStays,    // I6
  kRegisterExpiredHidden,   // I6
  kSetMemberAdded,          // I3 I9
  kSetAddNotLost,           // I1 I3
  kSetRemovedStays,         // I6
  kSetAckedSurvives,        // I1
  kSetContextRemoves,       // I3
  kSetExpiredHidden,        // I6
  kSetPagesOrdered,
  kCounterSumValid,       // I3
  kCounterAckedSurvives,  // I1
  kCounterResetStays,     // I6
  kCounterExpiredHidden,  // I6
  kRetryIdempotent,
  kTimestampsMonotonic,  // I7
  kBucketPresence,
  kBucketDroppedStays,  // I6
  kKeysListed,
  kRespondsOnce,
  kRespondsInTime,
  kErrorsHaveCause,
  kRestarts,
  kDotsUnique,           // I7
  kVnodeClockMonotonic,  // I7
  kAckedDurable,         // I1
  kRecordsIntact,        // I9
  kOneConfiguration,
  kClusterSettles,
  kConverged,  // I2
  kScrubAgrees,
  kAdminResponseValid,
  kQuorumReadSeesAck,  // I4
  kWeakValueWritten,   // I3
  kWeakExpiredHidden,  // I6
  kSessionReadsOwn,    // I5
  kNodeReadsOwn,
  kAuditAgrees,        // I2
  kAuditKeepsAcked,    // I1 I3
  kAuditRemovedStays,  // I6
  kTimestampsBounded,  // I7
  kMessagesExpected,
  kAssertionsHold,
  kMembersConnected,
  kCloneRejected,
  kOnlyAllowedServed,      // C31
  kDeletedUserRejected,    // C31
  kAllowedNotRejected,     // C31
  kUserChangesKept,        // C30
  kForgedContextRejected,  // C32
  kQuorumAvailable,        // I10
  kQueuesBounded,          // I10
  kGoodputRecovers,        // I8
  kOverloadShed,           // I8
  kLogBounded,             // I8
  kWorkBounded,            // I8
  kCanary,
};
inline constexpr int kProperties = int(Property::kCanary) + 1;

// The name of a property in reports, such as "register_linearizable".
const char* to_string(Property property);
// Returns nullopt if no property has this name.
std::optional<Property> find_property(std::string_view name);

struct PropertyCount {
  uint64_t evaluated = 0;
  uint64_t relevant = 0;
  uint64_t violated = 0;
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
    ++count.evaluated;
    count.relevant += relevant;
  }

  // The run ends shortly after a violation. Only the first few messages are kept.
  void record_violation(Property property, std::string text);

  // Sets the step and time that subsequent violations are recorded with.
  void set_position(uint64_t step, uint64_t time_us) {
    step_ = step;
    time_us_ = time_us;
  }

  const PropertyCount& count(Property property) const { return counts_[size_t(property)]; }
  const std::vector<Violation>& violations() const { return violations_; }
  bool clean() const { return violations_.empty(); }

 private:
  std::array<PropertyCount, kProperties> counts_{};
  std::vector<Violation> violations_;
  uint64_t step_ = 0;
  uint64_t time_us_ = 0;
};

}  // namespace vordb::sim
