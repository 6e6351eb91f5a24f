// A *walk* visits consecutive rows of a list or sorted set for a command. It requests the rows that
// are not loaded, enforces the limits of a request, and divides a long command into *pages*. Each
// page is a request of its own, so such a command is not atomic (O7 in docs/internals/redis.md).
//
// A walk ends early after a miss (row_cursor.h), and when it *pauses* at the end of a page. A
// command needs no special case for either. After a miss, its reply and its writes are discarded.
// After a pause, an array is concatenated with those of the later pages, and any other reply is
// ignored.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "core/types/redis/commands/key_call.h"
#include "core/types/redis/commands/route.h"
#include "core/types/redis/ordered/row_cursor.h"

namespace vordb::redis {

// Converts the inclusive indexes of LRANGE and similar commands, which count from the end if they
// are negative, to the number of rows before the range and its length.
struct IndexRange {
  IndexRange(int64_t start, int64_t stop, uint64_t size);
  uint64_t before = 0;
  uint64_t length = 0;
  uint64_t after = 0;
  bool is_open_ended = false;  // the range is "everything from this index on"

  // Returns the route over the range in either order. `is_reverse` counts indexes from the end.
  Route route(bool is_reverse) const;
};

// Parses arguments 2 and 3 as an IndexRange of the key. Returns nullopt after an error reply.
std::optional<IndexRange> parse_index_range(KeyCall& call);

class Walk {
 public:
  enum class Kind : uint8_t {
    kRead,     // visits its whole route
    kSearch,   // probably ends early, so it loads a few rows at first
    kRemoval,  // like kRead, with shorter pages
    kLookup,   // takes one row, and never pauses
  };

  // Follows `route`, or the rest of it if the request is a later page. The key must not change
  // while the walk is in use.
  static Walk resume_or_begin(KeyCall& call, Route route, Kind kind);
  Walk(KeyCall& call, Route route, Kind kind);

  // Returns null once the walk has ended. The row is valid until the key changes.
  const KeyEntry* next();
  // Returns the remaining rows of this page.
  std::vector<const KeyEntry*> collect();
  // Schedules the removal of a row. apply_removals() performs them; next() must not follow it.
  void remove(const KeyEntry& row);
  void apply_removals();

  // The command may change `visited` and `matched`.
  Route& route() { return route_; }
  // Returns route(), without the rows that were visited.
  Route remaining_route() const;

 private:
  bool may_pause() const { return ranges_.may_pause && kind_ != Kind::kLookup && page_rows_ != 0; }
  void turn_around(const KeyEntry& row);
  void handle_miss();
  uint64_t rows_to_load() const;  // after a miss

  KeyCall& call_;
  RangeContext& ranges_;
  Route route_;
  const Kind kind_;
  std::optional<RowCursor> cursor_;
  const KeyEntry* last_ = nullptr;  // the latest row that `cursor_` has returned
  uint64_t page_rows_ = 0;          // the number of those rows
  uint64_t page_bytes_ = 0;         // the size of the rows that next() has returned
  std::vector<KeyEntry> removals_;
};

}  // namespace vordb::redis
