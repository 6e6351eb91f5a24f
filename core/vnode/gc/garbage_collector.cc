// Entries are indexed by the time at which they are due (Table::kGcQueue). A scan reads one page
// per sync interval. If it falls behind, it reads one page per commit, which keeps up with writes
// and still bounds the length of a turn.
#include "core/vnode/gc/garbage_collector.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "core/base/big_endian.h"
#include "core/crdt/counter.h"
#include "core/crdt/register.h"
#include "core/crdt/set.h"
#include "core/env/vnode_fault_points.h"
#include "core/env/vnode_knobs.h"
#include "core/storage/codec.h"
#include "core/vnode/common/change_writer.h"
#include "core/vnode/mutation_applier.h"
#include "core/vnode/gc/scan_cursor_table.h"
#include "proto/storage.pb.h"

namespace vordb::vnode {

using crdt::Dot;
using crdt::Entry;

namespace {

// A retry that arrives later than this is treated as a new mutation.
constexpr uint64_t kResultTtlMs = 10 * 60 * 1000;
// Stored results have no time index. This limits how often they are scanned, regardless of the
// sweep interval.
constexpr uint64_t kResultScanIntervalMs = kResultTtlMs / 4;
constexpr uint64_t kFastScanLeaseUs = 1'000'000;

}  // namespace

void GarbageCollector::begin_scan(ScanTask::Kind kind) {
  if (vnode.is_corrupt() || vnode.scan_cursors.in_progress(kind)) return;
  if (kind == ScanTask::Kind::kResults &&
      !vnode.scan_cursors.try_begin_results_scan(vnode.time.at(turn.env.clock.now()).ms() /
                                                 kResultScanIntervalMs))
    return;
  vnode.scan_cursors.begin(
      kind, kind == ScanTask::Kind::kDue ? vnode.time.tick(turn.env.clock.now()) : Hlc{});
  scan(kind, turn.env.knobs.vnode.sweep_page_records);
}

void GarbageCollector::begin_log_trim() {
  if (!turn.env.buggify(VnodeFaultPoint::kDelayLogTrim)) begin_scan(ScanTask::Kind::kDotLog);
}

void GarbageCollector::continue_scans() {
  for (const ScanTask::Kind kind : ScanCursorTable::kKinds) {
    if (vnode.scan_cursors.is_ready(kind)) scan(kind, turn.env.knobs.vnode.sweep_page_records);
  }
}

void GarbageCollector::continue_fast_scans() {
  const VnodeKnobs& knobs = turn.env.knobs.vnode;
  const uint64_t now_us = turn.env.clock.monotonic_us();
  for (const ScanTask::Kind kind : ScanCursorTable::kKinds) {
    if (!vnode.scan_cursors.is_backlogged(kind) || !vnode.scan_cursors.is_ready(kind) ||
        vnode.is_erased())
      continue;
    // The tasks of the last page may still be waiting for the disk.
    const bool starts_tasks = kind == ScanTask::Kind::kDue || kind == ScanTask::Kind::kUnstripped;
    if (starts_tasks && vnode.tasks.size() > knobs.fast_page_records) continue;
    if (turn.background_limits.fast_scans.acquire(vnode.id, knobs.max_fast_scans, now_us,
                                                  now_us + kFastScanLeaseUs))
      scan(kind, knobs.fast_page_records);
  }
}

// A dot that the announced clocks of all receivers have will never be requested again (D15).
// Returns the end of the first range of such dots that is still in the log.
std::optional<Dot> GarbageCollector::next_trim_target() const {
  const crdt::VersionVector acknowledged = vnode.peers.acknowledged_base(
      vnode.durable.clock.base(), vnode.roles.receivers, vnode.peer_context(turn.configuration));
  for (const auto& [replica, counter] : acknowledged.components()) {
    if (!vnode.log.trimmed_through().covers(Dot{replica, counter})) return Dot{replica, counter};
  }
  return std::nullopt;
}

// Reads the next page of a scan.
void GarbageCollector::scan(ScanTask::Kind kind, uint64_t records) {
  static constexpr Table kTables[] = {Table::kGcQueue, Table::kResults, Table::kDots,
                                      Table::kUnstripped};
  const Table table = kTables[int(kind)];
  const std::string& last_key = vnode.scan_cursors.last_key(kind);
  ScanTask task{kind};
  ReadRequest request = table_read(table);
  if (!last_key.empty()) request.begin = last_key + '\0';
  if (kind == ScanTask::Kind::kDue) {
    request.end = record_key(vnode.id, table, gc_queue_name(vnode.scan_cursors.end_time(kind), {}));
    if (request.begin >= request.end) return end_scan(kind);
  } else if (kind == ScanTask::Kind::kDotLog) {
    const std::optional<Dot> last = next_trim_target();
    if (!last) return end_scan(kind);
    task.last = *last;
    KeyRange untrimmed = vnode.log.untrimmed_range(*last);
    request.begin = std::move(untrimmed.begin);
    request.end = std::move(untrimmed.end);
  }
  request.limit_records =
      turn.env.buggify(VnodeFaultPoint::kSingleRecordSweepPage) ? 1 : uint32_t(records);
  request.limit_bytes = kMaxDotBytes;
  request.is_background = true;
  std::optional<ReadResult> result = read(request);
  if (!result) {
    vnode.scan_cursors.mark_waiting(kind);
    vnode.tasks.park(task);
    return;
  }
  process_page(task, *result);
}

void GarbageCollector::end_scan(ScanTask::Kind kind) {
  vnode.scan_cursors.end(kind);
  if (!vnode.scan_cursors.has_backlog()) turn.background_limits.fast_scans.release(vnode.id);
}

void GarbageCollector::process_page(const ScanTask& task, const ReadResult& result) {
  check_corruption(result.status);
  if (!result.status.ok()) vnode.unstripped_entries.record_failure();
  if (!result.status.ok() || vnode.is_erased()) return end_scan(task.kind);
  vnode.scan_cursors.advance(task.kind, result);
  switch (task.kind) {
    case ScanTask::Kind::kDue:
      start_sweeps(result);
      break;
    case ScanTask::Kind::kResults:
      expire_results(result);
      vnode.scan_cursors.mark_backlog(task.kind);
      break;
    case ScanTask::Kind::kDotLog:
      trim_log(task.last, result);
      break;
    case ScanTask::Kind::kUnstripped: {
      std::vector<std::string> names;
      for (const Record& row : result.records) {
        names.push_back(row.key.substr(kTablePrefixBytes));
        if (EntryName name; parse_entry_name(names.back(), &name)) continue;
        check_corruption(absl::DataLossError("corrupt index row: invalid key"));
        return end_scan(task.kind);
      }
      start_strips(names);
      vnode.scan_cursors.mark_backlog(task.kind);
      break;
    }
  }
  if (vnode.scan_cursors.is_backlogged(task.kind)) open_group().resumes_scans = true;
  if (!vnode.scan_cursors.has_backlog()) turn.background_limits.fast_scans.release(vnode.id);
}

void GarbageCollector::start_sweeps(const ReadResult& result) {
  for (const Record& row : result.records) {
    const std::string_view name = std::string_view(row.key).substr(kTablePrefixBytes);
    EntryName entry;
    if (name.size() < kDueTimeBytes || !parse_entry_name(name.substr(kDueTimeBytes), &entry))
      continue;
    if (!turn.configuration.bucket(entry.bucket)) {
      open_group().batch.erase(column_family(), row.key);
      continue;
    }
    KeyTask task = KeyTask::of(entry.bucket, entry.key);
    task.action =
        SweepTask{std::string(entry.subkey), Hlc{read_big_endian<uint64_t>(name)}, std::nullopt};
    vnode.tasks.start(std::move(task));
  }
  if (!result.more) return;
  // Entries newer than the stable time cannot be deleted yet, so a fast scan would not help.
  const std::string_view last =
      std::string_view(result.records.back().key).substr(kTablePrefixBytes);
  if (last < gc_queue_name(vnode.stable_time.local, {}))
    vnode.scan_cursors.mark_backlog(ScanTask::Kind::kDue);
}

void GarbageCollector::plan(KeyTask& task) {
  const SweepTask& sweep = std::get<SweepTask>(task.action);
  if (sweep.subkey == crdt::meta_subkey()) {
    task.load.reads_range = true;
    task.load.range_after = sweep.resume_after_subkey;
    task.load.limit = uint32_t(turn.env.knobs.vnode.max_step_entries);
    if (!vnode.is_sole_owner()) task.load.probes = vnode.log.data_ranges(task.bucket, task.key);
  }
  task.load.point_subkeys.push_back(sweep.subkey);
}

bool GarbageCollector::sweep(KeyTask& task) {
  if (!is_loaded(task)) return true;
  const SweepTask& sweep = std::get<SweepTask>(task.action);
  if (!turn.configuration.bucket(task.bucket)) return true;
  const Entry* found = task.load.state.find(sweep.subkey);
  const Entry entry = found ? *found : Entry{};
  if (gc_due_time(sweep.subkey, entry) != sweep.due_time) {
    // The index row is stale. If the entry still has a due time, it has another row.
    erase_gc_queue_row(task);
    return true;
  }
  crdt::EntryKind kind;
  crdt::parse_kind(sweep.subkey, &kind);
  if (kind == crdt::EntryKind::kMeta) return purge(task);
  const bool collectable =
      kind == crdt::EntryKind::kRegister
          ? crdt::can_drop_register(entry, vnode.stable_time.local) && !has_unsealed_gaps()
          : crdt::can_drop_counter(entry, vnode.stable_time.global);
  if (!collectable || turn.env.buggify(VnodeFaultPoint::kKeepObsoleteEntry)) {
    vnode.stable_time.request(sweep.due_time);
    return true;
  }
  Entry after;
  after.context = entry.context;
  ChangeWriter(*this).replace_entry(task, sweep.subkey, std::move(after));
  ++turn.metrics.keys_purged;
  return true;
}

void GarbageCollector::erase_gc_queue_row(const KeyTask& task) {
  const SweepTask& sweep = std::get<SweepTask>(task.action);
  const std::string name = entry_name(task.bucket, task.key, sweep.subkey);
  open_group().batch.erase(
      column_family(), record_key(vnode.id, Table::kGcQueue, gc_queue_name(sweep.due_time, name)));
}

// After a register's entry is erased, only the clock base prevents older values from returning. The
// stable time implies that the base covers them, unless they follow an unsealed gap (D9).
bool GarbageCollector::has_unsealed_gaps() const {
  const auto& replicas = vnode.clock.replicas();
  return std::any_of(replicas.begin(), replicas.end(), [&](const auto& replica) {
    return !replica.ranges.empty() &&
           is_retired(replica.id, vnode.status.fence, turn.configuration);
  });
}

// Owners are staggered by their position in the owner list, and the first one purges immediately.
bool GarbageCollector::may_purge(Hlc due_time, Hlc now) const {
  const auto& owners = vnode.roles.owners;
  const auto position = std::find(owners.begin(), owners.end(), vnode.self.node) - owners.begin();
  uint64_t delay_ms = uint64_t(position) * turn.env.knobs.vnode.purge_stagger_ms;
  if (turn.env.buggify(VnodeFaultPoint::kPurgeWithoutStagger)) delay_ms = 0;
  return vnode.roles.is_owner && due_time.ms() + delay_ms <= now.ms() &&
         turn.env.disk.free_space() != FreeSpace::kCritical &&
         !turn.env.buggify(VnodeFaultPoint::kDelayPurge);
}

// Performs one step of purging an expired key (D12). Returns false if another page must be read.
// The expiry is removed only once it is stable and every owner has the removals, because an older
// element that is still in flight must expire with it.
bool GarbageCollector::purge(KeyTask& task) {
  SweepTask& sweep = std::get<SweepTask>(task.action);
  const Hlc now = vnode.time.tick(turn.env.clock.now());
  if (!may_purge(sweep.due_time, now)) return true;
  if (!has_all_renewals(*turn.configuration.bucket(task.bucket), sweep.due_time)) {
    vnode.stable_time.request(Hlc{sweep.due_time.word + 1});
    return true;
  }
  MutationApplier(*this).clear_entries(task, now, nullptr, false);
  sweep.resume_after_subkey = task.load.last_subkey;
  if (task.load.has_more) return false;
  const bool removals_pending = !vnode.is_sole_owner() && (task.load.has_log_record ||
                                                           ChangeWriter(*this).has_uncommitted_log(
                                                               task, &LoggedKey::affects_data));
  const bool stable = sweep.due_time < vnode.stable_time.local;
  if (!stable) vnode.stable_time.request(Hlc{sweep.due_time.word + 1});
  if (removals_pending || !stable) return true;
  MutationApplier(*this).remove_expiry(task, now);
  ++turn.metrics.keys_purged;
  return true;
}

// The purging owner must have every acknowledged renewal of the expiry, or it would
// remove data that the renewal kept alive. W owners have such a renewal, so once all but W-1 owners
// have announced a time after the expiry, one of their announcements includes it. A renewal that is
// acknowledged later arrived after the key had expired.
bool GarbageCollector::has_all_renewals(const Bucket& bucket, Hlc expiry) const {
  const size_t owners = vnode.roles.owners.size();
  const size_t w = std::min<size_t>(bucket.config.write_quorum, owners);
  const auto is_covered = [&](NodeNumber owner) {
    if (owner == vnode.self.node) return true;
    const PeerView* view = vnode.peers.find_current(owner, vnode.peer_context(turn.configuration));
    return view && view->hlc > expiry && vnode.clock.covers(view->clock);
  };
  return size_t(std::count_if(vnode.roles.owners.begin(), vnode.roles.owners.end(), is_covered)) +
             w >
         owners;
}

void GarbageCollector::expire_results(const ReadResult& result) {
  const uint64_t now_ms = vnode.time.at(turn.env.clock.now()).ms();
  for (const Record& record : result.records) {
    pb::StoredResult stored;
    const absl::Status opened = decode_record(record.key, record.value, &stored);
    check_corruption(opened);
    if (opened.ok() && Hlc{stored.hlc()}.ms() + kResultTtlMs < now_ms &&
        !turn.env.buggify(VnodeFaultPoint::kKeepStoredResult)) {
      open_group().batch.erase(column_family(), record.key);
    }
  }
}

// The page holds records of one replica, up to `last`.
void GarbageCollector::trim_log(const Dot& last, const ReadResult& result) {
  constexpr ScanTask::Kind kKind = ScanTask::Kind::kDotLog;
  for (const Record& row : result.records) {
    Dot dot;
    pb::DotRecord record;
    const absl::Status opened =
        parse_dot_name(std::string_view(row.key).substr(kTablePrefixBytes), &dot)
            ? decode_record(row.key, row.value, &record)
            : absl::DataLossError("corrupt dot log record: invalid key");
    check_corruption(opened);
    if (!opened.ok() || turn.env.buggify(VnodeFaultPoint::kKeepLogRecord)) return end_scan(kKind);
    vnode.log.erase(dot, record, column_family(), open_group().batch);
    vnode.log.set_trimmed_through(dot);
  }
  if (result.more) return vnode.scan_cursors.mark_backlog(kKind);
  vnode.log.set_trimmed_through(last);
  begin_scan(kKind);  // continue with the next replica
}

void GarbageCollector::begin_strips() {
  if (vnode.unstripped_entries.empty() || vnode.unstripped_entries.is_stripping() ||
      vnode.is_corrupt() || vnode.is_erased())
    return;
  if (turn.env.buggify(VnodeFaultPoint::kDelayContextStrip)) return;
  const uint64_t limit =
      turn.env.buggify(VnodeFaultPoint::kStripSingleEntry) ? 1 : turn.env.knobs.vnode.max_strips;
  if (!vnode.scan_cursors.in_progress(ScanTask::Kind::kUnstripped) &&
      vnode.unstripped_entries.try_begin_spill_scan(vnode.durable.clock.base()))
    begin_scan(ScanTask::Kind::kUnstripped);
  start_strips(vnode.unstripped_entries.find_strippable(vnode.clock.base(), limit));
}

void GarbageCollector::start_strips(const std::vector<std::string>& names) {
  vnode.unstripped_entries.begin_strips(names.size());
  for (const std::string& raw : names) {
    EntryName name;
    VORDB_ASSERT(parse_entry_name(raw, &name), "locally built entry names must be valid");
    KeyTask task = KeyTask::of(name.bucket, name.key);
    task.action = StripTask{std::string(name.subkey)};
    vnode.tasks.start(std::move(task));
  }
}

void GarbageCollector::strip(KeyTask& task) {
  const std::string& subkey = std::get<StripTask>(task.action).subkey;
  vnode.unstripped_entries.end_strip();
  if (!is_loaded(task)) return vnode.unstripped_entries.record_failure();
  const Entry* before = task.load.state.find(subkey);
  if (!before || turn.configuration.bucket(task.bucket) == nullptr) return;
  Entry after = *before;
  after.context.remove_covered(vnode.clock.base());
  if (after.context != before->context)
    ChangeWriter(*this).replace_entry(task, subkey, std::move(after));
}

}  // namespace vordb::vnode
