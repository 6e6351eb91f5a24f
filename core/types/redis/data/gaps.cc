#include "core/types/redis/data/gaps.h"

#include <algorithm>
#include <utility>

#include "core/base/big_endian.h"
#include "core/storage/record_keys.h"

namespace vordb::redis {

namespace {

constexpr size_t kMaxGaps = 8;
// Every write of the key stores its gaps, so longer bounds are rounded inward.
constexpr size_t kMaxBoundBytes = 64;

// A gap is encoded as its two bounds, each preceded by a length byte, and `markers` in 8 bytes.
// Calls visit(range, markers) for each.
template <typename Visit>
void for_each_gap(std::string_view encoded, Visit&& visit) {
  const auto take = [&](size_t bytes) {
    const std::string_view taken = encoded.substr(0, bytes);
    encoded.remove_prefix(taken.size());
    return taken;
  };
  const auto take_bound = [&] { return encoded.empty() ? encoded : take(uint8_t(take(1)[0])); };
  while (!encoded.empty()) {
    const std::string_view begin = take_bound(), end = take_bound(), markers = take(8);
    if (markers.size() == 8) visit(RangeView{begin, end}, read_big_endian<uint64_t>(markers));
  }
}

// Returns the part of `known` around the removed `row` that has no live row.
SubkeyRange empty_range_around(const KeyState& state, RangeView known, std::string_view row) {
  const auto is_live = [](const KeyEntry& e) { return !e.entry->live.empty(); };
  const std::span<const KeyEntry> before = entries_between(state.entries, known.begin, row),
                                  after = entries_between(state.entries, row, known.end);
  const auto previous = std::find_if(before.rbegin(), before.rend(), is_live);
  const auto next = std::find_if(after.begin(), after.end(), is_live);
  return {previous == before.rend() ? std::string(known.begin) : previous->subkey + '\0',
          next == after.end() ? std::string(known.end) : next->subkey};
}

}  // namespace

RangeViews known_ranges(const KeyState& state) {
  if (state.has_all_members) return {{kMembersBegin, kSortKeysEnd}};
  RangeViews ranges;
  for (const SubkeyRange& range : state.complete_ranges) ranges.push_back({range.begin, range.end});
  for_each_gap(encoded_gaps(state), [&](RangeView gap, uint64_t) { ranges.push_back(gap); });
  std::ranges::sort(ranges, {}, &RangeView::begin);
  RangeViews merged;
  for (const RangeView& range : ranges) {
    if (merged.empty() || merged.back().end < range.begin) merged.push_back(range);
    merged.back().end = std::max(merged.back().end, range.end);
  }
  return merged;
}

Gaps::Gaps(const KeyState& state) {
  for_each_gap(encoded_gaps(state), [&](RangeView gap, uint64_t markers) {
    gaps_.push_back({{std::string(gap.begin), std::string(gap.end)}, markers});
  });
}

// It is not known which part has the markers. Repeated splits of one part make it ever lighter.
void Gaps::record_addition(std::string_view row) {
  const auto at = std::ranges::find_if(gaps_, [&](const Gap& g) { return g.range.contains(row); });
  if (at == gaps_.end()) return;
  const Gap gap = std::move(*at);
  gaps_.erase(at);
  const uint64_t markers = (gap.markers + 1) / 2;
  add({{gap.range.begin, std::string(row)}, markers});
  add({{std::string(row) + '\0', gap.range.end}, markers});
}

void Gaps::record_removals(const KeyState& state, std::span<const std::string> rows) {
  const RangeViews known = known_ranges(state);
  for (auto row = rows.begin(); row != rows.end();) {
    const auto around = std::ranges::find_if(
        known, [&](const RangeView& range) { return range.begin <= *row && *row < range.end; });
    // The range is empty if the row was added again.
    const SubkeyRange range =
        around == known.end() ? SubkeyRange{} : empty_range_around(state, *around, *row);
    const auto next = std::lower_bound(row + 1, rows.end(), range.end);
    if (range.contains(*row)) add({range, uint64_t(next - row)});
    row = next;
  }
}

void Gaps::add(Gap gap) {
  SubkeyRange& range = gap.range;
  if (range.begin.size() > kMaxBoundBytes)
    range.begin = vnode::prefix_end(range.begin.substr(0, kMaxBoundBytes));
  range.end.resize(std::min(range.end.size(), kMaxBoundBytes));
  if (range.empty()) return;
  std::erase_if(gaps_, [&](const Gap& other) {
    const bool overlaps = other.range.begin < range.end && range.begin < other.range.end;
    if (overlaps) gap.markers += other.markers;
    return overlaps;
  });
  gaps_.push_back(std::move(gap));
  // Of equal gaps, the newest one is forgotten.
  if (gaps_.size() > kMaxGaps) {
    const auto lighter = [](const Gap& a, const Gap& b) { return a.markers < b.markers; };
    gaps_.erase(std::min_element(gaps_.rbegin(), gaps_.rend(), lighter).base() - 1);
  }
}

std::string Gaps::encode(const Summary& summary) const {
  std::string encoded;
  for (const Gap& gap : gaps_) {
    const bool has_instance = std::ranges::any_of(summary.rows, [&](const Summary::Row& row) {
      return gap.range.begin.starts_with(row_prefix(row.type, row.instance));
    });
    if (!has_instance) continue;
    for (const std::string* bound : {&gap.range.begin, &gap.range.end})
      encoded.append(1, char(bound->size())).append(*bound);
    append_big_endian(encoded, gap.markers);
  }
  return encoded;
}

}  // namespace vordb::redis
