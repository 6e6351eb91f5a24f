#include "core/vnode/state/coordinator_requests.h"

#include "core/base/assert.h"

namespace vordb::vnode {

bool CoordinatorRequests::try_record(NodeNumber from, uint16_t shard, OpId op) {
  const Mutation mutation{from, shard, op};
  if (!seen_.insert(mutation).second) return false;
  seen_in_order_.push_back(mutation);
  if (seen_in_order_.size() > kHistorySize) {
    seen_.erase(seen_in_order_.front());
    seen_in_order_.pop_front();
  }
  return true;
}

bool CoordinatorRequests::delay(const AckWaiter& waiter, size_t limit) {
  if (delayed_.size() >= limit) return false;
  delayed_.push_back(waiter);
  return true;
}

void CoordinatorRequests::check() const {
  VORDB_ASSERT(seen_.size() == seen_in_order_.size() && seen_.size() <= kHistorySize,
               "the mutation set and its FIFO must have the same, bounded size");
}

}  // namespace vordb::vnode
