#include "core/vnode/replication/catch_up.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "core/env/vnode_fault_points.h"
#include "core/env/vnode_knobs.h"
#include "core/storage/codec.h"
#include "core/vnode/replication/announcer.h"
#include "proto/peer.pb.h"

namespace vordb::vnode {

using Phase = CatchUpState::Phase;

const PeerView* CatchUp::source_view(NodeNumber peer) const {
  if (!vnode.roles.is_serving() || !vnode.status.is_activated || vnode.is_corrupt() ||
      vnode.is_erased() || awaits_snapshot_ || contains(turn.blocked_peers, peer))
    return nullptr;
  const PeerView* view = vnode.peers.find_current(peer, vnode.peer_context(turn.configuration));
  return view && view->is_complete && !vnode.clock.covers(view->clock) ? view : nullptr;
}

std::optional<NodeNumber> CatchUp::find_next_source(NodeNumber silent) const {
  for (std::vector<NodeNumber> peers : {vnode.roles.site_peers, vnode.roles.peers}) {
    std::rotate(peers.begin(), std::ranges::find(peers, silent), peers.end());
    for (const NodeNumber peer : peers) {
      if (peer != silent && turn.is_available(peer) && source_view(peer)) return peer;
    }
  }
  return std::nullopt;
}

bool CatchUp::has_site_source() const {
  // Fewer dots are usually in flight.
  const uint64_t min_dots = vnode.status.is_complete ? turn.env.knobs.vnode.catch_up_threshold : 0;
  const std::vector<NodeNumber>& peers = vnode.roles.site_peers;
  return std::any_of(peers.begin(), peers.end(), [&](NodeNumber peer) {
    const PeerView* view = turn.is_available(peer) ? source_view(peer) : nullptr;
    return view && view->clock.count_missing(vnode.clock) > min_dots;
  });
}

uint64_t CatchUp::next_deadline_us(NodeNumber source) const {
  const TransferWindow* window = distant_window(source);
  return turn.env.clock.monotonic_us() +
         turn.env.knobs.vnode.catch_up_timeout_intervals * turn.options.sync_interval_ms * 1000 +
         kPollIntervalUs + (window ? window->extra_timeout_us() : 0);
}

bool CatchUp::try_acquire_slot(NodeNumber source, uint64_t deadline_us) {
  const VnodeKnobs& knobs = turn.env.knobs.vnode;
  const uint64_t now_us = turn.env.clock.monotonic_us();
  TransferWindow* window = distant_window(source);
  return window ? window->acquire(vnode.id, knobs.max_distant_transfers, now_us, deadline_us)
                : turn.background_limits.catch_ups.acquire(vnode.id, knobs.max_catch_ups, now_us,
                                                           deadline_us);
}

// A peer's deltas precede its announcement on the same link, so its own dots are missing only if
// they were lost. Dots of third nodes may still be in flight, and count only once they are overdue.
void CatchUp::maybe_queue(NodeNumber peer, bool is_first) {
  CatchUpState& state = state_.catch_up_;
  const PeerView* view = source_view(peer);
  const bool is_in_site = contains(vnode.roles.site_peers, peer);
  if (!view || (!is_in_site && has_site_source())) {
    state.first_missing.erase(peer);
    return;
  }
  const auto previous = state.first_missing.find(peer);
  const bool overdue =
      previous != state.first_missing.end() && !vnode.clock.contains(previous->second);
  view->clock.for_each_missing(vnode.clock, [&](const crdt::Dot& dot) {
    state.first_missing[peer] = dot;
    return false;  // stop at the first
  });
  // A vnode that has just started or has no full copy cannot expect any of the dots as deltas.
  crdt::VnodeClock lost;
  for (const crdt::VnodeClock::Replica& replica : view->clock.replicas()) {
    if (is_first || !vnode.status.is_complete || replica.id.node == peer) lost.join(replica);
  }
  const bool due = overdue ||
                   lost.count_missing(vnode.clock) > turn.env.knobs.vnode.catch_up_threshold ||
                   turn.env.buggify(VnodeFaultPoint::kStartCatchUpEarly);
  // Requests may wait for the writes of this site, so those come first (S9).
  const bool is_fetching_in_site = state_.is_catching_up_from(vnode.roles.site_peers);
  const bool starts = due && (!state.is_active() || (is_in_site && !is_fetching_in_site));
  // The peer that announced last is the most likely to be up when a slot becomes free.
  const bool switches = state.session.phase == Phase::kQueued && is_in_site == is_fetching_in_site;
  if (!starts && !switches) return;
  if (state.is_active() && peer != state.session.source) stop();
  state.session = {Phase::kQueued, peer, next_deadline_us(peer), {}};
}

// A timeout would count as the latency of the link, and lengthen the following timeouts (S9).
void CatchUp::cancel_request_to(NodeNumber peer) {
  const CatchUpState::Session& session = state_.catch_up_.session;
  if (session.phase == Phase::kRequested && session.source == peer) stop();
}

void CatchUp::record_batch(NodeNumber peer, const pb::Updates& updates) {
  CatchUpState::Session& session = state_.catch_up_.session;
  crdt::VnodeClock dots;
  for (const pb::Dot& dot : updates.voids()) dots.add(from_pb(dot));
  for (const pb::KeyUpdate& key : updates.keys()) {
    for (const pb::LoggedDot& logged : key.dots()) dots.add(from_pb(logged.dot()));
  }
  const bool progress = !vnode.clock.covers(dots);
  // A batch that arrives after its timeout has used the link too.
  turn.background_limits.catch_up_rate.charge(
      updates.ByteSizeLong(), turn.options.handoff_bytes_per_s, turn.env.clock.monotonic_us());
  // Unsolicited or late data is only acknowledged, by an announcement, so that the peer sends more.
  if (session.phase != Phase::kRequested || session.source != peer) {
    if (progress) state_.announcements_.schedule_ack(peer);
    return;
  }
  record_transfer_latency(peer, session.requested_us);
  if (!progress) return stop();
  session = {Phase::kMerging, peer, next_deadline_us(peer), std::move(dots)};
}

void CatchUp::advance() {
  constexpr uint64_t kMaxUrgentDots = 1000;
  CatchUpState::Session& session = state_.catch_up_.session;
  if (session.phase == Phase::kIdle) return;
  const uint64_t now_us = turn.env.clock.monotonic_us();
  if (session.phase == Phase::kMerging && vnode.durable.clock.covers(session.batch)) {
    state_.announcements_.schedule_ack(session.source);
    session = {Phase::kQueued, session.source, next_deadline_us(session.source), {}};
  }
  if (now_us >= session.deadline_us && session.phase == Phase::kRequested) {
    record_transfer_latency(session.source, session.requested_us);
    // The next announcement would choose the source, and may always be that of the silent one.
    const std::optional<NodeNumber> next = find_next_source(session.source);
    stop();
    if (!next) return;
    session = {Phase::kQueued, *next, next_deadline_us(*next), {}};
  }
  if (now_us >= session.deadline_us ||
      (session.phase != Phase::kMerging && !source_view(session.source))) {
    return stop();
  }
  const uint64_t deadline_us = next_deadline_us(session.source);
  if (session.phase != Phase::kQueued) return;
  // Commands may be waiting for a new home, so the rate limit does not delay its last batches.
  // A read of an unopened database starts a barrier too (H9).
  const PeerView* view = source_view(session.source);
  const bool is_home = vnode.roles.has_database && vnode.roles.home.node == vnode.self.node;
  const bool is_urgent = view && (is_home || is_waiting_home_) &&
                         contains(vnode.roles.site_peers, session.source) &&
                         view->clock.count_missing(vnode.clock) <= kMaxUrgentDots;
  // A peer serves only a vnode that is announced as activated, that is, ready to accept data (D8).
  if (!vnode.durable.status.is_activated ||
      !(is_urgent || turn.background_limits.catch_up_rate.allows(now_us)) ||
      turn.env.disk.free_space() == FreeSpace::kCritical ||
      vnode.tasks.waiting_merge_bytes() > 2 * turn.env.knobs.vnode.max_waiting_merge_bytes ||
      !try_acquire_slot(session.source, deadline_us))
    return;
  state_.announcements_.cancel_ack(session.source);  // the request is itself an announcement
  session.phase = Phase::kRequested;
  session.deadline_us = deadline_us;
  session.requested_us = now_us;
  Announcer(*this, state_).request_catch_up(session.source);
}

void CatchUp::stop() {
  state_.catch_up_.session = {};
  turn.background_limits.release_transfer(vnode.id);
}

}  // namespace vordb::vnode
