// Continues the requests that wait for something other than a response: a retry, a timeout, a byte
// reservation or a new configuration.
// Rules such as C11 are in docs/internals/membership.md.
#pragma once

#include "core/coordinator/component.h"

namespace vordb::coordinator {

class Retrier : Component {
 public:
  explicit Retrier(const Component& parent) : Component(parent) {}

  // Grants the next byte reservation, and restarts its request.
  void resume_with_bytes();
  // Fails the requests that have timed out, and retries those that are due.
  void check_deadlines();
  // Adapts a request with a QuorumState to the current owners. It starts a new attempt if the
  // partition version has changed (C11).
  void apply_configuration(OpId op);

 private:
  void expire(OpId op);
  void retry(OpId op);
  void fail_bucket_dropped(OpId op);
};

}  // namespace vordb::coordinator
