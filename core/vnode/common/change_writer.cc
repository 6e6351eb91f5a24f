// An entry is always written together with its rows in the due and unstripped indexes, and a dot
// together with its log record.
#include "core/vnode/common/change_writer.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "core/crdt/set.h"
#include "core/storage/codec.h"
#include "core/vnode/gc/scan_cursor_table.h"

namespace vordb::vnode {

using crdt::Dot;
using crdt::Entry;

SharedEntry ChangeWriter::write_entry(const KeyTask& task, std::string_view subkey,
                                      const Entry* old_entry, Entry new_entry) {
  SharedEntry entry = std::make_shared<const Entry>(std::move(new_entry));
  write_entry_and_indexes(task, subkey, old_entry, entry);
  return entry;
}

void ChangeWriter::write_entry_and_indexes(const KeyTask& task, std::string_view subkey,
                                           const Entry* old_entry, const SharedEntry& new_entry) {
  CommitGroup& group = open_group();
  const std::string name = entry_name(task.bucket, task.key, subkey);
  const std::string key = record_key(vnode.id, Table::kEntries, name);
  if (new_entry->is_empty()) {
    group.batch.erase(column_family(), key);
  } else {
    group.batch.put(column_family(), key, encode_entry(key, *new_entry));
  }
  move_gc_queue_row(name, old_entry ? gc_due_time(subkey, *old_entry) : std::nullopt,
                    gc_due_time(subkey, *new_entry));
  index_unstripped(name, old_entry, *new_entry);
  VORDB_ASSERT(new_entry->highest_hlc() <= vnode.time.last(),
               "the HLC must not be behind any stored timestamp");
  VORDB_ASSERT(!vnode.is_erased(), "an erased replica must not be written to (C22)");
  register_bucket(task.bucket);
  vnode.uncommitted.write(name, new_entry);
  group.changes.push_back(Change{task.bucket, task.hash, task.key, std::string(subkey), new_entry});
}

void ChangeWriter::move_gc_queue_row(const std::string& name, std::optional<Hlc> before,
                                     std::optional<Hlc> after) {
  if (before == after) return;
  const auto row = [&](Hlc due) {
    return record_key(vnode.id, Table::kGcQueue, gc_queue_name(due, name));
  };
  if (before) open_group().batch.erase(column_family(), row(*before));
  if (!after) return;
  open_group().batch.put(column_family(), row(*after), {});
  if (*after <= vnode.time.last()) vnode.stable_time.request(*after);
}

void ChangeWriter::replace_entry(KeyTask& task, std::string_view subkey, Entry new_entry) {
  KeyState& state = task.load.state;
  if (!task.load.redis)
    return state.set(subkey, write_entry(task, subkey, state.find(subkey), std::move(new_entry)));
  redis::KeyEditor editor(state);
  editor.put(subkey, std::move(new_entry));
  write_redis_changes(task, editor);
}

std::vector<std::string> ChangeWriter::write_redis_changes(const KeyTask& task,
                                                           redis::KeyEditor& editor) {
  static const SharedEntry kAbsent = std::make_shared<const Entry>();
  const KeyState& state = editor.state();
  std::vector<std::string> subkeys;
  if (!editor.has_changes()) return subkeys;
  for (const redis::KeyEditor::Change& change : editor.finish()) {
    const SharedEntry stored = state.share(change.subkey);
    const SharedEntry& after = stored ? stored : kAbsent;
    const bool is_replicated = !vnode.is_sole_owner() && change.subkey != crdt::kSummarySubkey;
    if (stored != change.before) {
      write_entry_and_indexes(task, change.subkey, change.before.get(), after);
      open_group().changes.back().is_whole_key =
          change.subkey == crdt::kStringSubkey && !state.find(crdt::kSummarySubkey);
    } else if (is_replicated) {
      open_group().changes.push_back(
          Change{task.bucket, task.hash, task.key, change.subkey, after});
    }
    if (is_replicated) subkeys.push_back(change.subkey);
  }
  const std::optional<Hlc> due_time = redis::KeyView(state, 0).due_time();
  if (due_time != editor.previous_due_time()) {
    move_gc_queue_row(entry_name(task.bucket, task.key, crdt::kSummarySubkey),
                      editor.previous_due_time(), due_time);
  }
  return subkeys;
}

void ChangeWriter::register_bucket(BucketId bucket) {
  const std::vector<BucketId>& held = vnode.status.buckets;
  const auto it = std::lower_bound(held.begin(), held.end(), bucket);
  if (it != held.end() && *it == bucket) return;
  const auto index = it - held.begin();
  std::vector<BucketId>& buckets = mutable_status().buckets;
  buckets.insert(buckets.begin() + index, bucket);
}

// Updates the index of unstripped entries, in memory and on disk.
void ChangeWriter::index_unstripped(const std::string& name, const Entry* old_entry,
                                    const Entry& new_entry) {
  const bool was_indexed =
      (old_entry && !old_entry->context.empty()) || vnode.unstripped_entries.contains(name);
  if (!was_indexed && new_entry.context.empty()) return;
  // The scan for spilled entries starts when the durable base covers their contexts. That implies
  // that their rows are durable only if the base does not cover them yet.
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

Dot ChangeWriter::assign_dot(KeyTask& task, Hlc hlc) {
  CommitGroup& group = open_group();
  const Dot dot = next_dot();
  VORDB_ASSERT(!vnode.clock.contains(dot), "a dot must not be assigned twice");
  if (auto* mutate = std::get_if<MutateTask>(&task.action)) mutate->dots.push_back(dot);
  const bool is_contiguous = vnode.clock.add(dot);
  VORDB_ASSERT(is_contiguous, "a vnode's own dots must have no gaps (D7)");
  group.dots.push_back(dot);
  if (!vnode.is_sole_owner()) ++group.unlogged_dots;
  group.lowest_hlc = std::min(group.lowest_hlc, hlc);
  return dot;
}

void ChangeWriter::add_remote_dot(const Dot& dot) {
  VORDB_ASSERT(dot.replica != vnode.self, "only this vnode may issue dots of its replica ID (D7)");
  VORDB_SLOW_ASSERT(!vnode.clock.contains(dot), "a dot must be settled and logged only once (D15)");
  CommitGroup& group = open_group();
  group.dots.push_back(dot);
  ++group.unlogged_dots;
  vnode.clock.add(dot);
}

// A void dot is logged too, so that it can be forwarded to a peer that lacks it (D15).
void ChangeWriter::add_noop_dot(const Dot& dot) {
  if (vnode.clock.contains(dot)) return;
  add_remote_dot(dot);
  vnode.log.write_void(dot, column_family(), open_group());
}

// The dot log exists for the other owners, so a sole owner keeps none (D15).
void ChangeWriter::log_dot(const KeyTask& task, const Dot& dot,
                           std::vector<std::string> affected_subkeys, bool is_purge) {
  if (vnode.is_sole_owner()) return;
  CommitGroup& group = open_group();
  Delta delta{task.bucket,
              task.key,
              {dot, std::move(affected_subkeys), std::nullopt, is_purge},
              std::nullopt};
  const bool mutates = std::holds_alternative<MutateTask>(task.action);
  delta.needs_dependencies =
      mutates && !is_purge &&
      (task.load.has_log_record || has_uncommitted_log(task, &LoggedKey::is_purge));
  // For a client's mutation, the waiter was added just before this call.
  if (!group.waiters.empty() && group.waiters.back().dot == dot) {
    delta.waiter = group.waiters.back();
    // Acknowledging the last step of a deletion must imply all earlier steps.
    delta.needs_dependencies |= mutates && std::get<MutateTask>(task.action).dots.size() > 1;
  }
  if (!group.stored_results.empty() && group.stored_results.back().second.dot == dot) {
    delta.logged_dot.stored_result = group.stored_results.back();
  }
  write_log(task, delta.logged_dot);
  group.deltas.push_back(std::move(delta));
}

void ChangeWriter::write_log(const KeyTask& task, const LoggedDot& logged_dot) {
  CommitGroup& group = open_group();
  vnode.log.write(task.bucket, task.key, logged_dot, column_family(), group);
  const Bucket* bucket = turn.configuration.bucket(task.bucket);
  if (!bucket || !(bucket->has_expiry_entries() || bucket->is_redis())) return;
  const bool data = std::any_of(logged_dot.subkeys.begin(), logged_dot.subkeys.end(),
                                [](const auto& subkey) { return subkey != crdt::meta_subkey(); });
  group.logged_keys.push_back({task.bucket, task.key, data, logged_dot.is_purge});
}

bool ChangeWriter::has_uncommitted_log(const KeyTask& task, bool LoggedKey::*flag) const {
  return vnode.uncommitted.any_group([&](const CommitGroup& group) {
    return std::any_of(
        group.logged_keys.begin(), group.logged_keys.end(), [&](const LoggedKey& logged) {
          return logged.*flag && logged.bucket == task.bucket && logged.key == task.key;
        });
  });
}

}  // namespace vordb::vnode
