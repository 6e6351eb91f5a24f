#include "core/cluster/identity/peer_process_tracker.h"

#include <algorithm>

#include "core/cluster/node/records.h"
#include "core/storage/codec.h"
#include "core/storage/record_keys.h"

namespace vordb::cluster {

PeerProcessTracker::PeerProcessTracker(const pb::StartsRecord& record) {
  for (const pb::KnownStart& known : record.members()) {
    accepted_processes_[known.node()] = {
        known.start_id(),        known.address(), from_pb(known.last_serving()),
        known.serving_address(), false,           known.synced_ms()};
  }
}

void PeerProcessTracker::add_to(pb::StartsRecord& record) const {
  for (const auto& [node, start] : accepted_processes_) {
    pb::KnownStart* known = record.add_members();
    known->set_node(node);
    known->set_start_id(start.id);
    known->set_address(start.address);
    to_pb(start.last_serving, known->mutable_last_serving());
    known->set_serving_address(start.serving_address);
    known->set_synced_ms(start.synced_ms);
  }
}

const AcceptedProcess* PeerProcessTracker::find(NodeNumber node) const {
  const auto at = accepted_processes_.find(node);
  return at == accepted_processes_.end() ? nullptr : &at->second;
}

std::map<NodeNumber, MemberEndpoint> PeerProcessTracker::endpoints() const {
  std::map<NodeNumber, MemberEndpoint> endpoints;
  for (const auto& [node, start] : accepted_processes_)
    endpoints[node] = {start.id, start.address, start.predecessor_id};
  return endpoints;
}

bool PeerProcessTracker::accepts(NodeNumber node, uint64_t start_id) const {
  const AcceptedProcess* accepted = find(node);
  return start_id == 0 || !accepted || accepted->id == start_id;
}

PeerProcessTracker::Verdict PeerProcessTracker::consider(const Candidate& candidate) {
  for (auto& [node, start] : accepted_processes_) {
    if (start.address == candidate.address && start.id != candidate.history.current.id)
      start.has_ended = true;
  }
  const auto [at, is_first] = accepted_processes_.try_emplace(candidate.node);
  AcceptedProcess& accepted = at->second;
  const bool is_accepted = accepted.id == candidate.history.current.id;
  if (!is_accepted && !is_first) {
    const bool has_ended = accepted.has_ended || candidate.accepted_process_is_unresponsive;
    if (!has_ended || !descends_from(candidate.history, accepted.last_serving))
      return Verdict::kRejected;
  }
  const bool changed = !is_accepted || accepted.address != candidate.address;
  accepted.id = candidate.history.current.id;
  accepted.address = candidate.address;
  accepted.has_ended = false;
  accepted.predecessor_id = candidate.history.predecessor_id();
  const bool newly_serving =
      record_heartbeat(candidate.node, candidate.history.current, candidate.is_serving);
  return changed || newly_serving ? Verdict::kUpdated : Verdict::kUnchanged;
}

bool PeerProcessTracker::record_heartbeat(NodeNumber node, const ProcessRecord& start,
                                          bool is_serving) {
  const auto at = accepted_processes_.find(node);
  if (!is_serving || at == accepted_processes_.end() || at->second.id != start.id) return false;
  AcceptedProcess& accepted = at->second;
  const bool is_new = accepted.last_serving.id != start.id;
  const uint64_t before = is_new ? 0 : accepted.last_serving.position;
  accepted.last_serving = start;
  accepted.last_serving.position = std::max(before, start.position);
  accepted.serving_address = accepted.address;
  return is_new;
}

bool PeerProcessTracker::record_clone(NodeNumber node, uint64_t start_id) {
  const auto at = accepted_processes_.find(node);
  if (at == accepted_processes_.end() || at->second.id != start_id) return false;
  AcceptedProcess& accepted = at->second;
  if (accepted.last_serving.id == 0) {
    accepted_processes_.erase(at);
    return true;
  }
  accepted.id = accepted.last_serving.id;
  accepted.address = accepted.serving_address;
  accepted.has_ended = true;
  return true;
}

void PeerProcessTracker::default_synced_ms(uint64_t cluster_time_ms) {
  for (auto& [node, accepted] : accepted_processes_) {
    if (accepted.synced_ms == 0) accepted.synced_ms = cluster_time_ms;
  }
}

bool PeerProcessTracker::record_lags(const std::map<NodeNumber, uint64_t>& lags_ms,
                                     uint64_t cluster_time_ms) {
  constexpr uint64_t kPrecisionMs = 5000;
  bool has_changed = false;
  for (auto& [node, accepted] : accepted_processes_) {
    const auto lag = lags_ms.find(node);
    const bool is_behind = lag != lags_ms.end() && lag->second >= kPrecisionMs;
    const uint64_t synced_ms =
        is_behind ? cluster_time_ms - std::min(cluster_time_ms, lag->second) : 0;
    if (std::max(synced_ms, accepted.synced_ms) - std::min(synced_ms, accepted.synced_ms) <
        kPrecisionMs)
      continue;
    accepted.synced_ms = synced_ms;
    has_changed = true;
  }
  return has_changed;
}

void put_process_history(const ProcessHistory& history, const PeerProcessTracker& peer_processes,
                         Batch* batch) {
  const std::string key = vnode::start_history_key();
  pb::StartsRecord record;
  record.set_boot(history.current.boot);
  record.set_start_id(history.current.id);
  to_pb(history.last_serving, record.mutable_last_serving());
  for (const ProcessRecord& process : history.earlier_serving)
    to_pb(process, record.add_earlier_serving());
  record.set_handed_over(history.has_handed_over);
  record.set_serving(history.last_serving.id == history.current.id);
  peer_processes.add_to(record);
  batch->put(kMetaFamily, key, encode_record(key, record));
}

}  // namespace vordb::cluster
