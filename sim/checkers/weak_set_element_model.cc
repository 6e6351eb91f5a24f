#include "sim/checkers/weak_set_element_model.h"

#include <algorithm>

#include "core/base/assert.h"

namespace vordb::sim {

void WeakSetElementModel::on_begin(uint64_t call, bool is_add, Step) {
  if (is_add) {
    ++unrejected_adds_;
    ++adds_in_flight_;
  } else {
    removes_in_flight_.push_back(call);
  }
}

// Returns whether the remove was still open.
bool WeakSetElementModel::end_remove(uint64_t call) {
  const auto found = std::find(removes_in_flight_.begin(), removes_in_flight_.end(), call);
  if (found == removes_in_flight_.end()) return false;
  removes_in_flight_.erase(found);
  return true;
}

void WeakSetElementModel::on_acknowledged(uint64_t call, bool is_add, Span span, Step scope_end,
                                          uint32_t node, uint32_t nodes, uint64_t timestamp_ms,
                                          bool is_retained) {
  const bool node_known = node < nodes;
  if (node_known && nodes_.empty()) nodes_.resize(nodes);
  if (!is_add) {
    end_remove(call);
    last_remove_end_ = std::max(last_remove_end_, scope_end);
    if (!node_known) return;
    nodes_[node].remove_steps.record(span.end, span.begin);
    nodes_[node].last_remove_begin = std::max(nodes_[node].last_remove_begin, span.begin);
    return;
  }
  --adds_in_flight_;
  last_add_end_ = std::max(last_add_end_, span.end);
  const Add add{span.begin, timestamp_ms};
  if (is_retained) acked_adds_.record(span.end, add);
  if (!node_known) return;
  ++attributed_adds_;
  ++nodes_[node].adds;
  nodes_[node].last_add_end = std::max(nodes_[node].last_add_end, span.end);
  if (is_retained) nodes_[node].acked_adds.record(span.end, add);
}

void WeakSetElementModel::on_rejected(uint64_t call, bool is_add) {
  if (!is_add) {
    end_remove(call);
    return;
  }
  VORDB_ASSERT(unrejected_adds_ > 0 && adds_in_flight_ > 0, "rejected add never began");
  --unrejected_adds_;
  --adds_in_flight_;
}

void WeakSetElementModel::on_no_longer_queued(uint64_t call, bool is_add, Step end) {
  if (!is_add && end_remove(call)) last_remove_end_ = std::max(last_remove_end_, end);
}

void WeakSetElementModel::on_indeterminate(uint64_t call, bool is_add, Step end) {
  if (!is_add) return on_no_longer_queued(call, is_add, end);
  // The add may have taken effect as late as `end`, and is not attributed to a node.
  --adds_in_flight_;
  last_add_end_ = std::max(last_add_end_, end);
}

void WeakSetElementModel::on_dropped(Step begin) {
  last_drop_step_ = std::max(last_drop_step_, begin);
  on_possible_loss();
}

void WeakSetElementModel::on_possible_loss() {
  acked_adds_.clear();
  for (Node& node : nodes_) node.acked_adds.clear();
}

WeakSetElementModel::Add WeakSetElementModel::added_before(Step begin, uint32_t node) const {
  return node < nodes_.size() ? nodes_[node].acked_adds.max_before(begin) : Add{};
}

bool WeakSetElementModel::may_be_missing(const Add& required_add, uint64_t ttl_ms,
                                         ClockBounds now) const {
  if (required_add.begin == 0 || !removes_in_flight_.empty() ||
      last_remove_end_ >= required_add.begin)
    return true;
  return ttl_ms > 0 && required_add.timestamp_ms + ttl_ms <= now.high_ms;
}

bool WeakSetElementModel::may_be_present_at_end() const {
  if (unrejected_adds_ > attributed_adds_) return true;
  return std::any_of(nodes_.begin(), nodes_.end(), [](const Node& node) {
    return node.adds > 0 && node.last_add_end >= node.last_remove_begin;
  });
}

bool WeakSetElementModel::may_be_present(Step begin, uint32_t node) const {
  if (node >= nodes_.size()) return unrejected_adds_ > 0;
  const Node& own = nodes_[node];
  return unrejected_adds_ > own.adds ||
         (own.adds > 0 && own.last_add_end >= own.remove_steps.max_before(begin));
}

void WeakSetElementModel::prune_before(Step horizon) {
  acked_adds_.prune_before(horizon);
  for (Node& node : nodes_) {
    node.acked_adds.prune_before(horizon);
    node.remove_steps.prune_before(horizon);
  }
}

}  // namespace vordb::sim
