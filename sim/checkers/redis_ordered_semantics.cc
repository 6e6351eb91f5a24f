#include "sim/checkers/redis_ordered_semantics.h"

#include <cstdlib>

#include "core/base/assert.h"

namespace vordb::sim::semantics {

namespace {

using List = std::vector<std::string>;
using Scored = std::pair<int64_t, std::string>;

int64_t option_value(const RedisCommand& command, std::string_view option, int64_t otherwise) {
  const size_t at = find_option(command, option);
  return at == 0 ? otherwise : number(command[at + 1]);
}

int64_t index_from_start(const std::string& index, size_t size) {
  return number(index) + (number(index) < 0 ? int64_t(size) : 0);
}

// Returns the items from the index in argument 2 to that in argument 3.
template <typename Item>
std::vector<Item> index_range(const RedisCommand& command, const std::vector<Item>& items) {
  const int64_t first = std::max<int64_t>(index_from_start(command[2], items.size()), 0);
  const int64_t end =
      std::min<int64_t>(index_from_start(command[3], items.size()) + 1, std::ssize(items));
  if (first >= end) return {};
  return {items.begin() + first, items.begin() + end};
}

std::string take_end(List& list, bool is_left) {
  const auto at = is_left ? list.begin() : list.end() - 1;
  std::string element = std::move(*at);
  list.erase(at);
  return element;
}

// Returns the indexes at which `element` occurs among the first `length` from one end.
std::vector<size_t> occurrences(const List& list, const std::string& element, bool is_reverse,
                                size_t length) {
  std::vector<size_t> found;
  for (size_t i = 0; i < std::min(length, list.size()); ++i) {
    const size_t index = is_reverse ? list.size() - 1 - i : i;
    if (list[index] == element) found.push_back(index);
  }
  return found;
}

// In LPOS and LREM, 0 means that there is no limit.
size_t limit_of(int64_t count) { return count == 0 ? SIZE_MAX : size_t(std::abs(count)); }

RedisValue find_positions(const RedisCommand& command, const List& list) {
  const int64_t rank = option_value(command, "RANK", 1);
  const size_t count = limit_of(option_value(command, "COUNT", 1));
  const std::vector<size_t> found =
      occurrences(list, command[2], rank < 0, limit_of(option_value(command, "MAXLEN", 0)));
  RedisValue positions = array();
  for (auto i = size_t(std::abs(rank) - 1); i < found.size() && positions.items.size() < count; ++i)
    positions.items.push_back(integer(found[i]));
  if (find_option(command, "COUNT")) return positions;
  return positions.items.empty() ? RedisValue{} : positions.items[0];
}

RedisValue add_scores(const RedisCommand& command, Members& scores) {
  const auto has = [&](const char* option) { return find_option(command, option) != 0; };
  const bool increments = command[0] == "ZINCRBY" || has("INCR");
  size_t count = 0;
  for (size_t i = 2; i + 1 < command.size(); ++i) {
    if (!parse_redis_integer(command[i])) continue;  // an option or a member
    const auto found = scores.find(command[i + 1]);
    const bool exists = found != scores.end();
    const int64_t old = exists ? number(found->second) : 0;
    const int64_t score = number(command[i]) + (increments ? old : 0);
    if (exists ? has("NX") || (has("GT") && score <= old) || (has("LT") && score >= old)
               : has("XX"))
      continue;
    scores[command[i + 1]] = std::to_string(score);
    if (increments) return bulk(std::to_string(score));
    count += !exists || (has("CH") && score != old);
  }
  return increments ? RedisValue{} : integer(count);
}

// Whether the member satisfies a bound such as "(2", "-inf" or, by name, "[m1" and "+".
bool is_within(const Scored& member, const std::string& bound, bool is_lower, bool is_by_name) {
  if (bound.size() == 1 ? is_by_name : bound.ends_with("inf")) return is_lower == (bound[0] == '-');
  const bool is_exclusive = bound[0] == '(';
  const int64_t difference = is_by_name ? member.second.compare(bound.substr(1))
                                        : member.first - number(bound.substr(is_exclusive));
  return difference == 0 ? !is_exclusive : is_lower == (difference > 0);
}

// Returns the range that arguments 2 and 3 and LIMIT select from `members`, which are in the order
// of the reply.
std::vector<Scored> select_range(const RedisCommand& command, std::vector<Scored> members,
                                 bool is_reverse) {
  if (is_any(command, {"ZRANGE", "ZREVRANGE", "ZREMRANGEBYRANK"}) &&
      !find_option(command, "BYSCORE"))
    return index_range(command, members);
  const bool is_by_name = command[0].contains("LEX");
  std::erase_if(members, [&](const Scored& member) {
    return !is_within(member, command[2], !is_reverse, is_by_name) ||
           !is_within(member, command[3], is_reverse, is_by_name);
  });
  if (const size_t at = find_option(command, "LIMIT")) {
    members.erase(members.begin(), members.begin() + std::min<int64_t>(number(command[at + 1]),
                                                                       std::ssize(members)));
    // A negative count becomes very large.
    members.resize(std::min(members.size(), size_t(number(command[at + 2]))));
  }
  return members;
}

}  // namespace

RedisValue run_on_list(const RedisCommand& command, std::vector<std::string>& list) {
  const std::string& name = command[0];
  if (name == "LLEN") return integer(list.size());
  if (name == "LPOS") return find_positions(command, list);
  if (is_any(command, {"LPUSH", "RPUSH", "LPUSHX", "RPUSHX"})) {
    for (size_t i = 2; i < command.size() && !(name.ends_with('X') && list.empty()); ++i)
      list.insert(name[0] == 'L' ? list.begin() : list.end(), command[i]);
    return integer(list.size());
  }
  if (name == "RPOPLPUSH") return run_on_list({"LMOVE", "", "", "RIGHT", "LEFT"}, list);
  if (list.empty() && is_any(command, {"LPOP", "RPOP", "LMOVE"})) return {};
  if (name == "LMOVE") {
    const std::string element = take_end(list, command[3] == "LEFT");
    return bulk(*list.insert(command[4] == "LEFT" ? list.begin() : list.end(), element));
  }
  RedisValue elements = array();
  if (is_any(command, {"LPOP", "RPOP"})) {
    if (command.size() == 2) return bulk(take_end(list, name[0] == 'L'));
    for (int64_t left = number(command[2]); left > 0 && !list.empty(); --left)
      elements.items.push_back(bulk(take_end(list, name[0] == 'L')));
    return elements;
  }
  if (is_any(command, {"LINDEX", "LSET"})) {
    const auto index = size_t(index_from_start(command[2], list.size()));
    if (name == "LINDEX") return index < list.size() ? bulk(list[index]) : RedisValue{};
    if (index >= list.size()) return error();
    list[index] = command[3];
    return ok();
  }
  if (name == "LINSERT") {
    const auto pivot = std::ranges::find(list, command[3]);
    if (pivot == list.end()) return integer(list.empty() ? 0 : -1);
    list.insert(pivot + (command[2] == "AFTER"), command[4]);
    return integer(list.size());
  }
  if (name == "LREM") {
    std::vector<size_t> found = occurrences(list, command[3], number(command[2]) < 0, SIZE_MAX);
    found.resize(std::min(found.size(), limit_of(number(command[2]))));
    std::sort(found.rbegin(), found.rend());
    for (const size_t index : found) list.erase(list.begin() + ptrdiff_t(index));
    return integer(found.size());
  }
  if (name == "LTRIM") {
    list = index_range(command, list);
    return ok();
  }
  VORDB_ASSERT(name == "LRANGE", "the Redis model lacks a command; add it to run_on_list()");
  for (const std::string& element : index_range(command, list))
    elements.items.push_back(bulk(element));
  return elements;
}

std::optional<RedisValue> run_on_sorted_set(const RedisCommand& command, Members& scores) {
  const std::string& name = command[0];
  if (is_any(command, {"ZADD", "ZINCRBY"})) return add_scores(command, scores);
  const bool pops = name.starts_with("ZPOP");
  const bool removes = name.starts_with("ZREMRANGE");
  const bool is_reverse =
      name.starts_with("ZREV") || name == "ZPOPMAX" || find_option(command, "REV");
  std::vector<Scored> members;
  for (const auto& [member, score] : scores) members.emplace_back(number(score), member);
  std::ranges::sort(members);
  if (is_reverse) std::ranges::reverse(members);
  if (is_any(command, {"ZRANK", "ZREVRANK"})) {
    const auto found = std::ranges::find(members, command[2], &Scored::second);
    return found == members.end() ? RedisValue{} : integer(found - members.begin());
  }
  if (pops) {
    members.resize(std::min(members.size(), size_t(command.size() > 2 ? number(command[2]) : 1)));
  } else if (name.ends_with("COUNT") || name.contains("RANGE")) {
    members = select_range(command, std::move(members), is_reverse);
  } else {
    return std::nullopt;
  }
  RedisValue range = array();
  for (const auto& [score, member] : members) {
    range.items.push_back(bulk(member));
    if (pops || find_option(command, "WITHSCORES")) range.items.push_back(bulk(scores[member]));
    if (pops || removes) scores.erase(member);
  }
  return removes || name.ends_with("COUNT") ? integer(members.size()) : range;
}

}  // namespace vordb::sim::semantics
