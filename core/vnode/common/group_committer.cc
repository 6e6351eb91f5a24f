#include "core/vnode/common/group_committer.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/crdt/register.h"
#include "core/env/vnode_fault_points.h"
#include "core/env/vnode_knobs.h"
#include "core/storage/codec.h"
#include "core/storage/hlc_upper_bounds.h"
#include "core/vnode/state/stored_vnode.h"
#include "proto/storage.pb.h"

namespace vordb::vnode {

void GroupCommitter::flush() {
  if (!vnode.uncommitted.has_open_group()) return;
  CommitGroup& group = vnode.uncommitted.open_group();
  const Instant now = turn.env.clock.now();
  // The HLC restarts above this bound, so it must cover the batch's timestamps (D2).
  group.hlc_upper_bound =
      turn.hlc_upper_bound.raise(vnode.time.last(), vnode.time.at(now), now, turn.env.knobs.vnode);
  if (turn.journal.has_writes()) turn.journal.flush(turn.shard, group.batch);
  if (group.hlc_upper_bound || group.batch.empty()) {
    put_hlc_upper_bound(turn.shard, turn.hlc_upper_bound.written_bound(), &group.batch);
  }
  if (group.erases_vnode) {
    erase_stored_vnode(vnode.id, &group.batch);
  } else if (!vnode.is_erased()) {
    put_clock(group);
  }
  const bool rewrite = turn.env.buggify(VnodeFaultPoint::kRewriteVnodeRecord);
  if (group.erases_vnode || group.record_changed || !vnode.durable.has_batch || rewrite) {
    // A batch that follows the drop must not mark the erased replica as live again.
    put_record(vnode.id, vnode.to_record(vnode.is_erased()), &group.batch);
    group.status = vnode.status;
  }
  group.unstripped_contexts = vnode.unstripped_entries.highest_counters();
  group.highest_hlc = vnode.time.last();
  VORDB_ASSERT(group.unlogged_dots == 0, "a batch must log every dot that it settles (D15)");
  if (!group.deltas.empty() && group.changes.size() > 1) {
    // A delta must carry each entry as of the end of the batch, because its clock base covers every
    // dot of the batch.
    for (Change& change : group.changes) {
      const SharedEntry* newest =
          vnode.uncommitted.find(entry_name(change.bucket, change.key, change.subkey));
      if (newest) change.entry = *newest;
    }
  }
  CommitGroup& committing = vnode.uncommitted.close_group(vnode.tasks.new_op());
  turn.env.disk.commit(actor_id(), committing.op, std::move(committing.batch));
  committing.batch.clear();
}

void GroupCommitter::put_clock(CommitGroup& group) {
  const bool is_journaled = group.journaled_dots == group.dots.size() &&
                            group.sealed_bases.empty() && group.snapshot_clock.empty();
  if (is_journaled && !group.stores_clock) return;
  // A sole owner stores its counter ahead of its dots, so that most batches need not rewrite it.
  const uint64_t lead = vnode.is_sole_owner() ? turn.env.knobs.vnode.own_clock_lead : 0;
  const uint64_t newest = vnode.clock.highest_of(vnode.self);
  if (const auto own = vnode.uncommitted.own_clock_row().counter_to_write(newest, lead))
    put_clock_row(vnode.id, {vnode.self, *own, {}}, &group.batch);
  put_clock_rows(vnode.id, vnode.clock, group, vnode.journaled.stale_clock_rows(), vnode.self,
                 &group.batch);
  vnode.journaled.clear_stale_clock_rows();
}

bool GroupCommitter::require_log_rows() {
  spill();
  return vnode.journaled.are_rows_complete();
}

void GroupCommitter::spill() {
  if (!vnode.journaled.suspend(vnode.clock.base())) return;
  CommitGroup& group = open_group();
  group.is_spill = group.stores_clock = true;
  turn.metrics.spilled_records += vnode.journaled.records().size();
  for (const JournaledDots::Record& record : vnode.journaled.records()) {
    const bool is_valid =
        vnode.log.write_encoded(record.dot, record.encoded, column_family(), group.batch);
    VORDB_ASSERT(is_valid, "a locally encoded log record must parse");
  }
}

// A checkpoint would spill these records anyway, by which time there would be many more.
void GroupCommitter::spill_if_peer_is_down() {
  const auto is_down = [&](NodeNumber peer) { return contains(turn.suspected_peers, peer); };
  if (!vnode.journaled.records().empty() && std::ranges::any_of(vnode.roles.peers, is_down))
    spill();
}

void GroupCommitter::checkpoint() {
  const uint64_t segment = turn.journal.segment();
  if (vnode.journaled.has_records_before(segment)) vnode.trim_log_in_memory(turn.configuration);
  if (vnode.journaled.has_records_before(segment)) spill();
  if (vnode.journaled.has_stale_clock_before(segment)) open_group().stores_clock = true;
}

// A peer would request the preallocated dots.
void GroupCommitter::end_sole_ownership() {
  const bool exact = vnode.uncommitted.own_clock_row().is_exact(vnode.clock.highest_of(vnode.self));
  if (!vnode.is_sole_owner() && !exact) open_group().stores_clock = true;
}

void GroupCommitter::renew_upper_bound() {
  const Instant now = turn.env.clock.now();
  turn.hlc_upper_bound.request(vnode.stable_time.pending_request());
  if (!vnode.durable.has_batch ||
      turn.hlc_upper_bound.begin_renewal(vnode.time.at(now), now, turn.env.knobs.vnode) ||
      turn.env.buggify(VnodeFaultPoint::kCommitEmptyBatch)) {
    open_group();
  }
}

void GroupCommitter::erase_dropped_buckets() {
  const auto dropped = [&](BucketId id) { return turn.configuration.bucket(id) == nullptr; };
  const std::vector<BucketId>& held = vnode.status.buckets;
  if (std::none_of(held.begin(), held.end(), dropped)) return;
  CommitGroup& group = open_group();
  for (const BucketId bucket : held) {
    if (!dropped(bucket)) continue;
    const std::string begin = bucket_begin(bucket);
    const std::string end = bucket_end(bucket);
    for (const Table table : {Table::kEntries, Table::kUnstripped}) {
      group.batch.erase_range(column_family(), record_key(vnode.id, table, begin),
                              record_key(vnode.id, table, end));
    }
    vnode.unstripped_entries.erase(begin, end);
    vnode.uncommitted.erase(begin, end);
  }
  std::erase_if(mutable_status().buckets, dropped);
  std::erase_if(mutable_status().buckets_with_summaries, dropped);
}

void GroupCommitter::record_durable(const CommitGroup& group) {
  VORDB_ASSERT(
      vnode.time.last_announced() < group.lowest_hlc || group.lowest_hlc.word == Hlc::kMaxWord,
      "a timestamp must not be announced before all mutations up to it are durable");
  vnode.durable.advance(group);
  if (group.is_spill) vnode.journaled.end_spill();
  turn.background_limits.expansions.release(group.expanded_bytes);
  if (group.hlc_upper_bound) turn.hlc_upper_bound.mark_durable(*group.hlc_upper_bound);
  for (const Change& change : group.changes) {
    const bool cached =
        turn.cache.update(change.hash, change.bucket, change.key, change.subkey, change.entry);
    if (!cached && (change.subkey == crdt::kRegisterSubkey || change.is_whole_key) &&
        !vnode.uncommitted.has_entries_of(change.bucket, change.key) &&
        !turn.env.buggify(VnodeFaultPoint::kSkipCachingWrite)) {
      // This entry is the complete key, as for any register. It is not cached if a later batch
      // changes it, because a disk read may already have returned the newer value.
      turn.cache.put_value(change.hash, change.bucket, change.key, change.subkey, change.entry);
    }
  }
  VORDB_ASSERT(vnode.durable.hlc <= turn.hlc_upper_bound.durable_bound(),
               "a durable timestamp must not exceed the durable upper bound (D2)");
}

void GroupCommitter::finish_erase() {
  vnode.lifecycle.end_drop();
  vnode.clock = vnode.durable.clock = {};
  vnode.unstripped_entries.clear();
  vnode.status.buckets.clear();
  vnode.status.buckets_with_summaries.clear();
  turn.cache.clear();
}

}  // namespace vordb::vnode
