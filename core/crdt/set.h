// The observed-remove set (ORSWOT). It has one entry per element and, in buckets with a TTL, one
// meta entry with the key's expiration time. An addition wins over a concurrent removal; a removal
// removes exactly the additions that it has observed. (Bieniusa, Zawirski, Preguica, Shapiro,
// Baquero, Balegas, Duarte: "An optimized conflict-free replicated set", 2012.)
#pragma once

#include "core/crdt/causal_past.h"
#include "core/crdt/entry.h"
#include "core/crdt/number.h"

namespace vordb::crdt {

// Returns the delta of an addition: `dot` (its mutation ID) replaces all live dots (additions still
// in effect) of `current`.
Entry element_add(const Entry& current, const Dot& dot);

// Returns the delta that removes all live dots of `current`.
Entry element_remove(const Entry& current);

// Returns the delta that removes the live dots of `current` that are in `causal_past`, so that a
// client removes only additions that it has read.
Entry element_remove_observed(const Entry& current, const CausalPast& causal_past);

inline bool is_element_present(const Entry& entry) { return !entry.live.empty(); }

// Returns the delta that extends the expiration time. It never moves earlier.
Entry meta_extend_expiry(const Entry& current, const Dot& dot, Number expires_at_ms);

// Returns the key's expiration time, or 0 if it has none.
Number meta_expiry_ms(const Entry& meta);

inline bool is_expired_at(const Entry& meta, Number now_ms) {
  const Number expiry_ms = meta_expiry_ms(meta);
  return expiry_ms != 0 && expiry_ms <= now_ms;
}

}  // namespace vordb::crdt
