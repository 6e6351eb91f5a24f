// Continues the requests that wait for something other than a response: a retry, a timeout, a new
// configuration, or a reservation in the byte budget, which limits the large values in flight.
//
// A retry depends on the request's Stage (state/request_state.h). The mutator is the owner that
// executes a mutation, and a push asks one owner to send entries to others. renew_id() starts a new
// attempt, which ignores the responses to earlier ones. To shed a request is to reject it because
// of overload. A Redis request runs on one owner, its executor (state/home_route.h). A flush
// (FLUSHDB) replaces its bucket with an empty one.
#pragma once

#include "core/coordinator/component.h"

namespace vordb::coordinator {

class Retrier : Component {
 public:
  explicit Retrier(const Component& parent) : Component(parent) {}

  // Grants the oldest waiting byte reservation, and restarts or sheds its request. Requires
  // TransferControl::can_grant().
  void resume_with_bytes();
  // Runs at each tick. Fails the requests that have timed out, and retries those that are due.
  void check_deadlines();
  // Adapts a request with a QuorumState to a dropped bucket or to new owners. If the partition
  // version has changed, earlier responses no longer count (C11), so the request restarts. A
  // mutation that was already sent only collects its acknowledgements again.
  void apply_configuration(OpId op);

 private:
  void restart(OpId op);
  void expire(OpId op);
  void retry(OpId op);
  void fail_bucket_dropped(OpId op);
};

}  // namespace vordb::coordinator
