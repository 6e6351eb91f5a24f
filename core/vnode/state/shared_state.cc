#include "core/vnode/state/shared_state.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/storage/codec.h"
#include "proto/storage.pb.h"

namespace vordb::vnode {

SharedState::SharedState(PlacementId placement, const VnodeInit& init,
                         const Configuration& configuration)
    : id(placement),
      self{init.node, init.incarnation, init.generation},
      time(init.hlc_floor),
      log(placement),
      tasks(init.first_op) {
  status.created_epoch = configuration.epoch;
  update_roles(configuration);
  // There is no fence to learn (D8) if the placement still has its initial owners, so that nothing
  // was written before, or if no other node can have data. Both values below are epochs: that of
  // the last change of the owners, and that of the first bucket with this replication factor.
  const bool is_initial_owner =
      roles.is_owner && id.n > 0 && id.n <= kMaxReplication &&
      roles.partition_version <= configuration.replication_since[id.n - 1];
  // A node becomes an owner by receiving the data, so the only owner lacks a vnode only if nothing
  // was written. Its peers may have no vnode either, and would never announce one.
  const bool is_only_owner =
      roles.is_owner && roles.owners.size() == 1 && roles.all_owners.size() == 1;
  status.is_activated = status.is_complete = status.can_serve_reads =
      is_sole_owner() || is_only_owner || is_initial_owner;
  if (is_initial_owner) status.results_since_epoch = roles.idempotency_owner_since;
  status.fence.raise(self);
}

pb::VnodeState SharedState::to_record(bool is_dropped) const {
  pb::VnodeState record;
  to_pb(self, record.mutable_self());
  record.set_dropped(is_dropped);
  if (is_dropped) return record;
  encode_status(status, &record);
  return record;
}

PeerView SharedState::own_view(const Configuration& configuration) const {
  PeerView view;
  view.replica = self;
  view.clock = durable.clock_without_voids();
  view.stable_time = stable_time.local;
  view.fence = durable.status.fence;
  // With these two, all owners seal a retired replica ID up to the same counter (D9).
  view.retired_contexts = retired_contexts(durable, configuration);
  view.sealed_counters = sealed_counters(durable);
  view.epoch = roles.epoch;
  view.partition_version = roles.partition_version;
  view.is_activated = durable.status.is_activated;
  view.is_complete = durable.status.is_complete;
  view.content_hash = announcement_hash(view);
  return view;
}

bool SharedState::is_converged(const Configuration& configuration) const {
  if (stable_time.pending_request() != Hlc{} || !durable.status.is_activated ||
      !durable.status.is_complete)
    return false;
  const auto views = peers.agreeing_views(peer_context(configuration));
  if (!views) return false;
  const crdt::VnodeClock local = durable.clock_without_voids();
  return std::all_of(views->begin(), views->end(), [&](const PeerView* view) {
    return view->is_complete && view->clock.covers(local) && local.covers(view->clock);
  });
}

std::vector<std::pair<NodeNumber, uint64_t>> SharedState::unacknowledged_dots() const {
  const crdt::VnodeClock local = durable.clock_without_voids();
  std::vector<std::pair<NodeNumber, uint64_t>> missing;
  for (const NodeNumber receiver : roles.receivers) {
    const PeerView* peer = peers.find(receiver);
    missing.emplace_back(receiver,
                         local.count_missing(peer ? peer->covered_dots() : crdt::VnodeClock{}));
  }
  return missing;
}

crdt::VersionVector SharedState::trim_log_in_memory(const Configuration& configuration) {
  crdt::VersionVector acknowledged =
      peers.acknowledged_base(durable.clock.base(), roles.peers, peer_context(configuration));
  journaled.trim(acknowledged);
  log.trim_without_rows(acknowledged);
  return acknowledged;
}

void SharedState::update_roles(const Configuration& configuration) {
  roles = compute_roles(configuration, id, self.node);
  peers.retain_peers(roles.peers);
  lifecycle.set_current_move(roles.move_epoch);
  // No other owner can have results of idempotent requests that this one would have to wait for.
  if (is_sole_owner()) status.results_since_epoch = roles.idempotency_owner_since;
}

// The owner that removes an expired key must have every acknowledged renewal of its TTL, or it
// would remove data that the renewal kept alive. W owners have such a renewal, so once all but W-1
// owners have announced a time after the expiry, one of their announcements includes it. A renewal
// that is acknowledged later arrived after the key had expired. W is the bucket's, so a renewal
// that a client sent with a lower `w` is protected only once W owners have it.
bool SharedState::has_all_renewals(const Bucket& bucket, Hlc expiry,
                                   const Configuration& configuration) const {
  const size_t owners = roles.owners.size();
  const size_t w = std::min<size_t>({bucket.established_quorums().write.of(owners),
                                     bucket.target_quorums().write.of(owners), owners});
  const auto is_covered = [&](NodeNumber owner) {
    if (owner == self.node) return true;
    const PeerView* view = peers.find_current(owner, peer_context(configuration));
    return view && view->hlc > expiry && clock.covers(view->clock);
  };
  return size_t(std::count_if(roles.owners.begin(), roles.owners.end(), is_covered)) + w > owners;
}

bool SharedState::has_writes_before(uint64_t partition_version) const {
  return std::all_of(roles.site_peers.begin(), roles.site_peers.end(), [&](NodeNumber peer) {
    const PeerView* view = peers.find_covered(peer);
    return view && view->partition_version >= partition_version;
  });
}

bool SharedState::has_site_backlog(std::span<const NodeNumber> suspected) const {
  constexpr uint64_t kMaxDotsInFlight = 16;
  return std::ranges::any_of(roles.site_peers, [&](NodeNumber peer) {
    const PeerView* view = peers.find(peer);
    if (!view || !view->is_complete || contains(suspected, peer) || clock.covers(view->clock))
      return false;
    crdt::VnodeClock site_dots;
    for (const crdt::VnodeClock::Replica& replica : view->clock.replicas()) {
      if (contains(roles.site_peers, replica.id.node)) site_dots.join(replica);
    }
    return site_dots.count_missing(clock) > kMaxDotsInFlight;
  });
}

bool SharedState::has_pending_results() const {
  return !roles.is_idempotency_owner && uncommitted.any_group([&](const CommitGroup& group) {
    return std::any_of(
        group.stored_results.begin(), group.stored_results.end(),
        [&](const KeyedResult& result) { return result.second.dot.replica == self; });
  });
}

void SharedState::add_to(Fingerprint& fingerprint) const {
  for_each_field(
      [&](std::string_view name, const auto& field) {
        // The uncommitted writes contain operation IDs.
        if (name != "uncommitted") add_fields(field, fingerprint);
      },
      *this);
  uncommitted.add_to(fingerprint, tasks.next_op());
}

void SharedState::check_invariants() const {
  VORDB_SLOW_ASSERT(!uncommitted.any_group([](const auto& g) { return g.unlogged_dots != 0; }),
                    "every dot must be committed together with its log record");
  VORDB_ASSERT(stable_time.local <= time.last(),
               "later mutations must be above the stable time (D10)");
  VORDB_ASSERT(status.is_complete || !durable.status.is_complete,
               "a complete replica must stay complete (D16)");
  VORDB_SLOW_ASSERT(clock.covers(durable.clock), "the vnode clock must only grow (I7)");
  VORDB_SLOW_ASSERT(!uncommitted.empty() || clock == durable.clock,
                    "every change of the clock must be in a batch (D1)");
  VORDB_SLOW_ASSERT(status.fence.latest(self.node) && *status.fence.latest(self.node) >= self,
                    "the fence must retire the earlier generations of this vnode (D8)");
  VORDB_SLOW_ASSERT(is_erased() || durable.clock.base().covers(log.trimmed_through()),
                    "the log must be trimmed only within the durable base (D15)");
  tasks.check_invariants();
}

}  // namespace vordb::vnode
