#include "core/vnode/replication/merger.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "core/base/assert.h"
#include "core/base/sort_unique.h"
#include "core/crdt/counter.h"
#include "core/crdt/merge.h"
#include "core/env/marks.h"
#include "core/storage/codec.h"
#include "core/vnode/common/change_writer.h"
#include "core/vnode/common/key_loader.h"
#include "core/vnode/replication/ack_sender.h"
#include "core/vnode/replication/key_update.h"
#include "proto/peer.pb.h"

namespace vordb::vnode {

using crdt::Entry;
using crdt::ReplicaId;

namespace {

// The memory of a decoded entry and its place in a logged dot, apart from names and values.
constexpr uint64_t kEntryOverheadBytes = 256;

bool holds_data(crdt::EntryKind kind, const Entry& entry) {
  const bool is_member = crdt::keeps_all_dots(kind) && kind != crdt::EntryKind::kMeta;
  return crdt::is_counter_present(entry) ||
         std::ranges::any_of(entry.live, [&](const crdt::LiveDot& live) {
           return is_member || !live.payload.value.empty();
         });
}

}  // namespace

void Merger::receive(const pb::Updates& updates, const ReplicaId& from, uint64_t partition_version,
                     Source source) {
  MergeTask prototype;
  prototype.is_background = source == Source::kGossip;
  prototype.is_repair = source != Source::kDelta;
  prototype.partition_version = partition_version;
  prototype.from = from;
  prototype.base = vector_from_pb(updates.base());
  prototype.hlc = Hlc{updates.hlc()};
  // Void dots belong to dropped buckets. They have no data, but must not leave gaps in the clock.
  for (const pb::Dot& dot : updates.voids()) ChangeWriter(*this).add_noop_dot(from_pb(dot));
  // A skipped key stays unacknowledged, and gossip resends it.
  for (const pb::KeyUpdate& update : updates.keys()) {
    if (source != Source::kPush || !vnode.is_disputed(update.bucket_id(), update.key()))
      receive_key(update, prototype).IgnoreError();
  }
}

absl::Status Merger::receive_key(const pb::KeyUpdate& update, const MergeTask& prototype) {
  VORDB_ASSERT(vnode.status.is_activated, "a vnode must have the fence before it accepts data");
  if (turn.configuration.is_future_bucket(update.bucket_id()))
    return absl::UnavailableError("the bucket is not known yet");
  KeyTask task = KeyTask::of(update.bucket_id(), update.key());
  // The merges of one key run in sequence, so they can fall behind while the CPU and the disk have
  // spare capacity. Background data is exempt, because this vnode requests it at its own pace
  // (D18).
  if (vnode.tasks.waiting_merge_bytes() > turn.env.knobs.vnode.max_waiting_merge_bytes &&
      !prototype.is_background && vnode.tasks.is_latched(task)) {
    turn.env.mark(Mark::kMergeQueueFull);
    return absl::ResourceExhaustedError("too many merges of the key are waiting");
  }
  turn.cache.prefetch(task.hash);
  const Bucket* bucket = turn.configuration.bucket(task.bucket);
  MergeTask merge = prototype;
  merge.must_forward &= update.omits_dots();
  const bool is_disk_full = turn.env.disk.free_space() == FreeSpace::kVeryLow;
  if (is_disk_full) turn.env.mark(Mark::kMergeIntoFullDisk);
  for (const pb::KeyEntry& e : update.entries()) {
    auto entry = std::make_shared<Entry>();
    crdt::EntryKind kind;
    const absl::Status decoded = from_pb(e.entry(), entry.get());
    if (!decoded.ok() || !crdt::parse_kind(e.subkey(), &kind) ||
        (bucket && !types::data_type(*bucket).accepts(kind))) {
      turn.env.telemetry.log(LogLevel::kWarning, "rejected a malformed entry from a peer");
      return absl::InvalidArgumentError("an entry is malformed");
    }
    // The remaining space is reserved for deletions, which are the only way out of a full disk.
    if (is_disk_full && holds_data(kind, *entry))
      return absl::ResourceExhaustedError("the disk is full");
    merge.bytes += kEntryOverheadBytes + 2 * e.subkey().size();
    for (const crdt::LiveDot& live : entry->live) merge.bytes += live.payload.value.size();
    merge.entries.push_back(KeyEntry{e.subkey(), std::move(entry)});
  }
  if (absl::Status status = decode_dots(update, &merge.dots); !status.ok()) return status;
  for (const pb::Origin& origin : update.origins()) {
    merge.origins.push_back({origin.op(), origin.node(), uint16_t(origin.shard())});
  }
  task.action = std::move(merge);
  vnode.tasks.start(std::move(task));
  return absl::OkStatus();
}

TaskStatus Merger::merge(KeyTask& task, TaskInput input) {
  const MergeTask& merge = std::get<MergeTask>(task.action);
  const Bucket* bucket = turn.configuration.bucket(task.bucket);
  // receive_key() has ruled out a bucket that is not known yet, so a missing one was deleted. The
  // update's dots then count as no-ops, its entries are discarded, and a rejection is sent.
  const bool is_bucket_dropped = bucket == nullptr;
  const types::DataType& type = type_of(bucket);

  // 1. Load the local versions of the entries.
  KeyLoader loader(*this);
  if (!input.read_result) {
    std::vector<std::string> subkeys;
    subkeys.reserve(merge.entries.size());
    for (const KeyEntry& remote : merge.entries) subkeys.push_back(remote.subkey);
    loader.plan(task, type.plan_replace(std::move(subkeys)));
  }
  if (loader.load(task, input) == LoadProgress::kWaiting) return TaskStatus::kWaiting;
  if (!is_loaded(task)) {
    // No acknowledgement is sent. The dots stay out of the clock, so gossip resends the update. If
    // it is part of a snapshot (a full copy of a vnode), that transfer is aborted.
    snapshot_.record_failure(merge);
    return TaskStatus::kFinished;
  }

  // 2. Admit the update. While the task waited for the disk, its sender may have been retired by a
  // restart or by its removal from the cluster, after which its messages are rejected (D8).
  if (is_retired(merge.from, vnode.status.fence, turn.configuration)) return TaskStatus::kFinished;
  vnode.time.observe(merge.hlc, turn.env.clock.now());
  const bool has_conflict = !is_bucket_dropped && discard_conflicts(task, type);

  // 3. Add its dots to the vnode clock and the log. The merge needs the earlier base: with the new
  // one, the local entries would appear to have seen and removed the arriving writes.
  const crdt::VersionVector base_before = vnode.clock.base();
  add_dots(task, is_bucket_dropped);

  // 4. Merge the entries, and store the changed ones with this turn's batch.
  if (!is_bucket_dropped) {
    const types::Edit edit = type.replace(task.load.state, merge_entries(task, base_before));
    ChangeWriter(*this).store(task, type, edit);
    if (merge.must_forward) forward_under_own_dot(task, *bucket, edit);
  }
  snapshot_.record_merge(task);
  collector_.begin_strips();  // the new dots may have made stored contexts redundant

  // 5. Acknowledge the update once the batch is durable.
  for (const Origin& origin : merge.origins) {
    const AckWaiter waiter{origin.op, origin.node, origin.shard, merge.partition_version,
                           merge.from.node};
    AckSender sender(*this, state_);
    has_conflict ? sender.send_conflict(waiter)
                 : sender.acknowledge_merge(waiter, /*is_rejected=*/is_bucket_dropped);
  }
  return TaskStatus::kFinished;
}

// An incomplete vnode lacks dots that are in no log, so their effects arrive without them.
bool Merger::discard_conflicts(KeyTask& task, const types::DataType& type) {
  if (!vnode.status.is_complete) return false;
  const MergeTask& merge = std::get<MergeTask>(task.action);
  bool has_conflict = merge.snapshot_session_id == 0 && discard_unfounded_deletions(task, type);
  if (merge.is_repair) has_conflict |= discard_unexplained_entries(task, type);
  vnode.needs_scrub |= has_conflict;
  return has_conflict;
}

// No mutation removes a string or an expiration time that is in effect without leaving a successor.
// The dots of the update therefore cannot explain such a removal, although they are new.
bool Merger::discard_unfounded_deletions(KeyTask& task, const types::DataType& type) {
  MergeTask& merge = std::get<MergeTask>(task.action);
  const auto is_new = [&](const KeyEntry& remote, const crdt::LiveDot& live) {
    const Entry& local = types::entry_or_empty(task.load.state, remote.subkey);
    return !vnode.clock.contains(live.dot) && !local.find(live.dot) &&
           !local.context.covers(live.dot);
  };
  const auto is_lost = [&](const KeyEntry& remote) {
    const bool is_meta = remote.subkey == crdt::meta_subkey();
    if (!crdt::guards_key(remote.subkey)) return false;
    const Entry* local = task.load.state.find(remote.subkey);
    if (!local ||
        std::ranges::any_of(remote.entry->live, [&](auto& live) { return is_new(remote, live); }))
      return false;
    crdt::EntryKind kind;
    crdt::parse_kind(remote.subkey, &kind);
    const Hlc now = std::max(merge.hlc, vnode.time.at(turn.env.clock.now()));
    const crdt::EntryWithBase sender{*remote.entry, merge.base};
    return std::ranges::any_of(local->live, [&](const crdt::LiveDot& live) {
      return sender.has_seen(live.dot) && !remote.entry->find(live.dot) &&
             (is_meta ? live.payload.expires_at_ms > now.ms()
                      : !type.may_be_dropped(kind, *local, task.load.state, now));
    });
  };
  const auto lost = std::ranges::find_if(merge.entries, is_lost);
  if (lost == merge.entries.end()) return false;
  // A client's removal from a set or counter carries the expiration time without depending on it.
  const bool affects_data =
      lost->subkey != crdt::meta_subkey() || std::ranges::any_of(merge.dots, &LoggedDot::is_purge);
  for (KeyEntry& remote : merge.entries) {
    const bool adds_data = std::ranges::any_of(remote.entry->live, [&](const crdt::LiveDot& live) {
      return is_new(remote, live) && !live.payload.is_tombstone;
    });
    if (adds_data || (!affects_data && &remote != &*lost)) continue;
    // The entry stays in the update, so that its dot is settled (D5). A gap would stop the stable
    // time, and with it the scrub that repairs the sender.
    remote.entry = std::make_shared<Entry>(types::entry_or_empty(task.load.state, remote.subkey));
  }
  return true;
}

bool Merger::discard_unexplained_entries(KeyTask& task, const types::DataType& type) {
  MergeTask& merge = std::get<MergeTask>(task.action);
  std::vector<std::string_view> explained;
  for (const LoggedDot& logged : merge.dots) {
    if (!vnode.clock.contains(logged.dot))
      explained.insert(explained.end(), logged.subkeys.begin(), logged.subkeys.end());
  }
  sort_unique(explained);
  const crdt::VersionVector base = vnode.clock.base();
  const Hlc now = vnode.time.at(turn.env.clock.now());
  const size_t discarded = std::erase_if(merge.entries, [&](const KeyEntry& remote) {
    const Entry* local = task.load.state.find(remote.subkey);
    if (!local || std::ranges::binary_search(explained, std::string_view(remote.subkey)))
      return false;
    crdt::EntryKind kind;
    crdt::parse_kind(remote.subkey, &kind);
    return !type.may_be_dropped(kind, *local, task.load.state, now) &&
           crdt::is_undone(kind, {*local, base},
                           crdt::merge(kind, {*local, base}, {*remote.entry, merge.base}));
  });
  if (discarded != 0) turn.env.mark(Mark::kRepairConflict);
  return discarded != 0;
}

void Merger::add_dots(const KeyTask& task, bool is_bucket_dropped) {
  const MergeTask& merge = std::get<MergeTask>(task.action);
  absl::InlinedVector<std::string_view, 4> received;
  for (const KeyEntry& remote : merge.entries) received.push_back(remote.subkey);
  std::sort(received.begin(), received.end());
  for (const LoggedDot& logged : merge.dots) {
    // No owner resends a dot that is in the clock, so its missing entries would never arrive (D5).
    const bool has_all_entries =
        std::all_of(logged.subkeys.begin(), logged.subkeys.end(), [&](const auto& subkey) {
          return std::binary_search(received.begin(), received.end(), subkey);
        });
    if (!has_all_entries || vnode.clock.contains(logged.dot)) continue;
    if (is_bucket_dropped) {
      ChangeWriter(*this).add_noop_dot(logged.dot);
      turn.env.mark(Mark::kMergeForDroppedBucket);
      continue;
    }
    ChangeWriter(*this).add_remote_dot(logged.dot);
    if (logged.stored_result) ChangeWriter(*this).store_result(*logged.stored_result);
    // In a background repair, this owner is usually the last to get the dot, so no peer will
    // request it and it needs no log record (D15). add_remote_dot() has counted the dot as awaiting
    // a record, and an invariant requires that count to return to zero.
    if (merge.is_background && vnode.peers.all_have_dot(logged.dot, vnode.roles.peers,
                                                        vnode.peer_context(turn.configuration))) {
      --open_group().unlogged_dots;
    } else {
      ChangeWriter(*this).write_log(task, logged);
    }
  }
}

// An incomplete vnode may never have had an entry that a purge has removed, unlike its peers.
bool Merger::is_forwarded(const Entry& before, const Entry& after) const {
  return !after.has_same_data(before) || (after.live.empty() && !vnode.status.is_complete);
}

void Merger::forward_under_own_dot(const KeyTask& task, const Bucket& bucket,
                                   const types::Edit& edit) {
  static const Entry kAbsent;
  ChangeWriter writer(*this);
  LoggedDot logged{writer.next_dot(), {}, std::nullopt};
  bool has_removal = false;
  for (const types::EntryChange& change : edit.changes) {
    const Entry& after = change.after ? *change.after : kAbsent;
    if (change.is_local || !is_forwarded(change.before ? *change.before : kAbsent, after)) continue;
    logged.subkeys.push_back(change.subkey);
    has_removal |= after.live.empty();
  }
  if (logged.subkeys.empty() || vnode.is_sole_owner()) return;
  // As with the original purge, no repair may carry the expiration time without the removals (D12).
  logged.is_purge = has_removal && vnode.status.is_complete && bucket.has_expiry_entries();
  if (logged.is_purge && !std::ranges::count(logged.subkeys, crdt::meta_subkey()))
    logged.subkeys.insert(logged.subkeys.begin(), crdt::meta_subkey());
  writer.add_own_dot(logged.dot);
  ++open_group().unlogged_dots;
  writer.write_log(task, logged);
  // Peers catch up only from complete owners (D18).
  if (!vnode.status.is_complete) writer.replicate(task, std::move(logged));
}

// Returns the entries that change. `base_before` is the base without the dots of this update.
types::DataType::Replacements Merger::merge_entries(const KeyTask& task,
                                                    const crdt::VersionVector& base_before) {
  const MergeTask& merge = std::get<MergeTask>(task.action);
  types::DataType::Replacements merged;
  const crdt::VersionVector base_after = vnode.clock.base();
  const SnapshotMerges::ImplicitContext implicit_context(snapshot_, base_before);
  for (const KeyEntry& remote : merge.entries) {
    crdt::EntryKind kind;
    crdt::parse_kind(remote.subkey, &kind);
    const Entry& before = types::entry_or_empty(task.load.state, remote.subkey);
    vnode.record_update(task, remote.subkey);
    vnode.time.observe(remote.entry->highest_hlc(), turn.env.clock.now());
    Entry after = crdt::merge(kind, {before, implicit_context.for_entry(task, remote.subkey)},
                              {*remote.entry, merge.base});
    // An entry that is forwarded under a local dot needs its full context.
    if (!merge.must_forward || !is_forwarded(before, after))
      snapshot_.shorten_context(merge, before.context, &after.context);
    if (crdt::is_single_value(remote.subkey) && !remote.entry->live.empty() &&
        merge.snapshot_session_id == 0) {
      // A live value supersedes everything that its sender had seen, so it needs no context to
      // suppress those values (D6). This avoids stripping, and thus rewriting, every register of
      // a large repair.
      after.context = before.context;
      for (const crdt::LiveDot& live : after.live) {
        if (!vnode.clock.contains(live.dot)) after.context.raise(live.dot);
      }
    }
    after.context.remove_covered(base_after);
    if (after != before) merged.emplace_back(remote.subkey, std::move(after));
  }
  return merged;
}

}  // namespace vordb::vnode
