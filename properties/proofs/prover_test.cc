// Tests that the prover explores every feasible path of a function and finds counterexamples.
#include "properties/proofs/prover.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <functional>
#include <sstream>
#include <vector>

#include "properties/proofs/symbolic.h"

namespace vordb::properties::prover_test {
namespace {

using proofs::Verdict;
using Number = proofs::Symbolic<64>;

Number any() { return Number(proofs::any_number(64)); }

void show(const Number& number) {
  if (!proofs::is_reporting()) return;
  std::ostringstream text;
  text << number << "\n";
  proofs::report(text.str());
}

}  // namespace

TEST_CASE("prover: a law that holds is run once per path") {
  const Verdict verdict = proofs::prove([] {
    const Number a = any();
    const Number b = any();
    return std::max(a, b) >= a && std::max(a, b) >= b;
  });
  CHECK(verdict.holds);
  CHECK(verdict.paths == 2);
  CHECK(verdict.counterexample.empty());
}

TEST_CASE("prover: finds the only 64-bit value that violates a law") {
  const Verdict verdict = proofs::prove([] {
    const Number a = any();
    show(a);
    return a != 0x123456789abcdef0;
  });
  CHECK_FALSE(verdict.holds);
  CHECK(verdict.counterexample == "1311768467463790320\n");
}

TEST_CASE("prover: standard algorithms work on symbolic numbers") {
  const auto sorted = [](size_t count) {
    return proofs::prove([count] {
      std::vector<Number> numbers(count);
      for (Number& number : numbers) number = any();
      std::sort(numbers.begin(), numbers.end());
      return std::is_sorted(numbers.begin(), numbers.end());
    });
  };
  CHECK(sorted(3).holds);
  // Three numbers have 13 orderings, counting ties. A sort may distinguish fewer.
  CHECK(sorted(3).paths >= 6);
  CHECK(sorted(3).paths <= 13);
}

TEST_CASE("prover: a 64-bit overflow violates the law, also with concrete operands") {
  const std::function<bool()> overflowing[] = {
      [] { return any() + 1 > 0; },
      [] { return any() - 1 >= 0; },
      [] { return any() * 2 >= 0; },
      [] { return any() / any() >= 0; },
      [] { return Number(UINT64_MAX) + 1 > 0; },
      [] { return Number(1) - 2 >= 0; },
      [] { return (Number(1) << 64) >= 0; },
  };
  for (const std::function<bool()>& law : overflowing) {
    const Verdict verdict = proofs::prove(law);
    CHECK_FALSE(verdict.holds);
    CHECK(verdict.counterexample == "  integer overflow or division by zero\n");
  }
  CHECK(proofs::prove([] {
          const Number a = any();
          return a == UINT64_MAX || a + 1 > a;
        }).holds);
}

TEST_CASE("prover: paths that contradict an assumption are discarded") {
  const Verdict verdict = proofs::prove([] {
    const Number a = any();
    const Number b = any();
    const Number c = any();
    proofs::assume_less(a.term(), b.term());
    proofs::assume_at_most(b.term(), c.term());
    proofs::assume(c < 100);
    return a < 99;
  });
  CHECK(verdict.holds);
  CHECK(verdict.paths == 1);
  const Verdict vacuous = proofs::prove([] {
    const Number a = any();
    proofs::assume_less(a.term(), a.term());
    return false;
  });
  CHECK_FALSE(vacuous.holds);
  CHECK(vacuous.paths == 0);
}

TEST_CASE("prover: both values of a nondeterministic bool are explored") {
  int yes = 0;
  int no = 0;
  CHECK(proofs::prove([&] {
          ++(proofs::any_bool() ? yes : no);
          return true;
        }).holds);
  CHECK(yes == 1);
  CHECK(no == 1);
}

}  // namespace vordb::properties::prover_test
