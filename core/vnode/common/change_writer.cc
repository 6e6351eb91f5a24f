// An entry is always written together with its rows in the garbage collection queue and the index
// of unstripped entries, and a dot together with its log record.
#include "core/vnode/common/change_writer.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "core/crdt/set.h"
#include "core/env/vnode_knobs.h"
#include "core/storage/codec.h"
#include "proto/storage.pb.h"

namespace vordb::vnode {

using crdt::Dot;
using crdt::Entry;

LoggedDot ChangeWriter::commit(const KeyTask& task, const types::DataType& type,
                               const types::Edit& edit, const types::Stamp& stamp,
                               std::optional<KeyedResult> result) {
  CommitGroup& group = open_group();
  add_own_dot(stamp.dot);
  group.lowest_hlc = std::min(group.lowest_hlc, stamp.hlc);
  store(task, type, edit);
  if (result) store_result(*result);
  LoggedDot logged_dot{stamp.dot, {}, std::move(result), edit.is_purge};
  // The dot log exists for the other owners, so a sole owner keeps none (D15).
  if (vnode.is_sole_owner()) return logged_dot;
  for (const types::EntryChange& change : edit.changes) {
    if (!change.is_local) logged_dot.subkeys.push_back(change.subkey);
  }
  ++group.unlogged_dots;  // write_log() decrements it, and it must be 0 at the commit
  write_log(task, logged_dot);
  return logged_dot;
}

void ChangeWriter::replicate(const KeyTask& task, LoggedDot&& logged_dot,
                             const std::optional<AckRequest>& ack_request,
                             bool needs_dependencies) {
  if (vnode.is_sole_owner()) return;
  open_group().deltas.push_back(
      Delta{task.bucket, task.key, std::move(logged_dot), ack_request, needs_dependencies});
}

void ChangeWriter::store(const KeyTask& task, const types::DataType& type,
                         const types::Edit& edit) {
  static const SharedEntry kAbsent = std::make_shared<const Entry>();
  for (const types::EntryChange& change : edit.changes) {
    const SharedEntry& entry = change.after ? change.after : kAbsent;
    vnode.record_update(task, change.subkey);
    // An attached entry is unchanged, and is only replicated with the others. A local entry is
    // derived by each owner, and is never replicated.
    if (!change.is_attached()) {
      write_entry(task, type, change, entry);
    } else if (!vnode.is_sole_owner() && !change.is_local) {
      open_group().changes.push_back(
          Change{task.bucket, task.hash, task.key, change.subkey, entry});
    }
  }
  if (!vnode.observers.empty()) notify_observers(task, type, edit);
  // A key with a summary is queued as a whole, under the name of its summary entry.
  if (edit.old_due_time != edit.new_due_time) {
    move_gc_queue_row(entry_name(task.bucket, task.key, crdt::kSummarySubkey), edit.old_due_time,
                      edit.new_due_time);
  }
}

// A wake-up need not wait for the commit: it shows no data, and the pop follows this edit.
void ChangeWriter::notify_observers(const KeyTask& task, const types::DataType& type,
                                    const types::Edit& edit) {
  if (vnode.observers.is_watched(task.hash) &&
      type.is_visible_change(task.load.state, edit, vnode.time.last().ms()))
    vnode.observers.end_watch(task.hash);
  vnode.observers.wake(task.hash, edit.added_queue, edit.added_elements, turn.outbox);
}

void ChangeWriter::store_result(const KeyedResult& result) {
  pb::StoredResult record;
  to_pb(result.second, &record);
  const std::string key = record_key(vnode.id, Table::kResults, result.first);
  open_group().batch.put(column_family(), key, encode_record(key, record));
  vnode.uncommitted.add_result(result);
}

// `entry` is the new value, and is empty for a removal.
void ChangeWriter::write_entry(const KeyTask& task, const types::DataType& type,
                               const types::EntryChange& change, const SharedEntry& entry) {
  CommitGroup& group = open_group();
  const std::string name = entry_name(task.bucket, task.key, change.subkey);
  const std::string key = record_key(vnode.id, Table::kEntries, name);
  if (entry->is_empty()) {
    group.batch.erase(column_family(), key);
  } else {
    group.batch.put(column_family(), key, encode_entry(key, *entry));
  }
  move_gc_queue_row(name,
                    change.before ? type.due_time(change.subkey, *change.before) : std::nullopt,
                    type.due_time(change.subkey, *entry));
  // A row of the score index is stripped with its member.
  if (!crdt::is_derived(change.subkey)) index_unstripped(name, change.before.get(), *entry);
  if (crdt::is_ordered_row(change.subkey))
    turn.cache.windows().update({task.hash, task.bucket, task.key}, change.subkey, entry);
  VORDB_ASSERT(entry->highest_hlc() <= vnode.time.last(),
               "the HLC must not be behind any stored timestamp");
  VORDB_ASSERT(!vnode.is_erased(), "an erased replica must not be written to (C22)");
  register_bucket(task.bucket, &ReplicaStatus::buckets);
  if (change.subkey == crdt::kSummarySubkey)
    register_bucket(task.bucket, &ReplicaStatus::buckets_with_summaries);
  vnode.uncommitted.write(name, entry);
  group.changes.push_back(
      Change{task.bucket, task.hash, task.key, change.subkey, entry, change.is_whole_key});
}

void ChangeWriter::move_gc_queue_row(const std::string& name, std::optional<Hlc> before,
                                     std::optional<Hlc> after) {
  if (before == after) return;
  // A renewal of a TTL keeps its row, which the sweep moves when it becomes due. A key that is
  // renewed with every write then costs one row per TTL period instead of two per write.
  if (before && after && vnode.time.last() < *before && *before < *after) return;
  const auto row = [&](Hlc due) {
    return record_key(vnode.id, Table::kGcQueue, gc_queue_name(due, name));
  };
  if (before) open_group().batch.erase(column_family(), row(*before));
  if (!after) return;
  open_group().batch.put(column_family(), row(*after), {});
  // The entry is already due, and waits only for the stable time: the time up to which all writes
  // are merged (D10). Idle owners advance it only on request.
  if (*after <= vnode.time.last()) vnode.stable_time.request(*after);
}

void ChangeWriter::register_bucket(BucketId bucket, std::vector<BucketId> ReplicaStatus::* list) {
  const std::vector<BucketId>& held = vnode.status.*list;
  const auto it = std::lower_bound(held.begin(), held.end(), bucket);
  if (it != held.end() && *it == bucket) return;
  const auto index = it - held.begin();
  std::vector<BucketId>& buckets = mutable_status().*list;
  buckets.insert(buckets.begin() + index, bucket);
}

void ChangeWriter::index_unstripped(const std::string& name, const Entry* old_entry,
                                    const Entry& new_entry) {
  const bool was_indexed =
      (old_entry && !old_entry->context.empty()) || vnode.unstripped_entries.contains(name);
  if (!was_indexed && new_entry.context.empty()) return;
  // If the index in memory is full, an entry is *spilled*: listed only on disk. The scan for
  // spilled entries starts when the durable base covers their contexts. If the base already
  // covers this context, the scan could start before the row is durable, so it is not spilled.
  const bool may_spill = !vnode.clock.base().covers(new_entry.context);
  vnode.unstripped_entries.update(
      name, new_entry.context,
      may_spill ? turn.env.knobs.vnode.max_unstripped_bytes() : UINT64_MAX);
  const std::string key = record_key(vnode.id, Table::kUnstripped, name);
  if (new_entry.context.empty()) {
    open_group().batch.erase(column_family(), key);
  } else if (!was_indexed) {
    open_group().batch.put(column_family(), key, {});
  }
}

void ChangeWriter::add_own_dot(const Dot& dot) {
  VORDB_ASSERT(!vnode.clock.contains(dot), "a dot must not be assigned twice");
  const bool is_contiguous = vnode.clock.add(dot);
  VORDB_ASSERT(is_contiguous, "a vnode's own dots must have no gaps (D7)");
  open_group().dots.push_back(dot);
}

void ChangeWriter::add_remote_dot(const Dot& dot) {
  VORDB_ASSERT(dot.replica != vnode.self, "only this vnode may issue dots of its replica ID (D7)");
  VORDB_SLOW_ASSERT(!vnode.clock.contains(dot), "a dot must be settled and logged only once (D15)");
  CommitGroup& group = open_group();
  group.dots.push_back(dot);
  ++group.unlogged_dots;
  vnode.clock.add(dot);
}

// The dot is logged as void, so that it can be forwarded to a peer that lacks it (D15).
void ChangeWriter::add_noop_dot(const Dot& dot) {
  if (vnode.clock.contains(dot)) return;
  add_remote_dot(dot);
  --open_group().unlogged_dots;
  vnode.log.write_void(dot, column_family(), open_group().batch);
}

void ChangeWriter::write_log(const KeyTask& task, const LoggedDot& logged_dot) {
  CommitGroup& group = open_group();
  --group.unlogged_dots;
  std::string encoded = encode_dot_record(task.bucket, task.key, logged_dot);
  const bool affects_data =
      std::any_of(logged_dot.subkeys.begin(), logged_dot.subkeys.end(),
                  [](const auto& subkey) { return subkey != crdt::meta_subkey(); });
  // Every write of a key that can expire searches for its purges, which only the rows support.
  if (vnode.journaled.is_enabled() && !logged_dot.is_purge &&
      encoded.size() <= turn.env.knobs.vnode.max_journaled_bytes) {
    ++group.journaled_dots;
    turn.journal.add(vnode.id, logged_dot.dot, encoded,
                     vnode.log.trimmed_through().get(logged_dot.dot.replica));
    return vnode.journaled.add(
        {logged_dot.dot, turn.journal.segment(), task.hash, affects_data, std::move(encoded)});
  }
  vnode.log.write(task.bucket, task.key, logged_dot, std::move(encoded), column_family(),
                  group.batch);
  const Bucket* bucket = turn.configuration.bucket(task.bucket);
  // Tasks on keys that can expire search the log, so has_uncommitted_log() must find this record.
  if (!bucket || !(bucket->has_expiry_entries() || types::data_type(*bucket).layout().has_summary))
    return;
  group.logged_keys.push_back({task.bucket, task.key, affects_data, logged_dot.is_purge});
}

bool ChangeWriter::has_log_in_memory(const KeyTask& task) {
  return vnode.journaled.has_data_of(task.hash) ||
         has_uncommitted_log(task, &LoggedKey::affects_data);
}

bool ChangeWriter::has_uncommitted_log(const KeyTask& task, bool LoggedKey::* flag) const {
  return vnode.uncommitted.any_group([&](const CommitGroup& group) {
    return std::any_of(
        group.logged_keys.begin(), group.logged_keys.end(), [&](const LoggedKey& logged) {
          return logged.*flag && logged.bucket == task.bucket && logged.key == task.key;
        });
  });
}

}  // namespace vordb::vnode
