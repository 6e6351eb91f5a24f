// Quorum arithmetic. Replication depends on these overlap rules, so they are verified at compile
// time for every group of up to nine members.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>

namespace vordb {

// Any two majorities of one group share a member.
constexpr bool is_majority(size_t subset_size, size_t group_size) {
  return 2 * subset_size > group_size;
}
constexpr size_t smallest_majority(size_t group_size) { return group_size / 2 + 1; }

// Whether every write quorum of w and read quorum of r among n owners overlap.
constexpr bool quorums_overlap(size_t w, size_t r, size_t n) { return w + r > n; }

// The smallest number of owners, out of n, that intersects every set of `quorum` owners (C18).
// Returns 0 if n < quorum.
constexpr size_t min_to_overlap(size_t quorum, size_t n) { return n < quorum ? 0 : n - quorum + 1; }

// The number of owners, out of n, that a new home needs: it overlaps all read and write quorums
// (H11).
constexpr size_t failover_quorum(size_t r, size_t n) { return std::max(r, min_to_overlap(r, n)); }

namespace quorum_laws {

// The size of the largest subset of n members that is disjoint from a given subset, found by brute
// force. By symmetry, it suffices to take the first `subset_size` members as the given subset.
constexpr size_t largest_disjoint(size_t subset_size, size_t n) {
  const unsigned first = (1u << subset_size) - 1;
  int largest = 0;
  for (unsigned subset = 0; subset < 1u << n; ++subset) {
    if ((subset & first) == 0) largest = std::max(largest, std::popcount(subset));
  }
  return size_t(largest);
}

// Whether property(a, b, n, overlap) holds for every group size n and all subset sizes a and b.
// `overlap`: every subset of size a intersects every subset of size b.
template <typename Property>
constexpr bool holds_for_all(Property property) {
  for (size_t n = 1; n <= 9; ++n) {
    for (size_t a = 1; a <= n; ++a) {
      const size_t disjoint = largest_disjoint(a, n);
      for (size_t b = 1; b <= n; ++b) {
        if (!property(a, b, n, b > disjoint)) return false;
      }
    }
  }
  return true;
}

static_assert(holds_for_all([](size_t a, size_t b, size_t n, bool overlap) {
                return !is_majority(a, n) || !is_majority(b, n) || overlap;
              }),
              "two majorities of one group must overlap");
static_assert(holds_for_all([](size_t a, size_t b, size_t n, bool overlap) {
                return a != b || is_majority(a, n) == overlap;
              }),
              "is_majority() must accept every size at which all subsets overlap");
static_assert(holds_for_all([](size_t a, size_t, size_t n, bool) {
                return is_majority(a, n) == (a >= smallest_majority(n));
              }),
              "smallest_majority() is too small or too large");
static_assert(holds_for_all([](size_t w, size_t r, size_t n, bool overlap) {
                return quorums_overlap(w, r, n) == overlap;
              }),
              "quorums_overlap() disagrees with the brute-force result");
static_assert(holds_for_all([](size_t quorum, size_t others, size_t n, bool overlap) {
                return (others >= min_to_overlap(quorum, n)) == overlap;
              }),
              "min_to_overlap() is too small or too large");

}  // namespace quorum_laws

}  // namespace vordb
