// The algebraic laws that vordb-proofs proves about the CRDTs in core/crdt. Each law is an ordinary
// function that draws symbolic numbers and returns whether the law holds for them.
#pragma once

#include <functional>
#include <sstream>
#include <string>
#include <vector>

#include "core/crdt/merge.h"
#include "core/crdt/number.h"
#include "properties/crdt_states.h"
#include "properties/proofs/prover.h"

namespace vordb::proofs {

struct Law {
  std::string name;      // for the command line
  std::string property;  // the simulator property that the law supports (sim/checkers/findings.h)
  std::string text;      // the statement of the law
  std::string bounds;    // bounds on the number of mutations; numeric values are unbounded
  std::function<bool()> holds;
  bool is_slow = false;  // skipped unless named explicitly or --all is given
};

// Commutativity, associativity and idempotence of merge.
std::vector<Law> merge_laws();
// The results of reads after puts, deletions, adds, removals, increments and resets.
std::vector<Law> value_laws();
// The hybrid logical clock, and the vnode clock (a replica's set of merged mutations).
std::vector<Law> clock_laws();

inline Number any_symbolic() { return Number(any_number(64)); }

// The `Draw` policy that gives a StateGenerator (properties/crdt_states.h) symbolic numbers.
struct SymbolicDraw {
  static bool boolean() { return any_bool(); }
  static size_t index(size_t end) {
    size_t index = 0;
    while (index + 1 < end && any_bool()) ++index;
    return index;
  }
  static Number above(const Number& low) {
    const Number number = any_symbolic();
    assume_less(low.term(), number.term());
    return number;
  }
  static Number up_to(const Number& high) {
    const Number number = any_symbolic();
    assume_at_most(number.term(), high.term());
    return number;
  }
  static crdt::CounterTotal at_least(const crdt::CounterTotal& low) {
    const crdt::CounterTotal total(any_number(96));  // up to kMaxCounterTotal
    assume_at_most(low.term(), total.term());
    return total;
  }
};

using StateGenerator = properties::StateGenerator<SymbolicDraw>;

// Merges two entries whose causal contexts cover all merged mutations.
inline crdt::Entry merge_entries(crdt::EntryKind kind, const crdt::Entry& a, const crdt::Entry& b) {
  static const crdt::VersionVector kEmptyBase;
  return crdt::merge(kind, {a, kEmptyBase}, {b, kEmptyBase});
}

// Adds a named value to the counterexample, if one is being reported.
template <typename Value>
void show(const char* name, const Value& value) {
  if (!is_reporting()) return;
  std::ostringstream text;
  text << "  " << name << ": ";
  if constexpr (requires { showValue(value, text); }) {
    showValue(value, text);
  } else {
    text << value;
  }
  text << "\n";
  report(text.str());
}

}  // namespace vordb::proofs
