#include "core/vnode/state/coordinator_requests.h"

#include "core/base/assert.h"

namespace vordb::vnode {

bool CoordinatorRequests::take(NodeNumber from, uint16_t shard, OpId op) {
  const Mutation mutation{from, shard, op};
  if (!taken_.insert(mutation).second) return false;
  taken_in_order_.push_back(mutation);
  if (taken_in_order_.size() > kRemembered) {
    taken_.erase(taken_in_order_.front());
    taken_in_order_.pop_front();
  }
  return true;
}

bool CoordinatorRequests::delay(const AckWaiter& waiter, size_t most) {
  if (delayed_.size() >= most) return false;
  delayed_.push_back(waiter);
  return true;
}

void CoordinatorRequests::check() const {
  VORDB_ASSERT(taken_.size() == taken_in_order_.size() && taken_.size() <= kRemembered,
               "the mutation set and its FIFO must have the same, bounded size");
}

}  // namespace vordb::vnode
