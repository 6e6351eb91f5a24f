#include "core/vnode/merges.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/container/btree_set.h"
#include "core/base/assert.h"
#include "core/crdt/merge.h"
#include "core/storage/codec.h"
#include "core/vnode/acknowledgements.h"
#include "core/vnode/garbage_collector.h"
#include "core/vnode/state/key_update.h"
#include "core/vnode/writes.h"
#include "proto/peer.pb.h"

namespace vordb::vnode {

using crdt::Entry;
using crdt::ReplicaId;

void Merges::take_in(const pb::Updates& updates, const ReplicaId& from, uint64_t pv,
                     bool background) {
  MergeTask common;
  common.background = background;
  common.pv = pv;
  common.from = from;
  common.base = vector_from_pb(updates.base());
  common.hlc = Hlc{updates.hlc()};
  for (const pb::Dot& dot : updates.voids()) Writes(*this).settle_void(from_pb(dot));
  for (const pb::KeyUpdate& update : updates.keys()) take_in_key(update, common);
}

bool Merges::take_in_key(const pb::KeyUpdate& update, const MergeTask& common) {
  VORDB_ASSERT(vnode.status.fenced, "a vnode must have the fence before it accepts data");
  // The bucket is from a configuration that this node does not have yet. Gossip resends the data.
  if (update.bucket_id() > turn.configuration.epoch) return false;
  KeyTask task = KeyTask::of(update.bucket_id(), update.key());
  MergeTask merge = common;
  for (const pb::KeyEntry& e : update.entries()) {
    auto entry = std::make_shared<Entry>();
    crdt::EntryKind kind;
    const absl::Status decoded = from_pb(e.entry(), entry.get());
    if (!decoded.ok() || !crdt::parse_kind(e.subkey(), &kind)) {
      turn.env.telemetry.log(LogLevel::kWarning, "rejected a malformed entry from a peer");
      return false;
    }
    merge.entries.push_back(KeyEntry{e.subkey(), std::move(entry)});
  }
  if (!take_dots(update, &merge.dots)) return false;
  for (const pb::Origin& origin : update.origins()) {
    merge.origins.push_back({origin.op(), origin.node(), uint16_t(origin.shard())});
  }
  task.what = std::move(merge);
  vnode.tasks.start(std::move(task));
  return true;
}

void Merges::apply(KeyTask& task) {
  MergeTask& merge = std::get<MergeTask>(task.what);
  if (!loaded(task)) return vnode.reception.note_failed(merge);
  // The sender may have been retired while the task waited for the disk.
  if (retired(merge.from, vnode.status.fence, turn.configuration)) return;
  vnode.time.observe(merge.hlc, turn.env.clock.now());
  const bool dropped = turn.configuration.bucket(task.bucket) == nullptr;
  const crdt::VersionVector base_before = vnode.clock.base();
  absl::btree_set<std::string_view> came;
  for (const KeyEntry& theirs : merge.entries) came.insert(theirs.subkey);
  for (const LoggedDot& logged : merge.dots) {
    const bool whole = std::all_of(logged.subkeys.begin(), logged.subkeys.end(),
                                   [&](const auto& subkey) { return came.contains(subkey); });
    if (!whole || vnode.clock.contains(logged.dot)) continue;
    if (dropped) {
      Writes(*this).settle_void(logged.dot);
      continue;
    }
    Writes(*this).settle(logged.dot);
    if (logged.answer) Acknowledgements(*this).remember_answer(*logged.answer);
    // In a catch-up, this owner is usually the last to get the dot, so no peer will request it and
    // it needs no log record (D15).
    if (merge.background &&
        vnode.peers.all_have(logged.dot, vnode.peer_context(turn.configuration))) {
      --open().unlogged;
    } else {
      Writes(*this).write_log(task, logged);
    }
  }
  if (!dropped) {
    const crdt::VersionVector base_after = vnode.clock.base();
    const SnapshotReception::Seen seen(vnode.reception, base_before);
    for (const KeyEntry& theirs : merge.entries) {
      crdt::EntryKind kind;
      crdt::parse_kind(theirs.subkey, &kind);
      const Entry* found = task.load.state.find(theirs.subkey);
      const Entry before = found ? *found : Entry{};
      vnode.time.observe(theirs.entry->highest_hlc(), turn.env.clock.now());
      Entry after =
          crdt::merge(kind, {before, seen.by(task, theirs.subkey)}, {*theirs.entry, merge.base});
      vnode.reception.shorten(merge, before.context, &after.context);
      if (kind == crdt::EntryKind::kRegister && !theirs.entry->live.empty() && merge.fetch == 0) {
        // A live value supersedes everything that its sender had seen, so it needs no context to
        // suppress those values (D6). This avoids stripping, and thus rewriting, every register of
        // a catch-up.
        after.context = before.context;
        for (const crdt::LiveDot& live : after.live) {
          if (!vnode.clock.contains(live.dot)) after.context.raise(live.dot);
        }
      }
      after.context.strip(base_after);
      if (after != before) {
        task.load.state.set(theirs.subkey, Writes(*this).write_entry(task, theirs.subkey, &before,
                                                                     std::move(after)));
      }
    }
  }
  vnode.reception.note_merged(task);
  GarbageCollector(*this).begin_strips();
  for (const Origin& origin : merge.origins) {
    Acknowledgements(*this).acknowledge_merge(
        {origin.op, origin.node, origin.shard, merge.pv, merge.from.node}, dropped);
  }
}

}  // namespace vordb::vnode
