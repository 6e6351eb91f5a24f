// The effect of each data command of Redis 7.0 on one state of RedisModel.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sim/checkers/redis_model.h"

namespace vordb::sim {

struct RedisOutcome {
  RedisKeys keys;
  RedisValue reply;
  bool is_inexact = false;  // the state has a rounded number, whose last digits are unknown
};

// Returns the outcomes that `command` can have at a time within `now`. If `reply` is given, those
// with other replies may be omitted. Asserts that the command is known, so that the model cannot
// fall behind the command table.
std::vector<RedisOutcome> possible_outcomes(const RedisKeys& keys, const RedisCommand& command,
                                            RedisTime now, const RedisValue* reply);

// A user's script: {kLuaCommand, source, key, argument...}. The Lua interpreter is that of the
// product, so no property depends on it.
inline constexpr char kLuaCommand[] = "LUA";

// Returns a user's single-key command in the form that the model expects. Returns nullopt if it is
// invalid, or if the model cannot predict its reply exactly.
std::optional<RedisCommand> to_model_command(RedisCommand command);

// Accepts only the canonical decimal form, as Redis does.
std::optional<int64_t> parse_redis_integer(const std::string& text);

}  // namespace vordb::sim
