#include "sim/checkers/weak_counter.h"

namespace vordb::sim {

void WeakCounter::on_add_begin(int64_t amount) { issued_sum_.add(amount, UINT64_MAX); }

void WeakCounter::on_add_rejected(int64_t amount) {
  --issued_sum_.calls;
  (amount < 0 ? issued_sum_.negative : issued_sum_.positive) -= amount;
}

void WeakCounter::on_add_acknowledged(int64_t amount, Span span, uint32_t node, uint32_t nodes,
                                      uint64_t timestamp_ms, bool is_retained) {
  const bool node_known = node < nodes;
  if (node_known && nodes_.empty()) nodes_.resize(nodes);
  if (node_known) nodes_[node].total.add(amount, timestamp_ms);
  // If a reset is in flight, it clears these sums when it ends.
  if (!is_retained || span.begin <= last_reset_end_) return;
  sum_.add(amount, timestamp_ms);
  acked_sums_.record(span.end, sum_);
  if (!node_known) return;
  nodes_[node].sum.add(amount, timestamp_ms);
  nodes_[node].acked_sums.record(span.end, nodes_[node].sum);
}

void WeakCounter::on_reset_begin(uint64_t call, uint32_t node) {
  resets_in_flight_.push_back({call, node, node < nodes_.size() ? nodes_[node].total : Sum{}});
}

bool WeakCounter::is_in_flight(uint64_t call) const {
  return std::any_of(resets_in_flight_.begin(), resets_in_flight_.end(),
                     [call](const Reset& reset) { return reset.call == call; });
}

WeakCounter::Reset WeakCounter::take_reset(uint64_t call) {
  Reset taken{};
  std::erase_if(resets_in_flight_, [&](const Reset& reset) {
    if (reset.call != call) return false;
    taken = reset;
    return true;
  });
  return taken;
}

void WeakCounter::on_reset_acknowledged(uint64_t call, Span span, uint32_t node) {
  const Reset reset = take_reset(call);
  on_possible_loss(span.end);
  if (node < nodes_.size() && node == reset.node && nodes_[node].cleared_sum < reset.total)
    nodes_[node].cleared_sum = reset.total;
}

void WeakCounter::on_reset_rejected(uint64_t call) { take_reset(call); }

void WeakCounter::on_reset_drained(uint64_t call, Step end) {
  if (!is_in_flight(call)) return;
  take_reset(call);
  on_possible_loss(end);
}

void WeakCounter::on_possible_loss(Step end) {
  last_reset_end_ = std::max(last_reset_end_, end);
  sum_ = Sum{};
  acked_sums_.clear();
  for (Node& node : nodes_) {
    node.sum = Sum{};
    node.acked_sums.clear();
  }
}

WeakCounter::Sum WeakCounter::added_before(Step begin) const {
  return resets_in_flight_.empty() ? acked_sums_.max_before(begin) : Sum{};
}

WeakCounter::Sum WeakCounter::added_before(Step begin, uint32_t node) const {
  return resets_in_flight_.empty() && node < nodes_.size()
             ? nodes_[node].acked_sums.max_before(begin)
             : Sum{};
}

bool WeakCounter::may_return(int64_t value, const Sum& required_sum, bool has_converged) const {
  Sum possible = issued_sum_;
  if (has_converged) {
    for (const Node& node : nodes_) {
      possible.positive -= node.cleared_sum.positive;
      possible.negative -= node.cleared_sum.negative;
    }
  }
  const int64_t low = required_sum.positive + possible.negative;
  const int64_t high = possible.positive + required_sum.negative;
  return issued_sum_.calls > 0 && value >= low && value <= high;
}

void WeakCounter::prune_before(Step horizon) {
  acked_sums_.prune_before(horizon);
  for (Node& node : nodes_) node.acked_sums.prune_before(horizon);
}

}  // namespace vordb::sim
