#include "core/cluster/node/clone_detector.h"

#include <algorithm>
#include <utility>

#include "core/cluster/config/acceptors.h"
#include "core/cluster/config/quorum.h"
#include "core/cluster/node/records.h"

namespace vordb::cluster {

namespace {

// Requests are held for this long and then rejected, because other nodes may serve them sooner.
constexpr uint64_t kHoldRequestsUs = 2'000'000;

bool is_fresh(const CloneDetector::PeerReport& report, uint64_t now_us, const Timeouts& timeouts) {
  return report.received_us != 0 && now_us < report.received_us + 2 * timeouts.unresponsive_us;
}

bool conflicts_with(const CloneDetector::PeerReport& report, const ProcessHistory& history) {
  return report.accepted_id != history.current.id && !descends_from(history, report.last_serving);
}

}  // namespace

bool is_report_on(const pb::KnownStart& report, const Member& member) {
  return report.node() == member.node &&
         (report.member_nonce() == 0 || report.member_nonce() == member.nonce);
}

bool CloneDetector::detect_pause(uint64_t now_us, const Timeouts& timeouts) {
  const uint64_t before_us = std::exchange(last_run_us_, std::max<uint64_t>(now_us, 1));
  if (before_us != 0 && now_us <= before_us + timeouts.pause_us) return false;
  restart_wait(now_us);
  return true;
}

void CloneDetector::restart_wait(uint64_t now_us) {
  wait_start_us_ = now_us;
  for (auto& [node, peer] : peers_) peer.accepted_us = 0;
}

void CloneDetector::record_report(NodeNumber node, PeerReport report) {
  peers_[node].report = std::move(report);
}

void CloneDetector::record_acceptance(NodeNumber node, uint64_t nonce_sent_us) {
  peers_[node].accepted_us = std::max<uint64_t>(nonce_sent_us, 1);
  peers_[node].has_ever_accepted = true;
}

bool CloneDetector::is_accepted_by(NodeNumber node, uint64_t now_us,
                                   const Timeouts& timeouts) const {
  const auto at = peers_.find(node);
  return at != peers_.end() && at->second.accepted_us != 0 &&
         now_us < at->second.accepted_us + timeouts.unresponsive_us;
}

void CloneDetector::record_handshake(NodeNumber from, const Member& self,
                                     const pb::Handshake& handshake,
                                     std::optional<uint64_t> nonce_sent_us, uint64_t now_us) {
  peers_[from].clone_reported_us = handshake.is_clone() ? now_us : 0;
  if (handshake.is_clone()) return record_report(from, {});
  const pb::KnownStart& reported = handshake.receiver();
  if (!is_report_on(reported, self)) return;
  if (nonce_sent_us) record_response(from, now_us);
  if (nonce_sent_us && reported.start_id() == history_.current.id)
    record_acceptance(from, *nonce_sent_us);
  record_report(from, {reported.start_id(), from_pb(reported.last_serving()),
                       reported.serving_address(), now_us});
}

CloneDetector::Action CloneDetector::evaluate(const Configuration& configuration, NodeNumber self,
                                              const std::string& address, const Inputs& inputs) {
  if (has_no_vnodes(service_)) return Action::kNone;
  // A removed member needs no acceptance, because it only hands off its data.
  if (!configuration.is_member(self))
    return is_waiting_to_serve(service_) ? Action::kServe : Action::kNone;
  const Verdict verdict = this->verdict(configuration, self, inputs.now_us, inputs.timeouts);
  if (verdict == Verdict::kClone) return Action::kMarkClone;
  // While it waits, a process must keep renewing its acceptances.
  const bool is_early =
      is_waiting_to_serve(service_) && (must_wait_for_clock(inputs) || inputs.is_listening);
  if (verdict == Verdict::kServe && !is_early) has_majority_ = true;
  if (!is_waiting_to_serve(service_)) return Action::kNone;
  awaited_members_ = find_awaited(configuration, self, inputs.now_us, inputs.timeouts);
  // Without a majority, it serves only at the address where the other members will probe for it.
  const bool may_serve =
      verdict == Verdict::kServe ||
      (verdict == Verdict::kServeWithoutVote && configuration.member(self)->address == address);
  if (may_serve && !is_early) return Action::kServe;
  const bool hold_expired =
      inputs.now_us >= inputs.started_us + kHoldRequestsUs && !inputs.is_listening;
  return service_ == ServiceLevel::kStarting && hold_expired ? Action::kRejectRequests
                                                             : Action::kNone;
}

// New timestamps start above the HLC upper bound (core/vnode/state/hlc_upper_bound.h), which is
// ahead of the wall clock, so they would win over later writes through other members. The node
// therefore waits for its clock to pass the bound. The wait is limited, in case the clock was set
// back.
bool CloneDetector::must_wait_for_clock(const Inputs& inputs) const {
  const uint64_t waited_ms = (inputs.now_us - inputs.started_us) / 1000;
  return inputs.wall_ms < hlc_bound_ms_ && waited_ms < inputs.max_clock_wait_ms;
}

CloneDetector::PeerStatus CloneDetector::peer_status(const Member& member, uint64_t now_us,
                                                     const Timeouts& timeouts) const {
  if (is_accepted_by(member.node, now_us, timeouts)) return PeerStatus::kAccepted;
  const auto at = peers_.find(member.node);
  // A member that cannot receive handshakes, or cannot store their result, may send heartbeats
  // indefinitely. Only its responses extend the wait.
  const uint64_t responded_us = at == peers_.end() ? 0 : at->second.responded_us;
  const bool is_silent = now_us >= std::max(responded_us, wait_start_us_) + timeouts.wait_us;
  return member.status == MemberStatus::kDown || is_silent ? PeerStatus::kUnresponsive
                                                           : PeerStatus::kAwaited;
}

std::vector<NodeNumber> CloneDetector::find_awaited(const Configuration& configuration,
                                                    NodeNumber self, uint64_t now_us,
                                                    const Timeouts& timeouts) const {
  std::vector<NodeNumber> nodes;
  for (const Member& m : configuration.members) {
    const bool is_peer = m.node != self && m.status != MemberStatus::kRemoved;
    if (is_peer && peer_status(m, now_us, timeouts) == PeerStatus::kAwaited)
      nodes.push_back(m.node);
  }
  return nodes;
}

CloneDetector::Verdict CloneDetector::verdict(const Configuration& configuration, NodeNumber self,
                                              uint64_t now_us, const Timeouts& timeouts) const {
  const std::vector<NodeNumber> voters = acceptors(configuration);
  size_t accepting = 0, conflicting = 0;
  for (const NodeNumber voter : voters) {
    const bool accepts = voter == self || peer_status(*configuration.member(voter), now_us,
                                                      timeouts) == PeerStatus::kAccepted;
    accepting += accepts;
  }
  for (const auto& [node, peer] : peers_) {
    // An operator who has removed a member has given up the writes that only it has seen.
    if (!configuration.is_member(node) || !is_fresh(peer.report, now_us, timeouts) ||
        !conflicts_with(peer.report, history_))
      continue;
    if (!is_serving() || !peer.has_ever_accepted) return Verdict::kClone;
    conflicting += std::binary_search(voters.begin(), voters.end(), node);
  }
  if (is_majority(conflicting, voters.size())) return Verdict::kClone;
  if (!find_awaited(configuration, self, now_us, timeouts).empty()) return Verdict::kWait;
  return is_majority(accepting, voters.size()) ? Verdict::kServe : Verdict::kServeWithoutVote;
}

const CloneDetector::PeerReport* CloneDetector::find_conflict(uint64_t now_us,
                                                              const Timeouts& timeouts) const {
  const PeerReport* latest = nullptr;
  for (const auto& [node, peer] : peers_) {
    if (!is_fresh(peer.report, now_us, timeouts) || !conflicts_with(peer.report, history_))
      continue;
    if (!latest || peer.report.last_serving.boot > latest->last_serving.boot) latest = &peer.report;
  }
  return latest;
}

bool CloneDetector::detect_restored_backup(const std::string& address, uint64_t now_us,
                                           const Timeouts& timeouts) {
  // A member that was down at the time may not know the last process and its address.
  uint64_t last_boot = 0;
  for (const auto& [node, peer] : peers_) {
    if (is_fresh(peer.report, now_us, timeouts))
      last_boot = std::max(last_boot, peer.report.last_serving.boot);
  }
  bool has_report = false, elsewhere = false;
  for (const auto& [node, peer] : peers_) {
    if (!is_fresh(peer.report, now_us, timeouts) || peer.report.last_serving.boot != last_boot)
      continue;
    has_report = true;
    elsewhere |= peer.report.serving_address != address;
  }
  if (!has_report || elsewhere) {
    restored_since_us_ = 0;
    return false;
  }
  if (restored_since_us_ == 0) restored_since_us_ = std::max<uint64_t>(now_us, 1);
  return now_us >= std::max(restored_since_us_, duplicate_seen_us_) + timeouts.wait_us;
}

bool CloneDetector::is_clone(NodeNumber node, uint64_t now_us, const Timeouts& timeouts) const {
  const auto at = peers_.find(node);
  return at != peers_.end() && at->second.clone_reported_us != 0 &&
         now_us < at->second.clone_reported_us + timeouts.unresponsive_us;
}

bool CloneDetector::has_reports_of_majority(const Configuration& configuration, uint64_t now_us,
                                            const Timeouts& timeouts) const {
  std::vector<NodeNumber> reporters;
  for (const auto& [node, peer] : peers_) {
    if (is_fresh(peer.report, now_us, timeouts)) reporters.push_back(node);
  }
  return has_acceptor_majority(configuration, reporters);
}

bool may_replace_member(const Configuration& configuration, const ProcessHistory& history) {
  return configuration.members.size() == 1 && history.last_serving.boot == 0;
}

}  // namespace vordb::cluster
