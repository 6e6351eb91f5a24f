#include "core/vnode/replication/merger.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/container/btree_set.h"
#include "core/base/assert.h"
#include "core/crdt/merge.h"
#include "core/storage/codec.h"
#include "core/vnode/replication/ack_sender.h"
#include "core/vnode/common/change_writer.h"
#include "core/vnode/gc/garbage_collector.h"
#include "core/vnode/replication/key_update.h"
#include "proto/peer.pb.h"

namespace vordb::vnode {

using crdt::Entry;
using crdt::ReplicaId;

void UpdateMerger::receive(const pb::Updates& updates, const ReplicaId& from,
                           uint64_t partition_version, bool is_background) {
  MergeTask prototype;
  prototype.is_background = is_background;
  prototype.partition_version = partition_version;
  prototype.from = from;
  prototype.base = vector_from_pb(updates.base());
  prototype.hlc = Hlc{updates.hlc()};
  for (const pb::Dot& dot : updates.voids()) ChangeWriter(*this).add_noop_dot(from_pb(dot));
  for (const pb::KeyUpdate& update : updates.keys()) receive_key(update, prototype);
}

bool UpdateMerger::receive_key(const pb::KeyUpdate& update, const MergeTask& prototype) {
  VORDB_ASSERT(vnode.status.is_activated, "a vnode must have the fence before it accepts data");
  // The bucket is from a configuration that this node does not have yet. Gossip resends the data.
  if (update.bucket_id() > turn.configuration.epoch) return false;
  KeyTask task = KeyTask::of(update.bucket_id(), update.key());
  const Bucket* bucket = turn.configuration.bucket(task.bucket);
  MergeTask merge = prototype;
  for (const pb::KeyEntry& e : update.entries()) {
    auto entry = std::make_shared<Entry>();
    crdt::EntryKind kind;
    const absl::Status decoded = from_pb(e.entry(), entry.get());
    if (!decoded.ok() || !crdt::parse_kind(e.subkey(), &kind) ||
        (bucket && bucket->is_redis() != crdt::is_redis(kind))) {
      turn.env.telemetry.log(LogLevel::kWarning, "rejected a malformed entry from a peer");
      return false;
    }
    merge.entries.push_back(KeyEntry{e.subkey(), std::move(entry)});
  }
  if (!decode_dots(update, &merge.dots)) return false;
  for (const pb::Origin& origin : update.origins()) {
    merge.origins.push_back({origin.op(), origin.node(), uint16_t(origin.shard())});
  }
  task.action = std::move(merge);
  vnode.tasks.start(std::move(task));
  return true;
}

void UpdateMerger::apply(KeyTask& task) {
  MergeTask& merge = std::get<MergeTask>(task.action);
  if (!is_loaded(task)) return vnode.incoming_snapshot.record_merge_failure(merge);
  // The sender may have been retired while the task waited for the disk.
  if (is_retired(merge.from, vnode.status.fence, turn.configuration)) return;
  vnode.time.observe(merge.hlc, turn.env.clock.now());
  const bool dropped = turn.configuration.bucket(task.bucket) == nullptr;
  const crdt::VersionVector base_before = vnode.clock.base();
  absl::btree_set<std::string_view> received;
  for (const KeyEntry& remote : merge.entries) received.insert(remote.subkey);
  for (const LoggedDot& logged : merge.dots) {
    const bool has_all_entries =
        std::all_of(logged.subkeys.begin(), logged.subkeys.end(),
                    [&](const auto& subkey) { return received.contains(subkey); });
    if (!has_all_entries || vnode.clock.contains(logged.dot)) continue;
    if (dropped) {
      ChangeWriter(*this).add_noop_dot(logged.dot);
      continue;
    }
    ChangeWriter(*this).add_remote_dot(logged.dot);
    if (logged.stored_result) AckSender(*this).store_result(*logged.stored_result);
    // In a catch-up, this owner is usually the last to get the dot, so no peer will request it and
    // it needs no log record (D15).
    if (merge.is_background &&
        vnode.peers.all_have_dot(logged.dot, vnode.peer_context(turn.configuration))) {
      --open_group().unlogged_dots;
    } else {
      ChangeWriter(*this).write_log(task, logged);
    }
  }
  if (!dropped) merge_entries(task, base_before);
  vnode.incoming_snapshot.record_merge(task);
  GarbageCollector(*this).begin_strips();
  for (const Origin& origin : merge.origins) {
    AckSender(*this).acknowledge_merge(
        {origin.op, origin.node, origin.shard, merge.partition_version, merge.from.node}, dropped);
  }
}

// `base_before` is the clock's base without the dots of this update.
void UpdateMerger::merge_entries(KeyTask& task, const crdt::VersionVector& base_before) {
  const MergeTask& merge = std::get<MergeTask>(task.action);
  std::optional<redis::KeyEditor> redis_editor;
  if (task.load.redis) redis_editor.emplace(task.load.state);
  const crdt::VersionVector base_after = vnode.clock.base();
  const IncomingSnapshot::ImplicitContext implicit_context(vnode.incoming_snapshot, base_before);
  for (const KeyEntry& remote : merge.entries) {
    crdt::EntryKind kind;
    crdt::parse_kind(remote.subkey, &kind);
    const Entry* found = task.load.state.find(remote.subkey);
    const Entry before = found ? *found : Entry{};
    vnode.time.observe(remote.entry->highest_hlc(), turn.env.clock.now());
    Entry after = crdt::merge(kind, {before, implicit_context.for_entry(task, remote.subkey)},
                              {*remote.entry, merge.base});
    vnode.incoming_snapshot.shorten_context(merge, before.context, &after.context);
    if (crdt::is_single_value(remote.subkey) && !remote.entry->live.empty() &&
        merge.snapshot_session_id == 0) {
      // A live value supersedes everything that its sender had seen, so it needs no context to
      // suppress those values (D6). This avoids stripping, and thus rewriting, every register of
      // a catch-up.
      after.context = before.context;
      for (const crdt::LiveDot& live : after.live) {
        if (!vnode.clock.contains(live.dot)) after.context.raise(live.dot);
      }
    }
    after.context.remove_covered(base_after);
    if (after == before) continue;
    if (redis_editor) {
      redis_editor->put(remote.subkey, std::move(after));
    } else {
      ChangeWriter(*this).replace_entry(task, remote.subkey, std::move(after));
    }
  }
  if (redis_editor) ChangeWriter(*this).write_redis_changes(task, *redis_editor);
}

}  // namespace vordb::vnode
