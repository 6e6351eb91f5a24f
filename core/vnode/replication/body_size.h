// Size limits for the body of a replication message, which carries mutations, counted by their IDs
// (dots), and the entries that they touched.
//
// A repair message starts from the *requested* dots, those that the receiver is known to lack. It
// must also carry their *dependencies*: other dots that touched the same entries and that the
// receiver lacks, with the entries of those dots in turn (D3).
#pragma once

#include <cstddef>
#include <cstdint>

#include "core/base/fields.h"
#include "core/env/vnode_knobs.h"

namespace vordb::vnode {

// A message ends after the key that reaches a limit. The update of one key is never split, because
// its entries reflect all of its mutations. BodySize checks `max_bytes` and `max_dots`. CausalDelta
// (causal_delta.h) applies the other three limits while it collects a repair.
struct BodyLimits {
  static BodyLimits of(const VnodeKnobs& knobs) {
    return {.max_bytes = knobs.max_body_bytes,
            .max_dots = knobs.max_body_dots,
            .max_requested = knobs.max_body_requested,
            .max_entry_dots = uint32_t(knobs.max_entry_dots),
            .max_entries = knobs.max_body_dots};  // one knob limits both dots and entries
  }

  size_t max_bytes = SIZE_MAX;
  size_t max_dots = SIZE_MAX;
  // The maximum number of requested dots, not counting their dependencies.
  size_t max_requested = SIZE_MAX;
  // Of the dependencies that one replica issued for one entry, only the newest and this many of the
  // oldest are sent, so that a frequently written entry does not pull in its whole backlog.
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
