// The memory of one run of a Lua script. Lua hashes a table or function by the low 32 bits of its
// address, which therefore determine the order of pairs(). Here they are the same in every process,
// so that a run can be replayed. A thread may have only one Arena at a time.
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
  // `bytes` must be a multiple of kAlignment, and their sum at most kMaxScriptMemoryBytes.
  void* allocate(size_t bytes);
  size_t offset_of(const void* block) const {
    return size_t(static_cast<const char*>(block) - begin_);
  }

 private:
  char* const begin_;
  size_t used_ = 0;
};

}  // namespace vordb::redis
