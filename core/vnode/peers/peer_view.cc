#include "core/vnode/peers/peer_view.h"

#include "core/base/fields.h"

namespace vordb::vnode {

uint32_t announcement_hash(const PeerView& view) {
  Fingerprint fingerprint;
  add_fields(view.replica, fingerprint);
  add_fields(view.partition_version, fingerprint);
  add_fields(view.is_activated, fingerprint);
  add_fields(view.is_complete, fingerprint);
  add_fields(view.clock, fingerprint);
  add_fields(view.fence, fingerprint);
  add_fields(view.retired_contexts, fingerprint);
  add_fields(view.sealed_counters, fingerprint);
  const auto [high, low] = fingerprint.digest();
  return uint32_t(high ^ (low >> 32)) | 1;  // 0 is reserved for "no announcement"
}

crdt::VnodeClock PeerView::covered_dots() const {
  crdt::VnodeClock covered_dots = clock;
  for (const auto& c : sealed_counters.components()) covered_dots.raise_base(c.replica, c.counter);
  return covered_dots;
}

}  // namespace vordb::vnode
