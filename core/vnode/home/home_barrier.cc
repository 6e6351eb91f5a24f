#include "core/vnode/home/home_barrier.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/cluster/config/quorum.h"
#include "core/env/marks.h"
#include "core/env/vnode_knobs.h"

namespace vordb::vnode {

namespace {

// Probes are repeated at every poll for this long, and then once per sync interval.
constexpr uint64_t kFastProbingUs = 1'000'000;

ClientError home_not_ready() {
  return rejected(ErrorCode::kUnavailable, "the key's home replica is changing", "retry");
}

ClientError lacks_writes() {
  ClientError error =
      rejected(ErrorCode::kUnavailable, "the replica is still fetching missed writes", "retry");
  error.problem = ReplicaProblem::kStale;
  return error;
}

}  // namespace

// A peer that is available but silent, such as one with a corrupt vnode, gets some more time.
bool HomeState::needs_failover(const Roles& roles, const Turn& turn) const {
  if (!is_waiting() || fence_.has_passed || roles.home.is_failover()) return false;
  const uint64_t waited_us = turn.env.clock.monotonic_us() - barrier_.began_us;
  return waited_us >= 500 * turn.options.write_quorum_timeout_ms ||
         std::ranges::any_of(roles.site_peers, [&](NodeNumber peer) {
           return !barrier_.clocks.contains(peer) && !turn.is_available(peer);
         });
}

// ---- requests

// Coordinators wait for a short time. After that, they use an owner that has the missing writes, if
// one may be reachable. A planned change gets more time, because a fallback would be its only
// visible effect.
std::optional<ClientError> HomeBarrier::check_home() {
  if (!is_home() || (state_.phase_ != HomeState::Phase::kIdle && is_paused()))
    return home_not_ready();
  if (state_.phase_ == HomeState::Phase::kIdle) begin(/*is_planned=*/true);
  if (state_.phase_ == HomeState::Phase::kReady) return std::nullopt;
  HomeState::Barrier& barrier = state_.barrier_;
  const uint64_t waited_us = turn.env.clock.monotonic_us() - barrier.began_us;
  // Between distant zones, the probes and the fetch alone take longer than the usual wait.
  uint64_t distance_us = 0;
  for (const NodeNumber peer : vnode.roles.site_peers)
    distance_us = std::max(distance_us, round_trip_us(turn.round_trips, peer));
  if (waited_us < turn.env.knobs.vnode.home_wait_us + 3 * distance_us) return home_not_ready();
  if (lacks_only_unavailable_peers())
    return is_reconnecting() ? std::optional(home_not_ready()) : std::nullopt;
  const uint64_t timeout_us = turn.options.min_quorum_timeout_us();
  if (barrier.is_planned && waited_us < timeout_us / 2) return home_not_ready();
  barrier.has_redirected = true;
  turn.env.mark(Mark::kHomeRefersCommand);
  return lacks_writes();
}

// The responses of R owners show every acknowledged write, and keep earlier homes from completing
// another. They must also overlap the R owners that allowed each timestamp of those homes. A pause
// or a peer's return needs no new barrier, because no other owner has executed commands meanwhile.
std::optional<ClientError> HomeBarrier::check_fenced(const Bucket& database) {
  if (!is_home()) return home_not_ready();
  if (state_.phase_ == HomeState::Phase::kIdle) begin(/*is_planned=*/true);
  HomeState::Fence& fence = state_.fence_;
  const Quorum read = database.quorums().read;
  const size_t quorum = failover_quorum(read.of(vnode.id.n), vnode.id.n);
  if (fence.has_passed || quorum <= fence.passed_quorum) return std::nullopt;
  const auto is_reached = [&](const std::vector<NodeNumber>& owners) {
    return size_t(std::ranges::count_if(owners, [&](NodeNumber node) {
             return node == vnode.self.node || contains(fence.covered, node);
           })) >= std::min(failover_quorum(read.of(owners.size()), owners.size()), owners.size());
  };
  if (!vnode.roles.home.is_failover() || !(vnode.roles.peers.empty() || has_full_copy()))
    return home_not_ready();
  if (!is_reached(vnode.roles.owners) || !is_reached(vnode.roles.next_owners)) {
    if (!state_.is_waiting()) begin(/*is_planned=*/true);  // the owners have changed since
    return home_not_ready();
  }
  // Advancing the clock instead of waiting would make locks expire early.
  if (vnode.time.advance(turn.env.clock.now()).ms() <= fence.bound_ms) return home_not_ready();
  turn.env.mark(Mark::kHomeFailsOver);
  fence.passed_quorum = quorum;
  return std::nullopt;
}

// A coordinator with another partition version may suspect a node that is no longer the home.
std::optional<ClientError> HomeBarrier::check_fallback(HomeRole role,
                                                       uint64_t partition_version) const {
  if (partition_version != vnode.roles.partition_version) return home_not_ready();
  if (is_reconnecting()) turn.env.mark(Mark::kFallbackAfterPause);
  // After a pause, the vnode has yet to learn which writes it has missed.
  if (is_reconnecting()) return role == HomeRole::kFallback ? lacks_writes() : home_not_ready();
  if (role == HomeRole::kFallback && (is_stale_ || !has_full_copy())) return lacks_writes();
  return std::nullopt;
}

// ---- the barrier

bool HomeBarrier::has_full_copy() const {
  const ReplicaStatus& status = vnode.durable.status;
  return status.is_activated && status.is_complete && status.can_serve_reads;
}

bool HomeBarrier::is_covered(NodeNumber peer) const {
  const auto reported = state_.barrier_.clocks.find(peer);
  return reported != state_.barrier_.clocks.end() && vnode.durable.clock.covers(reported->second);
}

bool HomeBarrier::lacks_only_unavailable_peers() const {
  return has_full_copy() &&
         std::all_of(vnode.roles.site_peers.begin(), vnode.roles.site_peers.end(),
                     [&](NodeNumber peer) { return is_covered(peer) || !turn.is_available(peer); });
}

// The same node may be named again after another home has executed commands.
void HomeBarrier::on_configuration_change(const Home& previous) {
  const bool has_changed = previous != vnode.roles.home;
  if (has_changed || !is_home()) {
    state_.phase_ = HomeState::Phase::kIdle;
    state_.barrier_ = {};
    state_.fence_ = {.bound_ms = vnode.granted_bound_ms};
  }
  if (state_.phase_ == HomeState::Phase::kIdle && is_home() && vnode.roles.has_database)
    begin(/*is_planned=*/has_changed || !vnode.peers.empty());
  advance();
}

void HomeBarrier::repeat() {
  if (state_.phase_ != HomeState::Phase::kIdle) begin(/*is_planned=*/false);
}

void HomeBarrier::begin(bool is_planned) {
  VORDB_ASSERT(is_home(), "only the home may become ready (H2)");
  state_.phase_ = HomeState::Phase::kWaiting;
  state_.barrier_ = {.began_us = turn.env.clock.monotonic_us(), .is_planned = is_planned};
  if (vnode.roles.site_peers.empty()) return advance();
  state_.barrier_.id = new_session_id();
  send_probes();
}

void HomeBarrier::advance() {
  if (state_.phase_ != HomeState::Phase::kWaiting) return;
  const std::vector<NodeNumber>& peers = vnode.roles.site_peers;
  if (vnode.roles.home.is_failover()) record_covered_peers();
  if (!vnode.roles.peers.empty() && !has_full_copy()) return;
  if (!std::all_of(peers.begin(), peers.end(), [&](NodeNumber peer) { return is_covered(peer); }))
    return;
  state_.fence_.has_passed = !vnode.roles.home.is_failover();
  // The responses predate the fallbacks that this barrier has caused. The next one has no backlog.
  if (state_.barrier_.has_redirected) return begin(/*is_planned=*/false);
  state_.phase_ = HomeState::Phase::kReady;
  state_.barrier_ = {};
}

void HomeBarrier::record_covered_peers() {
  HomeState::Fence& fence = state_.fence_;
  for (const auto& [peer, bound_ms] : state_.barrier_.bounds_ms) {
    if (contains(fence.covered, peer) || !is_covered(peer)) continue;
    fence.covered.push_back(peer);
    fence.bound_ms = std::max(fence.bound_ms, bound_ms);
  }
}

bool HomeBarrier::poll() {
  const Home& home = vnode.roles.home;
  if (turn.is_stopping && vnode.roles.has_database && home.node != 0 && !is_home() &&
      !state_.is_released(home))
    send_probe(home.node, /*id=*/0);
  const HomeState::Barrier& barrier = state_.barrier_;
  if (!state_.is_waiting() || turn.env.clock.monotonic_us() < barrier.next_probe_us) return false;
  send_probes();
  return std::any_of(barrier.clocks.begin(), barrier.clocks.end(),
                     [&](const auto& peer) { return !vnode.clock.covers(peer.second); });
}

void HomeBarrier::send_probes() {
  HomeState::Barrier& barrier = state_.barrier_;
  const uint64_t now_us = turn.env.clock.monotonic_us();
  if (now_us >= barrier.began_us + kFastProbingUs)
    barrier.next_probe_us = now_us + turn.options.sync_interval_ms * 1000;
  for (const NodeNumber peer : vnode.roles.site_peers) {
    if (!barrier.clocks.contains(peer)) send_probe(peer, barrier.id);
  }
}

void HomeBarrier::send_probe(NodeNumber to, uint64_t id) {
  const HomeProbe probe{.placement = vnode.id, .id = id, .home_epoch = vnode.roles.home.epoch};
  turn.outbox.push_back(Envelope{actor_id(), probe, to});
}

// The shard has checked that this vnode knows of the probe's home. Commands that it executed before
// may still be uncommitted, and the response must include them.
void HomeBarrier::receive(const HomeProbe& probe) {
  if (vnode.is_erased()) return reject_without_vnode(probe, vnode.self.node, turn.outbox);
  if (vnode.is_corrupt() || vnode.is_superseded()) return;
  if (is_home() && state_.phase_ == HomeState::Phase::kIdle) begin(/*is_planned=*/true);
  CommitGroup* newest = vnode.uncommitted.newest_group();
  if (!newest) return respond(probe);
  std::erase_if(newest->home_probes, [&](const HomeProbe& old) { return old.from == probe.from; });
  newest->home_probes.push_back(probe);
}

void HomeBarrier::respond(const HomeProbe& probe) {
  HomeStatus status{.placement = vnode.id,
                    .id = probe.id,
                    .clock = vnode.durable.clock_without_voids(),
                    .hlc = vnode.time.last(),
                    .bound_ms = vnode.granted_bound_ms};
  if (is_ready() ||
      (state_.is_waiting() && is_covered(probe.from) && lacks_only_unavailable_peers()))
    status.ready_epoch = vnode.roles.home.epoch;
  turn.outbox.push_back(Envelope{actor_id(), std::move(status), probe.from});
}

void HomeBarrier::receive(HomeStatus&& status) {
  const Home& home = vnode.roles.home;
  if (status.from == home.node && status.ready_epoch == home.epoch)
    state_.released_epoch_ = home.epoch;
  if (!state_.is_waiting() || status.id != state_.barrier_.id ||
      !contains(vnode.roles.site_peers, status.from))
    return;
  // A key that the peer has shown as expired must not return, and later writes must win.
  vnode.time.observe(status.hlc, turn.env.clock.now());
  state_.barrier_.bounds_ms.try_emplace(status.from, status.bound_ms);
  state_.barrier_.clocks.try_emplace(status.from, std::move(status.clock));
  advance();
}

}  // namespace vordb::vnode
