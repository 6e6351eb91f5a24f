// A Lua 5.1 state for one run of one script, with bounded time and memory
// (docs/internals/scripts.md). Only the files in this directory include this header.
//
// The Lua library is its C++ build, in which an error is an exception. C++ objects may therefore
// be alive wherever Lua raises one.
#pragma once

#include <cstdint>
#include <lua5.1/lua.hpp>
#include <span>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "core/types/redis/script/arena.h"
#include "core/types/redis/script/script_budget.h"

namespace vordb::redis::lua {

class Sandbox {
 public:
  // `seed` determines the results of math.random().
  Sandbox(ScriptBudget& budget, uint64_t seed) : budget(budget), random_state(seed) {}
  Sandbox(const Sandbox&) = delete;
  Sandbox& operator=(const Sandbox&) = delete;

  static Sandbox& of(lua_State* lua);

  // Creates the state, and calls `body` with it. An error that `body` raises aborts the script.
  void run(absl::FunctionRef<void(lua_State*)> body);

  ScriptBudget& budget;
  uint64_t random_state;
  Arena arena;
  // While set, new blocks are known not to be hash tables, whatever their size.
  bool is_allocating_data = false;

 private:
  static void* allocate(void* sandbox, void* old, size_t old_size, size_t size);
  static void check_budget(lua_State* lua, lua_Debug* event);
  void charge_new_block(size_t bytes);
  void update_hook();
  // An instruction takes at most as long as copying this many bytes. A slow pass over one string,
  // such as a comparison, counts as 16 copies of it.
  uint64_t bytes_per_instruction() const { return budget.memory_bytes() + 16 * largest_block_; }

  lua_State* lua_ = nullptr;
  int hook_interval_ = 0;     // in instructions
  size_t largest_block_ = 0;  // bounds the length of every string
};

// These charge the budget, and raise an error that the script cannot catch if it is aborted.
// Callers estimate their own work in Lua instructions. Charging 0 only performs the checks.
void charge(lua_State* lua, uint64_t instructions);
void charge_memory(lua_State* lua, uint64_t bytes);
void reserve_cpu(lua_State* lua, uint64_t worst_case_us);
void append_charged(lua_State* lua, std::string& out, std::string_view text);
[[noreturn]] void abort_script(lua_State* lua, std::string error);

// Pushes the compiled function and returns true, or pushes the error message. Rejects bytecode.
bool compile(lua_State* lua, std::string_view source);

// Defines the base and string libraries. The others are opened on first use. Afterwards, a script
// can neither read an undefined global variable nor create one, so set others with lua_rawset().
void open_libraries(lua_State* lua);
// These set the functions of `string` and `cjson` in the table at the top of the stack.
void replace_pattern_functions(lua_State* lua);
void add_json_functions(lua_State* lua);

// Sets fields of the table at the top of the stack. A null function removes its field.
void set_functions(lua_State* lua, std::initializer_list<luaL_Reg> functions);

// Converts a number in place, and raises an error for any other value that is not a string. The
// result is valid until the end of the run, because nothing is collected.
inline std::string_view check_string(lua_State* lua, int index) {
  size_t size = 0;
  const char* const data = luaL_checklstring(lua, index, &size);
  return {data, size};
}

inline void push_string(lua_State* lua, std::string_view text) {
  bool& is_data = Sandbox::of(lua).is_allocating_data;
  is_data = true;  // a failed allocation aborts the script, so the flag then does not matter
  lua_pushlstring(lua, text.empty() ? "" : text.data(), text.size());
  is_data = false;
}

// Pushes an empty table with room for `size` elements.
inline void push_array(lua_State* lua, int size) {
  bool& is_data = Sandbox::of(lua).is_allocating_data;
  is_data = true;
  lua_createtable(lua, size, 0);
  is_data = false;
}

// Pushes table[name] without calling a metamethod, and returns its type. `table` must be positive.
inline int push_raw_field(lua_State* lua, int table, const char* name) {
  lua_pushstring(lua, name);
  lua_rawget(lua, table);
  return lua_type(lua, -1);
}

}  // namespace vordb::redis::lua
