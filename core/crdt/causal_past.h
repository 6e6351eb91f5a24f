// A causal past: the dots (mutation IDs) that a client has observed in one partition. For each
// node, it contains all dots of the generations (vnode lifetimes) below some bound, and lists the
// dots of later generations in a VnodeClock. The bound keeps it small however often nodes restart.
#pragma once

#include <utility>
#include <vector>

#include "core/base/fields.h"
#include "core/crdt/vnode_clock.h"

namespace vordb::crdt {

class CausalPast {
 public:
  CausalPast() = default;
  explicit CausalPast(VnodeClock clock) : clock_(std::move(clock)) {}

  const VnodeClock& clock() const { return clock_; }
  // At most one per node, sorted.
  const std::vector<ReplicaId>& generation_bounds() const { return generation_bounds_; }

  bool contains(const Dot& dot) const;
  bool covers(const CausalPast& other) const;

  void add(const Dot& dot);
  void join(const CausalPast& other);
  // Adds all dots of the same node's generations below `replica`.
  void add_generations_below(const ReplicaId& replica);

  bool operator==(const CausalPast&) const = default;

 private:
  // Whether `replica` is below its node's generation bound, so that all its dots are included.
  bool is_fully_covered(const ReplicaId& replica) const;

  VnodeClock clock_;  // omits generations that are fully covered
  std::vector<ReplicaId> generation_bounds_;
  VORDB_FIELDS(CausalPast, clock_, generation_bounds_)
};

}  // namespace vordb::crdt
