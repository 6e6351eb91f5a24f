// A symbolic execution engine that proves a law for all values of its numbers.
//
// A law is an ordinary function that draws symbolic numbers and returns whether it holds. When it
// compares symbolic numbers, Z3 determines which outcomes are feasible; if both are, the law is run
// once for each. Branches, loops and standard algorithms therefore work unchanged, and the law is
// proved when it holds on every path. (King: "Symbolic execution and program testing", CACM 1976.)
//
// Not thread-safe: only one law can be proved at a time. The functions declared after prove() may
// only be called from a law.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

namespace vordb::proofs {

using Wide = unsigned __int128;

// A number in the current run: a concrete value, or the index of a solver expression.
struct Term {
  static constexpr int32_t kConcrete = -1;

  Wide value = 0;
  int32_t index = kConcrete;

  constexpr bool is_concrete() const { return index == kConcrete; }
};

struct Verdict {
  bool holds = false;
  std::string counterexample;  // the law's report() output on the failing path
  uint64_t paths = 0;          // paths on which the law held
  uint64_t solver_queries = 0;
};
Verdict prove(const std::function<bool()>& law);

// Returns an unconstrained symbolic number of `bits` bits.
Term any_number(int bits);
// Returns a nondeterministic bool. Both values are explored.
bool any_bool();
// Discards the current path unless `condition` holds.
void assume(bool condition);
// Equivalent to assume(a < b) and assume(a <= b), but without starting a run for the opposite case.
void assume_less(const Term& a, const Term& b);
void assume_at_most(const Term& a, const Term& b);

// Whether the current run replays a failing path. If so, report() appends to the counterexample.
bool is_reporting();
void report(const std::string& text);

// Returns the decimal value of `term` in the counterexample.
std::string value_in_counterexample(const Term& term);

// ---- primitives for the operators of Symbolic ----

enum class Operation : uint8_t { kAdd, kSubtract, kMultiply, kDivide };

// Called if an operand is symbolic, or if the result for concrete operands overflows.
Term calculate_symbolic(Operation operation, const Term& a, const Term& b, int bits);
bool is_symbolic_less(const Term& a, const Term& b);
bool is_symbolic_equal(const Term& a, const Term& b);
// Aborts because the code applied an operation to a symbolic number that needs a concrete value.
[[noreturn]] void abort_on_symbolic();

constexpr Wide concrete_value(const Term& term) {
  if (!term.is_concrete()) abort_on_symbolic();
  return term.value;
}

constexpr bool is_less(const Term& a, const Term& b) {
  return a.is_concrete() && b.is_concrete() ? a.value < b.value : is_symbolic_less(a, b);
}

constexpr bool is_equal(const Term& a, const Term& b) {
  return a.is_concrete() && b.is_concrete() ? a.value == b.value : is_symbolic_equal(a, b);
}

// A result that does not fit in `bits` bits, or a division by zero, violates the law.
constexpr Term calculate(Operation operation, const Term& a, const Term& b, int bits) {
  if (!a.is_concrete() || !b.is_concrete()) return calculate_symbolic(operation, a, b, bits);
  const Wide max_value = ~Wide{0} >> (128 - bits);
  if (operation == Operation::kAdd && a.value <= max_value - b.value) return {a.value + b.value};
  if (operation == Operation::kSubtract && a.value >= b.value) return {a.value - b.value};
  if (operation == Operation::kMultiply && (b.value == 0 || a.value <= max_value / b.value))
    return {a.value * b.value};
  if (operation == Operation::kDivide && b.value != 0) return {a.value / b.value};
  return calculate_symbolic(operation, a, b, bits);
}

}  // namespace vordb::proofs
