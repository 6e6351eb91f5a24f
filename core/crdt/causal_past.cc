#include "core/crdt/causal_past.h"

#include <algorithm>

namespace vordb::crdt {

namespace {

template <typename Replicas>
auto find_node(Replicas& replicas, NodeNumber node) {
  return std::lower_bound(replicas.begin(), replicas.end(), node,
                          [](const ReplicaId& replica, NodeNumber n) { return replica.node < n; });
}

}  // namespace

bool CausalPast::is_fully_covered(const ReplicaId& replica) const {
  const auto at = find_node(generation_bounds_, replica.node);
  return at != generation_bounds_.end() && at->node == replica.node && replica < *at;
}

bool CausalPast::contains(const Dot& dot) const {
  return is_fully_covered(dot.replica) || clock_.contains(dot);
}

bool CausalPast::covers(const CausalPast& other) const {
  const bool covers_bounds = std::all_of(
      other.generation_bounds_.begin(), other.generation_bounds_.end(),
      [&](const ReplicaId& replica) {
        const auto at = find_node(generation_bounds_, replica.node);
        return at != generation_bounds_.end() && at->node == replica.node && replica <= *at;
      });
  if (!covers_bounds) return false;
  const auto& replicas = other.clock_.replicas();
  return std::all_of(replicas.begin(), replicas.end(), [&](const VnodeClock::Replica& replica) {
    return is_fully_covered(replica.id) || clock_.covers(replica);
  });
}

void CausalPast::add(const Dot& dot) {
  if (!is_fully_covered(dot.replica)) clock_.add(dot);
}

void CausalPast::join(const CausalPast& other) {
  clock_.join(other.clock_);
  for (const ReplicaId& replica : other.generation_bounds_) add_generations_below(replica);
  for (const ReplicaId& replica : generation_bounds_) clock_.drop_below(replica);
}

void CausalPast::add_generations_below(const ReplicaId& replica) {
  const auto at = find_node(generation_bounds_, replica.node);
  if (at == generation_bounds_.end() || at->node != replica.node) {
    generation_bounds_.insert(at, replica);
  } else if (*at < replica) {
    *at = replica;
  } else {
    return;
  }
  clock_.drop_below(replica);
}

}  // namespace vordb::crdt
