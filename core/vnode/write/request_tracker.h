// The IDs of the recent write requests that a vnode has received from other nodes. They serve to
// detect messages that the network has duplicated.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <tuple>

#include "absl/container/btree_set.h"
#include "core/base/fields.h"
#include "core/base/ids.h"

namespace vordb::vnode {

class RequestTracker {
 public:
  // The number of request IDs retained. It must exceed the number of write requests that can arrive
  // between a request and its duplicate.
  static constexpr size_t kHistorySize = 1024;

  // Records a request ID, or returns false if it is a duplicate. A duplicate must not be executed
  // even if the original was rejected, because a rejection guarantees that nothing is applied.
  bool try_record(NodeNumber from, uint16_t shard, OpId op);

  void check_invariants() const;

 private:
  using WriteRequestId = std::tuple<NodeNumber, uint16_t, OpId>;

  absl::btree_set<WriteRequestId> recent_ids_;
  std::deque<WriteRequestId> recent_id_queue_;
  VORDB_FIELDS(RequestTracker, recent_ids_, recent_id_queue_)
};

}  // namespace vordb::vnode
