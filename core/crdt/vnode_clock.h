// The vnode clock: the set of dots (mutation IDs) that a vnode has merged, stored per replica as a
// base, the counter up to which no dot is missing, plus ranges of dots above it. A dot enters the
// clock only after its effect on all of its entries has been merged (D5). Clocks only grow.
// (Server-wide dotted version vectors: Goncalves, Almeida, Baquero, Fonte, SRDS 2017.)
#pragma once

#include <vector>

#include "core/base/fields.h"
#include "core/crdt/dot.h"
#include "core/crdt/number.h"
#include "core/crdt/version_vector.h"

namespace vordb::crdt {

class VnodeClock {
 public:
  // The counters from `first` to `last`, inclusive. A replica that misses a dot keeps receiving
  // later ones, so a clock's size must depend on the number of gaps, not the number of dots.
  struct Range {
    Number first = 0;
    Number last = 0;
    bool operator==(const Range&) const = default;
    VORDB_FIELDS(Range, first, last)
  };
  struct Replica {
    ReplicaId id;
    Number base = 0;
    std::vector<Range> ranges;  // ascending, with a gap before each
    bool operator==(const Replica&) const = default;
    VORDB_FIELDS(Replica, id, base, ranges)
  };

  VnodeClock() = default;
  explicit VnodeClock(const VersionVector& base) {
    for (const auto& component : base.components())
      raise_base(component.replica, component.counter);
  }

  const std::vector<Replica>& replicas() const { return replicas_; }
  bool empty() const { return replicas_.empty(); }

  // Null if no dot of the replica is in the clock.
  const Replica* find(const ReplicaId& id) const;
  bool contains(const Dot& dot) const;
  // True when no replica has dots above its base.
  bool is_contiguous() const;
  Number base_of(const ReplicaId& id) const;
  // The highest counter of `id` in this clock, base or above.
  Number highest_of(const ReplicaId& id) const;
  VersionVector base() const;
  // Whether this clock contains every dot of the argument.
  bool covers(const VnodeClock& other) const;
  bool covers(const Replica& remote) const;

  // Both overloads add dots, and return whether the replica's base grew.
  bool add(const Dot& dot);
  bool add(const ReplicaId& id, const Range& range);
  // Adds all dots of `id` up to `counter`. Returns whether the base grew.
  bool raise_base(const ReplicaId& id, Number counter);
  // Both overloads add all dots of the argument, and return whether any base grew.
  bool join(const VnodeClock& other);
  bool join(const Replica& remote);

  // Removes the earlier replica IDs of `bound`'s node.
  void drop_below(const ReplicaId& bound);

  // Calls visit(Dot) for the dots of this clock that `other` lacks, in order, until visit returns
  // false.
  template <typename Visitor>
  void for_each_missing(const VnodeClock& other, Visitor&& visit) const {
    for (const Replica& r : replicas_) {
      for (const Range& range : difference(r, other.find(r.id))) {
        for (Number c = range.first; c <= range.last; ++c) {
          if (!visit(Dot{r.id, c})) return;
        }
      }
    }
  }

  // Returns the number of dots of this clock that `other` lacks.
  Number count_missing(const VnodeClock& other) const;
  // Returns the dots that `other` lacks.
  VnodeClock without(const VnodeClock& other) const;
  // The counters of `local` that `remote` lacks, ascending. `remote` may be null.
  static std::vector<Range> difference(const Replica& local, const Replica* remote);

  bool operator==(const VnodeClock&) const = default;

 private:
  static bool covers(const Replica* local, const Replica& remote);
  static bool contains(const Replica* replica, const Range& range);
  static void merge_ranges_into_base(Replica& replica);
  Replica& find_or_insert(const ReplicaId& id);

  std::vector<Replica> replicas_;  // sorted by id
  VORDB_FIELDS(VnodeClock, replicas_)
};

}  // namespace vordb::crdt
