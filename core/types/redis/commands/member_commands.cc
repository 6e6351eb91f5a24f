// Redis commands on sets and hashes, and those on sorted sets that need no order. A set is treated
// as a hash without values, and a sorted set as one whose values are scores. A member is identified
// in storage by a subkey that starts with a hash of its name. That hash, its position, is the
// cursor of SSCAN, HSCAN and ZSCAN.
//
// Each function gets the arguments (`call.args`: the command's name, the key, and the rest) and a
// view of the key (`call.key`), in which the members that the command needs are loaded. It
// writes the reply to `call.out`, and changes the key through `call.writer`. Error messages and the
// order of the checks follow Redis.
#include <algorithm>
#include <utility>
#include <vector>

#include "core/types/redis/commands/functions.h"
#include "core/types/redis/commands/glob.h"
#include "core/types/redis/commands/key_call.h"
#include "core/types/redis/commands/score_arguments.h"

namespace vordb::redis::on_key {

namespace {

bool check_member_type(KeyCall& call) { return call.check_type(call.command.member_type()); }

std::string subkey_at(const KeyCall& call, size_t index) {
  return member_subkey(call.command.member_type(), call.args[index]);
}

// Sets the member that argument `index` names, and returns whether it is new. A member that exists
// is written again, so that it survives a concurrent removal.
bool put_member(KeyCall& call, size_t index, std::string_view value) {
  const std::string member = subkey_at(call, index);
  const bool is_new = !call.key.member(member);
  call.writer->set_member(call.key, member, value);
  return is_new;
}

// Returns the loaded members from the subkey `begin` on. Up to kMaxOrderedFields hash fields are in
// insertion order, as for a small hash in Redis (R10). Any other result is in storage order.
std::vector<std::string_view> listed_members(const KeyView& key, std::string_view begin) {
  std::vector<std::string_view> members = key.members(begin);
  if (key.type() != Type::kHash || members.size() > kMaxOrderedFields) return members;
  std::vector<std::pair<std::optional<Hlc>, std::string_view>> fields;
  fields.reserve(members.size());
  for (const std::string_view field : members) fields.emplace_back(key.added_at(field), field);
  std::sort(fields.begin(), fields.end());
  for (size_t i = 0; i < fields.size(); ++i) members[i] = fields[i].second;
  return members;
}

// Returns `count` distinct members in random order, or all that are loaded if there are fewer.
std::vector<std::string_view> pick_members(KeyCall& call, uint64_t count) {
  std::vector<std::string_view> members = call.key.members();
  count = std::min<uint64_t>(count, members.size());
  for (size_t i = 0; i < count; ++i)
    std::swap(members[i], members[i + call.random_below(members.size() - i)]);
  members.resize(count);
  return members;
}

// Returns the score of a visible member of a sorted set, as text.
std::string score_text(const KeyView& key, std::string_view member) {
  return format_score(decode_score(key.member(member).value_or(Value("")).text()));
}

// Parses `count [WITHVALUES | WITHSCORES]` of SRANDMEMBER, HRANDFIELD or ZRANDMEMBER. A negative
// count allows repetitions.
std::optional<int64_t> parse_sample_size(KeyCall& call) {
  const bool is_set = call.command.group == CommandGroup::kSet;
  if (is_set && call.args.size() > 3) {
    call.out.error(kSyntaxError);
    return std::nullopt;
  }
  const std::optional<int64_t> count = call.integer(2);
  if (!count) return std::nullopt;
  const char* const option =
      call.command.group == CommandGroup::kHash ? "withvalues" : "withscores";
  if (*count == INT64_MIN) {
    call.out.error(kInt64MinError);
  } else if (call.args.size() > 4 ||
             (call.args.size() == 4 && !matches_keyword(call.args[3], option))) {
    call.out.error(kSyntaxError);
  } else if (call.args.size() == 4 && std::abs(*count) > INT64_MAX / 2) {
    call.out.error("ERR value is out of range");
  } else {
    return count;
  }
  return std::nullopt;
}

// The result may point into `buffer`. `member` must be visible.
std::string_view whole_name(const KeyView& key, std::string_view member, std::string& buffer) {
  const std::string_view name = name_of(member);
  if (key.type() != Type::kSortedSet || !is_abbreviated(name)) return name;
  if (const std::optional<Value> value = key.member(member))
    buffer = expand_name(name, value->text());
  return buffer;
}

}  // namespace

// ---- several types

// SCARD, HLEN, LLEN and ZCARD.
void size(KeyCall& call) {
  if (check_member_type(call)) call.out.integer(int64_t(call.key.size()));
}

// SISMEMBER and HEXISTS.
void contains(KeyCall& call) {
  if (check_member_type(call)) call.out.integer(call.key.member(subkey_at(call, 2)) ? 1 : 0);
}

// SREM, HDEL and ZREM.
void remove(KeyCall& call) {
  if (!check_member_type(call)) return;
  int64_t removed = 0;
  for (size_t i = 2; i < call.args.size(); ++i) {
    const std::string member = subkey_at(call, i);
    if (!call.key.member(member)) continue;
    call.writer->remove_member(member);
    ++removed;
  }
  call.out.integer(removed);
}

// One page of SMEMBERS, HKEYS, HVALS or HGETALL.
void list(KeyCall& call) {
  if (!check_member_type(call)) return;
  const std::vector<std::string_view> members = listed_members(call.key, call.context.page_begin);
  const std::string_view name = call.command.name;
  if (name == "hgetall") {
    call.out.map(members.size());
  } else {
    name == "smembers" ? call.out.set(members.size()) : call.out.array(members.size());
  }
  for (const std::string_view member : members) {
    if (name != "hvals") call.out.bulk(name_of(member));
    if (name == "hvals" || name == "hgetall") call.reply_value(call.key.member(member));
  }
}

// SSCAN, HSCAN and ZSCAN. The loaded members are one page, or the whole key in a transaction or
// script.
void scan(KeyCall& call) {
  const std::optional<uint64_t> cursor = parse_cursor(call.args[2]);
  if (!cursor) return call.out.error("ERR invalid cursor");
  if (!check_member_type(call)) return;
  std::vector<std::string_view> members;
  std::string buffer;
  uint32_t next = 0;
  if (call.key.exists()) {
    const ScanOptions options = parse_scan_options(call.args.subspan(3), /*allows_type=*/false);
    if (!options.error.empty()) return call.out.error(options.error);
    // MATCH can keep the replies small, so their size limit does not bound the work of a
    // transaction with many scans. That work is counted in steps of GlobMatcher.
    constexpr int64_t kMaxScanSteps = 20'000'000, kStepsPerMember = 100, kCopiedBytesPerStep = 8;
    if (call.context.scan_steps > kMaxScanSteps)
      return call.out.error(
          "ERR too many scans in one transaction or script; send them separately");
    members = listed_members(call.key, position_begin(call.key.type(), uint32_t(*cursor)));
    call.context.scan_steps += kStepsPerMember * std::ssize(members);
    GlobMatcher glob;
    std::erase_if(members, [&](std::string_view member) {
      buffer.clear();
      const std::string_view name = whole_name(call.key, member, buffer);
      call.context.scan_steps += std::ssize(buffer) / kCopiedBytesPerStep;
      return !glob.matches(options.pattern, name);
    });
    call.context.scan_steps += glob.steps();
    if (glob.is_exhausted()) return call.out.error(kExpensivePatternError);
    next = position_of(call.context.page_end);
  }
  const bool has_values = call.key.type() != Type::kSet;
  call.out.array(2);
  call.out.bulk(std::to_string(next));
  call.out.array(members.size() * (has_values ? 2 : 1));
  for (const std::string_view member : members) {
    call.out.bulk(whole_name(call.key, member, buffer));
    if (call.key.type() == Type::kHash) call.reply_value(call.key.member(member));
    if (call.key.type() == Type::kSortedSet) call.out.bulk(score_text(call.key, member));
  }
}

// SRANDMEMBER, HRANDFIELD and ZRANDMEMBER. With values, RESP3 nests each pair in an array, and
// RESP2 does not.
void random_members(KeyCall& call) {
  const bool has_count = call.args.size() > 2;
  const std::optional<int64_t> count = has_count ? parse_sample_size(call) : 1;
  if (!count || !check_member_type(call)) return;
  const bool repeats = *count < 0;
  const std::vector<std::string_view> members =
      repeats ? call.key.members() : pick_members(call, uint64_t(*count));
  std::string buffer;
  if (!has_count)
    return members.empty() ? call.out.null()
                           : call.out.bulk(whole_name(call.key, members[0], buffer));
  const uint64_t total = repeats && !members.empty() ? uint64_t(-*count) : members.size();
  // With repetition, the size of the key does not bound the work, so a read has its own limit. A
  // mutation is charged to the shard's ExpansionBudget instead.
  if (repeats && !call.writer) call.context.repeated_samples += total;
  if (call.context.repeated_samples > kMaxRepeatedSamples) return;  // the request is rejected
  const bool has_values = call.args.size() == 4;
  call.out.array(has_values && !call.out.is_resp3() ? 2 * total : total);
  for (uint64_t i = 0; i < total && call.out.bytes() <= kMaxKeyReplyBytes; ++i) {
    const std::string_view member = members[repeats ? call.random_below(members.size()) : i];
    if (has_values && call.out.is_resp3()) call.out.array(2);
    call.out.bulk(whole_name(call.key, member, buffer));
    if (!has_values) continue;
    call.key.type() == Type::kHash ? call.reply_value(call.key.member(member))
                                   : call.out.floating(score_text(call.key, member));
  }
}

// ---- sets

void sadd(KeyCall& call) {
  if (!check_member_type(call)) return;
  int64_t added = 0;
  for (size_t i = 2; i < call.args.size(); ++i) added += put_member(call, i, /*value=*/{}) ? 1 : 0;
  call.out.integer(added);
}

void smismember(KeyCall& call) {
  if (!check_member_type(call)) return;
  call.out.array(call.args.size() - 2);
  for (size_t i = 2; i < call.args.size(); ++i)
    call.out.integer(call.key.member(subkey_at(call, i)) ? 1 : 0);
}

void spop(KeyCall& call) {
  if (call.args.size() > 3) return call.out.error(kSyntaxError);
  const bool has_count = call.args.size() == 3;
  const std::optional<uint64_t> count = call.pop_count();
  if (!count || !check_member_type(call)) return;
  const std::vector<std::string_view> picked = pick_members(call, *count);
  if (has_count) call.out.set(picked.size());
  if (!has_count && picked.empty()) call.out.null();
  for (const std::string_view member : picked) call.out.bulk(name_of(member));
  // The views point into the entries, which each removal moves.
  for (const std::string& member : std::vector<std::string>(picked.begin(), picked.end()))
    call.writer->remove_member(member);
}

// ---- hashes

void hset(KeyCall& call) {
  if (call.args.size() % 2 != 0) return call.out.error(arity_error(call.command));
  if (!check_member_type(call)) return;
  int64_t added = 0;
  for (size_t i = 2; i < call.args.size(); i += 2)
    added += put_member(call, i, call.args[i + 1]) ? 1 : 0;
  call.command.name == "hmset" ? call.out.ok() : call.out.integer(added);
}

void hsetnx(KeyCall& call) {
  if (!check_member_type(call)) return;
  const bool is_new = !call.key.member(subkey_at(call, 2));
  if (is_new) put_member(call, 2, call.args[3]);
  call.out.integer(is_new ? 1 : 0);
}

void hget(KeyCall& call) {
  if (check_member_type(call)) call.reply_value(call.key.member(subkey_at(call, 2)));
}

void hmget(KeyCall& call) {
  if (!check_member_type(call)) return;
  call.out.array(call.args.size() - 2);
  for (size_t i = 2; i < call.args.size() && call.out.bytes() <= kMaxKeyReplyBytes; ++i)
    call.reply_value(call.key.member(subkey_at(call, i)));
}

void hstrlen(KeyCall& call) {
  if (!check_member_type(call)) return;
  const std::optional<Value> value = call.key.member(subkey_at(call, 2));
  call.out.integer(value ? int64_t(value->text().size()) : 0);
}

// The amount is recorded instead of the sum, so that concurrent increments are all kept.
void hincrby(KeyCall& call) {
  const std::optional<int64_t> amount = call.integer(3);
  if (!amount || !check_member_type(call)) return;
  const std::string field = subkey_at(call, 2);
  const std::optional<Value> text = call.key.member(field);
  const std::optional<int64_t> value = text ? parse_integer(text->text()) : 0;
  if (!value) return call.out.error("ERR hash value is not an integer");
  int64_t sum = 0;
  if (__builtin_add_overflow(*value, *amount, &sum) ||
      !call.writer->increment(call.key, field, *amount))
    return call.out.error(kOverflowError);
  call.out.integer(sum);
}

void hincrbyfloat(KeyCall& call) {
  if (!is_float(call.args[3])) return call.out.error(kFloatError);
  if (!is_finite_float(call.args[3])) return call.out.error("ERR value is NaN or Infinity");
  if (!check_member_type(call)) return;
  const Value value = call.key.member(subkey_at(call, 2)).value_or(Value("0"));
  if (!is_float(value.text())) return call.out.error("ERR hash value is not a float");
  const std::optional<std::string> sum = add_floats(value.text(), call.args[3]);
  if (!sum) return call.out.error(kInfinityError);
  put_member(call, 2, *sum);
  call.out.bulk(*sum);
}

}  // namespace vordb::redis::on_key
