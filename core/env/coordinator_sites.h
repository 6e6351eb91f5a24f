// The fault points of coordinators (core/env/buggify.h).
#pragma once

#include <cstdint>

namespace vordb {

enum class CoordinatorSite : uint8_t {
  kAsksSelfLast,
  kReadsTwice,
  kIgnoresAnswer,
  kIgnoresAck,
  kWaitsForNobody,  // retries have no delay
  kRepairsNothing,
  kMutatesTwice,  // a mutation for another node is sent twice
  kListsOneByOne,
  kListAsksNext,
  kGathersAgain,  // a pending repair or write-back repeats the quorum read
};

}  // namespace vordb
