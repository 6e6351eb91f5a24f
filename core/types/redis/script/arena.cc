#include "core/types/redis/script/arena.h"

#include <sys/mman.h>

#include "core/base/assert.h"
#include "core/types/redis/script/script_budget.h"

namespace vordb::redis {

namespace {

// The pages kept between runs. Most scripts need no more, and cause no system call or page fault.
constexpr size_t kRetainedArenaBytes = 256 << 10;

char* map_pages(size_t bytes, int protection) {
  void* const pages =
      mmap(nullptr, bytes, protection, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  return pages == MAP_FAILED ? nullptr : static_cast<char*>(pages);
}

// Maps the arena at a multiple of 4 GiB, or anywhere if the address space is limited, which gives
// up the reproducible order of pairs(). Returns null if the system refuses the memory.
char* map_arena() {
  constexpr size_t kBoundary = size_t{1} << 32;
  // Reserves enough address space to contain such a multiple, and then unmaps the excess.
  char* const reserved = map_pages(kBoundary + kMaxScriptMemoryBytes, PROT_NONE);
  if (!reserved) return map_pages(kMaxScriptMemoryBytes, PROT_READ | PROT_WRITE);
  const size_t before = -reinterpret_cast<uintptr_t>(reserved) % kBoundary;
  char* const begin = reserved + before;
  if (before != 0) munmap(reserved, before);
  munmap(begin + kMaxScriptMemoryBytes, kBoundary - before);
  if (mprotect(begin, kMaxScriptMemoryBytes, PROT_READ | PROT_WRITE) == 0) return begin;
  munmap(begin, kMaxScriptMemoryBytes);
  return nullptr;
}

// The mapping lasts as long as the process, like the threads of the shards.
char* arena_of_thread() {
  thread_local char* begin = nullptr;
  if (!begin) begin = map_arena();
  return begin;
}

}  // namespace

Arena::Arena() : begin_(arena_of_thread()) {}

Arena::~Arena() {
  if (used_ > kRetainedArenaBytes)
    madvise(begin_ + kRetainedArenaBytes, used_ - kRetainedArenaBytes, MADV_DONTNEED);
}

void* Arena::allocate(size_t bytes) {
  VORDB_ASSERT(bytes <= kMaxScriptMemoryBytes - used_, "a block must be charged first (L1)");
  used_ += bytes;
  return begin_ + used_ - bytes;
}

}  // namespace vordb::redis
