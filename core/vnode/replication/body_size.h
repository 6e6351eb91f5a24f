// Size limits for the body of a replication message.
// Labels such as D3 refer to rules in docs/internals/replication.md.
#pragma once

#include <cstddef>
#include <cstdint>

#include "core/base/fields.h"
#include "core/env/vnode_knobs.h"

namespace vordb::vnode {

// A message ends after the key that reaches a limit. The update of one key is never split, because
// its entries reflect all of its mutations (D3). Mutations are counted by their IDs, called dots.
struct BodyLimits {
  static BodyLimits of(const VnodeKnobs& knobs) {
    return {knobs.max_body_bytes, knobs.max_body_dots, knobs.max_body_requested,
            uint32_t(knobs.max_entry_dots), knobs.max_body_dots};
  }

  size_t max_bytes = SIZE_MAX;
  size_t max_dots = SIZE_MAX;
  // The maximum number of requested dots, not counting their dependencies.
  size_t max_requested = SIZE_MAX;
  // The maximum number of older dots that are sent per entry and replica, besides the newest.
  uint32_t max_entry_dots = UINT32_MAX;
  // The maximum number of entries that the requested dots touch. Each entry costs several reads,
  // and the peer's request must be served before it times out.
  size_t max_entries = SIZE_MAX;
  VORDB_FIELDS(BodyLimits, max_bytes, max_dots, max_requested, max_entry_dots, max_entries)
};

struct BodySize {
  size_t bytes = 0;
  size_t dots = 0;

  // Accounts for one more key. Returns true if the body is now full.
  bool add_and_check_full(size_t key_bytes, size_t key_dots, const BodyLimits& limits) {
    bytes += key_bytes;
    dots += key_dots;
    return bytes >= limits.max_bytes || dots >= limits.max_dots;
  }
  VORDB_FIELDS(BodySize, bytes, dots)
};

}  // namespace vordb::vnode
