#include "core/vnode/loads.h"

#include <string_view>
#include <utility>

#include "core/env/vnode_sites.h"
#include "core/storage/codec.h"
#include "core/vnode/writes.h"
#include "proto/storage.pb.h"

namespace vordb::vnode {

LoadProgress Loads::load(KeyTask& task, ReadResult* completed) {
  Load& load = task.load;
  if (load.request_token) {
    if (load_stored_result(task, completed) == LoadProgress::kWaiting)
      return LoadProgress::kWaiting;
    completed = nullptr;
  }
  if (load.whole_range) {
    if (load_range(task, completed) == LoadProgress::kWaiting) return LoadProgress::kWaiting;
    completed = nullptr;
  }
  if (!load.points.empty()) {
    if (load_points(task, completed) == LoadProgress::kWaiting) return LoadProgress::kWaiting;
    completed = nullptr;
  }
  return load_probes(task, completed);
}

// A range read takes a round trip to the disk's threads while the key is latched. Without this, a
// hot key that is not cached would complete one task per round trip.
void Loads::inherit(KeyTask& task, Load&& previous) {
  Load& load = task.load;
  const bool mutates = std::holds_alternative<MutateTask>(task.action);
  if (!previous.status.ok() || !(mutates || std::holds_alternative<MergeTask>(task.action))) return;
  if (previous.complete && load.limit == 0) {
    load.state = std::move(previous.state);
    load.complete = true;
    load.whole_range = false;
    load.points.clear();
  }
  if (previous.purges_probed) {
    load.found = previous.found || Writes(*this).has_uncommitted_log(task, &LoggedKey::purge);
    load.purges_probed = true;
    load.probes.clear();
  }
}

LoadProgress Loads::load_stored_result(KeyTask& task, ReadResult* completed) {
  Load& load = task.load;
  const std::string token = *load.request_token;
  if (const StoredResult* pending = completed ? nullptr : vnode.uncommitted.find_result(token)) {
    load.stored_result = *pending;
    load.request_token.reset();
    return LoadProgress::kReady;
  }
  const auto request = [&] { return point_read(Table::kResults, token); };
  const std::optional<ReadResult> result = next_result(task, completed, request);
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
bool Loads::load_cached(KeyTask& task) {
  const std::shared_ptr<const KeyState> cached = turn.cache.find(task.hash, task.bucket, task.key);
  if (!cached || turn.env.buggify(VnodeSite::kLoadBypassesCache)) return false;
  task.load.state = *cached;
  for (KeyEntry& entry : vnode.uncommitted.of_key(task.bucket, task.key)) {
    task.load.state.set(entry.subkey, std::move(entry.entry));
  }
  return true;
}

LoadProgress Loads::load_range(KeyTask& task, ReadResult* completed) {
  Load& load = task.load;
  if (!completed && !load.range_after && load_cached(task)) {
    load.whole_range = false;
    return LoadProgress::kReady;
  }
  const auto request = [&] {
    // The key is latched during the read, so only writes that are uncommitted now can differ from
    // the disk.
    load.uncommitted = vnode.uncommitted.of_key(task.bucket, task.key);
    ReadRequest page =
        range_read(Table::kEntries,
                   load.range_after ? entry_name(task.bucket, task.key, *load.range_after) + '\0'
                                    : key_begin(task.bucket, task.key),
                   key_end(task.bucket, task.key));
    page.limit_records = load.limit == 0 ? UINT32_MAX : load.limit;
    if (load.limit == 0) return page;
    page.limit_bytes = kDotBytesMax;
    if (turn.env.buggify(VnodeSite::kDeleteStepOfOne)) page.limit_records = 1;
    return page;
  };
  const std::optional<ReadResult> result = next_result(task, completed, request);
  if (!result) return LoadProgress::kWaiting;
  consume_range(task, *result);
  return LoadProgress::kReady;
}

void Loads::consume_range(KeyTask& task, const ReadResult& result) {
  Load& load = task.load;
  load.whole_range = false;
  load.more = result.more;
  load.status.Update(result.status);
  check_corruption(result.status);
  for (const Record& record : result.records) {
    EntryName name;
    SharedEntry entry = decode(record, &load.status);
    if (!entry || !parse_entry_name(std::string_view(record.key).substr(kTablePrefixBytes), &name))
      continue;
    load.last = name.subkey;
    load.state.set(name.subkey, std::move(entry));
  }
  const bool whole = load.status.ok() && !load.more && !load.range_after;
  load.complete = whole;
  if (whole && load.uncommitted.empty() && !turn.env.buggify(VnodeSite::kLoadNotCached)) {
    turn.cache.put(task.hash, task.bucket, task.key, std::make_shared<KeyState>(load.state));
  }
  for (KeyEntry& entry : load.uncommitted) {
    const bool before = load.range_after && entry.subkey <= *load.range_after;
    const bool beyond = load.more && entry.subkey > load.last;
    if (!before && !beyond) load.state.set(entry.subkey, std::move(entry.entry));
  }
  load.uncommitted.clear();
}

LoadProgress Loads::load_points(KeyTask& task, ReadResult* completed) {
  Load& load = task.load;
  const bool first_read = !completed && load.state.entries.empty() && !load.points.empty();
  if (first_read && load_cached(task)) load.points.clear();
  while (!load.points.empty()) {
    const std::string subkey = load.points.back();
    const std::string name = entry_name(task.bucket, task.key, subkey);
    if (const SharedEntry* newest = completed ? nullptr : vnode.uncommitted.find(name)) {
      load.state.set(subkey, *newest);
      load.points.pop_back();
      continue;
    }
    const auto request = [&] { return point_read(Table::kEntries, name); };
    const std::optional<ReadResult> result = next_result(task, completed, request);
    if (!result) return LoadProgress::kWaiting;
    load.points.pop_back();
    load.status.Update(result->status);
    check_corruption(result->status);
    if (!result->records.empty()) {
      load.state.set(subkey, decode(result->records[0], &load.status));
    }
  }
  return LoadProgress::kReady;
}

LoadProgress Loads::load_probes(KeyTask& task, ReadResult* completed) {
  Load& load = task.load;
  while (!load.probes.empty()) {
    const auto request = [&] {
      ReadRequest probe;
      probe.family = family();
      probe.begin = load.probes.back().begin;
      probe.end = load.probes.back().end;
      return probe;
    };
    const std::optional<ReadResult> result = next_result(task, completed, request);
    if (!result) return LoadProgress::kWaiting;
    load.probes.pop_back();
    load.status.Update(result->status);
    check_corruption(result->status);
    load.found = load.found || !result->records.empty();
  }
  return LoadProgress::kReady;
}

}  // namespace vordb::vnode
