#include "core/vnode/common/key_loader.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "core/env/vnode_fault_points.h"
#include "core/env/vnode_knobs.h"
#include "core/storage/codec.h"
#include "core/vnode/common/change_writer.h"
#include "core/vnode/common/redis_loader.h"
#include "proto/storage.pb.h"

namespace vordb::vnode {

void KeyLoader::plan(KeyTask& task, types::LoadPlan&& plan) const {
  using Range = types::LoadPlan::Range;
  KeyLoadState& load = task.load = KeyLoadState{};
  load.seed = plan.seed;
  if (plan.selection) {
    load.redis = Box<RedisLoad>::make();
    load.redis->selection = *std::move(plan.selection);
    // Only a client's command can be rejected as too large. It may always load 32 MiB.
    if (std::holds_alternative<MutateTask>(task.action))
      load.redis->max_bytes = std::max<uint64_t>(2 * turn.options.max_reply_bytes, 32 << 20);
    return;
  }
  load.point_subkeys = std::move(plan.subkeys);
  load.reads_range = plan.range != Range::kNone;
  load.range_after = std::move(plan.range_after);
  if (plan.range == Range::kPage) load.limit = uint32_t(turn.env.knobs.vnode.max_step_entries);
}

types::LoadedKey KeyLoader::loaded_key(KeyTask& task) {
  KeyLoadState& load = task.load;
  if (!load.redis) return {load.state, load.has_more, load.last_subkey};
  const RedisLoad& redis = *load.redis;
  return {.state = load.state,
          .has_more = !redis.page_end.empty(),
          .last_subkey = redis.last_subkey,
          .selection = &redis.selection,
          .page_end = redis.page_end,
          .member_bytes = redis.bytes,
          .is_too_large = redis.is_too_large};
}

// Only Redis commands can fail after they have changed the loaded entries. A load without a header
// is never reused.
void KeyLoader::discard(KeyTask& task) {
  if (task.load.redis) task.load.redis->has_header = false;
}

// Each phase clears its part of the plan when it is done. After a wait, `read_result` therefore
// belongs to the first phase that remains.
LoadProgress KeyLoader::load(KeyTask& task, TaskInput input) {
  KeyLoadState& load = task.load;
  ReadResult* read_result = input.read_result;
  if (input.previous_load) reuse_previous_load(task, std::move(*input.previous_load));
  if (load.request_token) {
    if (load_stored_result(task, read_result) == LoadProgress::kWaiting)
      return LoadProgress::kWaiting;
    read_result = nullptr;
  }
  if (load.redis && !load.redis->is_done()) {
    if (load_selection(task, read_result) == LoadProgress::kWaiting) return LoadProgress::kWaiting;
    read_result = nullptr;
  }
  if (load.reads_range) {
    if (load_range(task, read_result) == LoadProgress::kWaiting) return LoadProgress::kWaiting;
    read_result = nullptr;
  }
  if (!load.point_subkeys.empty()) {
    if (load_points(task, read_result) == LoadProgress::kWaiting) return LoadProgress::kWaiting;
    read_result = nullptr;
  }
  return check_log_indexes(task, read_result);
}

// Reuses the entries that the previous task on the key has loaded and updated.
// A range read takes a round trip to the disk's threads while the key is latched. Without this, a
// hot key that is not cached would complete one task per round trip.
void KeyLoader::reuse_previous_load(KeyTask& task, KeyLoadState&& previous) {
  KeyLoadState& load = task.load;
  if (!previous.status.ok()) return;
  if (load.redis && previous.redis) return RedisLoader::reuse(load, std::move(previous));
  if (previous.is_complete && load.limit == 0) {
    load.state = std::move(previous.state);
    load.is_complete = true;
    load.reads_range = false;
    load.point_subkeys.clear();
  }
  // The previous task may itself have logged a purge (a removal of expired data).
  if (previous.is_log_checked) {
    load.has_log_record = previous.has_log_record ||
                          ChangeWriter(*this).has_uncommitted_log(task, &LoggedKey::is_purge);
    load.is_log_checked = true;
    load.probes.clear();
  }
}

LoadProgress KeyLoader::load_selection(KeyTask& task, ReadResult* read_result) {
  RedisLoader loader(*this);
  const RedisLoader::Target target{task.bucket, task.hash, task.key, *task.load.redis,
                                   task.load.state};
  while (read_result || loader.needs_read(target)) {
    // Takes `read_result` and clears it, or else issues the read. If that has to wait for the
    // disk, the task is parked and resumes here with the result.
    const std::optional<ReadResult> result =
        next_result(vnode.tasks, task, read_result, [&] { return loader.next_read(target); });
    if (!result) return LoadProgress::kWaiting;
    loader.consume(target, *result);
  }
  task.load.status.Update(target.load.status);
  return LoadProgress::kReady;
}

bool KeyLoader::try_load_member(KeyTask& task, const std::string& member,
                                std::optional<OpId>* pending_read) {
  RedisLoader loader(*this);
  const RedisLoader::Target target{task.bucket, task.hash, task.key, *task.load.redis,
                                   task.load.state};
  if (!RedisLoader::try_select_member(target, member)) return false;
  // The timestamp of the running mutation must stay above those of its entries.
  const Hlc hlc = vnode.time.last();
  while (loader.needs_read(target)) {
    const std::optional<ReadResult> result =
        turn.env.disk.read(actor_id(), vnode.tasks.new_op(), loader.next_read(target));
    if (!result) {
      *pending_read = vnode.tasks.begin_wait(KeyTask::kKind);
      return false;
    }
    loader.consume(target, *result);
  }
  return target.load.status.ok() && !target.load.is_too_large && vnode.time.last() == hlc;
}

LoadProgress KeyLoader::load_stored_result(KeyTask& task, ReadResult* read_result) {
  KeyLoadState& load = task.load;
  const std::string token = *load.request_token;
  if (const StoredResult* pending = read_result ? nullptr : vnode.uncommitted.find_result(token)) {
    load.stored_result = *pending;
    load.request_token.reset();
    return LoadProgress::kReady;
  }
  const auto request = [&] { return point_read(Table::kResults, token); };
  const std::optional<ReadResult> result = next_result(vnode.tasks, task, read_result, request);
  if (!result) return LoadProgress::kWaiting;
  load.request_token.reset();
  if (!result->status.ok()) {
    load.status = result->status;
    check_corruption(load.status);
  } else if (!result->records.empty()) {
    pb::StoredResult stored;
    load.status = decode_record(result->records[0].key, result->records[0].value, &stored);
    check_corruption(load.status);
    load.stored_result = from_pb(stored);
  }
  return LoadProgress::kReady;
}

// Loads the key's complete state from the cache and applies uncommitted writes to it.
bool KeyLoader::load_cached(KeyTask& task) {
  const std::shared_ptr<const KeyState> cached = turn.cache.find(task.hash, task.bucket, task.key);
  if (!cached || turn.env.buggify(VnodeFaultPoint::kBypassCacheOnLoad)) return false;
  task.load.state = *cached;
  for (KeyEntry& entry : vnode.uncommitted.entries_of_key(task.bucket, task.key)) {
    task.load.state.set(entry.subkey, std::move(entry.entry));
  }
  return true;
}

LoadProgress KeyLoader::load_range(KeyTask& task, ReadResult* read_result) {
  KeyLoadState& load = task.load;
  if (!read_result && !load.range_after && load_cached(task)) {
    load.reads_range = false;
    return LoadProgress::kReady;
  }
  const auto request = [&] {
    // The key is latched during the read, so only writes that are uncommitted now can differ from
    // the disk.
    load.uncommitted_entries = vnode.uncommitted.entries_of_key(task.bucket, task.key);
    ReadRequest page =
        range_read(Table::kEntries,
                   load.range_after ? entry_name(task.bucket, task.key, *load.range_after) + '\0'
                                    : key_begin(task.bucket, task.key),
                   key_end(task.bucket, task.key));
    page.limit_records = load.limit == 0 ? UINT32_MAX : load.limit;
    if (load.limit == 0) return page;
    page.limit_bytes = types::kMaxDotBytes;
    if (turn.env.buggify(VnodeFaultPoint::kSingleEntryDeleteStep)) page.limit_records = 1;
    return page;
  };
  const std::optional<ReadResult> result = next_result(vnode.tasks, task, read_result, request);
  if (!result) return LoadProgress::kWaiting;
  consume_range(task, *result);
  return LoadProgress::kReady;
}

void KeyLoader::consume_range(KeyTask& task, const ReadResult& result) {
  KeyLoadState& load = task.load;
  load.reads_range = false;
  load.has_more = result.more;
  load.status.Update(result.status);
  check_corruption(result.status);
  for (const Record& record : result.records) {
    EntryName name;
    SharedEntry entry = decode(record, &load.status);
    if (!entry || !parse_entry_name(std::string_view(record.key).substr(kTablePrefixBytes), &name))
      continue;
    load.last_subkey = name.subkey;
    load.state.set(name.subkey, std::move(entry));
  }
  const bool whole = load.status.ok() && !load.has_more && !load.range_after;
  load.is_complete = whole;
  if (whole && load.uncommitted_entries.empty() &&
      !turn.env.buggify(VnodeFaultPoint::kSkipCachingLoad)) {
    turn.cache.put(task.hash, task.bucket, task.key, std::make_shared<KeyState>(load.state));
  }
  // The cache holds only durable state, so uncommitted writes within the range are applied last.
  for (KeyEntry& entry : load.uncommitted_entries) {
    const bool before = load.range_after && entry.subkey <= *load.range_after;
    const bool beyond = load.has_more && entry.subkey > load.last_subkey;
    if (!before && !beyond) load.state.set(entry.subkey, std::move(entry.entry));
  }
  load.uncommitted_entries.clear();
}

LoadProgress KeyLoader::load_points(KeyTask& task, ReadResult* read_result) {
  KeyLoadState& load = task.load;
  const bool first_read = !read_result && load.state.entries.empty() && !load.point_subkeys.empty();
  if (first_read && load_cached(task)) load.point_subkeys.clear();
  while (!load.point_subkeys.empty()) {
    const std::string subkey = load.point_subkeys.back();
    const std::string name = entry_name(task.bucket, task.key, subkey);
    if (const SharedEntry* newest = read_result ? nullptr : vnode.uncommitted.find(name)) {
      load.state.set(subkey, *newest);
      load.point_subkeys.pop_back();
      continue;
    }
    const auto request = [&] { return point_read(Table::kEntries, name); };
    const std::optional<ReadResult> result = next_result(vnode.tasks, task, read_result, request);
    if (!result) return LoadProgress::kWaiting;
    load.point_subkeys.pop_back();
    load.status.Update(result->status);
    check_corruption(result->status);
    if (!result->records.empty()) {
      load.state.set(subkey, decode(result->records[0], &load.status));
    }
  }
  return LoadProgress::kReady;
}

LoadProgress KeyLoader::check_log_indexes(KeyTask& task, ReadResult* read_result) {
  KeyLoadState& load = task.load;
  while (!load.probes.empty()) {
    const auto request = [&] {
      ReadRequest probe;  // reads at most one record by default
      probe.family = column_family();
      probe.begin = load.probes.back().begin;
      probe.end = load.probes.back().end;
      return probe;
    };
    const std::optional<ReadResult> result = next_result(vnode.tasks, task, read_result, request);
    if (!result) return LoadProgress::kWaiting;
    load.probes.pop_back();
    load.status.Update(result->status);
    check_corruption(result->status);
    load.has_log_record = load.has_log_record || !result->records.empty();
  }
  return LoadProgress::kReady;
}

}  // namespace vordb::vnode
