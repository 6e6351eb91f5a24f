// Conversions between RESP replies and Lua values, as in Redis 7.0.
#pragma once

#include <string>
#include <string_view>

#include "core/types/redis/commands/resp.h"
#include "core/types/redis/script/sandbox.h"

namespace vordb::redis::lua {

// Removes one reply of a ReplyWriter from `replies`, and pushes its value.
void push_reply(lua_State* lua, std::string_view& replies);
// Pops a value and writes it as one reply. `uses_resp3` is the script's protocol version, which
// determines the reply for a boolean. Aborts the script if the reply is too large or too deep.
void pop_reply(lua_State* lua, bool uses_resp3, ReplyWriter& out);

// Replaces the value at the top of the stack with the table {[field] = value}.
void wrap_in_table(lua_State* lua, const char* field);
// Formats a number with 17 significant digits, so that no precision is lost.
std::string format_number(double number);

}  // namespace vordb::redis::lua
