// Rare but legal behaviors of membership that the simulator can force (core/env/buggify.h).
#pragma once

#include <cstdint>

namespace vordb {

enum class MembershipFaultPoint : uint8_t {
  kSkipHeartbeat,
  kSendExtraConfigUpdate,  // although the member has not requested it
  kRequestExtraConfigUpdate,
  kSuspectMember,         // a healthy member is treated as unresponsive
  kSendMoveReportEarly,   // the progress report on partition moves
  kFailOverMoveReport,    // the report goes to the next member
  kProposeProgressEarly,  // completed moves are proposed without delay
  kAbandonBallot,
  kDuplicatePaxosRequest,
  kDuplicatePaxosResponse,
  kDelayMaintenance,
  kRestartEmptyCheck,  // a joining node verifies again that a shard has no data
  kDelayBootstrap,
};

}  // namespace vordb
