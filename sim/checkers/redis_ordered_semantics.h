// The part of redis_semantics.cc that depends on the order of a list or sorted set, and the helpers
// that both parts use. Scores are integers.
#pragma once

#include <algorithm>
#include <initializer_list>
#include <utility>

#include "sim/checkers/redis_semantics.h"

namespace vordb::sim::semantics {

using Members = std::map<std::string, std::string>;

inline RedisValue ok() { return {'+', "OK"}; }
inline RedisValue error(std::string code = "ERR") { return {'-', std::move(code)}; }
inline RedisValue bulk(std::string text) { return {'$', std::move(text)}; }
inline RedisValue array(size_t unordered_group = 0) { return {'*', "", {}, unordered_group}; }
template <typename Number>
RedisValue integer(Number value) {
  return {':', std::to_string(int64_t(value))};
}

inline int64_t number(const std::string& text) { return parse_redis_integer(text).value_or(0); }

inline bool is_any(const RedisCommand& command, std::initializer_list<std::string_view> names) {
  return std::ranges::contains(names, command[0]);
}

// Returns the position of an option, or 0.
inline size_t find_option(const RedisCommand& command, std::string_view option) {
  const auto found = std::find(command.begin() + 2, command.end(), option);
  return found == command.end() ? 0 : size_t(found - command.begin());
}

// For both functions, an empty collection stands for an absent key.
RedisValue run_on_list(const RedisCommand& command, std::vector<std::string>& list);
// Returns nullopt for a command that hashes have too, such as ZREM.
std::optional<RedisValue> run_on_sorted_set(const RedisCommand& command, Members& scores);

}  // namespace vordb::sim::semantics
