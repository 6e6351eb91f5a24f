// A memory prefetch hint. Reading a hot key incurs several dependent cache misses with other work
// between them; prefetching overlaps the misses with that work.
#pragma once

#include <cstddef>

namespace vordb {

inline void prefetch(const void* address) { __builtin_prefetch(address); }

// Prefetches all cache lines of an object, so that their misses overlap.
template <typename T>
void prefetch_object(const T& object) {
  constexpr size_t kCacheLineBytes = 64;
  const char* const bytes = reinterpret_cast<const char*>(&object);
  for (size_t offset = 0; offset < sizeof(T); offset += kCacheLineBytes) prefetch(bytes + offset);
}

}  // namespace vordb
