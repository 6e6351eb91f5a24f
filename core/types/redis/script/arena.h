// The memory of one run of a Lua script. Lua hashes a table or function by the low 32 bits of its
// address, which therefore determine the order of pairs(). An arena starts at a multiple of 4 GiB,
// so these bits are the same in every process, and a run can be replayed. If the system refuses to
// reserve 4 GiB of address space, it starts anywhere, and the order of such keys may differ in a
// replay. The arenas of a thread share one mapping, so it may have only one at a time.
#pragma once

#include <cstddef>
#include <cstdint>

namespace vordb::redis {

class Arena {
 public:
  static constexpr size_t kAlignment = 8;

  Arena();
  ~Arena();
  Arena(const Arena&) = delete;
  Arena& operator=(const Arena&) = delete;

  // False if the system has refused the memory.
  bool is_valid() const { return begin_ != nullptr; }
  // Requires is_valid(). `bytes` must be a multiple of kAlignment, and the sum over all calls at
  // most kMaxScriptMemoryBytes. The block is uninitialized, and lasts as long as the arena.
  void* allocate(size_t bytes);
  size_t offset_of(const void* block) const {
    return size_t(static_cast<const char*>(block) - begin_);
  }

 private:
  char* const begin_;
  size_t used_ = 0;
};

}  // namespace vordb::redis
