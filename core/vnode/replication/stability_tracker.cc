#include "core/vnode/replication/stability_tracker.h"

#include <algorithm>
#include <utility>

#include "core/env/marks.h"
#include "core/env/vnode_fault_points.h"

namespace vordb::vnode {

using crdt::Dot;
using crdt::ReplicaId;
using crdt::VersionVector;
using crdt::VnodeClock;

bool StabilityTracker::admit_sender(const ReplicaId& from) {
  if (!contains(vnode.roles.peers, from.node) ||
      is_retired(from, vnode.status.fence, turn.configuration))
    return false;
  const ReplicaId* known = vnode.status.fence.latest(from.node);
  if (!known || *known < from) mutable_status().fence.raise(from);
  return true;
}

void StabilityTracker::merge_fence(const Fence& fence) {
  Fence joined = vnode.status.fence;
  if (joined.join(fence)) mutable_status().fence = std::move(joined);
  if (!vnode.is_superseded() || !vnode.status.is_activated) return;
  // This node runs from a cloned disk or a restored backup, and must not serve.
  mutable_status().is_activated = false;
  turn.env.mark(Mark::kVnodeSuperseded);
  turn.env.telemetry.log(
      LogLevel::kError,
      "peers report a newer process of this node, so its disk is a clone or backup; "
      "deactivating this vnode");
}

bool StabilityTracker::try_seal() {
  const Configuration& configuration = turn.configuration;
  const Fence& fence = vnode.durable.status.fence;
  if (!vnode.durable.has_batch) return false;
  const auto views = vnode.peers.covered_views(vnode.peer_context(configuration));
  if (!views) return false;
  VersionVector highest;
  const auto raise = [&](const ReplicaId& id, uint64_t counter) {
    // A member whose admission is not known here may be an owner already.
    const bool is_lost = !vnode.status.is_complete && id.node != vnode.self.node &&
                         configuration.is_member(id.node) && !contains(vnode.roles.peers, id.node);
    if (is_lost || is_retired(id, fence, configuration)) highest.raise(id, counter);
  };
  const auto raise_clock = [&](const VnodeClock& clock) {
    for (const VnodeClock::Replica& r : clock.replicas()) raise(r.id, clock.highest_of(r.id));
  };
  const auto raise_all = [&](const VersionVector& counters) {
    for (const auto& c : counters.components()) raise(c.replica, c.counter);
  };
  // Everything that any owner has of a retired replica must be merged first. The rest is lost.
  raise_clock(vnode.durable.clock);
  raise_all(vnode.durable.unstripped_contexts);
  raise_all(vnode.status.copied_dots);
  for (const PeerView* view : *views) {
    raise_clock(view->clock);
    raise_all(view->sealed_counters);
    raise_all(view->retired_contexts);
  }
  apply_seals(highest);
  if (!vnode.status.seals.all_sealed(fence, configuration)) {
    mutable_status().seals.mark_all_sealed(fence, configuration);
  }
  return true;
}

void StabilityTracker::apply_seals(const VersionVector& sealed_counters) {
  for (const auto& c : sealed_counters.components()) {
    if (vnode.clock.base_of(c.replica) >= c.counter) continue;
    ReplicaStatus& status = mutable_status();
    // Announcements keep using the clock from before the seal, so no peer waits for a lost dot.
    if (!status.seals.contains(c.replica)) {
      const VnodeClock::Replica* known = vnode.clock.find(c.replica);
      status.seals.add(known ? *known : VnodeClock::Replica{c.replica, 0, {}});
    }
    open_group().sealed_bases.push_back(Dot{c.replica, c.counter});
    vnode.clock.raise_base(c.replica, c.counter);
  }
}

void StabilityTracker::update_stable_time() {
  // Until advance() finds otherwise, assume that this vnode's own timestamp is the limit.
  vnode.stable_time.is_limited_locally = true;
  const Hlc own = announced_time();
  if (vnode.is_sole_owner())
    return vnode.stable_time.advance(own, vnode.durable.clock, /*views=*/{});
  // The clocks of incomplete vnodes can agree while their entries differ.
  if (!vnode.status.is_activated || !vnode.status.is_complete || !vnode.durable.has_batch ||
      turn.env.buggify(VnodeFaultPoint::kDelayStableTime))
    return;
  const auto views = vnode.peers.covered_views(vnode.peer_context(turn.configuration));
  if (views) vnode.stable_time.advance(own, vnode.durable.clock, *views);
  // The next commit may cover a later announcement.
  vnode.stable_time.is_limited_locally |= vnode.peers.is_lagging();
}

}  // namespace vordb::vnode
