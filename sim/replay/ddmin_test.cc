// Tests of delta debugging on lists of numbers.
#include "sim/replay/ddmin.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <numeric>
#include <vector>

namespace vordb::sim::ddmin_test {
namespace {

using Numbers = std::vector<int>;

Numbers numbers(int count) {
  Numbers list(static_cast<size_t>(count));
  std::iota(list.begin(), list.end(), 0);
  return list;
}

bool has(const Numbers& list, int number) { return std::ranges::contains(list, number); }

struct DdminResult {
  Numbers list;
  bool finished = false;
  int tries = 0;
};

template <typename Fails>
DdminResult minimize(Numbers list, Fails fails, int max_tries = 1'000'000, size_t min_chunk = 1,
                     size_t parallelism = 1) {
  DdminResult result{std::move(list)};
  DdminList ddmin_list;
  ddmin_list.count = [&] { return result.list.size(); };
  ddmin_list.remove_one = [&](std::span<const Chunk> chunks) {
    REQUIRE(chunks.size() <= parallelism);
    for (size_t i = 0; i < chunks.size(); ++i) {
      const auto& [begin, end] = chunks[i];
      REQUIRE(begin < end);
      REQUIRE(end <= result.list.size());
      ++result.tries;
      Numbers rest = result.list;
      rest.erase(rest.begin() + ptrdiff_t(begin), rest.begin() + ptrdiff_t(end));
      if (!fails(rest)) continue;
      result.list = rest;
      return i;
    }
    return chunks.size();
  };
  ddmin_list.has_time = [&] { return result.tries < max_tries; };
  ddmin_list.min_chunk = min_chunk;
  ddmin_list.parallelism = parallelism;
  result.finished = ddmin(ddmin_list);
  return result;
}

template <typename Fails>
void check_one_minimal(const Numbers& list, Fails fails) {
  for (size_t i = 0; i < list.size(); ++i) {
    Numbers rest = list;
    rest.erase(rest.begin() + ptrdiff_t(i));
    CHECK_FALSE(fails(rest));
  }
}

}  // namespace

TEST_CASE("ddmin: finds the required items at any position") {
  for (const Numbers& needed : {Numbers{}, Numbers{0}, Numbers{99}, Numbers{0, 99},
                                Numbers{13, 14, 57}, Numbers{1, 20, 40, 60, 80}}) {
    const auto fails = [&](const Numbers& list) {
      return std::all_of(needed.begin(), needed.end(), [&](int one) { return has(list, one); });
    };
    const DdminResult result = minimize(numbers(100), fails);
    CHECK(result.finished);
    CHECK(result.list == needed);
  }
}

TEST_CASE("ddmin: isolates one item of 1000 in few tries, and an empty list in one") {
  const DdminResult one =
      minimize(numbers(1000), [](const Numbers& list) { return has(list, 617); });
  CHECK(one.list == Numbers{617});
  CHECK(one.tries < 40);
  const DdminResult none = minimize(numbers(1000), [](const Numbers&) { return true; });
  CHECK(none.list.empty());
  CHECK(none.tries == 1);
  CHECK(minimize({}, [](const Numbers&) { return true; }).finished);
}

TEST_CASE("ddmin: the result is 1-minimal for non-monotone failures") {
  // Not monotone: some items can only be removed together with their partner.
  const auto pairs = [](const Numbers& list) {
    int whole = 0;
    for (const int one : list) {
      if (has(list, one ^ 1)) {
        ++whole;
      } else if (one % 3 == 0) {
        return false;
      }
    }
    return whole >= 6;
  };
  const DdminResult result = minimize(numbers(64), pairs);
  CHECK(result.finished);
  CHECK(pairs(result.list));
  check_one_minimal(result.list, pairs);
  // An item can be removed only after all later items.
  const auto ladder = [](const Numbers& list) {
    for (const int one : list) {
      if (one > 0 && !has(list, one - 1)) return false;
    }
    return has(list, 0);
  };
  const DdminResult reduced = minimize(numbers(50), ladder);
  CHECK(reduced.finished);
  CHECK(reduced.list == Numbers{0});
}

TEST_CASE("ddmin: the result does not depend on parallelism") {
  const auto fails = [](const Numbers& list) {
    return has(list, 3) && (has(list, 41) || has(list, 80)) && list.size() % 7 != 1;
  };
  const DdminResult one = minimize(numbers(100), fails);
  for (const size_t parallelism : {2, 3, 16, 1000}) {
    const DdminResult more = minimize(numbers(100), fails, 1'000'000, 1, parallelism);
    CHECK(more.finished);
    CHECK(more.list == one.list);
    CHECK(more.tries == one.tries);
  }
}

TEST_CASE("ddmin: stops with a partial result when time runs out") {
  const auto fails = [](const Numbers& list) { return has(list, 10) && has(list, 700); };
  const DdminResult whole = minimize(numbers(1000), fails);
  for (int tries = 0; tries < whole.tries; ++tries) {
    const DdminResult partial = minimize(numbers(1000), fails, tries);
    CHECK_FALSE(partial.finished);
    CHECK(partial.tries == tries);
    CHECK(fails(partial.list));
  }
  CHECK(minimize(numbers(1000), fails, whole.tries).finished);
}

TEST_CASE("ddmin: respects the minimum chunk size") {
  const auto fails = [](const Numbers& list) { return has(list, 500); };
  const DdminResult result = minimize(numbers(1024), fails, 1'000'000, 16);
  CHECK(result.finished);
  CHECK(result.list.size() <= 16);
  CHECK(has(result.list, 500));
}

}  // namespace vordb::sim::ddmin_test
