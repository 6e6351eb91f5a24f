// Membership: handshakes. A node probes every candidate address of a missing member
// (AddressProber). Each side uses the handshake to decide which process of the other to accept
// (PeerProcessTracker) and whether it may serve itself (CloneDetector).
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/cluster/membership.h"
#include "core/cluster/membership/node_startup.h"
#include "core/env/membership_knobs.h"
#include "core/env/vnode_knobs.h"

namespace vordb::cluster {

namespace {

constexpr uint32_t kLastStep = 4;

ProcessHistory history_of(const pb::Handshake& handshake) {
  const pb::Heartbeat& heartbeat = handshake.heartbeat();
  return {{heartbeat.start_id(), heartbeat.boot(), heartbeat.position()},
          from_pb(handshake.last_serving())};
}

}  // namespace

Timeouts Membership::timeouts(const Turn& turn) const {
  const uint64_t heartbeat_us = options_.heartbeat_us();
  const uint64_t silence_us = turn.env.knobs.membership.max_missed_heartbeats * heartbeat_us;
  return {heartbeat_us, silence_us,
          silence_us + turn.env.knobs.membership.start_wait_intervals * heartbeat_us};
}

const std::string& Membership::address_of(const Member& member) const {
  const AcceptedProcess* accepted = peer_processes_.find(member.node);
  return accepted ? accepted->address : member.address;
}

bool Membership::is_missing(const Member& member, const Turn& turn) const {
  const uint64_t now_us = turn.env.clock.monotonic_us();
  const Timeouts limits = timeouts(turn);
  if (!failure_detector_.is_reachable(member.node, now_us, limits)) return true;
  const bool accepts = clone_detector_.is_accepted_by(member.node, now_us, limits);
  return !peer_processes_.find(member.node) || (!clone_detector_.has_majority() && !accepts);
}

void Membership::probe_missing_members(Turn& turn) {
  std::set<std::string> addresses = prober_.hints();
  std::set<std::string> reachable;
  // The first message already reports the member's last known process, so that a stale disk is
  // detected even if no response can get through.
  std::map<std::string, NodeNumber> expected;
  size_t members = 0, present = 1;
  for (const Member& m : current_->members) {
    if (m.status == MemberStatus::kRemoved) continue;
    ++members;
    addresses.insert(m.address);
    addresses.insert(address_of(m));
    if (m.node == self_) continue;
    expected[address_of(m)] = m.node;
    if (is_missing(m, turn)) continue;
    ++present;
    reachable.insert(address_of(m));
  }
  if (present == members) return prober_.clear_hints();
  for (const std::string& address : addresses) {
    if (address == options_.address || reachable.contains(address)) continue;
    send_handshake({address, expected[address]}, turn);
  }
}

void Membership::send_handshake(const HandshakeStep& next, Turn& turn) {
  pb::ClusterMessage body;
  pb::Handshake* handshake = body.mutable_handshake();
  handshake->set_address(options_.address);
  *handshake->mutable_heartbeat() = heartbeat(next.to, turn);
  handshake->mutable_heartbeat()->set_serving(clone_detector_.is_serving());
  to_pb(clone_detector_.history().last_serving, handshake->mutable_last_serving());
  handshake->set_is_clone(has_no_vnodes(clone_detector_.service()));
  handshake->set_member_nonce(self()->nonce);
  handshake->set_step(next.step);
  handshake->set_echo_nonce(next.echo_nonce);
  const uint64_t now_us = turn.env.clock.monotonic_us();
  if (next.step < kLastStep)
    handshake->set_nonce(prober_.nonce_for(next.address, now_us, turn.env.random));
  for (const Member& m : current_->members) {
    if (m.node != self_ && failure_detector_.is_reachable(m.node, now_us, timeouts(turn)))
      handshake->add_member_addresses(address_of(m));
  }
  // Report only durable records: otherwise this node could accept a different process after a
  // crash.
  const AcceptedProcess* accepted = peer_processes_.find(next.to);
  if (accepted && !is_in_flight(PendingWrite::Kind::kProcessHistory)) {
    pb::KnownStart* known = handshake->mutable_receiver();
    known->set_node(next.to);
    known->set_start_id(accepted->id);
    to_pb(accepted->last_serving, known->mutable_last_serving());
    known->set_serving_address(accepted->serving_address);
  }
  send_to(next.address, std::move(body), turn);
}

// Drops responses that match no nonce of this node. Treating them as new requests would make two
// nodes respond to each other indefinitely.
void Membership::receive_handshake(const pb::PeerMessage& message, Turn& turn) {
  const pb::Handshake& handshake = message.cluster_message().handshake();
  const NodeNumber from = message.from_node();
  const ProcessHistory history = history_of(handshake);
  if (history.current.id == clone_detector_.history().current.id) return;  // sent by this process
  check_for_pause(turn);
  const uint64_t now_us = turn.env.clock.monotonic_us();
  const std::optional<uint64_t> nonce_sent_us =
      prober_.nonce_sent_us(handshake.address(), handshake.echo_nonce(), now_us);
  if (handshake.step() > 1 && !nonce_sent_us) return;
  const HandshakeStep next{handshake.address(), from, handshake.step() + 1, handshake.nonce()};
  const bool is_known = !is_from_outsider(message);
  if (is_known && from == self_) return handle_duplicate(handshake, history, next, turn);
  for (const std::string& address : handshake.member_addresses()) prober_.add_hint(address);
  if (is_known) {
    clone_detector_.record_handshake(from, self_, handshake, nonce_sent_us, now_us);
  } else {
    const pb::KnownStart& reported = handshake.receiver();
    Outsider& outsider = outsiders_.record(message.cluster(), from, now_us);
    outsider.address = handshake.address();
    outsider.has_handshake = true;
    outsider.saw_newer_disk |=
        reported.node() == self_ &&
        !descends_from(clone_detector_.history(), from_pb(reported.last_serving()));
  }
  if (is_known && !handshake.is_clone()) record_clock(from, handshake.heartbeat(), turn);
  const bool changed =
      is_known && (handshake.is_clone()
                       ? peer_processes_.record_clone(from, history.current.id)
                       : nonce_sent_us && consider_peer_process(from, handshake, history, turn));
  if (changed) {
    notify_shards(MemberEndpoints{peer_processes_.endpoints()}, turn);
    store_process_history(next.step <= kLastStep ? std::optional(next) : std::nullopt, turn);
  } else if (next.step <= kLastStep) {
    send_handshake(next, turn);
  }
  if (is_known && message.epoch() < current_->epoch && try_acquire_update_permit(from, turn))
    send_to(handshake.address(), make_config_update(false), turn);
  if (!is_waiting_to_serve(clone_detector_.service()) &&
      clock_monitor_.verdict() != ClockMonitor::Verdict::kConfirmed)
    check_clock(turn);
  run_clone_check(turn);
}

// Called once the member's address is verified. Returns true if the accepted process has changed.
bool Membership::consider_peer_process(NodeNumber from, const pb::Handshake& handshake,
                                       const ProcessHistory& history, Turn& turn) {
  const bool serving = handshake.heartbeat().serving();
  const PeerProcessTracker::Verdict verdict = peer_processes_.consider(
      {from, history, handshake.address(), serving, is_unresponsive(from, turn)});
  if (verdict == PeerProcessTracker::Verdict::kRejected)
    failure_detector_.record_rejected_process(from, turn.env.clock.monotonic_us());
  return verdict == PeerProcessTracker::Verdict::kUpdated;
}

// Handles a handshake from another process that claims to be this member.
void Membership::handle_duplicate(const pb::Handshake& handshake, const ProcessHistory& history,
                                  const HandshakeStep& next, Turn& turn) {
  if (handshake.is_clone()) return;
  // This write advances the disk position, so every existing clone of the disk becomes stale.
  if (clone_detector_.is_serving() && next.step <= kLastStep)
    return store_process_history(next, turn);
  if (handshake.step() == 1 || !handshake.heartbeat().serving() ||
      !is_waiting_to_serve(clone_detector_.service()))
    return;
  prober_.add_hint(handshake.address());
  clone_detector_.record_duplicate(turn.env.clock.monotonic_us());
  if (!descends_from(clone_detector_.history(), history.current))
    return mark_clone(handshake.address(), turn);
  clone_detector_.restart_wait(turn.env.clock.monotonic_us());
}

// ---- Start validation

void Membership::check_for_pause(Turn& turn) {
  const uint64_t now_us = turn.env.clock.monotonic_us();
  failure_detector_.start(now_us);
  if (clone_detector_.detect_pause(now_us, timeouts(turn))) prober_.invalidate_nonces();
}

void Membership::run_clone_check(Turn& turn) {
  if (join_) return;
  const uint64_t now_us = turn.env.clock.monotonic_us();
  const Timeouts limits = timeouts(turn);
  const CloneDetector::Inputs now{now_us, turn.env.clock.wall_ms(), failure_detector_.started_us(),
                                  turn.env.knobs.vnode.hlc_bound_lead_ms, limits};
  switch (clone_detector_.evaluate(*current_, self_, options_.address, now)) {
    case CloneDetector::Action::kNone:
      return;
    case CloneDetector::Action::kServe:
      return begin_serving(turn);
    case CloneDetector::Action::kRejectRequests:
      return set_service_level(ServiceLevel::kUnconfirmed, turn);
    case CloneDetector::Action::kMarkClone:
      const CloneDetector::PeerReport* conflict = clone_detector_.find_conflict(now_us, limits);
      return mark_clone(conflict ? conflict->serving_address : "", turn);
  }
}

void Membership::begin_serving(Turn& turn) {
  VORDB_ASSERT(is_waiting_to_serve(clone_detector_.service()),
               "only a process that is waiting for the clone check may begin to serve (C24)");
  if (is_in_flight(PendingWrite::Kind::kServing)) return;
  clone_detector_.mark_serving();
  Batch batch;
  put_process_history(clone_detector_.history(), peer_processes_, &batch);
  store(std::move(batch), {.kind = PendingWrite::Kind::kServing}, turn);
}

// Other members must learn that this process is serving before they rely on its writes, so that
// they can recognize an earlier clone of the disk as stale.
void Membership::on_serving_durable(Turn& turn) {
  if (!is_waiting_to_serve(clone_detector_.service())) return;
  check_clock(turn);
  set_service_level(ServiceLevel::kNormal, turn);
  failure_detector_.schedule_heartbeats_now();
  send_heartbeats(turn);
}

void Membership::mark_clone(const std::string& other_address, Turn& turn) {
  turn.env.telemetry.log(
      LogLevel::kError,
      absl::StrCat("this disk is a stale clone: member ", options_.node_id, " has served at ",
                   other_address.empty() ? "another address" : other_address,
                   " from a newer copy of the data directory. This disk lacks the writes made to "
                   "that copy, so this process will not serve requests. If this disk is a backup "
                   "restored at the member's own address, the node will erase the restored data "
                   "and rejoin the cluster automatically. Otherwise, stop this process, and run "
                   "the member only from the newer copy"));
  paxos_->abandon();
  set_service_level(ServiceLevel::kClone, turn);
}

// ---- Persistence

// For a batch that makes this disk a member. A new member serves immediately.
void Membership::put_initial_process_history(Batch* batch) {
  clone_detector_.mark_serving();
  put_process_history(clone_detector_.history(), {}, batch);
}

void Membership::store_process_history(std::optional<HandshakeStep> continuation, Turn& turn) {
  Batch batch;
  put_process_history(clone_detector_.history(), peer_processes_, &batch);
  store(std::move(batch),
        {.kind = PendingWrite::Kind::kProcessHistory, .handshake = std::move(continuation)}, turn);
}

bool Membership::is_in_flight(PendingWrite::Kind kind) const {
  return std::any_of(pending_writes_.begin(), pending_writes_.end(),
                     [kind](const PendingWrite& pending) { return pending.kind == kind; });
}

}  // namespace vordb::cluster
