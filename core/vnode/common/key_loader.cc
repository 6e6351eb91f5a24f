#include "core/vnode/common/key_loader.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "core/env/vnode_fault_points.h"
#include "core/env/vnode_knobs.h"
#include "core/storage/codec.h"
#include "core/vnode/common/change_writer.h"
#include "core/vnode/common/entry_loader.h"
#include "proto/storage.pb.h"

namespace vordb::vnode {

namespace {

EntryLoader entry_loader(const Component& component, KeyTask& task) {
  return {component,
          Component::type_of(component.turn.configuration.bucket(task.bucket)),
          {task.bucket, task.hash, task.key, task.load.entries, task.load.state}};
}

}  // namespace

void KeyLoader::plan(KeyTask& task, types::LoadPlan&& plan) const {
  task.load = {.entries = EntryLoader::make_load(std::move(plan))};
  // Only a client's command, or its comparison, can be too large. It may always load 32 MiB.
  if (std::holds_alternative<MutateTask>(task.action) ||
      std::holds_alternative<CompareTask>(task.action))
    task.load.entries.max_bytes = std::max<uint64_t>(2 * turn.options.max_reply_bytes, 32 << 20);
}

types::LoadedKey KeyLoader::loaded_key(KeyTask& task) {
  return EntryLoader::loaded_key(task.load.entries, task.load.state);
}

// A load without a header is never reused.
void KeyLoader::discard(KeyTask& task) { task.load.entries.has_header = false; }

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
  if (!load.entries.is_done()) {
    if (load_entries(task, read_result) == LoadProgress::kWaiting) return LoadProgress::kWaiting;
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
  entry_loader(*this, task).reuse(previous.entries, std::move(previous.state));
  // The previous task may itself have logged a purge (a removal of expired data).
  if (previous.is_log_checked) {
    load.has_log_record = previous.has_log_record ||
                          ChangeWriter(*this).has_uncommitted_log(task, &LoggedKey::is_purge);
    load.is_log_checked = true;
    load.probes.clear();
  }
}

LoadProgress KeyLoader::load_entries(KeyTask& task, ReadResult* read_result) {
  EntryLoader loader = entry_loader(*this, task);
  while (read_result || loader.needs_read()) {
    // Takes `read_result` and clears it, or else issues the read. If that has to wait for the
    // disk, the task is parked and resumes here with the result.
    const std::optional<ReadResult> result =
        next_result(vnode.tasks, task, read_result, [&] { return loader.next_read(); });
    if (!result) return LoadProgress::kWaiting;
    loader.consume(*result);
  }
  task.load.status.Update(task.load.entries.status);
  return LoadProgress::kReady;
}

bool KeyLoader::try_load_member(KeyTask& task, const std::string& member,
                                std::optional<OpId>* pending_read) {
  EntryLoader loader = entry_loader(*this, task);
  if (!loader.try_select_member(member)) return false;
  // The timestamp of the running mutation must stay above those of its entries.
  const Hlc hlc = vnode.time.last();
  while (loader.needs_read()) {
    const std::optional<ReadResult> result =
        turn.env.disk.read(actor_id(), vnode.tasks.new_op(), loader.next_read());
    if (!result) {
      *pending_read = vnode.tasks.begin_wait(KeyTask::kKind);
      return false;
    }
    loader.consume(*result);
  }
  return task.load.entries.status.ok() && !task.load.entries.is_too_large &&
         vnode.time.last() == hlc;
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
