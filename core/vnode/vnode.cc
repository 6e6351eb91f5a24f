// Dispatches a vnode's events to its components.
#include "core/vnode/vnode.h"

#include <utility>

#include "core/base/fingerprint.h"
#include "core/env/vnode_fault_points.h"
#include "core/storage/codec.h"
#include "core/vnode/replication/ack_sender.h"
#include "core/vnode/replication/announcer.h"
#include "core/vnode/replication/catch_up.h"
#include "core/vnode/replication/delta_sender.h"
#include "core/vnode/gc/garbage_collector.h"
#include "core/vnode/common/group_committer.h"
#include "core/vnode/handoff.h"
#include "core/vnode/write/writer.h"
#include "core/vnode/peers/unissued_dots.h"
#include "core/vnode/read/reader.h"
#include "core/vnode/recovery.h"
#include "core/vnode/scrub/scrubber.h"
#include "core/vnode/snapshot/snapshot_receiver.h"
#include "core/vnode/snapshot/snapshot_sender.h"
#include "core/vnode/replication/stability_tracker.h"
#include "core/vnode/task_runner.h"
#include "core/vnode/replication/merger.h"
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
  TaskRunner(component).run_queued_tasks();
  state_.check_invariants();
}

void Vnode::step(KeyMutation&& mutation, Turn& turn) {
  run_step(turn, [&](const Component& component) {
    MutationHandler(component).begin(std::move(mutation));
  });
}

void Vnode::step(KeyRead&& read, Turn& turn) { ReadHandler({state_, turn}).begin(std::move(read)); }

std::optional<CachedKey> Vnode::find_cached(const CachedRead& read, Turn& turn) {
  return ReadHandler({state_, turn}).find_cached(read);
}

void Vnode::step(KeyList list, Turn& turn) {
  ReadHandler({state_, turn}).begin_listing(std::move(list));
}

void Vnode::step(KeyPush push, Turn& turn) {
  run_step(turn,
           [&](const Component& component) { DeltaSender(component).begin_push(std::move(push)); });
}

void Vnode::step(const pb::PeerMessage& message, Turn& turn) {
  if (state_.is_erased()) return;
  run_step(turn, [&](const Component& component) { receive(message, component); });
}

void Vnode::receive(const pb::PeerMessage& message, const Component& component) {
  Turn& turn = component.turn;
  if (state_.is_corrupt()) {
    if (message.has_snapshot_pull())
      SnapshotSender(component).reject(message.snapshot_pull(), message.from_node());
    return;
  }
  const crdt::ReplicaId from = from_pb(message.from_replica());
  if (from.node != message.from_node()) return;
  if (has_unissued_dots(state_.self, state_.clock.highest_of(state_.self), message)) {
    turn.env.telemetry.record_violation("PeerMessage: dots that the receiver has not issued");
    turn.env.telemetry.log(
        LogLevel::kWarning,
        "rejected a peer message with mutation IDs that this vnode has not issued; "
        "the sender's state is corrupt");
    return;
  }
  if (!StabilityTracker(component).admit_sender(from)) return;
  if (message.has_announcement()) {
    AnnouncementHandler(component).receive(message, from);
  } else if (message.has_snapshot_pull()) {
    SnapshotSender(component).handle_request(message.snapshot_pull(), from.node);
  } else if (message.has_scrub_request()) {
    Scrubber(component).receive(message.scrub_request(), from.node, message.epoch());
  } else if (message.has_scrub_response()) {
    Scrubber(component).receive(message.scrub_response(), from.node);
  } else if (!state_.status.is_activated ||
             !(state_.roles.is_serving() ||
               (is_fetching_snapshot() && message.has_snapshot_part())) ||
             turn.env.disk.free_space() == FreeSpace::kCritical) {
    // An empty vnode accepts no data before it has the fence (D8), and a draining one accepts only
    // the snapshot that it needs for its handoff. Gossip resends dropped data where needed.
    // Unless free space is critical, a replica accepts everything: otherwise the stable time would
    // stall, and no owner could delete data to free space.
    return;
  } else if (message.has_delta()) {
    UpdateMerger(component).receive(message.delta(), from, message.partition_version());
  } else if (message.has_push()) {
    UpdateMerger(component).receive(message.push(), from, message.partition_version());
  } else if (message.has_gossip()) {
    const pb::Updates& updates = message.gossip();
    CatchUp(component).record_batch(from.node, updates);
    UpdateMerger(component).receive(updates, from, message.partition_version(), true);
    if (!updates.unlogged()) return;
    TaskRunner(component)
        .run_queued_tasks();  // merge first, so that these dots do not trigger a snapshot
    SnapshotReceiver(component).maybe_fetch(from.node);
  } else if (message.has_snapshot_part()) {
    SnapshotReceiver(component).receive(message.snapshot_part(), from);
  }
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

void Vnode::step(DiskEvent event, Turn& turn) {
  if (!state_.tasks.owns(event.op)) return;
  run_step(turn, [&](const Component& component) {
    if (event.kind == DiskEvent::Kind::kRead)
      return TaskRunner(component).resume(state_.tasks.unpark(event.op), std::move(event.result));
    Box<CommitGroup> group = state_.uncommitted.take_durable(event.op);
    for (KeyTask& task : GroupCommitter(component).on_durable(std::move(*group))) {
      TaskRunner(component).continue_steps(std::move(task));
    }
  });
}

void Vnode::on_configuration_change(Turn& turn) {
  const Component component(state_, turn);
  state_.update_roles(turn.configuration);
  if (state_.is_erased()) return;
  for (AckWaiter& waiter : state_.requests.take_delayed_acks()) {
    AckSender(component).acknowledge_durable(waiter);
  }
  GroupCommitter(component).end_sole_ownership();
  GroupCommitter(component).erase_dropped_buckets();
  state_.check_invariants();
}

void Vnode::tick(Turn& turn) {
  if (state_.is_erased() || turn.env.buggify(VnodeFaultPoint::kSkipTick)) return;
  run_step(turn, [&](const Component& component) {
    GarbageCollector(component).continue_scans();
    if (state_.is_sole_owner() || state_.is_erased()) return;
    GroupCommitter(component).renew_upper_bound();
    AnnouncementHandler(component).tick();
    Handoff(component).advance();
    GarbageCollector(component).begin_log_trim();
    Scrubber(component).tick();
  });
}

void Vnode::scrub(Turn& turn) {
  if (!state_.is_erased()) Scrubber({state_, turn}).begin(true);
}

void Vnode::announce_to_all(Turn& turn) { AnnouncementHandler({state_, turn}).announce_to_all(); }

std::optional<VnodeHeartbeat> Vnode::make_heartbeat(Turn& turn) const {
  if (state_.announcement_schedule.is_first_broadcast_pending() || state_.is_erased() ||
      !state_.durable.has_batch)
    return std::nullopt;
  if (state_.has_pending_results()) return std::nullopt;
  VnodeHeartbeat digest;
  digest.content_hash = state_.own_view(turn.configuration).content_hash;
  if (!state_.announcement_schedule.is_last_broadcast(digest.content_hash)) return std::nullopt;
  digest.hlc = state_.time.max_announceable(state_.uncommitted.lowest_hlc(),
                                            state_.hlc_upper_bound(turn.hlc_upper_bound),
                                            turn.env.clock.now());
  digest.stable_time = state_.stable_time.local;
  digest.requested_stable_time = state_.stable_time.pending_request();
  return digest;
}

void Vnode::on_vnode_heartbeat(NodeNumber from, const VnodeHeartbeat& digest, uint64_t epoch,
                               Turn& turn) {
  run_step(turn, [&](const Component& component) {
    AnnouncementHandler(component).on_vnode_heartbeat(from, digest, epoch);
  });
}

void Vnode::sweep(Turn& turn) {
  if (state_.is_erased() || turn.env.buggify(VnodeFaultPoint::kDelaySweep)) return;
  run_step(turn, [&](const Component& component) {
    StabilityTracker(component).update_stable_time();
    GarbageCollector(component).begin_scan(ScanTask::Kind::kDue);
    GarbageCollector(component).begin_scan(ScanTask::Kind::kResults);
  });
}

void Vnode::poll(Turn& turn) {
  run_step(turn, [&](const Component& component) {
    SnapshotSender(component).end_idle_sessions();
    AnnouncementHandler(component).announce_if_urgent();
    GarbageCollector(component).begin_strips();
    SnapshotReceiver(component).poll();
  });
  if (has_backlog()) resume_backlog(turn);
}

void Vnode::resume_backlog(Turn& turn) {
  run_step(turn, [&](const Component& component) {
    AnnouncementHandler(component).continue_catch_up();
    GarbageCollector(component).continue_fast_scans();
  });
}

bool Vnode::needs_poll() const {
  const bool announces =
      state_.announcement_schedule.is_urgent() && !state_.is_erased() && !state_.is_sole_owner();
  return announces || !state_.unstripped_entries.empty() ||
         state_.incoming_snapshot.queued_source() != 0 || is_fetching_snapshot() ||
         !state_.snapshot_sessions.empty() || has_backlog();
}

uint64_t Vnode::dot_log_records() const {
  if (state_.is_sole_owner()) return 0;
  return state_.durable.clock_without_voids().count_missing(
      crdt::VnodeClock(state_.log.trimmed_through()));
}

void Vnode::flush(Turn& turn) { GroupCommitter({state_, turn}).flush(); }

}  // namespace vordb::vnode
