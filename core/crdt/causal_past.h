// The set of dots (mutation IDs) that a client has observed in one partition.
//
// A vnode starts a new generation, with a new replica ID, at every restart. To stay small however
// often that happens, the set stores one bound per node, and implicitly contains all dots of the
// generations below it. Only the dots of later generations are listed, in a VnodeClock.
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
  // The bounds in ascending order, at most one per node.
  const std::vector<ReplicaId>& generation_bounds() const { return generation_bounds_; }

  bool contains(const Dot& dot) const;
  bool covers(const CausalPast& other) const;

  void add(const Dot& dot);
  void join(const CausalPast& other);
  // Adds all dots of all earlier generations of `replica`'s node.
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
