// A read can register its client's interest in the key with the owner that executes it (B1 and B2
// in docs/internals/redis.md). A *waiter* is a client that is blocked until the key has elements.
// A *watch* lets a later transaction detect whether the key has changed.
#pragma once

#include <cstdint>

#include "core/base/fields.h"

namespace vordb {

// A blocked client has one waiter per key. Their IDs differ only in these bits, which hold the
// index of the key.
inline constexpr uint64_t kWaiterIndexMask = (1 << 20) - 1;
// A blocked client registers its waiters again at this interval.
inline constexpr uint64_t kWaiterRenewalUs = 1'000'000;

struct KeyInterest {
  enum class Kind : uint8_t { kNone, kWatch, kWait, kStopWaiting };
  Kind kind = Kind::kNone;
  uint64_t waiter = 0;  // the ID, for kWait and kStopWaiting
  uint8_t queue = 0;    // the kind of elements that the waiter takes, as in Edit::added_queue
  VORDB_FIELDS(KeyInterest, kind, waiter, queue)
};

}  // namespace vordb
