// Contract tests for the Random interface, run on both the simulated and the system generator: each
// call returns 64 new, uniformly distributed bits.
#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <vector>

#include "io/node/system_random.h"
#include "sim/machine/sim_random.h"

namespace vordb::random_contract_test {
namespace {

void check_contract(Random& random) {
  constexpr int kWords = 4096;
  std::array<int, 64> ones{};
  std::vector<uint64_t> words;
  for (int i = 0; i < kWords; ++i) {
    words.push_back(random.next());
    for (int bit = 0; bit < 64; ++bit) ones[size_t(bit)] += int(words.back() >> bit & 1);
  }
  // Allows 8 standard deviations (of 32) either way: a false alarm about once in 10^13 runs.
  for (const int count : ones) {
    CHECK(count > kWords / 2 - 8 * 32);
    CHECK(count < kWords / 2 + 8 * 32);
  }
  std::sort(words.begin(), words.end());
  CHECK(std::unique(words.begin(), words.end()) == words.end());
}

TEST_CASE("random contract: the simulated generator is reproducible from its seed") {
  sim::Chooser chooser(5), again(5), other(6);
  sim::SimRandom random(chooser), same(again), different(other);
  check_contract(random);
  check_contract(same);
  CHECK(chooser.draws() == 4096);
  CHECK(random.next() == same.next());
  CHECK(random.next() != different.next());
}

TEST_CASE("random contract: two system generators produce different values") {
  io::SystemRandom random, other;
  check_contract(random);
  CHECK(random.next() != other.next());
}

}  // namespace
}  // namespace vordb::random_contract_test
