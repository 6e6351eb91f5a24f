// Rare but legal behaviors of coordinators that the simulator can force (core/env/buggify.h).
#pragma once

#include <cstdint>

namespace vordb {

enum class CoordinatorSite : uint8_t {
  kAvoidsLocalReplica,
  kReadsTwice,
  kIgnoresReadResponse,
  kIgnoresAck,
  kRetriesAtOnce,
  kSkipsReadRepair,
  kMutatesTwice,  // a mutation for another node is sent twice
  kListsOneByOne,  // a key listing queries one partition at a time
  kListFailsOverEarly,  // a key listing tries another replica without waiting
  kRepeatsQuorumRead,  // instead of retrying a pending repair or write-back
};

}  // namespace vordb
