// Delta debugging (Zeller and Hildebrandt, "Simplifying and isolating failure-inducing input",
// 2002): removes as many items from a list as possible while a failure still reproduces. It first
// tries to remove the whole list, then chunks of half the size, and so on down to single items.
#pragma once

#include <cstddef>
#include <functional>
#include <span>

namespace vordb::sim {

// The index range [begin, end) of the list.
struct Chunk {
  size_t begin = 0;
  size_t end = 0;
};

struct DdminList {
  // Returns the current number of items. Removing a chunk may also remove other items.
  std::function<size_t()> count;
  // Removes the first of `chunks` without which the failure still reproduces, and returns its
  // index. Returns chunks.size() if there is no such chunk. The function must preserve the order of
  // the remaining items, and only finitely many calls may succeed.
  std::function<size_t(std::span<const Chunk> chunks)> remove_one;
  // Returns false once the time budget is exhausted.
  std::function<bool()> has_time;
  size_t min_chunk = 1;    // smallest chunk size
  size_t parallelism = 1;  // maximum chunks per remove_one() call; does not affect the result
};

// Returns false if time ran out. Otherwise no aligned chunk of `min_chunk` items can be removed
// from the remaining list; with `min_chunk` 1, the list is 1-minimal.
bool ddmin(const DdminList& list);

}  // namespace vordb::sim
