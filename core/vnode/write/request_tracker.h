// A vnode's bookkeeping for coordinator requests: the IDs of recent write requests from other
// nodes, used to detect duplicate messages, and the acknowledgements that wait for a newer
// configuration.
// Labels such as C12 refer to rules in docs/internals/membership.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <tuple>
#include <vector>

#include "absl/container/btree_set.h"
#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/vnode/state/commit_group.h"

namespace vordb::vnode {

class RequestTracker {
 public:
  // The number of request IDs retained. It must exceed the number of write requests that can arrive
  // between a request and its duplicate.
  static constexpr size_t kHistorySize = 1024;

  // Records a request ID, or returns false if it is a duplicate. A duplicate must not be executed
  // even if the original was rejected, because a rejection guarantees that nothing is applied.
  bool try_record(NodeNumber from, uint16_t shard, OpId op);

  // Queues an acknowledgement for a later partition version until that configuration arrives (C12).
  // Returns false if `limit` are already queued.
  bool delay_ack(const AckWaiter& waiter, size_t limit);
  // Removes and returns all queued acknowledgements. Call after a configuration change.
  std::vector<AckWaiter> take_delayed_acks() { return std::exchange(delayed_acks_, {}); }

  void check_invariants() const;

 private:
  using WriteRequestId = std::tuple<NodeNumber, uint16_t, OpId>;

  absl::btree_set<WriteRequestId> recent_ids_;
  std::deque<WriteRequestId> recent_id_queue_;
  std::vector<AckWaiter> delayed_acks_;
  VORDB_FIELDS(RequestTracker, recent_ids_, recent_id_queue_, delayed_acks_)
};

}  // namespace vordb::vnode
