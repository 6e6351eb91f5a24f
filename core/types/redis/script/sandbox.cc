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
// The budget is checked before the instructions could have copied this many bytes.
constexpr uint64_t kBytesBetweenChecks = 64 << 20;
constexpr uint64_t kMaxHookInterval = 1000;
// The slowest passes over a string, such as a comparison of zero bytes, take about 10 ns per byte.
constexpr uint64_t kStringBytesPerUs = 100;

// Lua resizes a hash table within one instruction, which takes quadratic time if the keys were
// chosen to collide. The limit still has room for the members of a key that a script lists.
constexpr size_t kMaxTableNodes = 1 << 14;
// The time to move 8,192 colliding keys, as the last doubling of a table does. A resize to the same
// size can move more, but inserting that many takes so long that this time cannot be reserved.
constexpr uint64_t kMaxResizeUs = 160'000;

// A hash table is recognized by the size of its allocation. Returns 0 for any other block.
size_t table_nodes(size_t bytes) {
  constexpr size_t kNodeBytes = 40;  // sizeof(Node) in Lua 5.1; a table has a power of 2 of them
  return bytes % kNodeBytes == 0 && std::has_single_bit(bytes / kNodeBytes) ? bytes / kNodeBytes
                                                                            : 0;
}

// One string can be passed thousands of times, and a function such as math.max() parses each.
uint64_t argument_bytes(lua_State* lua) {
  uint64_t bytes = 0;
  for (int i = lua_gettop(lua); i > 0; --i)
    bytes += lua_type(lua, i) == LUA_TSTRING ? lua_objlen(lua, i) : 0;
  return bytes;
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
  // After an abort, the size 0 ends the source, and compile() raises the error.
  *size = Sandbox::of(lua).budget.charge(4 * piece.size()) ? piece.size() : 0;
  return piece.data();
}

}  // namespace

Sandbox& Sandbox::of(lua_State* lua) {
  void* sandbox = nullptr;
  lua_getallocf(lua, &sandbox);
  return *static_cast<Sandbox*>(sandbox);
}

// The lua_Alloc function. Nothing is freed, and a block grows by being copied.
void* Sandbox::allocate(void* sandbox, void* old, size_t old_size, size_t size) {
  if (size <= old_size) return size == 0 ? nullptr : old;
  Sandbox& self = *static_cast<Sandbox*>(sandbox);
  if (old_size == 0) self.charge_new_block(size);
  size += -size % Arena::kAlignment;  // rounds up
  if (!self.budget.charge_memory(size)) return nullptr;
  void* const block = self.arena.allocate(size);
  if (old_size != 0) std::memcpy(block, old, old_size);
  if (self.bytes_per_instruction() * uint64_t(self.hook_interval_) > kBytesBetweenChecks)
    self.update_hook();
  return block;
}

void Sandbox::charge_new_block(size_t bytes) {
  largest_block_ = std::max(largest_block_, bytes);
  const size_t nodes = is_allocating_data ? 0 : table_nodes(bytes);
  if (nodes > kMaxTableNodes) {
    budget.abort(script_limit_error("16,384 keys in a table that is not an array"));
  } else if (nodes > kMaxTableNodes / 4) {
    budget.reserve_cpu(kMaxResizeUs);
  }
}

// Function calls are hooked too, because a library function such as table.sort() can call another
// one many times without executing an instruction.
void Sandbox::check_budget(lua_State* lua, lua_Debug* event) {
  const bool is_call = event->event != LUA_HOOKCOUNT;
  charge(lua, is_call ? 1 : uint64_t(lua_gethookcount(lua)));
  const uint64_t bytes =
      std::max<uint64_t>(of(lua).largest_block_, is_call ? argument_bytes(lua) : 0);
  reserve_cpu(lua, bytes / kStringBytesPerUs);
}

// Aims at half of kBytesBetweenChecks, so that memory use can double before the next update.
void Sandbox::update_hook() {
  const uint64_t interval =
      kBytesBetweenChecks / 2 / std::max<uint64_t>(bytes_per_instruction(), 1);
  hook_interval_ = int(std::clamp<uint64_t>(interval, 1, kMaxHookInterval));
  lua_sethook(lua_, check_budget, LUA_MASKCOUNT | LUA_MASKCALL, hook_interval_);
}

// The state is never closed: all its memory is in the arena, and it has no finalizers.
void Sandbox::run(absl::FunctionRef<void(lua_State*)> body) {
  if (!arena.is_valid()) budget.abort("ERR the node has no memory for the script; retry later");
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
  budget.charge(0);  // records and checks the final CPU time
}

void charge(lua_State* lua, uint64_t instructions) {
  if (!Sandbox::of(lua).budget.charge(instructions)) raise_abort(lua);
}

void charge_memory(lua_State* lua, uint64_t bytes) {
  Sandbox::of(lua).budget.charge_memory(bytes);
  charge(lua, 0);
}

void reserve_cpu(lua_State* lua, uint64_t worst_case_us) {
  if (!Sandbox::of(lua).budget.reserve_cpu(worst_case_us)) raise_abort(lua);
}

void append_charged(lua_State* lua, std::string& out, std::string_view text) {
  charge_memory(lua, text.size());
  out += text;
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
