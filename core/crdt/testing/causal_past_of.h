// A test helper that builds a CausalPast from a list of dots (mutation IDs).
#pragma once

#include <initializer_list>

#include "core/crdt/causal_past.h"

namespace vordb::crdt {

inline CausalPast causal_past_of(std::initializer_list<Dot> dots) {
  CausalPast past;
  for (const Dot& dot : dots) past.add(dot);
  return past;
}

}  // namespace vordb::crdt
