// Checks the history of one counter in a weak bucket (W + R <= N), where reads may be stale. An
// increment acknowledged after the last reset must eventually be counted exactly once. An increment
// that precedes or overlaps a reset may or may not be counted. However, a reset always clears the
// earlier increments that were executed on the same node as the reset.
//
// Increments are kept as separate positive and negative sums, in constant space.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "sim/checkers/call.h"
#include "sim/checkers/running_max.h"

namespace vordb::sim {

class WeakCounter {
 public:
  struct Sum {
    uint64_t calls = 0;
    int64_t positive = 0;
    int64_t negative = 0;             // at most 0
    uint64_t oldest_ms = UINT64_MAX;  // lowest timestamp of the increments

    void add(int64_t amount, uint64_t timestamp_ms) {
      ++calls;
      (amount < 0 ? negative : positive) += amount;
      oldest_ms = std::min(oldest_ms, timestamp_ms);
    }
    bool operator<(const Sum& other) const { return calls < other.calls; }
  };

  void on_add_begin(int64_t amount);
  void on_add_rejected(int64_t amount);
  // `node` is the node that executed the call, or kNodeUnknown, and `nodes` is the cluster size.
  // `is_retained` is false if the increment may have been lost with a bucket or a disk.
  void on_add_acknowledged(int64_t amount, Span span, uint32_t node, uint32_t nodes,
                           uint64_t timestamp_ms, bool is_retained);

  void on_reset_begin(uint64_t call, uint32_t node);
  void on_reset_acknowledged(uint64_t call, Span span, uint32_t node);
  void on_reset_rejected(uint64_t call);
  void on_reset_drained(uint64_t call, Step end);  // no response, but no longer queued

  // The increments acknowledged up to step `end` may have been lost, with a disk or by expiry.
  void on_possible_loss(Step end);

  // Returns the sum of the increments acknowledged between the last reset and `begin`. The sum is
  // empty while a reset is in flight.
  Sum added_before(Step begin) const;
  // Same as above, but counts only the increments that `node` executed.
  Sum added_before(Step begin, uint32_t node) const;
  // Whether no reset can have cleared an acknowledged increment that began at `begin`.
  bool survives_resets(Step begin) const {
    return resets_in_flight_.empty() && begin > last_reset_end_;
  }

  // Returns true if a read that must include the increments in `required_sum` may return `value`.
  // `has_converged` means that all writes have propagated.
  bool may_return(int64_t value, const Sum& required_sum, bool has_converged) const;
  // Returns true if such a read may find no counter.
  bool may_be_missing(const Sum& required_sum) const { return required_sum.calls == 0; }
  bool was_ever_added() const { return issued_sum_.calls > 0; }

  void prune_before(Step horizon);  // discards history that no call since `horizon` needs

 private:
  struct Node {
    RunningMax<Sum> acked_sums;  // running sums since the last reset
    Sum sum;                     // increments that this node acknowledged since the last reset
    Sum total;                   // since the start of the run
    Sum cleared_sum;             // the part of `total` that resets cleared
  };
  struct Reset {
    uint64_t call;
    uint32_t node;
    Sum total;  // Node::total of `node` when the reset began
  };

  Reset take_reset(uint64_t call);
  bool is_in_flight(uint64_t call) const;

  Sum issued_sum_;  // all increments that were not rejected
  Sum sum_;         // acknowledged since the last reset
  RunningMax<Sum> acked_sums_;
  std::vector<Node> nodes_;
  std::vector<Reset> resets_in_flight_;
  Step last_reset_end_ = 0;
};

}  // namespace vordb::sim
