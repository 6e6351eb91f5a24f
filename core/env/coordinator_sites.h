// The fault points of coordinators (core/env/buggify.h).
#pragma once

#include <cstdint>

namespace vordb {

enum class CoordinatorSite : uint8_t {
  kAvoidsLocalReplica,
  kReadsTwice,
  kIgnoresReadResponse,
  kIgnoresAck,
  kRetriesAtOnce,  // retries have no delay
  kSkipsReadRepair,
  kMutatesTwice,  // a mutation for another node is sent twice
  kListsOneByOne,
  kListFailsOverEarly,
  kRepeatsQuorumRead,  // a pending repair or write-back repeats the quorum read
};

}  // namespace vordb
