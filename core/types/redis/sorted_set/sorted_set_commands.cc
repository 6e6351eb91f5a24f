// Redis commands on sorted sets. A member is stored like a hash field whose value is its score, so
// member_commands.cc has ZCARD, ZREM, ZSCAN and ZRANDMEMBER. The commands that need an order visit
// the rows of the score index (key_layout.h) through a Walk, which may end early (walk.h).
//
// Each function gets the arguments (`call.args`: the command's name, the key, and the rest) and a
// view of the key (`call.key`). It writes the reply to `call.out`, and changes the key through
// `call.writer`. Error messages and the order of the checks follow Redis.
#include <algorithm>
#include <vector>

#include "core/types/redis/commands/functions.h"
#include "core/types/redis/commands/key_call.h"
#include "core/types/redis/commands/score_arguments.h"
#include "core/types/redis/ordered/walk.h"

namespace vordb::redis::on_key {

namespace {

constexpr Type kType = Type::kSortedSet;

// The meaning of the two bounds of a range.
enum class RangeKind : uint8_t { kRank, kScore, kName };

// ZRANGE and its older variants.
struct RangeOptions {
  RangeKind kind = RangeKind::kRank;
  bool is_reverse = false;
  bool with_scores = false;
  int64_t offset = 0;
  int64_t limit = -1;  // negative: none
};

RangeKind kind_in_name(std::string_view command) {
  if (command.ends_with("byscore") || command == "zcount") return RangeKind::kScore;
  return command.contains("lex") ? RangeKind::kName : RangeKind::kRank;
}

std::optional<Score> score_of(const KeyCall& call, std::string_view name) {
  const std::optional<Value> value = call.key.member(member_subkey(kType, name));
  return value ? std::optional(decode_score(value->text())) : std::nullopt;
}

void reply_score(KeyCall& call, std::optional<Score> score) {
  score ? call.out.floating(format_score(*score)) : call.out.null();
}

// With scores, RESP3 nests each pair in an array if `nests_pairs` is set.
void reply_rows(KeyCall& call, const std::vector<const KeyEntry*>& rows, bool with_scores,
                bool nests_pairs = true) {
  nests_pairs &= with_scores && call.out.is_resp3();
  call.out.array(rows.size() * (with_scores && !nests_pairs ? 2 : 1));
  for (const KeyEntry* row : rows) {
    if (nests_pairs) call.out.array(2);
    const std::string_view name = indexed_name(row->subkey);
    is_abbreviated(name) ? call.out.bulk(expand_name(name, row->entry->live.back().payload.value))
                         : call.out.bulk(name);
    if (with_scores) reply_score(call, decode_score(sort_key_of(row->subkey)));
  }
}

Score score_at_end(KeyCall& call, bool is_highest) {
  const KeyEntry* row =
      Walk(call, {.is_reverse = is_highest, .take = 1}, Walk::Kind::kLookup).next();
  return row ? decode_score(sort_key_of(row->subkey)) : Score{};
}

// Parses arguments 2 and 3 as bounds of scores or names, the higher one first if `is_reverse`, and
// checks the type. Returns the range of sort keys, or nullopt after an error reply.
std::optional<SubkeyRange> parse_bounds(KeyCall& call, RangeKind kind, bool is_reverse = false) {
  const std::string_view min = call.args[is_reverse ? 3 : 2], max = call.args[is_reverse ? 2 : 3];
  const bool by_score = kind == RangeKind::kScore;
  std::optional<SubkeyRange> range =
      by_score ? parse_score_range(min, max) : parse_name_range(min, max, {}, {});
  if (!range) {
    call.out.error(by_score ? "ERR min or max is not a float"
                            : "ERR min or max not valid string range item");
  }
  if (!range || !call.check_type(kType)) return std::nullopt;
  // A later page has its range already.
  if (by_score || call.context.ranges->resumed) return range;
  const Score lowest = score_at_end(call, /*is_highest=*/false);
  return parse_name_range(min, max, lowest, score_at_end(call, /*is_highest=*/true));
}

// Returns nullopt after an error reply.
std::optional<RangeOptions> parse_range_options(KeyCall& call) {
  const bool is_generic = call.command.name == "zrange";
  RangeOptions options{kind_in_name(call.command.name), call.command.name.starts_with("zrev")};
  std::string_view error;
  for (size_t i = 4; i < call.args.size() && error.empty(); ++i) {
    const std::string_view word = call.args[i];
    const bool may_set_kind = is_generic && options.kind == RangeKind::kRank;
    if (matches_keyword(word, "withscores")) {
      options.with_scores = true;
    } else if (matches_keyword(word, "limit") && i + 2 < call.args.size()) {
      const std::optional<int64_t> offset = parse_integer(call.args[++i]);
      const std::optional<int64_t> limit = parse_integer(call.args[++i]);
      if (!offset || !limit) error = kIntegerError;
      options.offset = offset.value_or(0);
      options.limit = limit.value_or(0);
    } else if (is_generic && !options.is_reverse && matches_keyword(word, "rev")) {
      options.is_reverse = true;
    } else if (may_set_kind && matches_keyword(word, "byscore")) {
      options.kind = RangeKind::kScore;
    } else if (may_set_kind && matches_keyword(word, "bylex")) {
      options.kind = RangeKind::kName;
    } else {
      error = kSyntaxError;
    }
  }
  if (error.empty() && options.limit != -1 && options.kind == RangeKind::kRank)
    error = "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX";
  if (error.empty() && options.with_scores && options.kind == RangeKind::kName)
    error = "ERR syntax error, WITHSCORES not supported in combination with BYLEX";
  if (error.empty()) return options;
  call.out.error(error);
  return std::nullopt;
}

// Returns the route of ZREMRANGEBYRANK, from the nearer end, or nullopt after an error reply.
std::optional<Route> plan_removal_by_rank(KeyCall& call) {
  const std::optional<IndexRange> range = parse_index_range(call);
  if (!range || !call.check_type(kType)) return std::nullopt;
  Route route{.is_reverse = range->after < range->before,
              .skip = std::min(range->before, range->after),
              .take = range->length};
  const std::optional<Route>& resumed = call.context.ranges->resumed;
  if (!resumed) return route;
  // "Keep the N highest" and "keep the N lowest" start over on each page, so that two concurrent
  // commands do not add up.
  const bool keeps_one_end = !call.args[2].starts_with('-') && call.args[3].starts_with('-') &&
                             (call.args[2] == "0" || call.args[3] == "-1");
  route.matched = resumed->matched;
  return keeps_one_end ? route : resumed;
}

}  // namespace

// ZADD and ZINCRBY. A member with an unchanged score is written too, so that it survives a
// concurrent removal.
void zadd(KeyCall& call) {
  const AddOptions options(call.args);
  if (const std::string_view error = options.error(call.args); !error.empty())
    return call.out.error(error);
  if (!call.check_type(kType)) return;
  int64_t counted = 0;
  std::optional<Score> written;
  for (size_t i = options.first_pair; i < call.args.size(); i += 2) {
    const std::optional<Score> old = score_of(call, call.args[i + 1]);
    if (old ? options.nx : options.xx) continue;
    std::optional<Score> score = parse_score(call.args[i]);
    if (score && old && options.increments) score = add_scores(*old, *score);
    if (!score) return call.out.error("ERR resulting score is not a number (NaN)");
    if (old && ((options.gt && score <= old) || (options.lt && score >= old))) continue;
    call.writer->set_member(call.key, member_subkey(kType, call.args[i + 1]),
                            encode_score(*score).append(tail_of(call.args[i + 1])));
    counted += !old || (options.counts_changes && score != old) ? 1 : 0;
    written = score;
  }
  options.increments ? reply_score(call, written) : call.out.integer(counted);
}

// ZSCORE and ZMSCORE.
void zscore(KeyCall& call) {
  if (!call.check_type(kType)) return;
  if (call.command.name == "zmscore") call.out.array(call.args.size() - 2);
  for (const std::string_view name : call.args.subspan(2)) reply_score(call, score_of(call, name));
}

// ZRANK and ZREVRANK. Two walks count the rows from both ends, until one reaches the member. A
// later page gets the range between them, and their counts in `visited` and `matched`.
void zrank(KeyCall& call) {
  if (!call.check_type(kType)) return;
  const std::optional<Score> score = score_of(call, call.args[2]);
  if (!score) return call.out.null();
  RangeContext& ranges = *call.context.ranges;
  const Route rest = ranges.resumed.value_or(Route{});
  std::string sort_key = encode_score(*score);
  append_name(sort_key, call.args[2]);
  Walk up(call, {.range = {rest.range.begin, sort_key}}, Walk::Kind::kSearch);
  Walk down(call, {.range = {sort_key + '\0', rest.range.end}, .is_reverse = true},
            Walk::Kind::kSearch);
  uint64_t below = rest.visited, above = rest.matched;
  bool has_counted_below = true;
  while (up.next()) {
    ++below;
    has_counted_below = down.next() != nullptr;
    if (!has_counted_below) break;
    ++above;
  }
  if (ranges.paused) {
    ranges.paused = {.range = {up.remaining_route().range.begin, down.remaining_route().range.end},
                     .visited = below,
                     .matched = above};
  }
  const bool wants_below = call.command.name == "zrank";
  // The key may have shrunk since an earlier page.
  const uint64_t counted = std::min(has_counted_below ? below : above, call.key.size() - 1);
  call.out.integer(
      int64_t(has_counted_below == wants_below ? counted : call.key.size() - 1 - counted));
}

// ZCOUNT and ZLEXCOUNT.
void zcount(KeyCall& call) {
  const std::optional<SubkeyRange> range = parse_bounds(call, kind_in_name(call.command.name));
  if (!range) return;
  const std::optional<SubkeyRange> all = parse_score_range("-inf", "+inf");
  if (all && range->begin <= all->begin && range->end >= all->end)
    return call.out.integer(int64_t(call.key.size()));
  Walk walk = Walk::resume_or_begin(call, {.range = *range}, Walk::Kind::kRead);
  while (walk.next()) ++walk.route().matched;
  call.out.integer(int64_t(walk.route().matched));
}

// ZRANGE, ZREVRANGE, and their variants BYSCORE and BYLEX.
void zrange(KeyCall& call) {
  const std::optional<RangeOptions> options = parse_range_options(call);
  if (!options) return;
  Route route;
  if (options->kind == RangeKind::kRank) {
    const std::optional<IndexRange> range = parse_index_range(call);
    if (!range || !call.check_type(kType)) return;
    route = range->route(options->is_reverse);
  } else {
    std::optional<SubkeyRange> range = parse_bounds(call, options->kind, options->is_reverse);
    if (!range) return;
    // A negative limit converts to a number that no key reaches.
    route = {*std::move(range), options->is_reverse, uint64_t(options->offset),
             options->offset < 0 ? 0 : uint64_t(options->limit)};
  }
  reply_rows(call, Walk::resume_or_begin(call, route, Walk::Kind::kRead).collect(),
             options->with_scores);
}

// ZREMRANGEBYRANK, ZREMRANGEBYSCORE and ZREMRANGEBYLEX.
void zremrange(KeyCall& call) {
  const RangeKind kind = kind_in_name(call.command.name);
  std::optional<Route> route;
  if (kind == RangeKind::kRank) {
    route = plan_removal_by_rank(call);
  } else if (const std::optional<SubkeyRange> range = parse_bounds(call, kind)) {
    route = call.context.ranges->resumed.value_or(Route{.range = *range});
  }
  if (!route) return;
  Walk walk(call, *route, Walk::Kind::kRemoval);
  for (; const KeyEntry* row = walk.next(); ++walk.route().matched) walk.remove(*row);
  walk.apply_removals();
  call.out.integer(int64_t(walk.route().matched));
}

// ZPOPMIN and ZPOPMAX.
void zpop(KeyCall& call) {
  if (call.args.size() > 3) return call.out.error(kSyntaxError);
  const std::optional<uint64_t> count = call.pop_count();
  if (!count || !call.check_type(kType)) return;
  Walk walk = Walk::resume_or_begin(
      call, {.is_reverse = call.command.name == "zpopmax", .take = *count}, Walk::Kind::kRemoval);
  std::vector<const KeyEntry*> rows;
  while (const KeyEntry* row = walk.next()) {
    rows.push_back(row);
    walk.remove(*row);
  }
  reply_rows(call, rows, /*with_scores=*/true, /*nests_pairs=*/call.args.size() == 3);
  walk.apply_removals();
}

}  // namespace vordb::redis::on_key
