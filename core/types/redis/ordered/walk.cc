#include "core/types/redis/ordered/walk.h"

#include <algorithm>
#include <utility>

namespace vordb::redis {

namespace {

constexpr uint64_t kMaxPageRemovals = 1000;
// The loader ends a page at this size too, but does not count the rows that were in memory.
constexpr uint64_t kMaxPageBytes = 2 << 20;
constexpr uint64_t kFirstSearchRows = 32;
// The limits of a transaction or script, which cannot pause.
constexpr uint64_t kMaxLoadedRows = 100'000;
constexpr uint64_t kMaxVisitedRows = 500'000;
constexpr uint64_t kMaxRemovedRows = 10'000;
// An extension is another run of all commands of the request after a miss, with more rows loaded.
constexpr uint32_t kMaxExtensions = 64;
// After this many extensions, a small key is loaded as a whole.
constexpr uint32_t kExtensionsBeforeFullLoad = 8;

}  // namespace

IndexRange::IndexRange(int64_t start, int64_t stop, uint64_t size)
    : before(size), is_open_ended(start >= 0 && stop == -1) {
  const auto count = int64_t(size);
  start = start < 0 ? std::max<int64_t>(start + count, 0) : start;
  stop = stop < 0 ? stop + count : std::min(stop, count - 1);
  if (start > stop) return;
  before = uint64_t(start);
  length = uint64_t(stop - start + 1);
  after = size - before - length;
}

// If the opposite end is nearer, the walk starts there, skips to the range's first row, and turns
// around.
Route IndexRange::route(bool is_reverse) const {
  const bool turns_around = before > length + after;
  return {.is_reverse = is_reverse != turns_around,
          .skip = turns_around ? length + after : before,
          .take = length,
          .turns_around = turns_around,
          .slack = is_open_ended ? length : 0};
}

std::optional<IndexRange> parse_index_range(KeyCall& call) {
  const std::optional<int64_t> start = call.integer(2);
  const std::optional<int64_t> stop = start ? call.integer(3) : std::nullopt;
  if (!start || !stop) return std::nullopt;
  return IndexRange(*start, *stop, call.key.size());
}

Walk Walk::resume_or_begin(KeyCall& call, Route route, Kind kind) {
  return {call, call.context.ranges->resumed.value_or(std::move(route)), kind};
}

Walk::Walk(KeyCall& call, Route route, Kind kind)
    : call_(call), ranges_(*call.context.ranges), route_(std::move(route)), kind_(kind) {
  cursor_.emplace(call.key, route_.range, route_.is_reverse);
}

const KeyEntry* Walk::next() {
  while (route_.take != 0 && !ranges_.has_failed()) {
    if (may_pause() && (page_rows_ >= kMaxPageMembers || removals_.size() >= kMaxPageRemovals ||
                        page_bytes_ >= kMaxPageBytes)) {
      ranges_.paused = remaining_route();
      break;
    }
    const KeyEntry* row = cursor_->next();
    if (!row) {
      if (cursor_->has_missed()) handle_miss();
      break;
    }
    last_ = row;
    ++page_rows_;
    if (++ranges_.visited_rows > kMaxVisitedRows)
      ranges_.exceeded_limit = "500,000 visited members";
    if (route_.skip == 0) {
      --route_.take;
      page_bytes_ += row->subkey.size() + row->entry->live.back().payload.value.size();
      return row;
    }
    --route_.skip;
    if (route_.skip == 0 && route_.turns_around) turn_around(*row);
  }
  return nullptr;
}

// The new range includes `row`, the last one skipped, so it is yielded first.
void Walk::turn_around(const KeyEntry& row) {
  const std::string sort_key(sort_key_of(row.subkey));
  route_.range = route_.is_reverse ? SubkeyRange{sort_key, std::string(kSortKeysEnd)}
                                   : SubkeyRange{"", sort_key + '\0'};
  route_.is_reverse = !route_.is_reverse;
  route_.turns_around = false;
  cursor_.emplace(call_.key, route_.range, route_.is_reverse);
  last_ = nullptr;
  page_rows_ = 0;
}

// Ends the page if it is full, fails at a limit, or requests the rows for the next run.
void Walk::handle_miss() {
  if (may_pause() && ranges_.load.is_page_full) {
    ranges_.paused = remaining_route();
    return;
  }
  if (call_.key.state().entries.size() > kMaxLoadedRows) {
    ranges_.exceeded_limit = "100,000 loaded members";
  } else if (ranges_.load.extensions >= kMaxExtensions) {
    ranges_.exceeded_limit = "64 separate ranges of a large key";
  } else if (ranges_.load.extensions >= kExtensionsBeforeFullLoad && !ranges_.may_pause &&
             call_.key.size() <= kMaxPageMembers) {
    RowCursor all(call_.key, Route{}.range, /*is_reverse=*/false);
    all.add_all_fetches(kMaxPageMembers, ranges_.missing);
  } else {
    cursor_->add_fetches(rows_to_load(), ranges_.missing);
  }
}

uint64_t Walk::rows_to_load() const {
  // The rows beyond the skipped ones. A walk that turns around yields rows that it has skipped.
  uint64_t yielded = route_.turns_around ? 0 : std::min<uint64_t>(route_.take, kMaxPageMembers);
  if (kind_ == Kind::kSearch) yielded = std::min(yielded, kFirstSearchRows);
  if (kind_ == Kind::kRemoval) yielded = std::min(yielded, kMaxPageRemovals);
  // A search or a loop of pops loads more with each miss, so that it takes few runs.
  const uint64_t wanted = std::max(std::min<uint64_t>(route_.skip, kMaxPageMembers) + yielded,
                                   4 * ranges_.visited_rows);
  return std::min<uint64_t>(wanted, kMaxPageMembers - (may_pause() ? page_rows_ : 0));
}

Route Walk::remaining_route() const {
  Route rest = route_;
  rest.take += std::exchange(rest.slack, 0);
  if (last_ && rest.is_reverse) rest.range.end = sort_key_of(last_->subkey);
  if (last_ && !rest.is_reverse) rest.range.begin = std::string(sort_key_of(last_->subkey)) + '\0';
  return rest;
}

std::vector<const KeyEntry*> Walk::collect() {
  std::vector<const KeyEntry*> rows;
  while (const KeyEntry* row = next()) rows.push_back(row);
  return rows;
}

void Walk::remove(const KeyEntry& row) {
  removals_.push_back(row);
  if (++ranges_.removed_rows > kMaxRemovedRows) ranges_.exceeded_limit = "10,000 removed members";
}

// Descending order is cheaper, because erasing an entry moves all later ones in the key's vector.
void Walk::apply_removals() {
  if (ranges_.has_failed()) return;
  if (!route_.is_reverse) std::ranges::reverse(removals_);
  for (const KeyEntry& row : std::exchange(removals_, {})) call_.writer->remove_row(row);
}

}  // namespace vordb::redis
