#include "core/vnode/vnode.h"

#include <algorithm>
#include <utility>

#include "core/base/prefetch.h"
#include "core/storage/codec.h"
#include "core/vnode/common/group_committer.h"
#include "core/vnode/recovery.h"
#include "core/wire/peer_codec.h"
#include "proto/peer.pb.h"

namespace vordb::vnode {

Vnode::Vnode() = default;
Vnode::Vnode(PlacementId id, const VnodeInit& init, const Configuration& configuration)
    : state_(id, init, configuration) {}
Vnode::Vnode(const Vnode&) = default;
Vnode::Vnode(Vnode&&) noexcept = default;
Vnode::~Vnode() = default;

absl::Status Vnode::recover(const StoredVnode& stored, Turn& turn) {
  return Recovery({state_, turn}).recover(stored);
}

template <typename Handle>
void Vnode::run_event(Turn& turn, Handle&& handle) {
  // Consecutive events belong to different vnodes, whose state exceeds the CPU's inner caches.
  prefetch_object(state_);
  Dispatcher events = dispatcher(turn);
  handle(events);
  events.finish_event();
}

void Vnode::step(KeyMutation&& mutation, Turn& turn) {
  run_event(turn, [&](Dispatcher& events) { events.on_mutation(std::move(mutation)); });
}

// Listings and reads start no tasks, except to compare entries for a read quorum.
void Vnode::step(KeyRead&& read, Turn& turn) {
  if (!read.quorums.read.exceeds_one()) return dispatcher(turn).reader().begin(std::move(read));
  run_event(turn, [&](Dispatcher& events) { events.reader().begin(std::move(read)); });
}

std::optional<CachedKey> Vnode::find_cached(const CachedRead& read, Turn& turn) {
  return dispatcher(turn).reader().find_cached(read);
}

void Vnode::step(KeyList list, Turn& turn) { dispatcher(turn).lister().begin(std::move(list)); }

void Vnode::step(KeyPush push, Turn& turn) {
  run_event(turn, [&](Dispatcher& events) { events.delta_sender().begin_push(std::move(push)); });
}

void Vnode::step(const HomeProbe& probe, Turn& turn) {
  probe.is_for_quorum ? dispatcher(turn).gate().receive(probe)
                      : dispatcher(turn).home().receive(probe);
}

void Vnode::step(HomeStatus&& status, Turn& turn) {
  if (!status.is_for_quorum) return dispatcher(turn).home().receive(std::move(status));
  run_event(turn, [&](Dispatcher& events) { events.on_quorum_status(std::move(status)); });
}

void Vnode::step(const pb::PeerMessage& message, Turn& turn) {
  if (state_.is_erased()) return;
  run_event(turn, [&](Dispatcher& events) { events.on_peer_message(message); });
}

void Vnode::step(DiskEvent event, Turn& turn) {
  // Ignores the completions of an earlier vnode of this placement.
  if (!state_.tasks.owns(event.op)) return;
  run_event(turn, [&](Dispatcher& events) { events.on_disk_event(std::move(event)); });
}

ReceiverState Vnode::state_for(const pb::PeerMessage& message,
                               const Configuration& configuration) const {
  if (state_.lifecycle.is_dropped()) return ReceiverState::kDropped;
  if (state_.lifecycle.is_dropping()) return ReceiverState::kDropping;
  if (state_.is_corrupt()) return ReceiverState::kCorrupt;
  if (is_between_vnodes(message)) {
    const crdt::ReplicaId from = from_pb(message.from_replica());
    if (from.node != message.from_node()) return ReceiverState::kIllFormed;
    if (!contains(roles().peers, from.node)) return ReceiverState::kUnrelatedSender;
    // A sender is retired if it has restarted or left the cluster since it sent the message (D8).
    if (is_retired(from, state_.status.fence, configuration)) return ReceiverState::kRetiredSender;
  }
  if (state_.is_superseded()) return ReceiverState::kSuperseded;
  if (!state_.status.is_activated) return ReceiverState::kUnfenced;
  if (!roles().is_serving())
    return roles().is_draining ? ReceiverState::kDraining : ReceiverState::kFormerOwner;
  if (!roles().is_owner)
    return is_caught_up() ? ReceiverState::kCaughtUp : ReceiverState::kReceiving;
  return state_.status.is_complete ? ReceiverState::kOwner : ReceiverState::kIncomplete;
}

void Vnode::on_configuration_change(Turn& turn) {
  run_event(turn, [](Dispatcher& events) { events.on_configuration_change(); });
}

void Vnode::tick(Turn& turn) {
  run_event(turn, [](Dispatcher& events) { events.tick(); });
}

void Vnode::scrub(NodeNumber trusted_node, Turn& turn) {
  dispatcher(turn).scrubber().begin(/*is_urgent=*/true, trusted_node);
}

void Vnode::announce_to_all(Turn& turn) { dispatcher(turn).announcer().announce_to_all(); }

std::optional<VnodeHeartbeat> Vnode::make_heartbeat(Turn& turn) const {
  return Announcer::make_heartbeat(state_, features_.replication, turn);
}

void Vnode::on_vnode_heartbeat(NodeNumber from, const VnodeHeartbeat& digest, uint64_t epoch,
                               Turn& turn) {
  run_event(turn, [&](Dispatcher& events) { events.on_heartbeat(from, digest, epoch); });
}

void Vnode::sweep(Turn& turn) {
  run_event(turn, [](Dispatcher& events) { events.sweep(); });
}

void Vnode::poll(Turn& turn) {
  run_event(turn, [](Dispatcher& events) { events.poll(); });
  if (has_backlog()) resume_backlog(turn);
}

void Vnode::resume_backlog(Turn& turn) {
  run_event(turn, [](Dispatcher& events) { events.resume_backlog(); });
}

bool Vnode::needs_poll() const {
  const bool announces = features_.replication.has_urgent_announcement() && !state_.is_erased() &&
                         !state_.is_sole_owner();
  return announces || !state_.unstripped_entries.empty() || features_.snapshot.is_fetch_queued() ||
         is_fetching_snapshot() || features_.snapshot.is_sending() || has_backlog() ||
         features_.home.is_waiting() || !features_.gate.is_idle() || features_.scrub.is_urgent();
}

bool Vnode::lags_behind_site(std::span<const NodeNumber> suspected) const {
  if (features_.replication.is_catching_up_from(roles().site_peers)) return true;
  if (!roles().is_owner || state_.is_corrupt()) return false;
  // A catch-up that has timed out resumes only with the next announcement.
  if (state_.has_site_backlog(suspected)) return true;
  const auto peers = std::span(roles().receivers).first(roles().site_receivers);
  return std::any_of(peers.begin(), peers.end(), [&](NodeNumber peer) {
    return !contains(suspected, peer) && !(is_activated() && state_.peers.find(peer));
  });
}

// The log has a record for each merged mutation that was not trimmed yet. Lost mutations (voids)
// have none, and a sole owner keeps no log (D15).
uint64_t Vnode::dot_log_records() const {
  if (state_.is_sole_owner()) return 0;
  return state_.durable.clock_without_voids().count_missing(
      crdt::VnodeClock(state_.log.trimmed_through()));
}

void Vnode::checkpoint(Turn& turn) { GroupCommitter({state_, turn}).checkpoint(); }

void Vnode::flush(Turn& turn) {
  dispatcher(turn).gate().flush();
  GroupCommitter({state_, turn}).flush();
}

}  // namespace vordb::vnode
