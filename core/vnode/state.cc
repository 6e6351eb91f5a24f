#include "core/vnode/state.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/storage/codec.h"
#include "proto/storage.pb.h"

namespace vordb::vnode {

State::State(PlacementId placement, const VnodeInit& init, const Configuration& configuration)
    : id(placement),
      self{init.node, init.incarnation, init.generation},
      time(init.hlc_floor),
      log(placement),
      tasks(init.first_op) {
  update_roles(configuration);
  // There is no fence to learn (D8) if the placement still has its initial owners, so that nothing
  // was written before, or if no other node can have data.
  const bool is_initial_owner = roles.owner && id.n > 0 && id.n <= kReplicationMax &&
                                roles.pv <= configuration.replication_since[id.n - 1];
  status.fenced = status.complete = status.synced = sole_owner() || is_initial_owner;
  if (is_initial_owner) status.results_since = roles.idempotency_owner_since;
  status.fence.raise(self);
}

pb::VnodeState State::to_record(bool dropped) const {
  pb::VnodeState record;
  to_pb(self, record.mutable_self());
  record.set_dropped(dropped);
  if (dropped) return record;
  encode_status(status, &record);
  return record;
}

PeerView State::own_view(const Configuration& configuration) const {
  PeerView view;
  view.replica = self;
  view.clock = durable.clock_without_voids();
  view.stable = stable.stable;
  view.fence = durable.status.fence;
  view.contexts = retired_contexts(durable, configuration);
  view.sealed = sealed_counters(durable);
  view.epoch = roles.epoch;
  view.pv = roles.pv;
  view.fenced = durable.status.fenced;
  view.complete = durable.status.complete;
  view.content_hash = announcement_hash(view);
  return view;
}

bool State::is_converged(const Configuration& configuration) const {
  if (stable.pending_request() != Hlc{} || !durable.status.fenced || !durable.status.complete)
    return false;
  const auto views = peers.agreeing_views(peer_context(configuration));
  if (!views) return false;
  const crdt::VnodeClock local = durable.clock_without_voids();
  return std::all_of(views->begin(), views->end(), [&](const PeerView* view) {
    return view->complete && view->clock.covers(local) && local.covers(view->clock);
  });
}

std::vector<std::pair<NodeNumber, uint64_t>> State::unacknowledged_dots() const {
  const crdt::VnodeClock local = durable.clock_without_voids();
  std::vector<std::pair<NodeNumber, uint64_t>> missing;
  for (const NodeNumber receiver : roles.receivers) {
    const PeerView* peer = peers.find(receiver);
    missing.emplace_back(receiver, local.count_missing(peer ? peer->seen() : crdt::VnodeClock{}));
  }
  return missing;
}

void State::update_roles(const Configuration& configuration) {
  const uint64_t pv_before = roles.pv;
  roles = roles_of(configuration, id, self.node);
  // Announcements made under another partition version do not count toward a move.
  if (roles.pv != pv_before) announced.mark_urgent();
  peers.keep_only(roles.others);
  progress.keep_only(roles.others);
  std::erase_if(catch_up.first_missing,
                [&](const auto& peer) { return !contains(roles.others, peer.first); });
  lifecycle.set_current_move(roles.move);
  if (sole_owner()) status.results_since = roles.idempotency_owner_since;
}

bool State::has_pending_results() const {
  return !roles.is_idempotency_owner && uncommitted.any([&](const CommitGroup& group) {
    return std::any_of(
        group.stored_results.begin(), group.stored_results.end(),
        [&](const KeyedResult& result) { return result.second.dot.replica == self; });
  });
}

void State::add_to(Fingerprint& fingerprint) const {
  for_each_field(
      [&](std::string_view name, const auto& field) {
        // The uncommitted writes contain operation IDs.
        if (name != "uncommitted") add_fields(field, fingerprint);
      },
      *this);
  uncommitted.add_to(fingerprint, tasks.next_op());
}

void State::check() const {
  VORDB_ASSERT(uncommitted.open().unlogged == 0,
               "every dot must be committed together with its log record");
  tasks.check();
  incoming_snapshot.check();
  snapshot_sessions.check();
  scrub.check();
  requests.check();
}

}  // namespace vordb::vnode
