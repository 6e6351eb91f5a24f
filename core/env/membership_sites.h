// Rare but legal behaviors of membership that the simulator can force (core/env/buggify.h).
#pragma once

#include <cstdint>

namespace vordb {

enum class MembershipSite : uint8_t {
  kSkipsHeartbeat,
  kSendsConfigUpdate,  // although the member has not requested it
  kRequestsConfigUpdate,
  kSuspectsMember,  // a healthy member is treated as unresponsive
  kReportsMoves,  // the progress report on partition moves
  kMoveReportFailsOver,  // the report goes to the next member
  kProposesAtOnce,  // completed moves are proposed without delay
  kAbandonsBallot,
  kRequestsTwice,
  kVotesTwice,
  kHousekeepsLater,
  kResetsEmptyReports,  // a joining node verifies again that a shard has no data
  kBootstrapsLater,
};

}  // namespace vordb
