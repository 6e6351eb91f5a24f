#include "core/vnode/write/request_tracker.h"

#include "core/base/assert.h"

namespace vordb::vnode {

bool RequestTracker::try_record(NodeNumber from, uint16_t shard, OpId op) {
  const WriteRequestId mutation{from, shard, op};
  if (!recent_ids_.insert(mutation).second) return false;
  recent_id_queue_.push_back(mutation);
  if (recent_id_queue_.size() > kHistorySize) {
    recent_ids_.erase(recent_id_queue_.front());
    recent_id_queue_.pop_front();
  }
  return true;
}

void RequestTracker::check_invariants() const {
  VORDB_ASSERT(recent_ids_.size() == recent_id_queue_.size() && recent_ids_.size() <= kHistorySize,
               "the mutation set and its FIFO must have the same, bounded size");
}

}  // namespace vordb::vnode
