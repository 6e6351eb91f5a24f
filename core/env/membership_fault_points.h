// Rare but legal behaviors of membership that the simulator can force (core/env/buggify.h).
#pragma once

#include <cstdint>

namespace vordb {

enum class MembershipFaultPoint : uint8_t {
  kSkipHeartbeat,
  kSendExtraConfigUpdate,  // a configuration is sent without having been requested
  kRequestExtraConfigUpdate,
  kSuspectMember,         // a healthy member is treated as unresponsive
  kSendMoveReportEarly,   // progress on partition moves is reported before it is due
  kFailOverMoveReport,    // the progress report goes to the next proposer
  kProposeProgressEarly,  // completed moves are proposed without delay
  kAbandonBallot,
  kDuplicatePaxosRequest,
  kDuplicatePaxosResponse,
  kDelayMaintenance,
  kRestartEmptyCheck,  // a joining node verifies again that a shard has no data
  kDelayBootstrap,
};

}  // namespace vordb
