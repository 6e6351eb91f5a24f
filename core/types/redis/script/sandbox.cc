#include "core/types/redis/script/sandbox.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <exception>
#include <utility>

namespace vordb::redis::lua {

namespace {

// Creating a state and opening its libraries takes about as long as this many instructions.
constexpr uint64_t kStateInstructions = 3000;
// An instruction takes at most linear time in the memory in use. The budget is checked before the
// instructions could have processed this many bytes.
constexpr uint64_t kBytesBetweenChecks = 64 << 20;
constexpr uint64_t kMaxHookInterval = 1000;

// Lua resizes a hash table within one instruction, which takes quadratic time if the keys were
// chosen to collide. Such a table is recognized by the size of its allocation.
bool is_oversized_table(size_t bytes) {
  constexpr size_t kNodeBytes = 40, kMaxNodes = 1 << 16;
  return bytes > kNodeBytes * kMaxNodes && bytes % kNodeBytes == 0 &&
         std::has_single_bit(bytes / kNodeBytes);
}

// Function calls are hooked too, because a library function such as table.sort() can call another
// one many times without executing an instruction.
void check_budget(lua_State* lua, lua_Debug* event) {
  charge(lua, event->event == LUA_HOOKCOUNT ? uint64_t(lua_gethookcount(lua)) : 1);
}

// pcall() and xpcall() raise the error again, so no more Lua code runs.
[[noreturn]] void raise_abort(lua_State* lua) {
  lua_sethook(lua, nullptr, 0, 0);
  lua_pushnil(lua);
  lua_error(lua);
  std::terminate();
}

// Supplies the source in small pieces, because some programs take quadratic time to compile.
const char* read_source(lua_State* lua, void* source, size_t* size) {
  std::string_view& rest = *static_cast<std::string_view*>(source);
  const std::string_view piece = rest.substr(0, 1024);
  rest.remove_prefix(piece.size());
  *size = Sandbox::of(lua).budget.charge(4 * piece.size()) ? piece.size() : 0;
  return piece.data();
}

}  // namespace

Sandbox& Sandbox::of(lua_State* lua) {
  void* sandbox = nullptr;
  lua_getallocf(lua, &sandbox);
  return *static_cast<Sandbox*>(sandbox);
}

void* Sandbox::allocate(void* sandbox, void* old, size_t old_size, size_t size) {
  if (size <= old_size) return size == 0 ? nullptr : old;
  Sandbox& self = *static_cast<Sandbox*>(sandbox);
  if (old_size == 0 && is_oversized_table(size))
    self.budget.abort(script_limit_error("65,536 keys in a table that is not an array"));
  if (!self.budget.charge_memory(size)) return nullptr;
  void* const block = self.arena_.allocate(size, alignof(double));
  if (old_size != 0) std::memcpy(block, old, old_size);
  if (self.budget.memory_bytes() * uint64_t(self.hook_interval_) > kBytesBetweenChecks)
    self.update_hook();
  return block;
}

void Sandbox::update_hook() {
  const uint64_t interval = kBytesBetweenChecks / 2 / std::max<uint64_t>(budget.memory_bytes(), 1);
  hook_interval_ = int(std::clamp<uint64_t>(interval, 1, kMaxHookInterval));
  lua_sethook(lua_, check_budget, LUA_MASKCOUNT | LUA_MASKCALL, hook_interval_);
}

// The state is never closed: all its memory is in the arena, and it has no finalizers.
void Sandbox::run(absl::FunctionRef<void(lua_State*)> body) {
  if (!budget.charge(kStateInstructions)) return;
  lua_ = lua_newstate(allocate, this);
  if (!lua_) return;
  lua_gc(lua_, LUA_GCSTOP, 0);
  update_hook();
  const auto call_body = [](lua_State* lua) {
    (*static_cast<decltype(body)*>(lua_touserdata(lua, 1)))(lua);
    return 0;
  };
  if (lua_cpcall(lua_, call_body, &body) != 0)
    budget.abort("ERR the script failed outside its own code, and had no effect");
  budget.charge(0);
}

void charge(lua_State* lua, uint64_t instructions) {
  if (!Sandbox::of(lua).budget.charge(instructions)) raise_abort(lua);
}

void charge_memory(lua_State* lua, uint64_t bytes) {
  if (!Sandbox::of(lua).budget.charge_memory(bytes)) raise_abort(lua);
}

void abort_script(lua_State* lua, std::string error) {
  Sandbox::of(lua).budget.abort(std::move(error));
  raise_abort(lua);
}

bool compile(lua_State* lua, std::string_view source) {
  if (source.starts_with(LUA_SIGNATURE[0])) {
    lua_pushliteral(lua, "user_script:1: precompiled code is not allowed");
    return false;
  }
  const int status = lua_load(lua, read_source, &source, "@user_script");
  charge(lua, 0);
  return status == 0;
}

void set_functions(lua_State* lua, std::initializer_list<luaL_Reg> functions) {
  for (const luaL_Reg& function : functions) {
    function.func ? lua_pushcfunction(lua, function.func) : lua_pushnil(lua);
    lua_setfield(lua, -2, function.name);
  }
}

}  // namespace vordb::redis::lua
