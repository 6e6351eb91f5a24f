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
#include "core/vnode/handover.h"
#include "core/vnode/merges.h"
#include "core/vnode/mutations.h"
#include "core/vnode/peers/own_future.h"
#include "core/vnode/reads.h"
#include "core/vnode/recovery.h"
#include "core/vnode/scrubbing.h"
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
void Vnode::act(Turn& turn, Step&& step) {
  const Part part(state_, turn);
  step(part);
  TaskRunner(part).run_started();
  state_.check();
}

void Vnode::step(KeyMutation&& mutation, Turn& turn) {
  act(turn, [&](const Part& part) { Mutations(part).begin(std::move(mutation)); });
}

void Vnode::step(KeyRead&& read, Turn& turn) { Reads({state_, turn}).begin(std::move(read)); }

std::optional<CachedKey> Vnode::find_cached(const CachedRead& read, Turn& turn) {
  return Reads({state_, turn}).find_cached(read);
}

void Vnode::step(KeyList list, Turn& turn) { Reads({state_, turn}).begin_listing(std::move(list)); }

void Vnode::step(KeyPush push, Turn& turn) {
  act(turn, [&](const Part& part) { Deltas(part).begin_push(std::move(push)); });
}

void Vnode::step(const pb::PeerMessage& message, Turn& turn) {
  if (state_.gone()) return;
  act(turn, [&](const Part& part) { receive(message, part); });
}

void Vnode::receive(const pb::PeerMessage& message, const Part& part) {
  Turn& turn = part.turn;
  if (state_.corrupt()) {
    if (message.has_snapshot_pull())
      SnapshotSender(part).refuse(message.snapshot_pull(), message.from_node());
    return;
  }
  const crdt::ReplicaId from = from_pb(message.from_replica());
  if (from.node != message.from_node()) return;
  if (names_future_of(state_.self, state_.clock.highest_of(state_.self), message)) {
    turn.env.telemetry.violated("PeerMessage: dots that the receiver has not issued");
    turn.env.telemetry.log(LogLevel::kWarning,
                           "rejected a peer message with dots that this vnode has not issued yet; "
                           "the sender's state is corrupt");
    return;
  }
  if (!Agreement(part).admit(from)) return;
  if (message.has_announcement()) {
    Announcements(part).take_in(message, from);
  } else if (message.has_snapshot_pull()) {
    SnapshotSender(part).give(message.snapshot_pull(), from.node);
  } else if (message.has_scrub_ask()) {
    Scrubbing(part).take_in(message.scrub_ask(), from.node, message.epoch());
  } else if (message.has_scrub_answer()) {
    Scrubbing(part).take_in(message.scrub_answer(), from.node);
  } else if (!state_.status.fenced ||
             !(state_.roles.serves() || (fetching() && message.has_snapshot_part()))) {
    // An empty vnode accepts no data before it has the fence (D8), and a draining one accepts only
    // the snapshot that it needs for its handoff. Gossip resends dropped data where needed.
    return;
  } else if (turn.env.disk.free_space() == FreeSpace::kLittle) {
    // Gossip resends the data. With more free space than this, a replica accepts everything:
    // otherwise the stable time would stall, and no owner could delete data to free space.
    return;
  } else if (message.has_delta()) {
    Merges(part).take_in(message.delta(), from, message.pv());
  } else if (message.has_push()) {
    Merges(part).take_in(message.push(), from, message.pv());
  } else if (message.has_gossip()) {
    const pb::Updates& updates = message.gossip();
    CatchUp(part).record_batch(from.node, updates);
    Merges(part).take_in(updates, from, message.pv(), true);
    if (!updates.unlogged()) return;
    TaskRunner(part).run_started();  // merge first, so that these dots do not trigger a snapshot
    SnapshotReceiver(part).consider(from.node);
  } else if (message.has_snapshot_part()) {
    SnapshotReceiver(part).take_in(message.snapshot_part(), from);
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
    if (retired(from, state_.status.fence, configuration)) return ReceiverState::kRetiredSender;
  }
  if (state_.superseded()) return ReceiverState::kSuperseded;
  if (!state_.status.fenced) return ReceiverState::kUnfenced;
  if (!roles().serves())
    return roles().draining ? ReceiverState::kDraining : ReceiverState::kUncalled;
  if (!roles().owner) return counts() ? ReceiverState::kCounting : ReceiverState::kReceiving;
  return state_.status.complete ? ReceiverState::kOwner : ReceiverState::kIncomplete;
}

void Vnode::step(DiskEvent event, Turn& turn) {
  if (!state_.tasks.owns(event.op)) return;
  act(turn, [&](const Part& part) {
    if (event.kind == DiskEvent::Kind::kRead)
      return TaskRunner(part).resume(state_.tasks.take(event.op), std::move(event.result));
    Box<CommitGroup> group = state_.uncommitted.take_durable(event.op);
    for (KeyTask& task : Commits(part).take_durable(std::move(*group))) {
      TaskRunner(part).continue_steps(std::move(task));
    }
  });
}

void Vnode::configuration_changed(Turn& turn) {
  const Part part(state_, turn);
  state_.take_roles(turn.configuration);
  if (state_.gone()) return;
  for (AckWaiter& waiter : state_.requests.take_delayed()) {
    Acknowledgements(part).acknowledge_durable(waiter);
  }
  Commits(part).end_sole_ownership();
  Commits(part).erase_dropped_buckets();
}

void Vnode::tick(Turn& turn) {
  if (state_.gone() || turn.env.buggify(VnodeSite::kTicksLater)) return;
  act(turn, [&](const Part& part) {
    GarbageCollector(part).go_on();
    if (state_.sole_owner() || state_.gone()) return;
    Commits(part).keep_lead();
    Announcements(part).tick();
    Handover(part).note_progress();
    GarbageCollector(part).begin_log();
    Scrubbing(part).tick();
  });
}

void Vnode::scrub(Turn& turn) {
  if (!state_.gone()) Scrubbing({state_, turn}).begin(true);
}

void Vnode::announce_to_all(Turn& turn) { Announcements({state_, turn}).tell_all(); }

std::optional<IdleDigest> Vnode::idle_digest(Turn& turn) const {
  if (state_.announced.none() || state_.gone() || !state_.durable.any) return std::nullopt;
  if (state_.owes_answers()) return std::nullopt;
  IdleDigest word;
  word.content = state_.own_view(turn.configuration).content;
  if (!state_.announced.all_know(word.content)) return std::nullopt;
  word.hlc =
      state_.time.tellable(state_.uncommitted.lowest_hlc(),
                           state_.hlc_upper_bound(turn.hlc_upper_bound), turn.env.clock.now());
  word.stable = state_.stable.stable;
  word.requested_stable_time = state_.stable.awaiting();
  return word;
}

void Vnode::on_idle_digest(NodeNumber from, const IdleDigest& word, uint64_t epoch, Turn& turn) {
  act(turn, [&](const Part& part) { Announcements(part).on_idle_digest(from, word, epoch); });
}

void Vnode::sweep(Turn& turn) {
  if (state_.gone() || turn.env.buggify(VnodeSite::kSweepsLater)) return;
  act(turn, [&](const Part& part) {
    Agreement(part).update_stable();
    GarbageCollector(part).begin(ScanTask::Kind::kDue);
    GarbageCollector(part).begin(ScanTask::Kind::kAnswers);
  });
}

void Vnode::pulse(Turn& turn) {
  act(turn, [&](const Part& part) {
    SnapshotSender(part).end_idle();
    Announcements(part).tell_if_due();
    GarbageCollector(part).begin_strips();
    SnapshotReceiver(part).pulse();
  });
  if (has_backlog()) resume_backlog(turn);
}

void Vnode::resume_backlog(Turn& turn) {
  act(turn, [&](const Part& part) {
    Announcements(part).continue_catch_up();
    GarbageCollector(part).continue_fast_scans();
  });
}

bool Vnode::has_pulse() const {
  const bool announces = state_.announced.in_a_hurry() && !state_.gone() && !state_.sole_owner();
  return announces || !state_.unstripped.empty() || state_.reception.wanted() != 0 || fetching() ||
         !state_.snapshot_sessions.empty() || has_backlog();
}

uint64_t Vnode::dot_log_records() const {
  if (state_.sole_owner()) return 0;
  return state_.durable.known().count_missing(crdt::VnodeClock(state_.log.trimmed()));
}

void Vnode::flush(Turn& turn) { Commits({state_, turn}).flush(); }

}  // namespace vordb::vnode
