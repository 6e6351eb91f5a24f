// A symbolic unsigned integer, used in place of uint64_t in proofs. A comparison queries the solver
// for the feasible outcomes, and the law runs once for each (properties/proofs/prover.h). An
// overflow violates the law.
#pragma once

#include <compare>
#include <concepts>
#include <cstdint>
#include <ostream>

#include "properties/proofs/prover.h"

namespace vordb::proofs {

template <int kBits>
class Symbolic {
 public:
  constexpr Symbolic() = default;
  // NOLINTBEGIN(google-explicit-constructor): converts implicitly, like a built-in integer
  template <std::integral Integer>
  constexpr Symbolic(Integer value) : term_{Wide(value)} {}
  constexpr Symbolic(Wide value) : term_{value} {}
  constexpr explicit Symbolic(const Term& term) : term_(term) {}
  template <int kFewerBits>
    requires(kFewerBits < kBits)
  constexpr Symbolic(const Symbolic<kFewerBits>& number) : term_(number.term()) {}
  // NOLINTEND(google-explicit-constructor)

  constexpr const Term& term() const { return term_; }

  // Aborts unless the number is concrete.
  template <typename Integer>
  explicit operator Integer() const {
    return Integer(concrete_value(term_));
  }

  friend constexpr bool operator==(const Symbolic& a, const Symbolic& b) {
    return is_equal(a.term_, b.term_);
  }
  friend constexpr bool operator<(const Symbolic& a, const Symbolic& b) {
    return is_less(a.term_, b.term_);
  }
  friend constexpr bool operator>(const Symbolic& a, const Symbolic& b) { return b < a; }
  friend constexpr bool operator<=(const Symbolic& a, const Symbolic& b) { return !(b < a); }
  friend constexpr bool operator>=(const Symbolic& a, const Symbolic& b) { return !(a < b); }
  friend constexpr std::strong_ordering operator<=>(const Symbolic& a, const Symbolic& b) {
    if (a < b) return std::strong_ordering::less;
    return a == b ? std::strong_ordering::equal : std::strong_ordering::greater;
  }

  friend constexpr Symbolic operator+(const Symbolic& a, const Symbolic& b) {
    return Symbolic(calculate(Operation::kAdd, a.term_, b.term_, kBits));
  }
  friend constexpr Symbolic operator-(const Symbolic& a, const Symbolic& b) {
    return Symbolic(calculate(Operation::kSubtract, a.term_, b.term_, kBits));
  }
  friend constexpr Symbolic operator*(const Symbolic& a, const Symbolic& b) {
    return Symbolic(calculate(Operation::kMultiply, a.term_, b.term_, kBits));
  }
  friend constexpr Symbolic operator/(const Symbolic& a, const Symbolic& b) {
    return Symbolic(calculate(Operation::kDivide, a.term_, b.term_, kBits));
  }
  friend constexpr Symbolic operator<<(const Symbolic& a, int bits) {
    return a * Symbolic(Wide{1} << bits);
  }
  friend constexpr Symbolic operator>>(const Symbolic& a, int bits) {
    return a / Symbolic(Wide{1} << bits);
  }
  // Bitwise operations abort unless both operands are concrete.
  friend constexpr Symbolic operator&(const Symbolic& a, const Symbolic& b) {
    return Symbolic(concrete_value(a.term_) & concrete_value(b.term_));
  }
  friend constexpr Symbolic operator|(const Symbolic& a, const Symbolic& b) {
    return Symbolic(concrete_value(a.term_) | concrete_value(b.term_));
  }

  constexpr Symbolic& operator+=(const Symbolic& other) { return *this = *this + other; }
  constexpr Symbolic& operator-=(const Symbolic& other) { return *this = *this - other; }
  constexpr Symbolic& operator++() { return *this += 1; }

  // Prints the number's value in the counterexample that is being reported.
  friend std::ostream& operator<<(std::ostream& out, const Symbolic& number) {
    return out << value_in_counterexample(number.term_);
  }
  friend Symbolic printable(const Symbolic& number) { return number; }

 private:
  Term term_;
};

}  // namespace vordb::proofs
