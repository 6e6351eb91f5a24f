#include "sim/checkers/weak_element.h"

#include <algorithm>

#include "core/base/assert.h"

namespace vordb::sim {

void WeakElement::on_begin(uint64_t call, bool adds, Step) {
  if (adds) {
    ++unrejected_;
    ++open_adds_;
  } else {
    open_removes_.push_back(call);
  }
}

// Returns whether the remove was still open.
bool WeakElement::close(uint64_t call) {
  const auto found = std::find(open_removes_.begin(), open_removes_.end(), call);
  if (found == open_removes_.end()) return false;
  open_removes_.erase(found);
  return true;
}

void WeakElement::on_acknowledged(uint64_t call, bool adds, Span span, Step reach, uint32_t node,
                                  uint32_t nodes, uint64_t timestamp_ms, bool retained) {
  const bool node_known = node < nodes;
  if (node_known && nodes_.empty()) nodes_.resize(nodes);
  if (!adds) {
    close(call);
    last_remove_end_ = std::max(last_remove_end_, reach);
    if (!node_known) return;
    nodes_[node].removed.record(span.end, span.begin);
    nodes_[node].last_remove_begin = std::max(nodes_[node].last_remove_begin, span.begin);
    return;
  }
  --open_adds_;
  last_add_end_ = std::max(last_add_end_, span.end);
  const Add add{span.begin, timestamp_ms};
  if (retained) acked_.record(span.end, add);
  if (!node_known) return;
  ++attributed_;
  ++nodes_[node].adds;
  nodes_[node].last_add_end = std::max(nodes_[node].last_add_end, span.end);
  if (retained) nodes_[node].acked.record(span.end, add);
}

void WeakElement::on_rejected(uint64_t call, bool adds) {
  if (!adds) {
    close(call);
    return;
  }
  VORDB_ASSERT(unrejected_ > 0 && open_adds_ > 0, "rejected add never began");
  --unrejected_;
  --open_adds_;
}

void WeakElement::on_drained(uint64_t call, bool adds, Step end) {
  if (!adds && close(call)) last_remove_end_ = std::max(last_remove_end_, end);
}

void WeakElement::on_indeterminate(uint64_t call, bool adds, Step end) {
  if (!adds) return on_drained(call, adds, end);
  // The add may have taken effect as late as `end`, and is not attributed to a node.
  --open_adds_;
  last_add_end_ = std::max(last_add_end_, end);
}

void WeakElement::on_dropped(Step begin) {
  dropped_ = std::max(dropped_, begin);
  on_possible_loss();
}

void WeakElement::on_possible_loss() {
  acked_.clear();
  for (Node& node : nodes_) node.acked.clear();
}

WeakElement::Add WeakElement::added_before(Step begin, uint32_t node) const {
  return node < nodes_.size() ? nodes_[node].acked.max_before(begin) : Add{};
}

bool WeakElement::may_be_missing(const Add& floor, uint64_t ttl_ms, ClockBounds now) const {
  if (floor.begin == 0 || !open_removes_.empty() || last_remove_end_ >= floor.begin) return true;
  return ttl_ms > 0 && floor.timestamp_ms + ttl_ms <= now.high_ms;
}

bool WeakElement::may_be_present_at_end() const {
  if (unrejected_ > attributed_) return true;
  return std::any_of(nodes_.begin(), nodes_.end(), [](const Node& node) {
    return node.adds > 0 && node.last_add_end >= node.last_remove_begin;
  });
}

bool WeakElement::may_be_present(Step begin, uint32_t node) const {
  if (node >= nodes_.size()) return unrejected_ > 0;
  const Node& own = nodes_[node];
  return unrejected_ > own.adds ||
         (own.adds > 0 && own.last_add_end >= own.removed.max_before(begin));
}

void WeakElement::prune_before(Step horizon) {
  acked_.prune_before(horizon);
  for (Node& node : nodes_) {
    node.acked.prune_before(horizon);
    node.removed.prune_before(horizon);
  }
}

}  // namespace vordb::sim
