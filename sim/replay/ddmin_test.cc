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

bool has(const Numbers& list, int number) {
  return std::find(list.begin(), list.end(), number) != list.end();
}

struct Shrunk {
  Numbers list;
  bool ended = false;
  int tries = 0;
};

template <typename Fails>
Shrunk shrunk(Numbers list, Fails fails, int tries_max = 1'000'000, size_t least = 1,
              size_t at_once = 1) {
  Shrunk result{std::move(list)};
  DdminList ddmin_list;
  ddmin_list.count = [&] { return result.list.size(); };
  ddmin_list.leave_out_one = [&](std::span<const Chunk> chunks) {
    REQUIRE(chunks.size() <= at_once);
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
  ddmin_list.go_on = [&] { return result.tries < tries_max; };
  ddmin_list.least = least;
  ddmin_list.at_once = at_once;
  result.ended = ddmin(ddmin_list);
  return result;
}

template <typename Fails>
void check_no_single_one(const Numbers& list, Fails fails) {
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
    const Shrunk result = shrunk(numbers(100), fails);
    CHECK(result.ended);
    CHECK(result.list == needed);
  }
}

TEST_CASE("ddmin: isolates one item of 1000 in few tries, and an empty list in one") {
  const Shrunk one = shrunk(numbers(1000), [](const Numbers& list) { return has(list, 617); });
  CHECK(one.list == Numbers{617});
  CHECK(one.tries < 40);
  const Shrunk none = shrunk(numbers(1000), [](const Numbers&) { return true; });
  CHECK(none.list.empty());
  CHECK(none.tries == 1);
  CHECK(shrunk({}, [](const Numbers&) { return true; }).ended);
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
  const Shrunk result = shrunk(numbers(64), pairs);
  CHECK(result.ended);
  CHECK(pairs(result.list));
  check_no_single_one(result.list, pairs);
  // An item can be removed only after all later items.
  const auto ladder = [](const Numbers& list) {
    for (const int one : list) {
      if (one > 0 && !has(list, one - 1)) return false;
    }
    return has(list, 0);
  };
  const Shrunk climbed = shrunk(numbers(50), ladder);
  CHECK(climbed.ended);
  CHECK(climbed.list == Numbers{0});
}

TEST_CASE("ddmin: the result does not depend on parallelism") {
  const auto fails = [](const Numbers& list) {
    return has(list, 3) && (has(list, 41) || has(list, 80)) && list.size() % 7 != 1;
  };
  const Shrunk one = shrunk(numbers(100), fails);
  for (const size_t at_once : {2, 3, 16, 1000}) {
    const Shrunk more = shrunk(numbers(100), fails, 1'000'000, 1, at_once);
    CHECK(more.ended);
    CHECK(more.list == one.list);
    CHECK(more.tries == one.tries);
  }
}

TEST_CASE("ddmin: stops with a partial result when time runs out") {
  const auto fails = [](const Numbers& list) { return has(list, 10) && has(list, 700); };
  const Shrunk whole = shrunk(numbers(1000), fails);
  for (int tries = 0; tries < whole.tries; ++tries) {
    const Shrunk cut = shrunk(numbers(1000), fails, tries);
    CHECK_FALSE(cut.ended);
    CHECK(cut.tries == tries);
    CHECK(fails(cut.list));
  }
  CHECK(shrunk(numbers(1000), fails, whole.tries).ended);
}

TEST_CASE("ddmin: respects the minimum chunk size") {
  const auto fails = [](const Numbers& list) { return has(list, 500); };
  const Shrunk result = shrunk(numbers(1024), fails, 1'000'000, 16);
  CHECK(result.ended);
  CHECK(result.list.size() <= 16);
  CHECK(has(result.list, 500));
}

}  // namespace vordb::sim::ddmin_test
