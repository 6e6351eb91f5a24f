#include "core/crdt/set.h"

#include <algorithm>

namespace vordb::crdt {

Entry element_add(const Entry& current, const Dot& dot) {
  Entry delta = element_remove(current);
  delta.live.push_back(LiveDot{dot, {}});
  return delta;
}

Entry element_remove(const Entry& current) {
  Entry delta;
  delta.context = current.full_context();
  return delta;
}

Entry element_remove_observed(const Entry& current, const CausalPast& causal_past) {
  // A context covers all dots of a replica up to a counter, so a live dot that is not in
  // `causal_token` may be covered by a higher dot that is. The delta keeps such a dot live, so that
  // it survives the merge.
  Entry delta;
  for (const LiveDot& l : current.live) {
    if (causal_past.contains(l.dot)) delta.context.raise(l.dot);
  }
  for (const LiveDot& l : current.live) {
    if (!causal_past.contains(l.dot) && delta.context.covers(l.dot)) delta.live.push_back(l);
  }
  return delta;
}

Entry meta_extend_expiry(const Entry& current, const Dot& dot, Number expires_at_ms) {
  Entry delta = element_remove(current);
  Payload payload;
  payload.expires_at_ms = std::max(expires_at_ms, meta_expiry_ms(current));
  delta.live.push_back(LiveDot{dot, payload});
  return delta;
}

Number meta_expiry_ms(const Entry& meta) {
  Number expiry_ms = 0;
  for (const LiveDot& l : meta.live) expiry_ms = std::max(expiry_ms, l.payload.expires_at_ms);
  return expiry_ms;
}

}  // namespace vordb::crdt
