// A *gap* is a range of subkeys in which a list or a score index has no live row (O3 in
// docs/internals/redis.md). The storage engine keeps a deletion marker for each removed row, and a
// scan must step over them. A key's summary therefore records the gaps that pops have left, and
// scans skip them. Gaps are hints: any may be forgotten, but none may contain a live row.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "core/crdt/key_state.h"
#include "core/types/redis/data/summary.h"

namespace vordb::redis {

// The subkeys in [begin, end).
struct RangeView {
  std::string_view begin;
  std::string_view end;
};
using RangeViews = absl::InlinedVector<RangeView, 4>;

// Returns the sorted, disjoint ranges from which `state` lacks no live row: its gaps, and the parts
// that were loaded. The result points into `state`.
RangeViews known_ranges(const KeyState& state);

class Gaps {
 public:
  // Decodes the gaps in the summary of `state`.
  explicit Gaps(const KeyState& state);

  // Splits the gap that contains a new row, if any.
  void record_addition(std::string_view row);
  // Adds the gaps around the sorted `rows`, which were removed from `state`. A removal outside its
  // known_ranges() leaves none.
  void record_removals(const KeyState& state, std::span<const std::string> rows);
  // Omits the gaps of instances that `summary` no longer has.
  std::string encode(const Summary& summary) const;

 private:
  struct Gap {
    SubkeyRange range;
    uint64_t markers = 0;  // an estimate of the rows that were removed from it
  };

  // Replaces the gaps that overlap `gap`, and forgets the least useful one if there are too many.
  void add(Gap gap);

  std::vector<Gap> gaps_;
};

}  // namespace vordb::redis
