// The fault points of membership (core/env/buggify.h).
#pragma once

#include <cstdint>

namespace vordb {

enum class MembershipSite : uint8_t {
  kSkipsHeartbeat,
  kSendsConfigUpdate,  // sends the configuration unrequested
  kRequestsConfigUpdate,
  kSuspectsMember,
  kReportsMoves,
  kMoveReportFailsOver,  // the report on moves goes to the next member
  kProposesAtOnce,
  kAbandonsBallot,
  kRequestsTwice,
  kVotesTwice,
  kHousekeepsLater,
  kResetsEmptyReports,
  kBootstrapsLater,
};

}  // namespace vordb
