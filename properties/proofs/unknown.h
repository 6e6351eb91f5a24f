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
class Unknown {
 public:
  constexpr Unknown() = default;
  template <std::integral Integer>
  constexpr Unknown(Integer known) : term_{Wide(known)} {}
  constexpr Unknown(Wide known) : term_{known} {}
  constexpr explicit Unknown(const Term& term) : term_(term) {}
  template <int kFewerBits>
  requires(kFewerBits < kBits) constexpr Unknown(const Unknown<kFewerBits>& number)
      : term_(number.term()) {}

  constexpr const Term& term() const { return term_; }

  // Aborts unless the number is concrete.
  template <typename Integer>
  explicit operator Integer() const {
    return Integer(known_value(term_));
  }

  friend constexpr bool operator==(const Unknown& a, const Unknown& b) {
    return is_equal(a.term_, b.term_);
  }
  friend constexpr bool operator<(const Unknown& a, const Unknown& b) {
    return is_less(a.term_, b.term_);
  }
  friend constexpr bool operator>(const Unknown& a, const Unknown& b) { return b < a; }
  friend constexpr bool operator<=(const Unknown& a, const Unknown& b) { return !(b < a); }
  friend constexpr bool operator>=(const Unknown& a, const Unknown& b) { return !(a < b); }
  friend constexpr std::strong_ordering operator<=>(const Unknown& a, const Unknown& b) {
    if (a < b) return std::strong_ordering::less;
    return a == b ? std::strong_ordering::equal : std::strong_ordering::greater;
  }

  friend constexpr Unknown operator+(const Unknown& a, const Unknown& b) {
    return Unknown(calculate(Operation::kAdd, a.term_, b.term_, kBits));
  }
  friend constexpr Unknown operator-(const Unknown& a, const Unknown& b) {
    return Unknown(calculate(Operation::kSubtract, a.term_, b.term_, kBits));
  }
  friend constexpr Unknown operator*(const Unknown& a, const Unknown& b) {
    return Unknown(calculate(Operation::kMultiply, a.term_, b.term_, kBits));
  }
  friend constexpr Unknown operator/(const Unknown& a, const Unknown& b) {
    return Unknown(calculate(Operation::kDivide, a.term_, b.term_, kBits));
  }
  friend constexpr Unknown operator<<(const Unknown& a, int bits) {
    return a * Unknown(Wide{1} << bits);
  }
  friend constexpr Unknown operator>>(const Unknown& a, int bits) {
    return a / Unknown(Wide{1} << bits);
  }
  // Bitwise operations abort unless both operands are concrete.
  friend constexpr Unknown operator&(const Unknown& a, const Unknown& b) {
    return Unknown(known_value(a.term_) & known_value(b.term_));
  }
  friend constexpr Unknown operator|(const Unknown& a, const Unknown& b) {
    return Unknown(known_value(a.term_) | known_value(b.term_));
  }

  constexpr Unknown& operator+=(const Unknown& other) { return *this = *this + other; }
  constexpr Unknown& operator-=(const Unknown& other) { return *this = *this - other; }
  constexpr Unknown& operator++() { return *this += 1; }

  // Prints the number's value in the counterexample that is being reported.
  friend std::ostream& operator<<(std::ostream& out, const Unknown& number) {
    return out << value_in_counterexample(number.term_);
  }
  friend const Unknown& shown(const Unknown& number) { return number; }

 private:
  Term term_;
};

}  // namespace vordb::proofs
