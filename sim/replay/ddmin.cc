#include "sim/replay/ddmin.h"

#include <algorithm>
#include <vector>

namespace vordb::sim {

namespace {

enum class Pass { kNothing, kSomething, kNoTime };

Pass leave_out_chunks(const DdminList& list, size_t chunk) {
  Pass pass = Pass::kNothing;
  std::vector<Chunk> chunks;
  for (size_t begin = 0; begin < list.count();) {
    if (!list.go_on()) return Pass::kNoTime;
    const size_t count = list.count();
    chunks.clear();
    for (size_t next = begin; next < count && chunks.size() < list.at_once; next += chunk)
      chunks.push_back({next, std::min(next + chunk, count)});
    const size_t out = list.leave_out_one(chunks);
    if (out < chunks.size()) {
      pass = Pass::kSomething;
      begin = chunks[out].begin;
    } else {
      begin = chunks.back().end;
    }
  }
  return pass;
}

}  // namespace

bool ddmin(const DdminList& list) {
  const size_t least = std::max<size_t>(list.least, 1);
  size_t chunk = std::max(list.count(), least);
  while (list.count() > 0) {
    const Pass pass = leave_out_chunks(list, chunk);
    if (pass == Pass::kNoTime) return false;
    // Repeat until a pass removes nothing, because one removal can enable another.
    if (chunk == least && pass == Pass::kNothing) return true;
    chunk = std::max(std::min(chunk, list.count()) / 2, least);
  }
  return true;
}

}  // namespace vordb::sim
