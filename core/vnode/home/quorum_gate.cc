#include "core/vnode/home/quorum_gate.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "core/base/assert.h"
#include "core/env/marks.h"

namespace vordb::vnode {

namespace {

constexpr uint8_t kWantsAllQueue = UINT8_MAX;  // the queue for OwnerQuorums::wants_all
constexpr uint64_t kFirstGateRetryUs = 100'000;
constexpr size_t kMaxHeldProbes = 16;
// A busy owner's durable HLC bound is further ahead than this, so a grant needs no commit. A
// failover waits for the end of the last grant.
constexpr uint64_t kGrantMs = 200;
constexpr uint8_t kMaxGrantDoublings = 3;
constexpr uint64_t kLongGrantsUs = 10'000'000;

bool is_mutation(const GatedRequest& request) {
  return std::holds_alternative<Box<KeyTask>>(request);
}

// Removes the items at the front of each queue for which `take` returns true.
template <typename Queues, typename Take>
void take_fronts(Queues& queues, const Take& take) {
  for (auto& [size, queue] : queues) {
    while (!queue.empty() && take(queue.front().first, queue.front().second)) queue.pop_front();
  }
  std::erase_if(queues, [](const auto& row) { return row.second.empty(); });
}

template <typename Queues>
uint64_t oldest_us(const Queues& queues) {
  uint64_t oldest = UINT64_MAX;
  for (const auto& [size, queue] : queues) oldest = std::min(oldest, queue.front().first.since_us);
  return oldest;
}

OwnerQuorums& quorums_of(GatedRequest& request) {
  if (auto* read = std::get_if<KeyRead>(&request)) return read->quorums;
  if (auto* list = std::get_if<KeyList>(&request)) return list->quorums;
  return std::get<MutateTask>(std::get<Box<KeyTask>>(request)->action).mutation.quorums;
}

}  // namespace

uint8_t QuorumGate::cover_queue(const OwnerQuorums& quorums) const {
  return quorums.wants_all ? kWantsAllQueue : size_of(quorums.read);
}

template <typename Counts>
bool QuorumGate::has_quorum(Quorum quorum, const Counts& counts) const {
  const auto is_reached = [&](const std::vector<NodeNumber>& owners) {
    return std::ranges::count_if(owners, [&](NodeNumber node) {
             return turn.configuration.is_member(node) && (node == vnode.self.node || counts(node));
           }) >= ptrdiff_t(quorum.of(owners.size()));
  };
  return is_reached(vnode.roles.owners) &&
         (vnode.roles.next_owners.empty() || is_reached(vnode.roles.next_owners));
}

bool QuorumGate::has_responded(NodeNumber node, uint64_t GateState::Peer::* round,
                               const Wait& wait) const {
  const auto peer = state_.peers_.find(node);
  return peer != state_.peers_.end() && peer->second.*round >= wait.round;
}

// ---- requests and replies

// Another owner may reach more of them.
std::optional<ClientError> QuorumGate::check(const OwnerQuorums& quorums, bool is_write) const {
  const Quorum needed = is_write ? joint(quorums.read, quorums.write) : quorums.read;
  if (!needed.exceeds_one() ||
      has_quorum(needed, [&](NodeNumber node) { return turn.is_available(node); }))
    return std::nullopt;
  ClientError error =
      rejected(ErrorCode::kUnavailable,
               needed == quorums.read ? "too few replicas are reachable for the read quorum"
                                      : "too few replicas are reachable for the write quorum",
               "retry");
  error.problem = ReplicaProblem::kStale;
  return error;
}

bool QuorumGate::is_granted(const OwnerQuorums& quorums, uint64_t time_ms) const {
  return has_quorum(quorums.read, [&](NodeNumber node) {
    const auto peer = state_.peers_.find(node);
    return peer != state_.peers_.end() && peer->second.bound_ms > time_ms;
  });
}

std::optional<ClientError> QuorumGate::check_stamp(const OwnerQuorums& quorums, Hlc stamp) {
  if (is_granted(quorums, stamp.ms())) return std::nullopt;
  turn.env.mark(Mark::kGrantEndsBeforeStamp);
  lengthen_grants();
  return rejected(ErrorCode::kUnavailable, "the replicas have responded too slowly", "retry");
}

// Slow disks or links must not keep every grant from arriving in time.
void QuorumGate::lengthen_grants() {
  state_.grant_doublings_ = std::min<uint8_t>(state_.grant_doublings_ + 1, kMaxGrantDoublings);
  state_.doubled_until_us_ = turn.env.clock.monotonic_us() + kLongGrantsUs;
}

// The new home may have started without this write, and the owners now count for that home.
bool QuorumGate::try_withhold(uint64_t executed_version, Envelope& reply) {
  if (executed_version >= vnode.roles.home.failover_epoch) return false;
  turn.env.mark(Mark::kDeposedHomeWithholdsReply);
  if (auto* mutation = std::get_if<KeyMutationReply>(&reply.message)) {
    *mutation = {mutation->op, ClientError{ErrorCode::kUnavailable, Outcome::kUnknown,
                                           "the key's home replica was replaced", "retry"}};
    turn.outbox.push_back(std::move(reply));
  }
  return true;
}

bool QuorumGate::needs_cover(const OwnerQuorums& quorums) const {
  if (quorums.read == 0 || quorums.is_covered) return false;
  return quorums.wants_all ? vnode.roles.site_receivers != 0
                           : !has_quorum(quorums.read, [](NodeNumber) { return false; });
}

GateState::Wait QuorumGate::begin_wait(BucketId bucket, OwnerQuorums quorums) {
  if (state_.probe_.id == 0) state_.probe_.id = new_session_id() / 2 + 1;
  Wait wait{state_.probe_.id + 1, turn.env.clock.monotonic_us(), bucket, quorums};
  raise_quorums(wait);
  return wait;
}

// The bucket's quorums may have been raised since the request began (C39).
void QuorumGate::raise_quorums(Wait& wait) const {
  const Bucket* bucket = turn.configuration.bucket(wait.bucket);
  if (!bucket || wait.quorums.write == 0) return;
  wait.quorums.read = joint(wait.quorums.read, bucket->quorums().read);
  wait.quorums.write = joint(wait.quorums.write, bucket->quorums().write);
}

void QuorumGate::request_round(bool wants_clocks) {
  state_.wants_clocks_ |= wants_clocks;
  if (!std::exchange(state_.is_round_due_, true)) turn.vnodes_to_flush.push_back(vnode.id);
}

void QuorumGate::await_cover(BucketId bucket, OwnerQuorums quorums, GatedRequest&& request) {
  VORDB_ASSERT(!quorums.is_covered, "a request must cover its read quorum only once (H7)");
  Wait wait = begin_wait(bucket, quorums);
  if (const auto* read = std::get_if<KeyRead>(&request)) wait.comparison = comparer().begin(*read);
  if (const auto* task = std::get_if<Box<KeyTask>>(&request))
    wait.comparison = comparer().begin(std::get<MutateTask>((*task)->action).mutation);
  enqueue(wait, std::move(request));
}

void QuorumGate::await_comparison(KeyTask&& task) {
  vnode.tasks.latch(task);
  task.load = {};
  const uint64_t comparison = comparer().begin_latched(task);
  state_.covered_requests_.emplace(comparison, std::pair(Wait{}, Box<KeyTask>(std::move(task))));
}

void QuorumGate::enqueue(const Wait& wait, GatedRequest&& request) {
  state_.wants_bound_ |= wait.quorums.write != 0 && is_mutation(request);
  state_.requests_[cover_queue(wait.quorums)].emplace_back(wait, std::move(request));
  request_round(/*wants_clocks=*/true);
}

void QuorumGate::send_reply(DelayedReply&& reply) {
  if (reply.write_quorum == 0 || vnode.is_sole_owner())
    return turn.outbox.push_back(std::move(reply.envelope));
  if (try_withhold(reply.partition_version, reply.envelope)) return;
  Wait wait = begin_wait(reply.bucket, {.write = reply.write_quorum});
  wait.executed_version = reply.partition_version;
  const uint8_t size = size_of(wait.quorums.write);
  state_.required_ms_ = std::max(state_.required_ms_, reply.expiry_ms);
  // Unless something has changed since, the latest round serves this reply too.
  const bool is_probed = size <= state_.probe_quorum_ &&
                         state_.required_ms_ == state_.probe_.required_ms &&
                         state_.probe_.clock.covers(unsettled_dots(state_.probe_quorum_));
  if (is_probed) --wait.round;
  if (has_quorum(wait.quorums.write, [&](NodeNumber node) {
        return has_responded(node, &GateState::Peer::confirmed_round, wait);
      }))
    return turn.outbox.push_back(std::move(reply.envelope));
  state_.replies_[size].emplace_back(wait, std::move(reply.envelope));
  if (!is_probed) request_round(/*wants_clocks=*/false);
}

// A request for all owners waits for the available ones during half of its timeout.
bool QuorumGate::try_release(const Wait& wait, GatedRequest& request) const {
  const auto is_covered = [&](NodeNumber node) {
    return node == vnode.self.node || has_responded(node, &GateState::Peer::covered_round, wait);
  };
  if (!has_quorum(wait.quorums.read, is_covered)) return false;
  if (wait.quorums.write != 0 && is_mutation(request) &&
      !is_granted(wait.quorums, vnode.time.at(turn.env.clock.now()).ms()))
    return false;
  if (auto* read = std::get_if<KeyRead>(&request); read && wait.quorums.wants_all) {
    std::vector<NodeNumber> missing = vnode.roles.owners;
    std::erase_if(missing, [&](NodeNumber node) {
      return is_covered(node) || !turn.configuration.is_member(node);
    });
    if (std::ranges::any_of(missing, [&](NodeNumber node) { return turn.is_available(node); }) &&
        turn.env.clock.monotonic_us() < wait.since_us + 500 * turn.options.read_quorum_timeout_ms)
      return false;
    read->missing_owners = std::move(missing);
  }
  quorums_of(request).is_covered = true;
  return true;
}

std::vector<GatedRequest> QuorumGate::advance() {
  if (!state_.held_probes_.empty()) answer_held_probes();
  if (state_.is_idle()) return {};
  for (auto& [node, peer] : state_.peers_) {
    std::erase_if(peer.uncovered_clocks, [&, &round = peer.covered_round](const auto& response) {
      if (vnode.durable.clock.covers(response.second)) round = std::max(round, response.first);
      return response.first <= round;
    });
  }
  take_fronts(state_.replies_, [&](const Wait& wait, Envelope& reply) {
    const bool is_confirmed = has_quorum(wait.quorums.write, [&](NodeNumber node) {
      return has_responded(node, &GateState::Peer::confirmed_round, wait);
    });
    if (is_confirmed) turn.outbox.push_back(std::move(reply));
    return is_confirmed;
  });
  std::vector<GatedRequest> released;
  take_fronts(state_.requests_, [&](const Wait& wait, GatedRequest& request) {
    if (!try_release(wait, request)) return false;
    const std::optional<bool> has_passed = comparer().take_result(wait.comparison);
    if (has_passed) {
      quorums_of(request).is_disputed |= !*has_passed;
      released.push_back(std::move(request));
    } else {
      state_.covered_requests_.emplace(wait.comparison, std::pair(wait, std::move(request)));
    }
    return true;
  });
  release_compared(released);
  return released;
}

// The grants or the partition version may have ended during the comparison.
void QuorumGate::release_compared(std::vector<GatedRequest>& released) {
  for (const uint64_t comparison : comparer().take_concluded()) {
    auto covered = state_.covered_requests_.extract(comparison);
    if (covered.empty()) continue;
    auto& [wait, request] = covered.mapped();
    quorums_of(request).is_disputed = comparer().take_result(comparison) == false;
    const bool is_latched = wait.round == 0;
    quorums_of(request).is_covered = is_latched;
    raise_quorums(wait);
    if (is_latched || try_release(wait, request)) {
      released.push_back(std::move(request));
    } else {
      enqueue(begin_wait(wait.bucket, wait.quorums), std::move(request));
    }
  }
}

// ---- rounds

crdt::VnodeClock QuorumGate::site_clock() const {
  crdt::VnodeClock all = vnode.durable.clock_without_voids();
  if (!vnode.roles.has_remote_peers()) return all;
  crdt::VnodeClock own;
  for (const crdt::VnodeClock::Replica& replica : all.replicas()) {
    if (turn.configuration.site_of(replica.id.node) == vnode.roles.site) own.join(replica);
  }
  return own;
}

crdt::VnodeClock QuorumGate::unsettled_dots(uint8_t quorum) const {
  crdt::VnodeClock settled(vnode.log.trimmed_through());
  const size_t index = std::max<size_t>(quorum, 1) - 1;
  if (index < state_.settled_dots_.size())
    settled.join(crdt::VnodeClock(state_.settled_dots_[index]));
  return site_clock().without(settled);
}

// A handoff preserves only what W owners had before the move began (C19).
void QuorumGate::update_settled_dots() {
  const std::vector<NodeNumber>& owners = vnode.roles.owners;
  if (!vnode.roles.next_owners.empty()) return;
  state_.settled_dots_.resize(owners.size());
  for (const crdt::VnodeClock::Replica& replica : vnode.durable.clock.replicas()) {
    std::vector<uint64_t> bases;
    for (const NodeNumber owner : owners) {
      const PeerView* view = vnode.peers.find(owner);
      if (owner == vnode.self.node) bases.push_back(replica.base);
      if (view && view->partition_version <= vnode.roles.partition_version)
        bases.push_back(view->clock.base_of(replica.id));
    }
    std::ranges::sort(bases, std::greater());
    for (size_t i = 0; i < bases.size() && bases[i] != 0; ++i)
      state_.settled_dots_[i].raise({replica.id, bases[i]});
  }
}

// Responses under another partition version do not count (C12, C14).
void QuorumGate::restart() {
  state_.probe_quorum_ = 0;
  state_.peers_.clear();
  answer_held_probes();
  take_fronts(state_.replies_, [&](const Wait& wait, Envelope& reply) {
    return try_withhold(wait.executed_version, reply);
  });
  if (!state_.needs_probes()) return;
  state_.wants_bound_ = true;
  const auto requeue = [&](auto& queues, const auto& queue_of) {
    for (auto& [size, queue] : std::exchange(queues, {})) {
      for (auto& [wait, item] : queue) {
        wait.round = state_.probe_.id + 1;
        raise_quorums(wait);
        queues[queue_of(wait.quorums)].emplace_back(wait, std::move(item));
      }
    }
  };
  requeue(state_.requests_, [&](const OwnerQuorums& quorums) { return cover_queue(quorums); });
  requeue(state_.replies_, [&](const OwnerQuorums& quorums) { return size_of(quorums.write); });
  request_round(/*wants_clocks=*/true);
}

// The deltas of the durable mutations precede the probe on each link.
void QuorumGate::flush() {
  if (!std::exchange(state_.is_round_due_, false) || !state_.needs_probes()) return;
  state_.probe_quorum_ = state_.replies_.empty() ? 0 : state_.replies_.rbegin()->first;
  for (const auto& [size, queue] : state_.requests_)
    state_.probe_quorum_ =
        std::max(state_.probe_quorum_, size_of(queue.back().first.quorums.write));
  if (turn.env.clock.monotonic_us() >= state_.doubled_until_us_) state_.grant_doublings_ = 0;
  const uint64_t bound_ms =
      vnode.time.at(turn.env.clock.now()).ms() + (kGrantMs << state_.grant_doublings_);
  state_.probe_ = {
      .placement = vnode.id,
      .id = state_.probe_.id + 1,
      .is_for_quorum = true,
      .partition_version = vnode.roles.partition_version,
      .wants_clock = std::exchange(state_.wants_clocks_, false),
      .clock = unsettled_dots(state_.probe_quorum_),
      .required_ms = state_.required_ms_,
      .bound_ms = std::exchange(state_.wants_bound_, false) ? std::min(bound_ms, Hlc::kMaxMs) : 0};
  for (const NodeNumber owner : std::span(vnode.roles.receivers).first(vnode.roles.site_receivers))
    turn.outbox.push_back(Envelope{actor_id(), state_.probe_, owner});
}

std::vector<GatedRequest> QuorumGate::poll(std::vector<NodeNumber>& sources) {
  const uint64_t now_us = turn.env.clock.monotonic_us();
  const uint64_t timeout_us = turn.options.max_quorum_timeout_us();
  std::vector<GatedRequest> expired;
  take_fronts(state_.replies_,
              [&](const Wait& wait, Envelope&) { return wait.since_us + timeout_us < now_us; });
  for (auto& [size, queue] : state_.requests_) {
    std::erase_if(queue, [&](auto& item) {
      const auto* task = std::get_if<Box<KeyTask>>(&item.second);
      if (!task) return item.first.since_us + timeout_us < now_us;
      // A former owner receives no more writes, so it may never cover the responses.
      if (std::get<MutateTask>((*task)->action).deadline_us >= now_us && vnode.roles.is_owner)
        return false;
      expired.push_back(std::move(item.second));
      return true;
    });
  }
  std::erase_if(state_.requests_, [](const auto& row) { return row.second.empty(); });
  if (!state_.needs_probes()) return expired;

  uint64_t patience_us = kFirstGateRetryUs;
  for (const NodeNumber peer : vnode.roles.site_peers)
    patience_us =
        std::max(patience_us, kFirstGateRetryUs + 2 * round_trip_us(turn.round_trips, peer));
  const uint64_t waited_us =
      now_us - std::min(oldest_us(state_.requests_), oldest_us(state_.replies_));
  if (waited_us < patience_us || now_us < state_.retry_us_) return expired;
  state_.retry_us_ = now_us + std::max(patience_us, waited_us / 4);
  state_.retry_round_ = state_.probe_.id + 1;
  update_settled_dots();
  state_.wants_bound_ = vnode.roles.has_fenced_database && !state_.requests_.empty();
  if (state_.wants_bound_ && waited_us >= 1000 * (kGrantMs << state_.grant_doublings_))
    lengthen_grants();
  request_round(/*wants_clocks=*/true);
  for (const auto& [node, peer] : state_.peers_) {
    if (!state_.requests_.empty() && !peer.uncovered_clocks.empty() &&
        !vnode.clock.covers(peer.uncovered_clocks.begin()->second))
      sources.push_back(node);
  }
  return expired;
}

crdt::VnodeClock QuorumGate::receive(HomeStatus&& status) {
  if (status.id > state_.probe_.id || !contains(vnode.roles.site_peers, status.from)) return {};
  // A key that the peer has shown as expired must not return, and later writes must win.
  vnode.time.observe(status.hlc, turn.env.clock.now());
  GateState::Peer& peer = state_.peers_[status.from];
  peer.bound_ms = std::max(peer.bound_ms, status.bound_ms);
  if (status.is_confirmed) peer.confirmed_round = std::max(peer.confirmed_round, status.id);
  crdt::VnodeClock missing;
  if (status.id == state_.retry_round_ && !status.is_confirmed && !state_.replies_.empty())
    missing = state_.probe_.clock.without(status.clock);
  // Under load, the latest response alone would be a moving target.
  if (peer.uncovered_clocks.size() == 2) peer.uncovered_clocks.erase(--peer.uncovered_clocks.end());
  peer.uncovered_clocks.emplace(status.id, std::move(status.clock));
  return missing;
}

// ---- the probes of other owners

// An expiration that a reply shows must survive a restart of this owner too (D14).
void QuorumGate::receive(HomeProbe probe) {
  if (vnode.is_erased()) return;
  // A grant to a home with a wrong clock would delay its successor until that time.
  // Two tolerated clocks can err in opposite directions.
  const uint64_t tolerance_ms = NodeOptions::hlc_tolerance_ms(turn.options.max_clock_drift_ms);
  if (probe.bound_ms >
      vnode.time.at(turn.env.clock.now()).ms() + tolerance_ms + (kGrantMs << kMaxGrantDoublings))
    probe.bound_ms = 0;
  if (probe.required_ms != 0) vnode.time.observe_read(probe.required_ms, turn.env.clock.now());
  // A restart moves the HLC to the durable bound, so the next home learns of a grant even then.
  if (probe.bound_ms != 0 && probe.partition_version >= vnode.roles.partition_version) {
    vnode.granted_bound_ms = std::max(vnode.granted_bound_ms, probe.bound_ms);
    turn.hlc_upper_bound.require(Hlc::from_ms(probe.bound_ms));
  }
  if (turn.hlc_upper_bound.durable_bound().ms() < std::max(probe.required_ms, probe.bound_ms) &&
      !turn.is_disk_stalled)
    open_group();
  std::vector<HomeProbe>& held = state_.held_probes_;
  if (held.size() == kMaxHeldProbes) held.erase(held.begin() + kMaxHeldProbes / 2);
  held.push_back(std::move(probe));
  answer_held_probes();
}

// A probe that wants the clock gets it at once, and another response when it is confirmed.
void QuorumGate::answer_held_probes() {
  const bool may_answer = vnode.roles.is_serving() && vnode.durable.status.is_activated &&
                          !vnode.is_corrupt() && !vnode.is_superseded() && !vnode.is_erased();
  std::map<NodeNumber, uint64_t> confirmed;  // the latest round of each sender
  std::erase_if(state_.held_probes_, [&](HomeProbe& probe) {
    if (probe.partition_version != vnode.roles.partition_version || !may_answer)
      return probe.partition_version < vnode.roles.partition_version;
    const bool is_confirmed =
        vnode.durable.clock.covers(probe.clock) &&
        turn.hlc_upper_bound.durable_bound().ms() >= std::max(probe.required_ms, probe.bound_ms);
    if (is_confirmed) confirmed[probe.from] = probe.id;
    return is_confirmed;
  });
  const auto respond = [&](NodeNumber to, uint64_t round, bool is_confirmed) {
    HomeStatus status{
        .placement = vnode.id,
        .id = round,
        .clock = site_clock(),
        .hlc = vnode.time.last(),
        .is_for_quorum = true,
        .is_confirmed = is_confirmed,
        .bound_ms = std::min(vnode.granted_bound_ms, turn.hlc_upper_bound.durable_bound().ms())};
    turn.outbox.push_back(Envelope{actor_id(), std::move(status), to});
  };
  for (const auto& [to, round] : confirmed) respond(to, round, /*is_confirmed=*/true);
  for (HomeProbe& probe : state_.held_probes_) {
    if (may_answer && probe.partition_version == vnode.roles.partition_version &&
        std::exchange(probe.wants_clock, false))
      respond(probe.from, probe.id, /*is_confirmed=*/false);
  }
}

}  // namespace vordb::vnode
