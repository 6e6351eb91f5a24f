// Redis commands on lists. An element is a row (key_layout.h) whose sort key is its position
// (list_position.h). Commands reach the elements through a Walk, which may end early (walk.h).
//
// Each function gets the arguments (`call.args`: the command's name, the key, and the rest) and a
// view of the key (`call.key`). It writes the reply to `call.out`, and changes the key through
// `call.writer`. Error messages and the order of the checks follow Redis.
#include <algorithm>
#include <vector>

#include "core/types/redis/commands/functions.h"
#include "core/types/redis/commands/key_call.h"
#include "core/types/redis/list/list_position.h"
#include "core/types/redis/ordered/walk.h"

namespace vordb::redis::on_key {

namespace {

// An element has several values after concurrent LSET commands.
std::string_view value_of(const KeyCall& call, const KeyEntry& row) {
  const crdt::Payload* write = call.key.latest_write(Type::kList, *row.entry);
  return write ? write->value : std::string_view();
}

ElementId new_id(const KeyCall& call, size_t ordinal = 0) {
  return {call.writer->hlc(), uint16_t(ordinal), call.writer->dot()};
}

uint64_t magnitude(int64_t number) { return number < 0 ? 0 - uint64_t(number) : uint64_t(number); }

// Returns the walk that yields the element at `index`, from the nearer end.
Walk walk_to(KeyCall& call, int64_t index) {
  const bool is_outside = index < 0 && magnitude(index) > call.key.size();
  const IndexRange range(is_outside ? INT64_MAX : index, index, call.key.size());
  const Route route{.is_reverse = range.after < range.before,
                    .skip = std::min(range.before, range.after),
                    .take = range.length};
  return Walk::resume_or_begin(call, route, Walk::Kind::kRead);
}

// Removes up to `count` elements from one end, and returns their number.
uint64_t remove_from_end(KeyCall& call, bool is_reverse, uint64_t count) {
  Walk walk(call, {.is_reverse = is_reverse, .take = count}, Walk::Kind::kRemoval);
  while (const KeyEntry* row = walk.next()) walk.remove(*row);
  walk.apply_removals();
  return count - walk.route().take;
}

// The options of LPOS.
struct SearchOptions {
  int64_t rank = 1;
  std::optional<uint64_t> count;  // 0: all matches
  uint64_t max_length = 0;        // 0: all elements
};

// Returns nullopt after an error reply.
std::optional<SearchOptions> parse_search_options(KeyCall& call) {
  SearchOptions options;
  std::string_view error;
  for (size_t i = 3; i < call.args.size() && error.empty(); i += 2) {
    const std::string_view name = i + 1 < call.args.size() ? call.args[i] : "";
    const std::optional<int64_t> value = name.empty() ? 0 : parse_integer(call.args[i + 1]);
    if (matches_keyword(name, "rank")) {
      options.rank = value.value_or(0);
      if (options.rank == INT64_MIN) error = kInt64MinError;
      if (options.rank == 0) {
        error = value ? "ERR RANK can't be zero: use 1 to start from the first match, 2 from the "
                        "second ... or use negative to start from the end of the list"
                      : kIntegerError;
      }
    } else if (matches_keyword(name, "count")) {
      options.count = value.value_or(0);
      if (value.value_or(-1) < 0) error = "ERR COUNT can't be negative";
    } else if (matches_keyword(name, "maxlen")) {
      options.max_length = uint64_t(value.value_or(0));
      if (value.value_or(-1) < 0) error = "ERR MAXLEN can't be negative";
    } else {
      error = kSyntaxError;
    }
  }
  if (error.empty()) return options;
  call.out.error(error);
  return std::nullopt;
}

}  // namespace

// LPUSH, RPUSH, LPUSHX and RPUSHX. X means that the list must exist.
void push(KeyCall& call) {
  if (!call.check_type(Type::kList)) return;
  if (call.command.name.ends_with('x') && !call.key.exists()) return call.out.integer(0);
  const bool is_left = call.command.name.starts_with('l');
  const Arguments values = call.args.subspan(2);
  for (size_t i = 0; i < values.size(); ++i)
    call.writer->add_element(call.key, position_at_end(is_left, new_id(call, i)), values[i]);
  call.out.integer(int64_t(call.key.size() + values.size()));
}

// LPOP and RPOP.
void pop(KeyCall& call) {
  if (call.args.size() > 3) return call.out.error(arity_error(call.command));
  const std::optional<uint64_t> count = call.pop_count();
  if (!count || !call.check_type(Type::kList)) return;
  const bool has_count = call.args.size() == 3;
  if (!call.key.exists()) return has_count ? call.out.null_array() : call.out.null();
  // A later page starts at the end again, where elements may have been pushed meanwhile.
  const std::optional<Route>& resumed = call.context.ranges->resumed;
  Walk walk(call,
            {.is_reverse = call.command.name == "rpop", .take = resumed ? resumed->take : *count},
            Walk::Kind::kRemoval);
  std::vector<std::string_view> values;
  while (const KeyEntry* row = walk.next()) {
    values.push_back(value_of(call, *row));
    walk.remove(*row);
  }
  if (has_count) call.out.array(values.size());
  if (!has_count && values.empty()) call.out.null();
  for (const std::string_view value : values) call.out.bulk(value);
  walk.apply_removals();
}

// LMOVE and RPOPLPUSH. Both keys are equal here.
void lmove(KeyCall& call) {
  const bool has_ends = call.args.size() == 5;
  const auto is_left = [&](size_t index) { return matches_keyword(call.args[index], "left"); };
  for (size_t i = 3; i < call.args.size(); ++i) {
    if (!is_left(i) && !matches_keyword(call.args[i], "right")) return call.out.error(kSyntaxError);
  }
  if (!call.check_type(Type::kList)) return;
  Walk walk(call, {.is_reverse = !has_ends || !is_left(3), .take = 1}, Walk::Kind::kLookup);
  const KeyEntry* row = walk.next();
  if (!row) return call.out.null();
  const std::string value(value_of(call, *row));
  walk.remove(*row);
  walk.apply_removals();
  call.writer->add_element(call.key, position_at_end(!has_ends || is_left(4), new_id(call)), value);
  call.out.bulk(value);
}

void lindex(KeyCall& call) {
  if (!call.check_type(Type::kList)) return;
  if (!call.key.exists()) return call.out.null();
  const std::optional<int64_t> index = call.integer(2);
  if (!index) return;
  const KeyEntry* row = walk_to(call, *index).next();
  row ? call.out.bulk(value_of(call, *row)) : call.out.null();
}

void lset(KeyCall& call) {
  if (!call.check_type(Type::kList)) return;
  if (!call.key.exists()) return call.out.error("ERR no such key");
  const std::optional<int64_t> index = call.integer(2);
  if (!index) return;
  const KeyEntry* row = walk_to(call, *index).next();
  if (!row) return call.out.error("ERR index out of range");
  call.writer->replace_element(KeyEntry(*row), call.args[3]);
  call.out.ok();
}

void lrange(KeyCall& call) {
  const std::optional<IndexRange> range = parse_index_range(call);
  if (!range || !call.check_type(Type::kList)) return;
  const std::vector<const KeyEntry*> rows =
      Walk::resume_or_begin(call, range->route(/*is_reverse=*/false), Walk::Kind::kRead).collect();
  call.out.array(rows.size());
  for (const KeyEntry* row : rows) call.out.bulk(value_of(call, *row));
}

// Each page leaves the indexes that keep the same elements, in `visited` and `matched`. The next
// page applies them to the current length, so that two concurrent trims do not add up.
void ltrim(KeyCall& call) {
  if (!parse_index_range(call) || !call.check_type(Type::kList)) return;
  RangeContext& ranges = *call.context.ranges;
  int64_t start = ranges.resumed ? int64_t(ranges.resumed->visited) : call.integer(2).value_or(0);
  int64_t stop = ranges.resumed ? int64_t(ranges.resumed->matched) : call.integer(3).value_or(0);
  IndexRange kept(start, stop, call.key.size());
  // Other empty ranges, such as N to -1 of N elements, can keep what is pushed between two pages.
  const bool stays_empty =
      kept.length == 0 && ((start < 0) == (stop < 0) ? start > stop : start < 0);
  if (kept.length == 0 && !stays_empty) {
    kept.before = start < 0 ? 0 : std::min(uint64_t(start), call.key.size());
    kept.after = call.key.size() - kept.before;
  }
  const auto right = int64_t(remove_from_end(call, /*is_reverse=*/true, kept.after));
  const auto left =
      ranges.paused ? 0 : int64_t(remove_from_end(call, /*is_reverse=*/false, kept.before));
  call.out.ok();
  if (!ranges.paused) return;
  start = stays_empty ? 1 : start < 0 ? start + right : start - left;
  stop = stays_empty ? 0 : stop < 0 ? stop + right : stop - left;
  ranges.paused = {.visited = uint64_t(start), .matched = uint64_t(stop)};
}

void lrem(KeyCall& call) {
  const std::optional<int64_t> count = call.integer(2);
  if (!count || !call.check_type(Type::kList)) return;
  Walk walk = Walk::resume_or_begin(call, {.is_reverse = *count < 0}, Walk::Kind::kSearch);
  uint64_t& removed = walk.route().matched;
  while (const KeyEntry* row = *count == 0 || removed < magnitude(*count) ? walk.next() : nullptr) {
    if (value_of(call, *row) != call.args[3]) continue;
    walk.remove(*row);
    ++removed;
  }
  walk.apply_removals();
  call.out.integer(int64_t(removed));
}

void linsert(KeyCall& call) {
  const bool is_before = matches_keyword(call.args[2], "before");
  if (!is_before && !matches_keyword(call.args[2], "after")) return call.out.error(kSyntaxError);
  if (!call.check_type(Type::kList)) return;
  if (!call.key.exists()) return call.out.integer(0);
  Walk search = Walk::resume_or_begin(call, {}, Walk::Kind::kSearch);
  const KeyEntry* row = search.next();
  while (row && value_of(call, *row) != call.args[3]) row = search.next();
  if (!row) return call.out.integer(-1);
  const std::string pivot(sort_key_of(row->subkey));
  Route outward{.is_reverse = is_before, .take = 1};
  is_before ? outward.range.end = pivot : outward.range.begin = pivot + '\0';
  std::optional<std::string> position = position_at_end(/*is_left=*/is_before, new_id(call));
  if (const KeyEntry* next = Walk(call, outward, Walk::Kind::kLookup).next()) {
    const std::string_view neighbor = sort_key_of(next->subkey);
    position = is_before ? position_between(neighbor, pivot, new_id(call))
                         : position_between(pivot, neighbor, new_id(call));
  }
  if (!position) {
    return call.out.error(
        "ERR the list has over 3,000 nested insertions at this place; copy it to a new key with "
        "LRANGE and RPUSH");
  }
  call.writer->add_element(call.key, *position, call.args[4]);
  call.out.integer(int64_t(call.key.size() + 1));
}

void lpos(KeyCall& call) {
  const std::optional<SearchOptions> options = parse_search_options(call);
  if (!options || !call.check_type(Type::kList)) return;
  const Route route{.is_reverse = options->rank < 0,
                    .take = options->max_length == 0 ? UINT64_MAX : options->max_length};
  Walk walk = Walk::resume_or_begin(call, route, Walk::Kind::kSearch);
  uint64_t &visited = walk.route().visited, &matched = walk.route().matched;
  const uint64_t skipped = magnitude(options->rank) - 1, wanted = options->count.value_or(1);
  std::vector<uint64_t> indexes;
  while (const KeyEntry* row = wanted == 0 || matched < skipped + wanted ? walk.next() : nullptr) {
    ++visited;
    if (value_of(call, *row) == call.args[2] && ++matched > skipped)
      indexes.push_back(route.is_reverse ? call.key.size() - std::min(visited, call.key.size())
                                         : visited - 1);
  }
  if (options->count) call.out.array(indexes.size());
  if (!options->count && indexes.empty()) call.out.null();
  for (const uint64_t index : indexes) call.out.integer(int64_t(index));
}

}  // namespace vordb::redis::on_key
