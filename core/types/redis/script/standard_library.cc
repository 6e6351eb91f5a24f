// The standard libraries of the sandbox. This file removes the functions that access the host or
// load code, and replaces those that could crash a node, run unchecked, or reveal an address.
// charge(), charge_memory() and reserve_cpu() debit the budget of the script. Once that is spent,
// they abort the script with an error that it cannot catch.
#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <cstdio>
#include <string>

#include "core/base/split_mix.h"
#include "core/types/redis/script/sandbox.h"

extern "C" int luaopen_bit(lua_State* lua);

namespace vordb::redis::lua {

namespace {

// Calls the library's own function, which is the upvalue of its replacement.
int call_original(lua_State* lua) {
  lua_pushvalue(lua, lua_upvalueindex(1));
  lua_insert(lua, 1);
  lua_call(lua, lua_gettop(lua) - 1, LUA_MULTRET);
  return lua_gettop(lua);
}

void wrap_function(lua_State* lua, const char* name, lua_CFunction replacement) {
  lua_getfield(lua, -1, name);
  lua_pushcclosure(lua, replacement, 1);
  lua_setfield(lua, -2, name);
}

// Returns the argument as an integer, and saturates where a C cast would overflow.
int check_int(lua_State* lua, int index) {
  const double number = luaL_checknumber(lua, index);
  return std::isnan(number) ? 0 : int(std::clamp<double>(number, -INT32_MAX, INT32_MAX - 1));
}

int length_of_table(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  return int(std::min<size_t>(lua_objlen(lua, 1), INT32_MAX - 1));
}

// ---- base

// Calls the function at `index` with the values above it. Returns false after an error.
bool try_call(lua_State* lua, int index) {
  const int status = lua_pcall(lua, lua_gettop(lua) - index, LUA_MULTRET, 0);
  luaL_checkstack(lua, 4, "too many results");
  charge(lua, status == 0 ? 0 : 500);  // an exception is slow
  return status == 0;
}

// pcall(). As in Redis, the error table {err = text} of redis.call() is replaced by its text.
int protected_call(lua_State* lua) {
  luaL_checkany(lua, 1);
  const bool is_ok = try_call(lua, 1);
  if (!is_ok && lua_istable(lua, 1))
    lua_remove(lua, push_raw_field(lua, 1, "err") == LUA_TSTRING ? 1 : 2);
  lua_pushboolean(lua, is_ok);
  lua_insert(lua, 1);
  return lua_gettop(lua);
}

// xpcall(). The handler runs after the stack is unwound. Lua would run it inside the debug hook
// that checks the budget, where nothing interrupts it.
int protected_call_with_handler(lua_State* lua) {
  luaL_checkany(lua, 2);
  lua_settop(lua, 2);
  lua_insert(lua, 1);
  const bool is_ok = try_call(lua, 2);
  if (is_ok) {
    lua_remove(lua, 1);
  } else {
    try_call(lua, 1);
    lua_settop(lua, 1);
  }
  lua_pushboolean(lua, is_ok);
  lua_insert(lua, 1);
  return lua_gettop(lua);
}

int unpack_table(lua_State* lua) {
  const int length = length_of_table(lua);
  const int first = lua_isnoneornil(lua, 2) ? 1 : check_int(lua, 2);
  const int last = lua_isnoneornil(lua, 3) ? length : check_int(lua, 3);
  const int64_t count = std::max<int64_t>(int64_t{last} - first + 1, 0);
  if (count > LUAI_MAXCSTACK || !lua_checkstack(lua, int(count)))
    return luaL_error(lua, "too many results to unpack");
  for (int i = first; i <= last; ++i) {
    charge(lua, 1);
    lua_rawgeti(lua, 1, i);
  }
  return int(count);
}

// The offset in the arena identifies an object as well as its address would.
int to_string_without_address(lua_State* lua) {
  luaL_checkany(lua, 1);
  if (!lua_topointer(lua, 1) || luaL_getmetafield(lua, 1, "__tostring")) return call_original(lua);
  const auto offset = unsigned(Sandbox::of(lua).arena.offset_of(lua_topointer(lua, 1)));
  std::array<char, 32> text{};
  std::snprintf(text.data(), text.size(), "%s: 0x%08x", luaL_typename(lua, 1), offset);
  lua_pushstring(lua, text.data());
  return 1;
}

// ---- string

int repeat_string(lua_State* lua) {
  const std::string_view text = check_string(lua, 1);
  const size_t count = text.empty() ? 0 : size_t(std::max(check_int(lua, 2), 0));
  const size_t size = text.size() * count;
  charge_memory(lua, size);
  std::string repeated(size == 0 ? "" : text);
  repeated.reserve(size);
  while (repeated.size() < size) repeated.append(repeated, 0, size - repeated.size());
  push_string(lua, repeated);
  return 1;
}

int format_string(lua_State* lua) {
  constexpr uint64_t kMaxConversionUs = 40;  // for the 400 digits of "%99.99f"
  reserve_cpu(lua, kMaxConversionUs * uint64_t(lua_gettop(lua)));
  return call_original(lua);
}

// ---- table. A table with holes can have a length of a billion, so loops charge each element.

void move_element(lua_State* lua, int from, int to) {
  charge(lua, 2);
  lua_rawgeti(lua, 1, from);
  lua_rawseti(lua, 1, to);
}

int insert_element(lua_State* lua) {
  const int end = length_of_table(lua) + 1;
  if (lua_gettop(lua) != 2 && lua_gettop(lua) != 3)
    return luaL_error(lua, "wrong number of arguments to 'insert'");
  const int position = lua_gettop(lua) == 2 ? end : check_int(lua, 2);
  for (int i = end; i > position; --i) move_element(lua, i - 1, i);
  lua_rawseti(lua, 1, position);
  return 0;
}

int remove_element(lua_State* lua) {
  const int last = length_of_table(lua);
  const int position = lua_isnoneornil(lua, 2) ? last : check_int(lua, 2);
  if (position < 1 || position > last) return 0;
  lua_rawgeti(lua, 1, position);
  for (int i = position; i < last; ++i) move_element(lua, i + 1, i);
  lua_pushnil(lua);
  lua_rawseti(lua, 1, last);
  return 1;
}

int concatenate_elements(lua_State* lua) {
  const int length = length_of_table(lua);
  const std::string_view separator = lua_isnoneornil(lua, 2) ? "" : check_string(lua, 2);
  const int first = lua_isnoneornil(lua, 3) ? 1 : check_int(lua, 3);
  const int last = lua_isnoneornil(lua, 4) ? length : check_int(lua, 4);
  std::string out;
  for (int i = first; i <= last; ++i) {
    charge(lua, 1);
    lua_rawgeti(lua, 1, i);
    if (!lua_isstring(lua, -1)) {
      return luaL_error(lua, "invalid value (%s) at index %d in table for 'concat'",
                        luaL_typename(lua, -1), i);
    }
    append_charged(lua, out, check_string(lua, -1));
    if (i < last) append_charged(lua, out, separator);
    lua_pop(lua, 1);
  }
  push_string(lua, out);
  return 1;
}

// With a comparison function, each comparison is a call, at which the budget is checked.
int sort_table(lua_State* lua) {
  if (lua_isnoneornil(lua, 2)) {
    lua_settop(lua, 1);
    lua_pushcfunction(lua, [](lua_State* inner) {
      lua_pushboolean(inner, lua_lessthan(inner, 1, 2));
      return 1;
    });
  }
  return call_original(lua);
}

// ---- math and bit

// Like check_int(), for all integers that a number can represent exactly.
int64_t check_wide_int(lua_State* lua, int index) {
  const double number = luaL_checknumber(lua, index);
  return std::isnan(number) ? 0 : int64_t(std::clamp(number, -0x1p53, 0x1p53));
}

// Lua's version uses the process-wide rand(). This one depends only on the run's seed.
int random_number(lua_State* lua) {
  const uint64_t bits = split_mix(Sandbox::of(lua).random_state);
  const int arguments = lua_gettop(lua);
  if (arguments > 2) return luaL_error(lua, "wrong number of arguments");
  if (arguments == 0) {
    lua_pushnumber(lua, double(bits >> 11) * 0x1p-53);  // 53 random bits, scaled to [0, 1)
    return 1;
  }
  const int64_t low = arguments == 2 ? check_wide_int(lua, 1) : 1;
  const int64_t high = check_wide_int(lua, arguments);
  luaL_argcheck(lua, low <= high, arguments, "interval is empty");
  lua_pushnumber(lua, double(low + int64_t(bits % uint64_t(high - low + 1))));
  return 1;
}

int seed_random(lua_State* lua) {
  // Every bit counts, because seeds are often times in milliseconds or nanoseconds.
  Sandbox::of(lua).random_state = std::bit_cast<uint64_t>(std::trunc(luaL_checknumber(lua, 1)));
  return 0;
}

// A width of -2^31 overflows a buffer of the library (CVE-2024-31449).
int to_hex(lua_State* lua) {
  if (!lua_isnone(lua, 2)) {
    lua_pushnumber(lua, std::clamp(check_int(lua, 2), -8, 8));
    lua_replace(lua, 2);
  }
  return call_original(lua);
}

// ---- global variables

// Creates the global table `name`, fills it with `open` unless that is null, and pushes it.
void open_library(lua_State* lua, const char* name, lua_CFunction open) {
  // The library adds its functions to this table, so it does not have to create a global variable.
  lua_newtable(lua);
  lua_pushstring(lua, name);
  lua_pushvalue(lua, -2);
  lua_rawset(lua, LUA_GLOBALSINDEX);
  if (!open) return;
  // A script can delete the variable, and so open the library again. Lua would then put the
  // original functions back into the first table, which it remembers here.
  lua_newtable(lua);
  lua_setfield(lua, LUA_REGISTRYINDEX, "_LOADED");
  lua_pushcfunction(lua, open);
  lua_call(lua, 0, 0);
}

// The __index metamethod of the globals. It opens a library when a script first uses it.
int read_undefined_global(lua_State* lua) {
  const std::string_view name = lua_isstring(lua, 2) ? check_string(lua, 2) : "?";
  if (name == "table") {
    open_library(lua, "table", luaopen_table);
    set_functions(
        lua,
        {{"concat", concatenate_elements}, {"insert", insert_element}, {"remove", remove_element}});
    wrap_function(lua, "sort", sort_table);
  } else if (name == "math") {
    open_library(lua, "math", luaopen_math);
    set_functions(lua, {{"random", random_number}, {"randomseed", seed_random}});
  } else if (name == "bit") {
    open_library(lua, "bit", luaopen_bit);
    wrap_function(lua, "tohex", to_hex);
  } else if (name == "cjson") {
    open_library(lua, "cjson", nullptr);
    add_json_functions(lua);
  } else {
    return luaL_error(lua, "Script attempted to access nonexistent global variable '%s'",
                      std::string(name.substr(0, 128)).c_str());
  }
  return 1;
}

int reject_new_global(lua_State* lua) {
  return luaL_error(lua, "Attempt to modify a readonly table");
}

}  // namespace

void open_libraries(lua_State* lua) {
  lua_pushcfunction(lua, luaopen_base);
  lua_call(lua, 0, 1);
  for (const char* name : {"load", "loadstring", "loadfile", "dofile", "print", "newproxy",
                           "collectgarbage", "gcinfo", "getfenv", "setfenv", "coroutine"})
    set_functions(lua, {{name, nullptr}});
  set_functions(lua, {{"pcall", protected_call},
                      {"xpcall", protected_call_with_handler},
                      {"unpack", unpack_table}});
  wrap_function(lua, "tostring", to_string_without_address);

  open_library(lua, "string", luaopen_string);
  set_functions(lua, {{"dump", nullptr}, {"rep", repeat_string}});
  wrap_function(lua, "format", format_string);
  replace_pattern_functions(lua);
  lua_pop(lua, 1);

  lua_newtable(lua);
  set_functions(lua, {{"__index", read_undefined_global}, {"__newindex", reject_new_global}});
  lua_pushboolean(lua, 0);  // hides the metatable, so that a script cannot remove these guards
  lua_setfield(lua, -2, "__metatable");
  lua_setmetatable(lua, -2);
  lua_pop(lua, 1);
}

}  // namespace vordb::redis::lua
