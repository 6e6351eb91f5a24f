#include "sim/replay/ddmin.h"

#include <algorithm>
#include <vector>

namespace vordb::sim {

namespace {

enum class Pass { kUnchanged, kReduced, kOutOfTime };

Pass remove_chunks(const DdminList& list, size_t chunk) {
  Pass pass = Pass::kUnchanged;
  std::vector<Chunk> chunks;
  for (size_t begin = 0; begin < list.count();) {
    if (!list.has_time()) return Pass::kOutOfTime;
    const size_t count = list.count();
    chunks.clear();
    for (size_t next = begin; next < count && chunks.size() < list.parallelism; next += chunk)
      chunks.push_back({next, std::min(next + chunk, count)});
    const size_t removed = list.remove_one(chunks);
    if (removed < chunks.size()) {
      pass = Pass::kReduced;
      begin = chunks[removed].begin;
    } else {
      begin = chunks.back().end;
    }
  }
  return pass;
}

}  // namespace

bool ddmin(const DdminList& list) {
  const size_t min_chunk = std::max<size_t>(list.min_chunk, 1);
  size_t chunk = std::max(list.count(), min_chunk);
  while (list.count() > 0) {
    const Pass pass = remove_chunks(list, chunk);
    if (pass == Pass::kOutOfTime) return false;
    // Repeat until a pass removes nothing, because one removal can enable another.
    if (chunk == min_chunk && pass == Pass::kUnchanged) return true;
    chunk = std::max(std::min(chunk, list.count()) / 2, min_chunk);
  }
  return true;
}

}  // namespace vordb::sim
