// Suspends the blocked Redis clients of a shard between their requests (B1 in
// docs/internals/redis.md). A suspended client holds no lock and no place among the requests in
// flight. It resumes when an owner wakes one of its waiters (core/api/key_interest.h), or when it
// must renew them.
#pragma once

#include <cstdint>
#include <map>

#include "core/api/client_api.h"
#include "core/coordinator/state/turn.h"

namespace vordb::coordinator {

class WaitTable {
 public:
  // Handles Operation::kRedisWait. `amount` is the ID of the client's first waiter, and `limit` the
  // longest wait in milliseconds. A limit of 0 also ends the client's current wait. The `counter`
  // of the reply is the index of the key that was woken, or -1.
  void suspend(const ClientRequest& request, Turn& turn);
  void wake(uint64_t waiter, Turn& turn);
  // Ends the waits that are due.
  void tick(Turn& turn);

  size_t size() const { return waits_.size(); }

 private:
  struct Wait {
    ClientId client = 0;
    uint64_t end_us = 0;  // monotonic time
    BucketId bucket = 0;  // a flush replaces it, and thereby drops the waiters
    VORDB_FIELDS(Wait, client, end_us, bucket)
  };
  // A wake-up can overtake the reply to the read that has registered the waiter.
  struct EarlyWake {
    uint64_t index = 0;
    uint64_t end_us = 0;
    VORDB_FIELDS(EarlyWake, index, end_us)
  };

  // Both are indexed by the ID of a client's first waiter.
  std::map<uint64_t, Wait> waits_;
  std::map<uint64_t, EarlyWake> early_wakes_;
  VORDB_FIELDS(WaitTable, waits_, early_wakes_)
};

}  // namespace vordb::coordinator
