// Rare but legal behaviors of coordinators that the simulator can force (core/env/buggify.h).
#pragma once

#include <cstdint>

namespace vordb {

enum class CoordinatorFaultPoint : uint8_t {
  kAvoidLocalReplica,
  kDuplicateRead,
  kIgnoreReadResponse,
  kIgnoreAck,
  kRetryWithoutDelay,
  kSkipReadRepair,
  kDuplicateMutation,     // a mutation for another node is sent twice
  kListSequentially,      // a key listing queries one partition at a time
  kFailOverListEarly,     // a key listing tries another replica without waiting
  kRepeatQuorumRead,      // the read is repeated instead of its repair or write-back
  kForceByteReservation,  // a small request must reserve memory, like a large one
};

}  // namespace vordb
