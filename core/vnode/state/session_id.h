// Generates IDs for sessions between two vnodes: snapshot transfers and scrubs (hash comparisons).
// Labels such as D16 refer to rules in docs/internals/replication.md.
#pragma once

#include <algorithm>
#include <cstdint>

#include "core/env/random.h"

namespace vordb::vnode {

// Returns a random nonzero ID. IDs must be unique across restarts, because messages of an earlier
// session may still be in flight (D16).
inline uint64_t new_session_id(Random& random) {
  return std::max<uint64_t>(random.next(), 1);  // 0 means no session
}

}  // namespace vordb::vnode
