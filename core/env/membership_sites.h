// The fault points of membership (core/env/buggify.h).
#pragma once

#include <cstdint>

namespace vordb {

enum class MembershipSite : uint8_t {
  kSkipsHeartbeat,
  kTellsNews,  // sends the configuration unrequested
  kAsksForNews,
  kSuspects,
  kReportsMoves,
  kMovesToNext,  // the report on moves goes to the next member
  kProposesAtOnce,
  kGivesUpBallot,
  kRequestsTwice,
  kVotesTwice,
  kHousekeepsLater,
  kForgetsCleanReports,
  kFoundsLater,
};

}  // namespace vordb
