// A version vector: for each replica, the counter up to which all dots (mutation IDs) are included.
// The vector "covers" those dots. Components are sorted and never zero, so equal vectors have equal
// encodings.
#pragma once

#include <vector>

#include "core/base/fields.h"
#include "core/crdt/dot.h"
#include "core/crdt/number.h"

namespace vordb::crdt {

class VersionVector {
 public:
  struct Component {
    ReplicaId replica;
    Number counter = 0;
    auto operator<=>(const Component&) const = default;
    VORDB_FIELDS(Component, replica, counter)
  };

  bool empty() const { return components_.empty(); }
  const std::vector<Component>& components() const { return components_; }

  // Returns 0 if the replica is absent.
  Number get(const ReplicaId& replica) const;
  bool covers(const Dot& dot) const { return dot.counter <= get(dot.replica); }
  bool covers(const VersionVector& other) const;

  void reserve(size_t replicas) { components_.reserve(replicas); }
  // Raises the replica's component to at least `counter`.
  void raise(const ReplicaId& replica, Number counter);
  void raise(const Dot& dot) { raise(dot.replica, dot.counter); }
  void join(const VersionVector& other);

  // Removes every component that is not above its counterpart in `other`.
  void remove_covered(const VersionVector& other);

  bool operator==(const VersionVector&) const = default;

 private:
  std::vector<Component> components_;
  VORDB_FIELDS(VersionVector, components_)
};

}  // namespace vordb::crdt
