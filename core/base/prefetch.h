// A memory prefetch hint. Reading a hot key incurs several dependent cache misses with other work
// between them; prefetching overlaps the misses with that work.
#pragma once

namespace vordb {

inline void prefetch(const void* address) { __builtin_prefetch(address); }

}  // namespace vordb
