#include "sim/checkers/redis_semantics.h"

#include <algorithm>
#include <cstdlib>
#include <initializer_list>
#include <span>
#include <utility>

#include "absl/numeric/int128.h"
#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_format.h"
#include "core/base/assert.h"
#include "core/env/clock.h"
#include "core/types/redis/commands/command_table.h"
#include "core/types/redis/script/script.h"
#include "sim/checkers/redis_ordered_semantics.h"

namespace vordb::sim {

std::optional<int64_t> parse_redis_integer(const std::string& text) {
  int64_t value = 0;
  if (!absl::SimpleAtoi(text, &value) || std::to_string(value) != text) return std::nullopt;
  return value;
}

namespace semantics {
namespace {

using Type = RedisKey::Type;

constexpr RedisTime kNoExpiry = {RedisTime::kNever, RedisTime::kNever};

// Decimal numbers are in units of 10^-17, which is the precision that Redis prints.
constexpr int kDecimals = 17;
constexpr absl::int128 kOne = 100'000'000'000'000'000;

std::optional<absl::int128> parse_decimal(const std::string& text) {
  const size_t point = std::min(text.find('.'), text.size());
  std::string fraction = text.substr(std::min(point + 1, text.size()));
  if (text.find_first_of("0123456789") == std::string::npos ||
      !std::ranges::all_of(fraction, absl::ascii_isdigit))
    return std::nullopt;
  fraction.resize(kDecimals, '0');
  absl::int128 value = 0;
  if (!absl::SimpleAtoi(text.substr(0, point) + fraction, &value)) return std::nullopt;
  return value;
}

// Redis computes in binary, so the last digits of its result may differ from the exact ones.
RedisValue add_decimal(const std::string& amount, std::string& text, const RedisValue* actual) {
  const std::optional<absl::int128> value = parse_decimal(text);
  if (!value) return error();
  const absl::int128 sum = *value + parse_decimal(amount).value_or(0);
  const absl::int128 size = sum < 0 ? -sum : sum;
  text = absl::StrFormat("%s%d.%017d", sum < 0 ? "-" : "", size / kOne, size % kOne);
  text.erase(text.find_last_not_of('0') + 1);
  if (text.back() == '.') text.pop_back();
  const std::optional<absl::int128> reported = parse_decimal(actual ? actual->text : "");
  if (reported && *reported != sum && std::max(*reported - sum, sum - *reported) <= size / kOne)
    text = actual->text;
  return bulk(text);
}

// Handles INCRBY, INCRBYFLOAT and their variants for hashes.
RedisValue increment(const RedisCommand& command, std::string& text, const RedisValue* actual) {
  if (command[0].ends_with("FLOAT")) return add_decimal(command.back(), text, actual);
  const int64_t amount =
      (command.size() == 2 ? 1 : number(command.back())) * (command[0][0] == 'D' ? -1 : 1);
  const std::optional<int64_t> value = parse_redis_integer(text);
  int64_t sum = 0;
  if (!value || __builtin_add_overflow(*value, amount, &sum)) return error();
  text = std::to_string(sum);
  return integer(sum);
}

RedisValue substring(const std::string& text, int64_t start, int64_t end) {
  if (start < 0 && end < 0 && start > end) return bulk("");
  const auto size = int64_t(text.size());
  start = std::max<int64_t>(start < 0 ? start + size : start, 0);
  end = std::min(std::max<int64_t>(end < 0 ? end + size : end, 0), size - 1);
  return bulk(start > end ? "" : text.substr(size_t(start), size_t(end - start + 1)));
}

void write_reply(const RedisValue& reply, redis::ReplyWriter& out) {
  if (reply.type == '_') return out.null();
  if (reply.type == '$') return out.bulk(reply.text);
  if (reply.type != '*') return out.raw(reply.type + reply.text + "\r\n");
  out.array(reply.items.size());
  for (const RedisValue& item : reply.items) write_reply(item, out);
}

// Whether the word is a time that the model can add to another without an overflow.
bool is_time(const std::string& word, int64_t min) {
  const std::optional<int64_t> value = parse_redis_integer(word);
  return value && *value >= min && *value < int64_t{1} << 44;
}

// Converts the options of SET or GETEX to upper case. Returns false if one is invalid.
bool normalize_options(RedisCommand& command) {
  const auto is_among = [](const std::string& word, std::initializer_list<std::string_view> names) {
    return std::ranges::contains(names, word);
  };
  for (size_t i = 2; i < command.size(); ++i) {
    const bool is_value = i == 2 && command[0] == "SET";
    if (!is_value) absl::AsciiStrToUpper(&command[i]);
    const bool has_time = is_among(command[i], {"EX", "PX", "EXAT", "PXAT"});
    // find_option() would mistake such a value for an option.
    if (is_value == (has_time || is_among(command[i], {"NX", "XX", "GET", "KEEPTTL", "PERSIST"})) ||
        (has_time && (++i == command.size() || !is_time(command[i], 1))))
      return false;
  }
  return true;
}

// The type on which a command works, unless it works on all.
Type type_of(const RedisCommand& command) {
  if (is_any(command, {"SADD", "SREM", "SISMEMBER", "SMISMEMBER", "SCARD", "SMEMBERS", "SSCAN",
                       "SRANDMEMBER", "SPOP"}))
    return Type::kSet;
  const char initial = command[0][0];
  if (initial == 'L' || initial == 'R') return Type::kList;
  return initial == 'Z' ? Type::kSortedSet : initial == 'H' ? Type::kHash : Type::kString;
}

// A choice between alternatives that the bounds of the time or a random draw leave open.
struct Choice {
  size_t taken = 0;
  size_t count = 0;
};

// One possible execution of a command. It repeats the given choices, and appends further ones.
class Execution {
 public:
  Execution(RedisKeys keys, RedisTime now, const RedisValue* actual, std::vector<Choice>& choices)
      : keys_(std::move(keys)), now_(now), actual_(actual), choices_(choices) {}

  RedisOutcome finish(const RedisCommand& command) && {
    RedisValue reply = run(command);
    reveal_keys();
    is_inexact_ |= !actual_ && command[0].ends_with("FLOAT") && reply.type == '$' &&
                   parse_decimal(reply.text).value_or(1) % (kOne / 2) != 0;
    return {std::move(keys_), std::move(reply), is_inexact_};
  }

 private:
  size_t choose(size_t count) {
    if (next_choice_ == choices_.size()) choices_.push_back({0, count});
    return choices_[next_choice_++].taken;
  }

  // Clocks differ, so a key that one command finds expired may be visible to the next, until all
  // clocks have passed its expiration time.
  RedisKey* find(const std::string& name) {
    const auto found = keys_.find(name);
    if (found == keys_.end()) return nullptr;
    RedisTime& expiry = found->second.expires_at;
    if (expiry.low > now_.high || !visited_.insert(name).second) return &found->second;
    if (expiry.high < now_.low) {
      keys_.erase(found);
    } else if (choose(2) == 0) {
      expiry.low = std::max(expiry.low, now_.low);
      return &found->second;
    } else {
      expiry.high = std::min(expiry.high, now_.high);
      hidden_.insert(keys_.extract(found));
    }
    return nullptr;
  }
  void reveal_keys() {
    keys_.merge(std::exchange(hidden_, {}));
    visited_.clear();
  }
  // A part of a command on several keys has its own time.
  RedisValue run_part(const RedisCommand& part) {
    reveal_keys();
    return run(part);
  }

  RedisTime expiry_after(std::string_view unit, const std::string& argument) const {
    const int64_t ms = number(argument) * (unit[0] == 'P' ? 1 : 1000);
    return unit.ends_with("AT") ? RedisTime{ms, ms} : RedisTime{now_.low + ms, now_.high + ms};
  }
  std::optional<RedisTime> expiry_option(const RedisCommand& command) const {
    for (const char* unit : {"EX", "PX", "EXAT", "PXAT"}) {
      if (const size_t at = find_option(command, unit)) return expiry_after(unit, command[at + 1]);
    }
    return std::nullopt;
  }
  bool is_before(RedisTime first, RedisTime second) {
    return first.high < second.low || (first.low < second.high && choose(2) == 0);
  }

  RedisValue run(const RedisCommand& command) {
    // These also list the keys of other clients.
    if (is_any(command, {"SCAN", "KEYS", "RANDOMKEY"}))
      return actual_ && actual_->type != '-' ? *actual_ : array();
    if (command[0].starts_with("EVAL")) return run_script(command);
    if (command[0] == kLuaCommand) return run_lua(command);
    if (is_any(command, {"SINTER", "SUNION", "SDIFF", "SINTERCARD"})) return combine_sets(command);
    if (is_any(command, {"DEL", "UNLINK", "EXISTS", "TOUCH", "MGET", "MSET", "MSETNX"}))
      return run_on_several_keys(command);
    if (command[0].starts_with("RENAME")) return rename(command);
    if (is_any(command, {"BLMOVE", "BRPOPLPUSH"})) {
      RedisCommand move(command.begin(), command.end() - 1);
      move[0].erase(0, 1);
      return run(move);
    }
    if (command[0][0] == 'B' || command[0].ends_with("MPOP")) return pop_from_first(command);
    if (command[0] == "ZADD" && find_option(command, "NX") &&
        (find_option(command, "GT") || find_option(command, "LT")))
      return error();
    RedisKey* const key = find(command[1]);
    constexpr const char* kTypeNames[] = {"string", "set", "hash", "list", "zset"};
    if (command[0] == "TYPE") return {'+', key ? kTypeNames[size_t(key->type)] : "none"};
    if (command[0].ends_with("TTL") || command[0].ends_with("TIME")) return read_ttl(command, key);
    if (command[0] == "PERSIST")
      return integer(key && std::exchange(key->expires_at, kNoExpiry) != kNoExpiry);
    if (command[0].find("EXPIRE") <= 1) return integer(key && expire(command, *key));
    if (is_any(command, {"SET", "SETNX", "SETEX", "PSETEX", "GETSET"})) return set(command, key);
    const Type type = type_of(command);
    if (key && key->type != type) return error("WRONGTYPE");
    if (type == Type::kString) return run_on_string(command, key);
    RedisKey& stored = keys_.try_emplace(command[1], RedisKey{type}).first->second;
    RedisValue reply = type == Type::kList ? run_on_list(command, stored.elements)
                                           : run_on_members(command, stored.members);
    if (stored.size() == 0) keys_.erase(command[1]);
    return reply;
  }

  // Handles LMPOP, ZMPOP and the blocking pops, which must be in a transaction and so never wait.
  RedisValue pop_from_first(const RedisCommand& command) {
    const bool blocks = command[0][0] == 'B';
    const bool has_count = command[0].ends_with("MPOP");
    const size_t first = has_count ? 2 + size_t{blocks} : 1;
    const size_t end = has_count ? first + size_t(number(command[first - 1])) : command.size() - 1;
    RedisCommand pop = {command[0].substr(blocks), ""};
    if (has_count) {
      pop[0] = pop[0] == "ZMPOP" ? "ZPOP" + command[end] : command[end][0] + std::string("POP");
      pop.push_back(find_option(command, "COUNT") ? command.back() : "1");
    }
    for (size_t i = first; i < end; ++i) {
      pop[1] = command[i];
      RedisValue popped = run_part(pop);
      if (popped.type == '-') return popped;
      if (popped.type == '$') return {'*', "", {bulk(pop[1]), popped}};
      if (popped.items.empty()) continue;
      if (!has_count) return {'*', "", {bulk(pop[1]), popped.items[0], popped.items[1]}};
      RedisValue pairs = array();
      for (size_t at = 0; pop[0][0] == 'Z' && at < popped.items.size(); at += 2)
        pairs.items.push_back({'*', "", {popped.items[at], popped.items[at + 1]}});
      return {'*', "", {bulk(pop[1]), pop[0][0] == 'Z' ? pairs : popped}};
    }
    return {};
  }

  // The arguments after the key describe the steps; see RedisCommandGenerator::script().
  RedisValue run_script(const RedisCommand& command) {
    RedisValue replies = array();
    for (size_t i = 4; i < command.size(); ++i) {
      RedisCommand step = split_redis_commands(command[i])[0];
      const std::string form = step[0];
      step.erase(step.begin());
      const RedisValue last = replies.items.empty() ? RedisValue{} : replies.items.back();
      const bool is_true = last.type != '_' && !(last.type == ':' && last.text == "0");
      if (form == (is_true ? "unless" : "if")) continue;
      if (form == "follow") step[2] = "f" + (last.type == '$' ? last.text : "0");
      for (int left = form == "twice" ? 2 : 1; left > 0; --left) {
        replies.items.push_back(run(step));
        // The time stands still in a script, but a new expiration time may have passed already.
        if (step[0].ends_with("AT") || find_option(step, "EXAT") || find_option(step, "PXAT"))
          visited_.clear();
      }
    }
    return replies;
  }

  RedisValue run_lua(const RedisCommand& command) {
    const auto handle = [&](redis::Arguments arguments, bool, redis::ReplyWriter& out) {
      const std::optional<RedisCommand> known =
          to_model_command({arguments.begin(), arguments.end()});
      const RedisValue reply = known && (*known)[1] == command[2] ? run(*known) : error();
      is_inexact_ |=
          reply.type == '-' || reply.unordered_group != 0 || (*known)[0].ends_with("TTL");
      write_reply(reply, out);
    };
    struct : Clock {
      uint64_t wall_ms() override { return 0; }
      uint64_t monotonic_us() override { return 0; }
    } clock;
    redis::ScriptBudget budget(clock, {});
    const std::vector<std::string_view> words(command.begin(), command.end());
    std::string encoded;
    redis::ReplyWriter out(&encoded, /*is_resp3=*/false);
    actual_ = nullptr;
    redis::run_script({words[1], std::span(words).subspan(2, 1), std::span(words).subspan(3)},
                      handle, budget, out);
    is_inexact_ |= budget.is_aborted() || command[1].contains("random");
    return RedisValue::parse(encoded).value_or(error());
  }

  RedisValue run_on_several_keys(const RedisCommand& command) {
    const bool sets = command[0].starts_with("MSET");
    RedisValue values = array();
    size_t count = 0;
    for (size_t i = 1; command[0] != "MSET" && i < command.size(); i += sets ? 2 : 1) {
      if (i > 1) reveal_keys();
      const RedisKey* key = find(command[i]);
      count += key != nullptr;
      values.items.push_back(key && key->type == Type::kString ? bulk(key->text) : RedisValue{});
      if (is_any(command, {"DEL", "UNLINK"})) keys_.erase(command[i]);
    }
    if (!sets) return command[0] == "MGET" ? values : integer(count);
    for (size_t i = 1; count == 0 && i < command.size(); i += 2)
      keys_[command[i]] = {Type::kString, command[i + 1]};
    return command[0] == "MSET" ? ok() : integer(count == 0);
  }

  RedisValue combine_sets(const RedisCommand& command) {
    const bool counts = command[0] == "SINTERCARD";
    const size_t first = counts ? 2 : 1;
    const size_t keys = counts ? size_t(number(command[1])) : command.size() - 1;
    std::map<std::string, std::vector<size_t>> holders;  // the indexes of the keys, by member
    for (size_t i = 0; i < keys; ++i) {
      RedisValue members = run_part({"SMEMBERS", command[first + i]});
      if (members.type == '-') return members;
      for (const RedisValue& member : members.items) holders[member.text].push_back(i);
    }
    RedisValue result = array(1);
    for (const auto& [member, indexes] : holders) {
      if (command[0] == "SUNION" ||
          (command[0] == "SDIFF" ? indexes == std::vector<size_t>{0} : indexes.size() == keys))
        result.items.push_back(bulk(member));
    }
    if (!counts) return result;
    const int64_t limit = find_option(command, "LIMIT") ? number(command.back()) : INT64_MAX;
    return integer(std::min(limit, int64_t(result.items.size())));
  }

  RedisValue rename(const RedisCommand& command) {
    if (!find(command[1])) return error();
    if (command[0] == "RENAMENX" && find(command[2])) return integer(0);
    RedisKey moved = std::move(keys_.extract(command[1]).mapped());
    keys_[command[2]] = std::move(moved);
    return command[0] == "RENAME" ? ok() : integer(1);
  }

  RedisValue read_ttl(const RedisCommand& command, RedisKey* key) const {
    if (!key || key->expires_at == kNoExpiry) return integer(key ? -1 : -2);
    RedisTime range = key->expires_at;
    if (command[0].ends_with("TTL"))
      range = {std::max<int64_t>(range.low - now_.high, 0), range.high - now_.low};
    if (command[0][0] != 'P') range = {(range.low + 500) / 1000, (range.high + 500) / 1000};
    const int64_t value = std::clamp(actual_ ? number(actual_->text) : 0, range.low, range.high);
    if (actual_ && command[0] == "PEXPIRETIME") key->expires_at = {value, value};
    return integer(value);
  }

  bool expire(const RedisCommand& command, RedisKey& key) {
    const RedisTime time = expiry_after(command[0], command[2]);
    const std::string& condition = command.back();
    if (condition == (key.expires_at == kNoExpiry ? "XX" : "NX") ||
        (condition == "GT" && !is_before(key.expires_at, time)) ||
        (condition == "LT" && !is_before(time, key.expires_at)))
      return false;
    key.expires_at = time;
    return true;
  }

  RedisValue set(const RedisCommand& command, const RedisKey* key) {
    if (command[0] == "SETNX")
      return integer(run({"SET", command[1], command[2], "NX"}).type == '+');
    if (command[0] == "GETSET") return run({"SET", command[1], command[2], "GET"});
    if (command[0] != "SET")
      return run({"SET", command[1], command[3], command[0][0] == 'P' ? "PX" : "EX", command[2]});
    const bool gets = find_option(command, "GET") != 0;
    if (gets && key && key->type != Type::kString) return error("WRONGTYPE");
    RedisValue old = gets && key ? bulk(key->text) : RedisValue{};
    if (find_option(command, key ? "NX" : "XX")) return old;
    const RedisTime kept = key && find_option(command, "KEEPTTL") ? key->expires_at : kNoExpiry;
    keys_[command[1]] = {Type::kString, command[2], {}, expiry_option(command).value_or(kept)};
    return gets ? old : ok();
  }

  // `key` is null or a string.
  RedisValue run_on_string(const RedisCommand& command, RedisKey* key) {
    const std::string text = key ? key->text : "";
    if (command[0] == "STRLEN") return integer(text.size());
    if (is_any(command, {"GETRANGE", "SUBSTR"}))
      return substring(text, number(command[2]), number(command[3]));
    if (is_any(command, {"GET", "GETDEL", "GETEX"})) {
      if (!key) return {};
      if (command.size() > 2) key->expires_at = expiry_option(command).value_or(kNoExpiry);
      if (command[0] == "GETDEL") keys_.erase(command[1]);
      return bulk(text);
    }
    std::string& stored = keys_[command[1]].text;
    if (command[0] == "APPEND") return integer(stored.append(command[2]).size());
    if (command[0] == "SETRANGE") {
      const auto offset = size_t(number(command[2]));
      stored.resize(std::max(stored.size(), offset));
      return integer(stored.replace(offset, command[3].size(), command[3]).size());
    }
    VORDB_ASSERT(is_any(command, {"INCR", "DECR", "INCRBY", "DECRBY", "INCRBYFLOAT"}),
                 "the Redis model lacks a command; add it to redis_semantics.cc");
    if (!key) stored = "0";
    return increment(command, stored, actual_);
  }

  RedisValue run_on_members(const RedisCommand& command, Members& members) {
    // Redis does not define a range of names unless all scores are equal.
    const auto differs = [&](const auto& each) { return each.second != members.begin()->second; };
    if (command[0].contains("LEX") && std::ranges::any_of(members, differs)) {
      is_inexact_ |= command[0] == "ZREMRANGEBYLEX";
      return actual_ && actual_->type != '-' ? *actual_ : array();
    }
    if (command[0][0] == 'Z') {
      if (std::optional<RedisValue> reply = run_on_sorted_set(command, members)) return *reply;
    }
    const size_t size = members.size();
    if (is_any(command, {"SCARD", "HLEN", "ZCARD"})) return integer(size);
    if (is_any(command, {"HINCRBY", "HINCRBYFLOAT"}))
      return increment(command, members.try_emplace(command[2], "0").first->second, actual_);
    if (command[0] == "HSETNX") return integer(members.emplace(command[2], command[3]).second);
    if (is_any(command, {"SSCAN", "HSCAN", "ZSCAN"})) return first_page(command, members);
    if (is_any(command, {"SRANDMEMBER", "SPOP", "HRANDFIELD", "ZRANDMEMBER"}))
      return sample(command, members);
    if (is_any(command, {"SMEMBERS", "HKEYS", "HVALS", "HGETALL"})) {
      RedisValue all = array(command[0] == "HGETALL" ? 2 : 1);
      for (const auto& [member, value] : members) {
        if (command[0] != "HVALS") all.items.push_back(bulk(member));
        if (is_any(command, {"HVALS", "HGETALL"})) all.items.push_back(bulk(value));
      }
      return all;
    }
    const bool has_values = is_any(command, {"HSET", "HMSET"});
    RedisValue found = array();
    for (size_t i = 2; i < command.size(); i += has_values ? 2 : 1) {
      const auto member = members.find(command[i]);
      const bool exists = member != members.end();
      if (has_values || command[0] == "SADD") {
        members[command[i]] = has_values ? command[i + 1] : "";
      } else if (is_any(command, {"SREM", "HDEL", "ZREM"})) {
        members.erase(command[i]);
      } else if (is_any(command, {"SISMEMBER", "SMISMEMBER", "HEXISTS"})) {
        found.items.push_back(integer(exists));
      } else if (command[0] == "HSTRLEN") {
        found.items.push_back(integer(exists ? member->second.size() : 0));
      } else {
        VORDB_ASSERT(is_any(command, {"HGET", "HMGET", "ZSCORE", "ZMSCORE"}),
                     "the Redis model lacks a command; add it to redis_semantics.cc");
        found.items.push_back(exists ? bulk(member->second) : RedisValue{});
      }
    }
    if (command[0] == "HMSET") return ok();
    if (!found.items.empty()) return command[0][1] == 'M' ? found : found.items[0];
    return integer(std::max(size, members.size()) - std::min(size, members.size()));
  }

  // A page that is not the last may hold any of the members. Patterns have the form `*suffix`.
  RedisValue first_page(const RedisCommand& command, const Members& members) const {
    const bool is_partial = actual_ && actual_->items.size() == 2 && actual_->items[0].text != "0";
    const size_t match = find_option(command, "MATCH");
    RedisValue page = array(command[0] == "SSCAN" ? 1 : 2);
    for (const auto& [member, value] : members) {
      if (match != 0 && !member.ends_with(command[match + 1].substr(1))) continue;
      if (is_partial && !std::ranges::contains(actual_->items[1].items, member, &RedisValue::text))
        continue;
      page.items.push_back(bulk(member));
      if (command[0] != "SSCAN") page.items.push_back(bulk(value));
    }
    return {'*', "", {is_partial ? actual_->items[0] : bulk("0"), std::move(page)}};
  }

  RedisValue sample(const RedisCommand& command, Members& members) {
    const int64_t count = command.size() > 2 ? number(command[2]) : 1;
    Members candidates = members;
    RedisValue drawn = array();
    for (int64_t left = std::abs(count); left > 0 && !candidates.empty(); --left) {
      auto member = candidates.begin();
      if (actual_) {
        const size_t at = drawn.items.size();
        const auto named =
            candidates.find(at < actual_->items.size() ? actual_->items[at].text : actual_->text);
        if (named != candidates.end()) member = named;
      } else if (command[0] == "SPOP") {
        std::advance(member, choose(candidates.size()));
      }
      drawn.items.push_back(bulk(member->first));
      if (command.size() > 3) drawn.items.push_back(bulk(member->second));
      if (command[0] == "SPOP") members.erase(member->first);
      if (count > 0) candidates.erase(member);
    }
    if (command.size() > 2) return drawn;
    return drawn.items.empty() ? RedisValue{} : drawn.items[0];
  }

  RedisKeys keys_;
  RedisKeys hidden_;               // expired for this command
  std::set<std::string> visited_;  // the keys whose visibility is decided
  RedisTime now_;
  const RedisValue* actual_;
  std::vector<Choice>& choices_;
  size_t next_choice_ = 0;
  bool is_inexact_ = false;
};

}  // namespace
}  // namespace semantics

std::optional<RedisCommand> to_model_command(RedisCommand command) {
  using semantics::is_any;
  const redis::Command* const row = redis::find_command(command[0]);
  if (!row || !row->accepts(command.size())) return std::nullopt;
  absl::AsciiStrToUpper(command.data());
  bool is_known = is_any(
      command, {"GET",     "GETDEL",   "STRLEN", "APPEND", "INCR",  "DECR",      "TYPE",
                "PERSIST", "TTL",      "PTTL",   "SADD",   "SREM",  "SISMEMBER", "SMISMEMBER",
                "SCARD",   "SMEMBERS", "HGET",   "HMGET",  "HDEL",  "HLEN",      "HEXISTS",
                "HGETALL", "HKEYS",    "HVALS",  "HSETNX", "LPUSH", "RPUSH",     "LPUSHX",
                "RPUSHX",  "LLEN",     "ZCARD",  "ZREM",   "ZSCORE"});
  // The model has only integer scores, and must not overflow.
  const auto is_small = [](const std::string& word) {
    const std::optional<int64_t> value = parse_redis_integer(word);
    return value && *value > -(int64_t{1} << 50) && *value < int64_t{1} << 50;
  };
  if (is_any(command, {"DEL", "UNLINK", "EXISTS", "LPOP", "RPOP", "ZPOPMIN", "ZPOPMAX"})) {
    is_known = command.size() == 2;
  } else if (is_any(command, {"SET", "GETEX"})) {
    is_known = semantics::normalize_options(command);
  } else if (is_any(command, {"SETNX", "GETSET", "SETEX", "PSETEX"})) {
    is_known = to_model_command({"SET", command[1], command.back()}) &&
               (command.size() == 3 || semantics::is_time(command[2], 1));
  } else if (is_any(command, {"EXPIRE", "PEXPIRE", "EXPIREAT", "PEXPIREAT"})) {
    absl::AsciiStrToUpper(&command.back());
    is_known = command.size() <= 4 && semantics::is_time(command[2], 0);
  } else if (is_any(command, {"INCRBY", "DECRBY", "HINCRBY"})) {
    is_known = parse_redis_integer(command.back()).value_or(INT64_MIN) != INT64_MIN;
  } else if (is_any(command, {"HSET", "HMSET"})) {
    is_known = command.size() % 2 == 0;
  } else if (is_any(command, {"LRANGE", "LTRIM"})) {
    is_known = is_small(command[2]) && is_small(command[3]);
  } else if (is_any(command, {"LINDEX", "LREM", "ZADD"})) {
    is_known = command.size() <= 4 && is_small(command[2]) &&
               !is_any({command.back()}, {"NX", "XX", "GT", "LT", "CH", "INCR"});
  }
  return is_known ? std::optional(std::move(command)) : std::nullopt;
}

std::vector<RedisOutcome> possible_outcomes(const RedisKeys& keys, const RedisCommand& command,
                                            RedisTime now, const RedisValue* reply) {
  std::vector<RedisOutcome> outcomes;
  std::vector<semantics::Choice> choices;
  do {
    outcomes.push_back(semantics::Execution(keys, now, reply, choices).finish(command));
    while (!choices.empty() && ++choices.back().taken == choices.back().count) choices.pop_back();
  } while (!choices.empty());
  return outcomes;
}

}  // namespace vordb::sim
