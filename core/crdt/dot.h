// Dots: unique identifiers of mutations, each a replica ID and a counter. A vnode gets a new
// replica ID whenever it starts, so no dot is issued twice, even after a crash, a lost log tail, a
// restored backup or a cloned disk (D7).
#pragma once

#include <compare>

#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/crdt/number.h"

namespace vordb::crdt {

// Identifies one generation (lifetime) of one vnode on one disk. Ordered by node, then oldest
// first.
struct ReplicaId {
  NodeNumber node = 0;
  Number incarnation = 0;  // identifies the disk: the configuration epoch that admitted it
  Number generation = 0;   // see make_generation()
  constexpr auto operator<=>(const ReplicaId&) const = default;
  VORDB_FIELDS(ReplicaId, node, incarnation, generation)
};

// A generation consists of a 32-bit boot number, which is durably incremented at process startup;
// 16 bits that count the creations of the vnode within that boot; and 16 random bits, which
// distinguish clones of a disk. Later generations compare higher.
constexpr Number make_generation(Number boot, Number creation, Number random) {
  return boot << 32 | (creation & 0xffff) << 16 | (random & 0xffff);
}
constexpr Number boot_of(Number generation) { return generation >> 32; }
constexpr Number creation_of(Number generation) { return generation >> 16 & 0xffff; }

constexpr bool are_generations_ordered() {
  Number last = 0;
  for (const Number boot : {1u, 2u, UINT32_MAX}) {
    for (const Number creation : {0, 1, 0x100, 0xffff}) {
      if (make_generation(boot, creation, 0) <= last) return false;
      last = make_generation(boot, creation, 0xffff);
    }
  }
  return true;
}
static_assert(are_generations_ordered());

inline constexpr Number kMaxDotCounter = Number{1} << 62;

// Identifies mutation number `counter` of a replica. Counters start at 1.
struct Dot {
  ReplicaId replica;
  Number counter = 0;
  constexpr auto operator<=>(const Dot&) const = default;
  VORDB_FIELDS(Dot, replica, counter)
};

}  // namespace vordb::crdt
