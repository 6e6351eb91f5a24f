#include "core/vnode/commits.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/crdt/register.h"
#include "core/env/vnode_sites.h"
#include "core/storage/codec.h"
#include "core/storage/hlc_upper_bounds.h"
#include "core/vnode/acknowledgements.h"
#include "core/vnode/agreement.h"
#include "core/vnode/announcements.h"
#include "core/vnode/deltas.h"
#include "core/vnode/garbage_collector.h"
#include "core/vnode/handover.h"
#include "core/vnode/reads.h"
#include "core/vnode/snapshot_receiver.h"
#include "core/vnode/state/stored_vnode.h"
#include "proto/storage.pb.h"

namespace vordb::vnode {

void Commits::flush() {
  CommitGroup& group = vnode.uncommitted.open();
  if (!group.wanted) return;
  const Instant now = turn.env.clock.now();
  group.hlc_upper_bound =
      turn.hlc_upper_bound.raise(vnode.time.last(), vnode.time.at(now), now, turn.env.knobs.vnode);
  if (group.hlc_upper_bound || group.batch.empty()) {
    put_hlc_upper_bound(turn.shard, turn.hlc_upper_bound.written(), &group.batch);
  }
  if (group.drops) {
    erase_stored(vnode.id, &group.batch);
  } else if (!vnode.gone()) {
    put_clock(group);
  }
  const bool again = turn.env.buggify(VnodeSite::kRecordAgain);
  if (group.drops || group.record_changed || !vnode.durable.any || again) {
    // A batch that follows the drop must not mark the erased replica as live again.
    put_record(vnode.id, vnode.record(vnode.gone()), &group.batch);
    group.status = vnode.status;
  }
  group.unstripped_contexts = vnode.unstripped.highest();
  group.highest_hlc = vnode.time.last();
  if (!vnode.sole_owner()) {
    // A delta must carry each entry as of the end of the batch, because its clock base covers every
    // dot of the batch.
    for (Change& change : group.changes) {
      const SharedEntry* newest =
          vnode.uncommitted.find(entry_name(change.bucket, change.key, change.subkey));
      if (newest) change.entry = *newest;
    }
  }
  CommitGroup& flight = vnode.uncommitted.close(vnode.tasks.new_op());
  turn.env.disk.commit(ActorId{ActorKind::kVnode, 0, vnode.id}, flight.op, std::move(flight.batch));
  flight.batch.clear();
}

void Commits::put_clock(CommitGroup& group) {
  const uint64_t lead = vnode.sole_owner() ? turn.env.knobs.vnode.own_clock_lead : 0;
  const uint64_t newest = vnode.clock.highest_of(vnode.self);
  if (const auto own = vnode.uncommitted.own_clock_row().next(newest, lead))
    put_clock_row(vnode.id, {vnode.self, *own, {}}, &group.batch);
  put_clock_rows(vnode.id, vnode.clock, group, vnode.self, &group.batch);
}

void Commits::end_sole_ownership() {
  const bool exact = vnode.uncommitted.own_clock_row().exact(vnode.clock.highest_of(vnode.self));
  if (!vnode.sole_owner() && !exact) open();
}

void Commits::keep_lead() {
  const Instant now = turn.env.clock.now();
  turn.hlc_upper_bound.want(vnode.stable.awaiting());
  if (!vnode.durable.any ||
      turn.hlc_upper_bound.begin_renewal(vnode.time.at(now), now, turn.env.knobs.vnode) ||
      turn.env.buggify(VnodeSite::kWritesForNothing)) {
    open();
  }
}

void Commits::erase_dropped_buckets() {
  const auto dropped = [&](BucketId id) { return turn.configuration.bucket(id) == nullptr; };
  const std::vector<BucketId>& held = vnode.status.buckets;
  if (std::none_of(held.begin(), held.end(), dropped)) return;
  CommitGroup& group = open();
  for (const BucketId bucket : held) {
    if (!dropped(bucket)) continue;
    const std::string begin = bucket_begin(bucket);
    const std::string end = bucket_end(bucket);
    for (const Table table : {Table::kEntries, Table::kUnstripped}) {
      group.batch.erase_range(family(), record_key(vnode.id, table, begin),
                              record_key(vnode.id, table, end));
    }
    vnode.unstripped.erase(begin, end);
    vnode.uncommitted.erase(begin, end);
  }
  std::erase_if(change_status().buckets, dropped);
}

std::vector<KeyTask> Commits::take_durable(CommitGroup&& group) {
  VORDB_ASSERT(vnode.time.announced() < group.lowest_hlc || group.lowest_hlc.word == Hlc::kWordMax,
               "a timestamp must not be announced before all mutations up to it are durable");
  vnode.durable.advance(group);
  if (group.hlc_upper_bound) turn.hlc_upper_bound.note_durable(*group.hlc_upper_bound);
  for (const Change& change : group.changes) {
    const bool cached =
        turn.cache.update(change.hash, change.bucket, change.key, change.subkey, change.entry);
    if (!cached && change.subkey == crdt::kRegisterSubkey &&
        vnode.uncommitted.of_key(change.bucket, change.key).empty() &&
        !turn.env.buggify(VnodeSite::kKeepsNoWrite)) {
      // A register's single entry is its complete state. It is not cached if a later batch changes
      // it, because a disk read may already have returned the newer value.
      turn.cache.put_register(change.hash, change.bucket, change.key, change.entry);
    }
  }
  for (Waiter& waiter : group.waiters) Acknowledgements(*this).answer_mutation(std::move(waiter));
  for (const AckWaiter& waiter : group.acks) Acknowledgements(*this).acknowledge_durable(waiter);
  for (HeldReply& held : group.held) Reads(*this).release(std::move(held));
  if (group.drops) {
    vnode.lifecycle.end_drop();
    vnode.clock = vnode.durable.clock = {};
    vnode.unstripped.clear();
    vnode.status.buckets.clear();
    turn.cache.clear();
    return {};
  }
  if (!vnode.sole_owner()) tell_others(group);
  if (group.resumes_scans) GarbageCollector(*this).continue_fast_scans();
  return std::move(group.resting);
}

void Commits::tell_others(const CommitGroup& group) {
  if (!group.deltas.empty())
    vnode.progress.probe().begin(group.deltas.back().logged.dot, turn.env.clock.monotonic_us());
  Announcements(*this).tell_if_due();
  Deltas(*this).tell(group);
  if (vnode.stable.held_back) Agreement(*this).update_stable();
  Announcements(*this).continue_catch_up();
  if (const NodeNumber to = vnode.announced.take_owed(); to != 0) {
    Announcements(*this).tell({&to, 1}, false);
  }
  SnapshotReceiver(*this).advance();
  Handover(*this).note_progress();
}

}  // namespace vordb::vnode
