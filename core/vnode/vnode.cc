// Dispatches a vnode's events to its components.
#include "core/vnode/vnode.h"

#include <utility>

#include "core/base/fingerprint.h"
#include "core/env/vnode_sites.h"
#include "core/storage/codec.h"
#include "core/vnode/acknowledgements.h"
#include "core/vnode/agreement.h"
#include "core/vnode/announcements.h"
#include "core/vnode/catch_up.h"
#include "core/vnode/commits.h"
#include "core/vnode/deltas.h"
#include "core/vnode/garbage_collector.h"
#include "core/vnode/handoff.h"
#include "core/vnode/merges.h"
#include "core/vnode/mutations.h"
#include "core/vnode/peers/unissued_dots.h"
#include "core/vnode/reads.h"
#include "core/vnode/recovery.h"
#include "core/vnode/scrubber.h"
#include "core/vnode/snapshot_receiver.h"
#include "core/vnode/snapshot_sender.h"
#include "core/vnode/task_runner.h"
#include "core/wire/peer_codec.h"
#include "proto/peer.pb.h"
#include "proto/storage.pb.h"

namespace vordb::vnode {

absl::Status Vnode::recover(const StoredVnode& stored, Turn& turn) {
  return Recovery({state_, turn}).recover(stored);
}

// A step includes running all tasks that it starts.
template <typename Step>
void Vnode::run_step(Turn& turn, Step&& step) {
  const Component component(state_, turn);
  step(component);
  TaskRunner(component).run_started();
  state_.check();
}

void Vnode::step(KeyMutation&& mutation, Turn& turn) {
  run_step(turn,
           [&](const Component& component) { Mutations(component).begin(std::move(mutation)); });
}

void Vnode::step(KeyRead&& read, Turn& turn) { Reads({state_, turn}).begin(std::move(read)); }

std::optional<CachedKey> Vnode::find_cached(const CachedRead& read, Turn& turn) {
  return Reads({state_, turn}).find_cached(read);
}

void Vnode::step(KeyList list, Turn& turn) { Reads({state_, turn}).begin_listing(std::move(list)); }

void Vnode::step(KeyPush push, Turn& turn) {
  run_step(turn,
           [&](const Component& component) { Deltas(component).begin_push(std::move(push)); });
}

void Vnode::step(const pb::PeerMessage& message, Turn& turn) {
  if (state_.is_erased()) return;
  run_step(turn, [&](const Component& component) { receive(message, component); });
}

void Vnode::receive(const pb::PeerMessage& message, const Component& component) {
  Turn& turn = component.turn;
  if (state_.corrupt()) {
    if (message.has_snapshot_pull())
      SnapshotSender(component).reject(message.snapshot_pull(), message.from_node());
    return;
  }
  const crdt::ReplicaId from = from_pb(message.from_replica());
  if (from.node != message.from_node()) return;
  if (has_unissued_dots(state_.self, state_.clock.highest_of(state_.self), message)) {
    turn.env.telemetry.violated("PeerMessage: dots that the receiver has not issued");
    turn.env.telemetry.log(LogLevel::kWarning,
                           "rejected a peer message with mutation IDs that this vnode has not issued; "
                           "the sender's state is corrupt");
    return;
  }
  if (!Agreement(component).admit(from)) return;
  if (message.has_announcement()) {
    Announcements(component).receive(message, from);
  } else if (message.has_snapshot_pull()) {
    SnapshotSender(component).serve(message.snapshot_pull(), from.node);
  } else if (message.has_scrub_request()) {
    Scrubber(component).receive(message.scrub_request(), from.node, message.epoch());
  } else if (message.has_scrub_response()) {
    Scrubber(component).receive(message.scrub_response(), from.node);
  } else if (!state_.status.fenced ||
             !(state_.roles.serves() || (fetching() && message.has_snapshot_part())) ||
             turn.env.disk.free_space() == FreeSpace::kCritical) {
    // An empty vnode accepts no data before it has the fence (D8), and a draining one accepts only
    // the snapshot that it needs for its handoff. Gossip resends dropped data where needed.
    // Unless free space is critical, a replica accepts everything: otherwise the stable time would
    // stall, and no owner could delete data to free space.
    return;
  } else if (message.has_delta()) {
    Merges(component).receive(message.delta(), from, message.pv());
  } else if (message.has_push()) {
    Merges(component).receive(message.push(), from, message.pv());
  } else if (message.has_gossip()) {
    const pb::Updates& updates = message.gossip();
    CatchUp(component).record_batch(from.node, updates);
    Merges(component).receive(updates, from, message.pv(), true);
    if (!updates.unlogged()) return;
    TaskRunner(component)
        .run_started();  // merge first, so that these dots do not trigger a snapshot
    SnapshotReceiver(component).maybe_fetch(from.node);
  } else if (message.has_snapshot_part()) {
    SnapshotReceiver(component).receive(message.snapshot_part(), from);
  }
}

ReceiverState Vnode::state_for(const pb::PeerMessage& message,
                               const Configuration& configuration) const {
  if (state_.lifecycle.dropped()) return ReceiverState::kDropped;
  if (state_.lifecycle.dropping()) return ReceiverState::kDropping;
  if (state_.corrupt()) return ReceiverState::kCorrupt;
  if (is_between_vnodes(message)) {
    const crdt::ReplicaId from = from_pb(message.from_replica());
    if (from.node != message.from_node()) return ReceiverState::kIllFormed;
    if (!contains(roles().others, from.node)) return ReceiverState::kUnrelatedSender;
    if (is_retired(from, state_.status.fence, configuration)) return ReceiverState::kRetiredSender;
  }
  if (state_.superseded()) return ReceiverState::kSuperseded;
  if (!state_.status.fenced) return ReceiverState::kUnfenced;
  if (!roles().serves())
    return roles().draining ? ReceiverState::kDraining : ReceiverState::kFormerOwner;
  if (!roles().owner) return is_caught_up() ? ReceiverState::kCaughtUp : ReceiverState::kReceiving;
  return state_.status.complete ? ReceiverState::kOwner : ReceiverState::kIncomplete;
}

void Vnode::step(DiskEvent event, Turn& turn) {
  if (!state_.tasks.owns(event.op)) return;
  run_step(turn, [&](const Component& component) {
    if (event.kind == DiskEvent::Kind::kRead)
      return TaskRunner(component).resume(state_.tasks.unpark(event.op), std::move(event.result));
    Box<CommitGroup> group = state_.uncommitted.take_durable(event.op);
    for (KeyTask& task : Commits(component).on_durable(std::move(*group))) {
      TaskRunner(component).continue_steps(std::move(task));
    }
  });
}

void Vnode::configuration_changed(Turn& turn) {
  const Component component(state_, turn);
  state_.update_roles(turn.configuration);
  if (state_.is_erased()) return;
  for (AckWaiter& waiter : state_.requests.take_delayed()) {
    Acknowledgements(component).acknowledge_durable(waiter);
  }
  Commits(component).end_sole_ownership();
  Commits(component).erase_dropped_buckets();
}

void Vnode::tick(Turn& turn) {
  if (state_.is_erased() || turn.env.buggify(VnodeSite::kTicksLater)) return;
  run_step(turn, [&](const Component& component) {
    GarbageCollector(component).continue_scans();
    if (state_.sole_owner() || state_.is_erased()) return;
    Commits(component).renew_upper_bound();
    Announcements(component).tick();
    Handoff(component).advance();
    GarbageCollector(component).begin_log_trim();
    Scrubber(component).tick();
  });
}

void Vnode::scrub(Turn& turn) {
  if (!state_.is_erased()) Scrubber({state_, turn}).begin(true);
}

void Vnode::announce_to_all(Turn& turn) { Announcements({state_, turn}).announce_to_all(); }

std::optional<IdleDigest> Vnode::idle_digest(Turn& turn) const {
  if (state_.announced.never_broadcast() || state_.is_erased() || !state_.durable.has_batch)
    return std::nullopt;
  if (state_.has_pending_results()) return std::nullopt;
  IdleDigest digest;
  digest.content_hash = state_.own_view(turn.configuration).content_hash;
  if (!state_.announced.is_last_broadcast(digest.content_hash)) return std::nullopt;
  digest.hlc =
      state_.time.announceable(state_.uncommitted.lowest_hlc(),
                               state_.hlc_upper_bound(turn.hlc_upper_bound), turn.env.clock.now());
  digest.stable = state_.stable.stable;
  digest.requested_stable_time = state_.stable.pending_request();
  return digest;
}

void Vnode::on_idle_digest(NodeNumber from, const IdleDigest& digest, uint64_t epoch, Turn& turn) {
  run_step(turn, [&](const Component& component) {
    Announcements(component).on_idle_digest(from, digest, epoch);
  });
}

void Vnode::sweep(Turn& turn) {
  if (state_.is_erased() || turn.env.buggify(VnodeSite::kSweepsLater)) return;
  run_step(turn, [&](const Component& component) {
    Agreement(component).update_stable();
    GarbageCollector(component).begin_scan(ScanTask::Kind::kDue);
    GarbageCollector(component).begin_scan(ScanTask::Kind::kResults);
  });
}

void Vnode::pulse(Turn& turn) {
  run_step(turn, [&](const Component& component) {
    SnapshotSender(component).end_idle_sessions();
    Announcements(component).announce_if_urgent();
    GarbageCollector(component).begin_strips();
    SnapshotReceiver(component).pulse();
  });
  if (has_backlog()) resume_backlog(turn);
}

void Vnode::resume_backlog(Turn& turn) {
  run_step(turn, [&](const Component& component) {
    Announcements(component).continue_catch_up();
    GarbageCollector(component).continue_fast_scans();
  });
}

bool Vnode::has_pulse() const {
  const bool announces =
      state_.announced.is_urgent() && !state_.is_erased() && !state_.sole_owner();
  return announces || !state_.unstripped.empty() || state_.incoming_snapshot.queued_source() != 0 ||
         fetching() || !state_.snapshot_sessions.empty() || has_backlog();
}

uint64_t Vnode::dot_log_records() const {
  if (state_.sole_owner()) return 0;
  return state_.durable.clock_without_voids().count_missing(crdt::VnodeClock(state_.log.trimmed()));
}

void Vnode::flush(Turn& turn) { Commits({state_, turn}).flush(); }

}  // namespace vordb::vnode
