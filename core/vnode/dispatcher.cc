#include "core/vnode/dispatcher.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "core/env/vnode_fault_points.h"
#include "core/storage/codec.h"
#include "core/vnode/common/group_committer.h"
#include "core/vnode/gc/sweeper.h"
#include "core/vnode/peers/unissued_dots.h"
#include "core/vnode/replication/stability_tracker.h"
#include "proto/peer.pb.h"

namespace vordb::vnode {

namespace {

// The upper bound of the timestamps in a message with data.
Hlc timestamp_of(const pb::PeerMessage& message) {
  return Hlc{std::max({message.delta().hlc(), message.gossip().hlc(), message.push().hlc(),
                       message.snapshot_part().updates().hlc()})};
}

}  // namespace

// ---- tasks

void Dispatcher::finish_event() {
  run_queued_tasks();
  vnode.check_invariants();
  features_.write.check_invariants();
  features_.snapshot.check_invariants();
}

// Components only queue the tasks that they start, which keeps the calls between them acyclic.
void Dispatcher::run_queued_tasks() {
  do {
    while (Box<KeyTask> task = vnode.tasks.next_key_task())
      run_key_tasks(*task, /*read_result=*/nullptr);
    if (features_.replication.has_queued_tasks()) delta_sender().run_queued_tasks();
  } while (vnode.tasks.has_runnable_tasks());
}

void Dispatcher::on_mutation(KeyMutation&& mutation) {
  KeyTask task = Writer::make_task(std::move(mutation));
  run_key_tasks(task, /*read_result=*/nullptr);
}

void Dispatcher::run_key_tasks(KeyTask& task, ReadResult* read_result) {
  TaskStatus status = run_key_task(task, {read_result});
  while (status == TaskStatus::kFinished) {
    std::optional<KeyTask> next = vnode.tasks.end(task);
    if (!next) return;
    // The next task may reuse the loaded entries, except after a garbage collection task, which
    // does not keep them up to date. Those of a comparison serve only further comparisons.
    const bool is_current = std::holds_alternative<MutateTask>(task.action) ||
                            std::holds_alternative<MergeTask>(task.action) ||
                            (std::holds_alternative<CompareTask>(task.action) &&
                             std::holds_alternative<CompareTask>(next->action));
    KeyLoadState previous = std::move(task.load);
    task = *std::move(next);
    status = run_key_task(task, {.previous_load = is_current ? &previous : nullptr});
  }
}

TaskStatus Dispatcher::run_key_task(KeyTask& task, TaskInput input) {
  if (std::holds_alternative<MutateTask>(task.action)) return writer().write(task, input);
  if (std::holds_alternative<MergeTask>(task.action)) return merger().merge(task, input);
  if (std::holds_alternative<SweepTask>(task.action))
    return Sweeper(*this).sweep(task, input.read_result);
  if (std::holds_alternative<RepairTask>(task.action)) return scrubber().repair(task);
  if (std::holds_alternative<RecountTask>(task.action))
    return scrubber().recount(task, input.read_result);
  if (std::holds_alternative<CompareTask>(task.action)) {
    const TaskStatus status = gate().comparer().make_copy(task, input);
    execute(gate().advance());
    return status;
  }
  return collector().strip(task, input.read_result);
}

// ---- the quorum gate

void Dispatcher::execute(std::vector<GatedRequest>&& requests) {
  for (GatedRequest& request : requests) {
    if (auto* read = std::get_if<KeyRead>(&request)) {
      reader().begin(std::move(*read));
    } else if (auto* list = std::get_if<KeyList>(&request)) {
      lister().begin(std::move(*list));
    } else if (KeyTask& task = *std::get<Box<KeyTask>>(request);
               std::get<MutateTask>(task.action).has_compared_ranges) {
      run_key_tasks(task, /*read_result=*/nullptr);  // it holds the latch
    } else {
      vnode.tasks.start(std::move(task));
    }
  }
}

void Dispatcher::on_quorum_status(HomeStatus&& status) {
  const NodeNumber from = status.from;
  const crdt::VnodeClock missing = gate().receive(std::move(status));
  if (!missing.empty()) gossip().send_dots(from, missing);
  execute(gate().advance());
}

// Requests are waiting, so the rate limit of a catch-up does not apply to its first batches.
void Dispatcher::poll_gate() {
  std::vector<NodeNumber> sources;
  gate().comparer().poll();
  execute(gate().advance());
  std::vector<GatedRequest> uncovered = gate().poll(sources);
  if (vnode.roles.is_owner) {
    execute(std::move(uncovered));
  } else {
    for (const GatedRequest& task : uncovered)
      writer().reject_as_former_owner(*std::get<Box<KeyTask>>(task));
  }
  if (vnode.is_erased() || !vnode.durable.status.is_activated) return;
  for (const NodeNumber source : sources) announcer().request_catch_up(source);
}

// ---- disk events

void Dispatcher::on_disk_event(DiskEvent&& event) {
  if (event.kind == DiskEvent::Kind::kRead) return on_read_complete(event.op, event.result);
  on_durable(*vnode.uncommitted.take_durable(event.op));
}

void Dispatcher::on_read_complete(OpId op, ReadResult& result) {
  switch (vnode.tasks.end_wait(op)) {
    case TaskKind::kKey: {
      KeyTask task = vnode.tasks.unpark(op);
      return run_key_tasks(task, &result);
    }
    case TaskKind::kRead:
      return reader().resume(op, result);
    case TaskKind::kListing:
      return lister().resume(op, result);
    case TaskKind::kCausalDelta:
      return delta_sender().resume(op, result);
    case TaskKind::kSnapshotSend:
      return snapshot_sender().resume(op, result);
    case TaskKind::kSnapshotScan:
      return snapshot_receiver().resume(op, result);
    case TaskKind::kGarbageScan:
      return collector().resume(op, result);
    case TaskKind::kScrub:
      return scrubber().resume(op, result);
  }
}

// A commit group is one write batch with the replies and messages that depend on it. None of them
// leaves the vnode before this call (D1).
void Dispatcher::on_durable(CommitGroup& group) {
  GroupCommitter(*this).record_durable(group);
  vnode.peers.record_durable(vnode.durable.clock);
  for (Waiter& waiter : group.waiters) writer().send_reply(std::move(waiter));
  for (const AckWaiter& waiter : group.acks) ack_sender().acknowledge_durable(waiter);
  for (DelayedReply& reply : group.delayed_replies) reader().send_delayed_reply(std::move(reply));
  for (KeyRead& read : group.deferred_reads) reader().begin_deferred(std::move(read));
  for (const HomeProbe& probe : group.home_probes) home().respond(probe);
  if (group.erases_vnode) return GroupCommitter(*this).finish_erase();
  // The batch's follow-up work starts first, because the handoff erases an idle vnode (C22).
  for (const std::string& encoded : group.deferred_messages) {
    pb::PeerMessage message;
    if (message.ParseFromString(encoded)) on_peer_message(message);
  }
  if (group.resumes_scans) collector().continue_fast_scans();
  for (KeyTask& task : group.next_tasks) vnode.tasks.start(std::move(task));
  if (!vnode.is_sole_owner()) {
    announcer().announce_if_urgent();
    delta_sender().send_group(group);
    if (vnode.stable_time.is_limited_locally) StabilityTracker(*this).update_stable_time();
    catch_up().advance();
    announcer().acknowledge_gossip();
    snapshot_receiver().advance();
    handoff().advance();
    home().advance();
    execute(gate().advance());
  }
  for (KeyTask& task : group.suspended_tasks) run_key_tasks(task, /*read_result=*/nullptr);
}

// ---- messages from other owners

void Dispatcher::on_peer_message(const pb::PeerMessage& message) {
  // A corrupt vnode only refuses snapshot requests, so that the requester need not wait.
  if (vnode.is_corrupt()) {
    if (message.has_snapshot_pull())
      snapshot_sender().reject(message.snapshot_pull(), message.from_node());
    return;
  }
  const crdt::ReplicaId from = from_pb(message.from_replica());
  if (from.node != message.from_node()) return;
  if (has_unissued_dots(vnode.self, vnode.clock.highest_of(vnode.self), message)) {
    turn.env.telemetry.record_violation("PeerMessage: dots that the receiver has not issued");
    turn.env.telemetry.log(
        LogLevel::kWarning,
        "rejected a peer message with mutation IDs that this vnode has not issued; "
        "the sender's state is corrupt");
    return;
  }
  if (!StabilityTracker(*this).admit_sender(from)) return;
  // This request opens a disk snapshot, from which it reads the clock and the log (D20).
  const bool reads_log = message.has_snapshot_pull() && message.snapshot_pull().part() == 0;
  if (reads_log && !GroupCommitter(*this).require_log_rows()) {
    vnode.uncommitted.newest_group()->deferred_messages.push_back(message.SerializeAsString());
  } else if (message.has_announcement()) {
    on_announcement(message, from);
  } else if (message.has_snapshot_pull()) {
    snapshot_sender().handle_request(message.snapshot_pull(), from.node);
  } else if (message.has_scrub_request()) {
    scrubber().receive(message.scrub_request(), from.node, message.epoch());
  } else if (message.has_scrub_response()) {
    scrubber().receive(message.scrub_response(), from.node);
  } else if (message.has_compare_request()) {
    gate().comparer().receive(message.compare_request(), from.node);
  } else if (message.has_compare_response()) {
    gate().comparer().receive(message.compare_response(), from.node);
    execute(gate().advance());
  } else {
    on_updates(message, from);
  }
}

void Dispatcher::on_updates(const pb::PeerMessage& message, const crdt::ReplicaId& from) {
  // An empty vnode accepts no data before it has the fence (D8), and a former owner accepts only
  // the snapshot that it needs for its handoff. Gossip resends dropped data where needed. Unless
  // free space is critical, a replica accepts at least the removals: garbage collection waits until
  // all owners have merged them (D10), so otherwise no owner could free space.
  const bool is_awaited_part = features_.snapshot.is_fetching() && message.has_snapshot_part();
  if (!vnode.status.is_activated || !(vnode.roles.is_serving() || is_awaited_part) ||
      turn.env.disk.free_space() == FreeSpace::kCritical)
    return;
  if (vnode.roles.has_remote_peers() && is_too_far_ahead(from.node, timestamp_of(message))) {
    ++turn.metrics.replication.ignored_future_messages;
  } else if (message.has_delta()) {
    merger().receive(message.delta(), from, message.partition_version(), Merger::Source::kDelta);
  } else if (message.has_push()) {
    merger().receive(message.push(), from, message.partition_version(), Merger::Source::kPush);
  } else if (message.has_gossip()) {
    const pb::Updates& updates = message.gossip();
    catch_up().record_batch(from.node, updates);
    merger().receive(updates, from, message.partition_version(), Merger::Source::kGossip);
    // `unlogged` means that this vnode lacks mutations that are no longer in the sender's log.
    if (!updates.unlogged()) return;
    run_queued_tasks();  // merge first, so that these dots do not trigger a snapshot
    snapshot_receiver().maybe_fetch(from.node);
  } else if (message.has_snapshot_part()) {
    snapshot_receiver().receive(message.snapshot_part(), from);
  }
}

void Dispatcher::on_announcement(const pb::PeerMessage& message, const crdt::ReplicaId& from) {
  const std::optional<Announcer::PeerUpdate> update = announcer().receive(message, from);
  if (!update) return;
  StabilityTracker(*this).merge_fence(update->view.fence);
  if (!vnode.status.is_activated) handoff().try_activate(update->view);
  if (message.announcement().catch_up() && vnode.status.is_activated)
    gossip().begin_requested_round(from.node);
  on_peer_update(from.node, *update);
}

void Dispatcher::on_heartbeat(NodeNumber from, const VnodeHeartbeat& digest, uint64_t epoch) {
  if (announcer().try_apply_heartbeat(from, digest, epoch)) on_peer_update(from, /*update=*/{});
}

void Dispatcher::on_peer_update(NodeNumber from, const Announcer::PeerUpdate& update) {
  if (!vnode.status.is_activated) return;
  delta_sender().record_convergence();
  // A busy peer's gaps are usually merges in progress. It requests those that remain (D18).
  if (!update.is_merging) gossip().maybe_begin_round(from, update.active_replicas);
  // Sealing closes the gaps that lost mutations left in the vnode clock (D9), which makes the
  // causality metadata of more entries redundant (D6).
  if (StabilityTracker(*this).try_seal_retired_replicas()) collector().begin_strips();
  if (update.has_restarted) catch_up().cancel_request_to(from);
  catch_up().maybe_queue(from, update.is_first);
  catch_up().advance();
  StabilityTracker(*this).update_stable_time();
  handoff().advance();
}

// ---- configuration changes and timers

void Dispatcher::on_configuration_change() {
  const uint64_t old_partition_version = vnode.roles.partition_version;
  const Home old_home = vnode.roles.home;
  if (!vnode.is_erased()) gate().update_settled_dots();
  vnode.update_roles(turn.configuration);
  if (vnode.roles.partition_version != old_partition_version) gate().restart();
  features_.replication.update_roles(vnode.roles, old_partition_version);
  if (vnode.is_erased()) return;
  home().on_configuration_change(old_home);
  ack_sender().send_delayed_acks();
  GroupCommitter(*this).end_sole_ownership();
  GroupCommitter(*this).erase_dropped_buckets();
  if (vnode.roles.peers.empty()) handoff().advance();
  execute(gate().advance());
}

void Dispatcher::tick() {
  if (vnode.is_erased() || turn.env.buggify(VnodeFaultPoint::kSkipTick)) return;
  collector().continue_scans();
  if (!vnode.observers.empty()) vnode.observers.expire_waiters(turn.env.clock.monotonic_us());
  if (lister().take_sweep_request()) sweep();
  // Spreads the work of the next checkpoint over a sync interval.
  if (turn.journal.is_checkpoint_near(turn.env.knobs.vnode, turn.options.sync_interval_ms))
    GroupCommitter(*this).checkpoint();
  // The other owners may have left before this vnode was ready, or before it had trimmed its log.
  if (vnode.is_sole_owner()) {
    if (vnode.log.has_rows() || !vnode.journaled.records().empty()) collector().begin_log_trim();
    // No peer's announcement seals the replica IDs of the last removed owner (D9).
    if (vnode.status.is_activated &&
        !vnode.status.seals.all_sealed(vnode.status.fence, turn.configuration) &&
        StabilityTracker(*this).try_seal_retired_replicas())
      collector().begin_strips();
    return handoff().advance();
  }
  GroupCommitter(*this).renew_upper_bound();
  announcer().tick();
  handoff().advance();
  collector().record_offline_peers();
  collector().begin_log_trim();
  GroupCommitter(*this).spill_if_peer_is_down();
  scrubber().tick();
}

void Dispatcher::sweep() {
  if (vnode.is_erased() || turn.env.buggify(VnodeFaultPoint::kDelaySweep)) return;
  StabilityTracker(*this).update_stable_time();
  collector().begin_scan(ScanTask::Kind::kDue);
  collector().begin_expired_scan();
  collector().begin_scan(ScanTask::Kind::kResults);
}

void Dispatcher::poll() {
  snapshot_sender().end_idle_sessions();
  announcer().announce_if_urgent();
  // The peers' announcements start the catch-up.
  if (!vnode.is_erased() && home().poll()) announcer().announce_to_all();
  if (!features_.gate.is_idle()) poll_gate();
  collector().begin_strips();
  snapshot_receiver().poll();
  if (features_.scrub.is_urgent()) scrubber().compare_if_due();
}

void Dispatcher::resume_backlog() {
  catch_up().advance();
  collector().continue_fast_scans();
}

}  // namespace vordb::vnode
