#include "sim/checkers/weak_counter.h"

namespace vordb::sim {

void WeakCounter::on_add_begin(int64_t amount) { all_.add(amount, UINT64_MAX); }

void WeakCounter::on_add_rejected(int64_t amount) {
  --all_.calls;
  (amount < 0 ? all_.minus : all_.plus) -= amount;
}

void WeakCounter::on_add_acknowledged(int64_t amount, Span span, uint32_t node, uint32_t nodes,
                                      uint64_t timestamp_ms, bool retained) {
  const bool node_known = node < nodes;
  if (node_known && nodes_.empty()) nodes_.resize(nodes);
  if (node_known) nodes_[node].total.add(amount, timestamp_ms);
  // If a reset is in flight, it clears these sums when it ends.
  if (!retained || span.begin <= last_reset_end_) return;
  sum_.add(amount, timestamp_ms);
  acked_.record(span.end, sum_);
  if (!node_known) return;
  nodes_[node].sum.add(amount, timestamp_ms);
  nodes_[node].acked.record(span.end, nodes_[node].sum);
}

void WeakCounter::on_reset_begin(uint64_t call, uint32_t node) {
  open_resets_.push_back({call, node, node < nodes_.size() ? nodes_[node].total : Sum{}});
}

bool WeakCounter::is_open(uint64_t call) const {
  return std::any_of(open_resets_.begin(), open_resets_.end(),
                     [call](const Reset& reset) { return reset.call == call; });
}

WeakCounter::Reset WeakCounter::take(uint64_t call) {
  Reset taken{};
  std::erase_if(open_resets_, [&](const Reset& reset) {
    if (reset.call != call) return false;
    taken = reset;
    return true;
  });
  return taken;
}

void WeakCounter::on_reset_acknowledged(uint64_t call, Span span, uint32_t node) {
  const Reset reset = take(call);
  on_possible_loss(span.end);
  if (node < nodes_.size() && node == reset.node && nodes_[node].cleared < reset.total)
    nodes_[node].cleared = reset.total;
}

void WeakCounter::on_reset_rejected(uint64_t call) { take(call); }

void WeakCounter::on_reset_drained(uint64_t call, Step end) {
  if (!is_open(call)) return;
  take(call);
  on_possible_loss(end);
}

void WeakCounter::on_possible_loss(Step end) {
  last_reset_end_ = std::max(last_reset_end_, end);
  sum_ = Sum{};
  acked_.clear();
  for (Node& node : nodes_) {
    node.sum = Sum{};
    node.acked.clear();
  }
}

WeakCounter::Sum WeakCounter::added_before(Step begin) const {
  return open_resets_.empty() ? acked_.max_before(begin) : Sum{};
}

WeakCounter::Sum WeakCounter::added_before(Step begin, uint32_t node) const {
  return open_resets_.empty() && node < nodes_.size() ? nodes_[node].acked.max_before(begin)
                                                      : Sum{};
}

bool WeakCounter::may_return(int64_t value, const Sum& floor, bool converged) const {
  Sum possible = all_;
  if (converged) {
    for (const Node& node : nodes_) {
      possible.plus -= node.cleared.plus;
      possible.minus -= node.cleared.minus;
    }
  }
  const int64_t low = floor.plus + possible.minus;
  const int64_t high = possible.plus + floor.minus;
  return all_.calls > 0 && value >= low && value <= high;
}

bool WeakCounter::is_certainly_cleared() const {
  uint64_t taken = 0;
  for (const Node& node : nodes_) taken += node.cleared.calls;
  return all_.calls > 0 && taken == all_.calls;
}

void WeakCounter::prune_before(Step horizon) {
  acked_.prune_before(horizon);
  for (Node& node : nodes_) node.acked.prune_before(horizon);
}

}  // namespace vordb::sim
