// Runs a Lua script with the API of Redis 7.0
// (https://redis.io/docs/latest/develop/programmability/lua-api/). A run is a function of its
// inputs and keeps no state; docs/internals/scripts.md describes the sandbox.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "core/types/redis/commands/resp.h"
#include "core/types/redis/script/script_budget.h"

namespace vordb::redis {

// Returns the SHA-1 hash as 40 lowercase hexadecimal digits. It is the name of a script.
std::string sha1_hex(std::string_view text);

struct ScriptInvocation {
  std::string_view source;
  Arguments keys = {};       // KEYS
  Arguments arguments = {};  // ARGV
  uint64_t seed = 0;         // for math.random()
};

// Executes a command of redis.call() or redis.pcall(), and writes exactly one reply or aborts the
// budget. `is_read_only` is set if the script has declared the flag `no-writes`.
using ScriptCommandHandler =
    absl::FunctionRef<void(Arguments command, bool is_read_only, ReplyWriter& out)>;

// Writes exactly one reply, unless `budget` is aborted on return. `out` must then be discarded.
void run_script(const ScriptInvocation& script, ScriptCommandHandler handle_command,
                ScriptBudget& budget, ReplyWriter& out);

}  // namespace vordb::redis
