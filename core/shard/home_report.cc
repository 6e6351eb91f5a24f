#include "core/shard/home_report.h"

#include <algorithm>
#include <map>
#include <optional>
#include <tuple>

#include "core/base/sort_unique.h"
#include "core/cluster/config/homes.h"

namespace vordb {

namespace {

using HomeCounts = std::map<NodeNumber, size_t>;

// Returns the owner that takes over from a home that stops or has a full disk, or 0 if none can.
// Among equally suitable owners, it is the one that has received the fewest homes.
NodeNumber choose_next_home(const vnode::Vnode& vnode, const vnode::Turn& turn,
                            const PeerHealth& peers, HomeCounts& received) {
  NodeNumber best = 0;
  const auto rank = [&](NodeNumber node) {
    return std::tuple(peers.is_full(node),
                      turn.configuration.member(node)->status != MemberStatus::kUp, received[node]);
  };
  for (const NodeNumber owner : vnode.roles().owners) {
    const vnode::PeerView* view = vnode.state().peers.find(owner);
    if (!view || !view->is_complete || !turn.is_available(owner) ||
        turn.configuration.is_stopping(owner) || (peers.is_full(owner) && !turn.is_stopping))
      continue;
    if (best == 0 || rank(owner) < rank(best)) best = owner;
  }
  ++received[best];
  return best;
}

// A stopping node cannot wait for nodes that have failed.
bool awaits_handover(const vnode::Vnode& vnode, const vnode::Turn& turn) {
  const vnode::Roles& roles = vnode.roles();
  if (roles.home.node != vnode.self().node) {
    return roles.home.node != 0 && turn.is_available(roles.home.node) &&
           !vnode.features().home.is_released(roles.home);
  }
  // A pending owner can take over once it has copied the partition.
  return std::any_of(roles.site_peers.begin(), roles.site_peers.end(), [&](NodeNumber peer) {
    return (contains(roles.owners, peer) || contains(roles.next_owners, peer)) &&
           turn.is_available(peer);
  });
}

// The ring spreads the first owners evenly, so homes return to them.
bool should_claim(const vnode::Vnode& vnode, const vnode::Turn& turn) {
  const vnode::Roles& roles = vnode.roles();
  const auto position = [&](NodeNumber node) {
    return std::find(roles.owners.begin(), roles.owners.end(), node);
  };
  const vnode::ReplicaStatus& status = vnode.state().durable.status;
  // A broken link to any member would make another owner take the home back (H11).
  if (roles.has_fenced_database && std::ranges::any_of(turn.suspected_peers, [&](NodeNumber node) {
        return turn.configuration.site_of(node) == roles.site;
      }))
    return false;
  return position(vnode.self().node) < position(roles.home.node) && roles.move_epoch == 0 &&
         status.is_complete && status.can_serve_reads &&
         !vnode.lags_behind_site(turn.suspected_peers) &&
         cluster::allows_claim(turn.configuration, vnode.id(), roles.site) &&
         std::all_of(
             roles.site_peers.begin(), roles.site_peers.end(),
             [&](NodeNumber peer) {
               // Commands wait until the new home has fetched what it lacks.
               const vnode::PeerView* view = vnode.state().peers.find(peer);
               return turn.is_available(peer) && view && vnode.state().clock.covers(view->clock);
             });
}

// Whether the node and another member of its site cannot reach each other, although both are up.
bool has_broken_link(NodeNumber node, const PeerHealth& peers, const Configuration& configuration) {
  return std::ranges::any_of(peers.broken_links, [&](const PeerHealth::Link& link) {
    return (link.first == node || link.second == node) &&
           configuration.site_of(link.first) == configuration.site_of(link.second);
  });
}

// H11. Returns the move that a fenced database needs, if any. All owners choose the same successor,
// so that the first entry makes the proposals of the others obsolete.
std::optional<HomeMove> plan_replacement(const vnode::Vnode& vnode, const vnode::Turn& turn,
                                         const PeerHealth& peers) {
  const vnode::Roles& roles = vnode.roles();
  const NodeNumber self = vnode.self().node, home = roles.home.node;
  const bool is_faulty = turn.is_clock_ahead || vnode.is_corrupt();
  if (home == self && !is_faulty) {
    if (!vnode.features().home.needs_failover(roles, turn)) return std::nullopt;
    return HomeMove{vnode.id(), roles.partition_version, self, /*is_failover=*/true};
  }
  const bool has_failed = home == self || !turn.is_available(home);
  if (!has_failed && !has_broken_link(home, peers, turn.configuration)) return std::nullopt;
  std::optional<HomeMove> move;
  for (const NodeNumber owner : roles.owners) {
    const vnode::PeerView* view = vnode.state().peers.find(owner);
    const bool is_complete = owner == self ? !is_faulty && vnode.state().durable.status.is_complete
                                           : view && view->is_complete;
    if (owner == home || !is_complete || !turn.is_available(owner) ||
        turn.configuration.is_stopping(owner))
      continue;
    const bool is_healthy =
        !has_broken_link(owner, peers, turn.configuration) && !peers.is_full(owner);
    if (is_healthy || (has_failed && !move))
      move = {vnode.id(), roles.partition_version, owner, /*is_failover=*/has_failed};
    if (is_healthy) break;
  }
  return move;
}

// All vnodes count, because those with a database may wait for the transfers of the others.
void add_catch_up_progress(const VnodeSet& vnodes, ShardReport& report) {
  report.snapshot_bytes = vnodes.metrics.replication.snapshot_bytes_sent;
  vnodes.for_each([&](const vnode::Vnode& vnode) {
    for (const auto& [peer, dots] : vnode.unacknowledged_dots()) {
      if (contains(vnode.roles().site_peers, peer)) report.missing_dots[peer] += dots;
    }
  });
}

}  // namespace

void add_homes(const VnodeSet& vnodes, const vnode::Turn& turn, const PeerHealth& peers,
               ShardReport& report) {
  report.is_stopping = turn.is_stopping;
  const bool is_healthy = !turn.is_clock_ahead && !turn.is_disk_stalled && !report.has_corruption;
  if (turn.is_stopping) add_catch_up_progress(vnodes, report);
  HomeCounts received;
  vnodes.for_each([&](const vnode::Vnode& vnode) {
    for (const BucketId bucket : vnode.state().status.buckets) {
      if (turn.configuration.unopened_databases.contains(bucket))
        report.written_databases.push_back(bucket);
    }
    const vnode::Roles& roles = vnode.roles();
    if (roles.has_fenced_database && roles.is_owner && !vnode.state().is_erased()) {
      if (const std::optional<HomeMove> move = plan_replacement(vnode, turn, peers))
        report.home_replacements.push_back(*move);
    }
    if (!roles.has_database || roles.site_peers.empty() || vnode.state().is_erased() ||
        vnode.is_corrupt() || !(roles.is_serving() || roles.is_draining))
      return;
    report.is_catching_up |= vnode.lags_behind_site(turn.suspected_peers);
    NodeNumber to = 0;
    if (turn.is_stopping) report.awaits_handover |= awaits_handover(vnode, turn);
    if (turn.is_stopping || peers.is_full(vnode.self().node)) {
      if (roles.home.node == vnode.self().node) to = choose_next_home(vnode, turn, peers, received);
    } else if (is_healthy && should_claim(vnode, turn)) {
      to = vnode.self().node;
    }
    if (to != 0) report.home_moves.push_back({vnode.id(), roles.partition_version, to});
  });
  sort_unique(report.written_databases);
}

}  // namespace vordb
