#include "core/types/redis/script/script.h"

#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <exception>

#include "absl/strings/escaping.h"
#include "core/types/redis/commands/text.h"
#include "core/types/redis/script/conversion.h"

namespace vordb::redis {

namespace lua {
namespace {

// The state that the functions of the `redis` table share, as their upvalue.
struct RedisLibrary {
  ScriptCommandHandler handle_command;
  bool is_read_only = false;
  bool uses_resp3 = false;  // set by redis.setresp(3)
  int error_line = 0;
  // Lua would swallow an exception of a command, such as a failed assertion in the simulator.
  std::exception_ptr exception = {};

  static RedisLibrary& of(lua_State* lua) {
    return *static_cast<RedisLibrary*>(lua_touserdata(lua, lua_upvalueindex(1)));
  }
  void push_function(lua_State* lua, lua_CFunction function) {
    lua_pushlightuserdata(lua, this);
    lua_pushcclosure(lua, function, 1);
  }
};

// Pushes the table {err = text}. Returns 1, the number of results of a Lua function.
int push_error(lua_State* lua, std::string_view text) {
  push_string(lua, text);
  wrap_in_table(lua, "err");
  return 1;
}

int raise_error(lua_State* lua, std::string_view text) {
  push_error(lua, text);
  return lua_error(lua);
}

// Runs the command in the arguments and pushes its reply. Returns false if that is an error.
bool push_command_reply(lua_State* lua) {
  ArgumentList command;
  charge(lua, 200);
  for (int i = 1; i <= lua_gettop(lua); ++i) {
    charge(lua, 20);
    if (lua_type(lua, i) == LUA_TNUMBER) {
      push_string(lua, format_number(lua_tonumber(lua, i)));
      lua_replace(lua, i);
    } else if (lua_type(lua, i) != LUA_TSTRING) {
      push_error(lua, "ERR Lua redis lib command arguments must be strings or integers");
      return false;
    }
    command.push_back(check_string(lua, i));
  }
  if (command.empty()) {
    push_error(lua, "ERR Please specify at least one argument for this redis lib call");
    return false;
  }
  lua_settop(lua, 0);
  RedisLibrary& library = RedisLibrary::of(lua);
  std::string reply;
  ReplyWriter out(&reply, library.uses_resp3);
  try {
    library.handle_command(command, library.is_read_only, out);
  } catch (...) {
    library.exception = std::current_exception();
    Sandbox::of(lua).budget.abort("ERR internal error");
  }
  charge(lua, 0);  // ends the script if the command has aborted it or used up its CPU time
  std::string_view unread = reply;
  push_reply(lua, unread);
  return !is_error(reply);
}

int redis_call(lua_State* lua) { return push_command_reply(lua) ? 1 : lua_error(lua); }

int redis_pcall(lua_State* lua) {
  push_command_reply(lua);
  return 1;
}

bool has_one_string(lua_State* lua) {
  return lua_gettop(lua) == 1 && lua_type(lua, 1) == LUA_TSTRING;
}

int error_reply(lua_State* lua) {
  if (!has_one_string(lua)) return push_error(lua, "ERR wrong number or type of arguments");
  std::string_view text = check_string(lua, 1);
  if (text.starts_with('-')) text.remove_prefix(1);
  const bool has_code = text.contains(' ');
  return push_error(lua, concat({has_code ? "" : "ERR ", text}));
}

int status_reply(lua_State* lua) {
  if (!has_one_string(lua)) return push_error(lua, "ERR wrong number or type of arguments");
  wrap_in_table(lua, "ok");
  return 1;
}

int hash_string(lua_State* lua) {
  if (lua_gettop(lua) != 1) return raise_error(lua, "ERR wrong number of arguments");
  const std::string_view text = lua_isstring(lua, 1) ? check_string(lua, 1) : "";
  charge(lua, 100 + text.size() / 16);
  push_string(lua, sha1_hex(text));
  return 1;
}

int set_protocol(lua_State* lua) {
  if (lua_gettop(lua) != 1) return raise_error(lua, "ERR redis.setresp() requires one argument.");
  const double version = lua_tonumber(lua, 1);
  if (version != 2 && version != 3) return raise_error(lua, "ERR RESP version must be 2 or 3.");
  RedisLibrary::of(lua).uses_resp3 = version == 3;
  return 0;
}

// The message is discarded, because a node's log contains no user data.
int discard_log_message(lua_State* lua) {
  if (lua_gettop(lua) >= 2) return 0;
  return raise_error(lua, "ERR redis.log() requires two arguments or more.");
}

// Only the effects of a script are ever replicated.
int replicate_commands(lua_State* lua) {
  lua_pushboolean(lua, 1);
  return 1;
}

// Replicas must not differ, so every write is replicated whatever the flags.
int set_replication(lua_State* lua) {
  if (lua_gettop(lua) != 1) return raise_error(lua, "ERR redis.set_repl() requires one argument.");
  const double flags = lua_tonumber(lua, 1);
  // From REPL_NONE to REPL_ALL.
  if (flags >= 0 && flags <= 3) return 0;
  return raise_error(
      lua, "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
}

void define_globals(lua_State* lua, RedisLibrary& library, const ScriptInvocation& script) {
  lua_createtable(lua, 0, 32);
  const luaL_Reg functions[] = {
      {"call", redis_call},         {"pcall", redis_pcall},
      {"error_reply", error_reply}, {"status_reply", status_reply},
      {"sha1hex", hash_string},     {"setresp", set_protocol},
      {"log", discard_log_message}, {"replicate_commands", replicate_commands},
      {"set_repl", set_replication}};
  for (const luaL_Reg& function : functions) {
    library.push_function(lua, function.func);
    lua_setfield(lua, -2, function.name);
  }
  const std::pair<const char*, int> constants[] = {
      {"LOG_DEBUG", 0},  {"LOG_VERBOSE", 1},
      {"LOG_NOTICE", 2}, {"LOG_WARNING", 3},
      {"REPL_NONE", 0},  {"REPL_AOF", 1},
      {"REPL_SLAVE", 2}, {"REPL_REPLICA", 2},
      {"REPL_ALL", 3},   {"REDIS_VERSION_NUM", kRedisVersionNumber}};
  for (const auto& [name, value] : constants) {
    lua_pushnumber(lua, value);
    lua_setfield(lua, -2, name);
  }
  push_string(lua, kRedisVersion);
  lua_setfield(lua, -2, "REDIS_VERSION");
  lua_setglobal(lua, "redis");
  for (const auto& [name, values] :
       {std::pair{"KEYS", script.keys}, std::pair{"ARGV", script.arguments}}) {
    push_array(lua, int(values.size()));
    for (size_t i = 0; i < values.size(); ++i) {
      charge(lua, 2);
      push_string(lua, values[i]);
      lua_rawseti(lua, -2, int(i + 1));
    }
    lua_setglobal(lua, name);
  }
}

// The error handler of a script. It runs before the stack is unwound.
int record_error_line(lua_State* lua) {
  lua_Debug frame{};
  // Finds the innermost Lua function among the 7 nearest frames. Level 0 is this handler, and C
  // functions such as error() and redis.call() have no line number.
  for (int level = 1; level < 8 && frame.currentline <= 0 && lua_getstack(lua, level, &frame);
       ++level)
    lua_getinfo(lua, "l", &frame);
  RedisLibrary::of(lua).error_line = frame.currentline;
  return 1;
}

// Describes the error value at the top of the stack.
std::string describe_error(lua_State* lua) {
  constexpr size_t kMaxErrorBytes = 64 << 10;
  const bool is_table = lua_istable(lua, -1);
  if (is_table) push_raw_field(lua, lua_gettop(lua), "err");
  if (!lua_isstring(lua, -1))
    return is_table ? "ERR unknown error" : concat({"ERR ", luaL_typename(lua, -1)});
  return concat({is_table ? "" : "ERR ", check_string(lua, -1).substr(0, kMaxErrorBytes)});
}

// Removes a first line such as "#!lua flags=no-writes", except for its line break. Returns the
// error if it is invalid. The other flags select behavior that VorDB always or never has.
std::string take_shebang(std::string_view& source, bool* is_read_only) {
  if (!source.starts_with("#!")) return {};
  if (!source.contains('\n')) return "ERR Invalid script shebang";
  std::string_view line = source.substr(0, source.find('\n'));
  source.remove_prefix(line.size());
  const auto take_until = [](std::string_view& text, const char* separators) {
    const std::string_view word = text.substr(0, text.find_first_of(separators));
    text.remove_prefix(std::min(word.size() + 1, text.size()));
    return word;
  };
  if (const std::string_view engine = take_until(line, " \t\r"); engine != "#!lua")
    return concat({"ERR Unexpected engine in script shebang: ", engine});
  constexpr std::string_view kFlags[] = {"no-writes", "allow-oom", "allow-stale", "no-cluster",
                                         "allow-cross-slot-keys"};
  while (!line.empty()) {
    std::string_view option = take_until(line, " \t\r");
    if (!option.empty() && !option.starts_with("flags="))
      return concat({"ERR Unknown lua shebang option: ", option});
    for (take_until(option, "="); !option.empty();) {
      const std::string_view flag = take_until(option, ",");
      if (!std::ranges::contains(kFlags, flag))
        return concat({"ERR Unexpected flag in script shebang: ", flag});
      *is_read_only |= flag == "no-writes";
    }
  }
  return {};
}

// Pushes the script as a function, or else writes the error.
bool try_push_script(lua_State* lua, std::string_view source, bool* is_read_only,
                     ReplyWriter& out) {
  std::string error = take_shebang(source, is_read_only);
  if (error.empty() && !compile(lua, source))
    error = concat({"ERR Error compiling script (new function): ", check_string(lua, -1)});
  if (!error.empty()) out.error(error);
  return error.empty();
}

}  // namespace
}  // namespace lua

std::string sha1_hex(std::string_view text) {
  std::array<unsigned char, SHA_DIGEST_LENGTH> hash{};
  SHA1(reinterpret_cast<const unsigned char*>(text.data()), text.size(), hash.data());
  return absl::BytesToHexString({reinterpret_cast<const char*>(hash.data()), hash.size()});
}

void run_script(const ScriptInvocation& script, ScriptCommandHandler handle_command,
                ScriptBudget& budget, ReplyWriter& out) {
  lua::RedisLibrary library{handle_command};
  lua::Sandbox(budget, script.seed).run([&](lua_State* state) {
    lua::define_globals(state, library, script);
    lua::open_libraries(state);
    library.push_function(state, lua::record_error_line);
    if (!lua::try_push_script(state, script.source, &library.is_read_only, out)) return;
    const int status = lua_pcall(state, /*nargs=*/0, /*nresults=*/1, /*errfunc=*/-2);
    lua::charge(state, 0);  // raises an abort again, which lua_pcall() has caught
    if (status == 0) return lua::pop_reply(state, library.uses_resp3, out);
    out.error(concat({lua::describe_error(state), " script: ", sha1_hex(script.source),
                      ", on @user_script:", std::to_string(library.error_line), "."}));
  });
  if (library.exception) std::rethrow_exception(library.exception);
}

}  // namespace vordb::redis
