// Checks that every client request (Call) finds a bucket from its creation until its deletion, and
// at no other time.
//
// While a creation or deletion is in flight, one call may observe the change and a later call may
// not. The change must be visible to all calls once it is acknowledged, or once it has caused
// another change to be rejected.
//
// In a cluster, bucket changes are totally ordered, but a node may lag behind. A change must be
// visible at all nodes only after ten consecutive seconds without faults.
#pragma once

#include <deque>
#include <vector>

#include "sim/checkers/oracle.h"
#include "sim/checkers/presence_model.h"

namespace vordb::sim {

class BucketOracle {
 public:
  explicit BucketOracle(OracleContext& context);

  void on_begin(const Call& call);
  void on_response(const Call& call, const ClientReply& reply);
  void on_rejected(const Call& call, ErrorCode code);
  void on_indeterminate(const Call& call, Step end);

  // Checks that the bucket may have been in the state (`present`) that a data operation observed.
  void check_data_call(const Call& call, bool present);

  // Whether the call's bucket may have been deleted and recreated during the call.
  bool may_have_changed(const Call& call) const;

  // See OracleDispatcher::on_tick().
  void on_tick(Step step, uint64_t now_us, bool quiescent);
  // Records at step `now` that all bucket changes before step `cutoff` have reached every node.
  void mark_propagated(Step cutoff, Step now);

 private:
  struct Tick {
    uint64_t time_us;
    Step step;
  };

  // Returns the call's span, extended back to the oldest bucket state that a lagging node may have.
  Span visible_span(const Call& call) const;
  void observe(const Call& call, uint32_t bucket, bool present);
  void prune(PresenceModel& presence);

  OracleContext& context_;
  std::vector<PresenceModel> buckets_;
  std::vector<bool> was_dropped_;     // per bucket: deleted at least once
  std::deque<Tick> quiescent_ticks_;  // ticks of the current fault-free period
};

}  // namespace vordb::sim
