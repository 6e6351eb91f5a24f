// Entries are indexed by the time at which they are due (Table::kGcQueue). A scan reads one page
// per sync interval. If it falls behind, it becomes a *fast scan* and reads one page per commit,
// which keeps up with writes and still bounds the length of a turn.
#include "core/vnode/gc/garbage_collector.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "core/base/big_endian.h"
#include "core/env/vnode_fault_points.h"
#include "core/env/vnode_knobs.h"
#include "core/storage/codec.h"
#include "core/vnode/common/change_writer.h"
#include "core/vnode/common/key_loader.h"
#include "core/vnode/gc/sweeper.h"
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
// A shard has few slots for fast scans. A slot expires, so that a dropped vnode cannot leak it.
constexpr uint64_t kFastScanLeaseUs = 1'000'000;
// The time in which a vnode normally merges all mutations of a peer's announcement.
constexpr uint64_t kAnnouncementDelayIntervals = 3;

bool is_counter(std::string_view subkey) {
  crdt::EntryKind kind;
  return crdt::parse_kind(subkey, &kind) &&
         (kind == crdt::EntryKind::kCounter || kind == crdt::EntryKind::kRedisCounter);
}

}  // namespace

void GarbageCollector::begin_scan(ScanTask::Kind kind) {
  if (vnode.is_corrupt() || state_.cursors_.in_progress(kind)) return;
  if (kind == ScanTask::Kind::kResults &&
      !state_.cursors_.try_begin_results_scan(vnode.time.at(turn.env.clock.now()).ms() /
                                              kResultScanIntervalMs))
    return;
  state_.cursors_.begin(
      kind, kind == ScanTask::Kind::kDue ? vnode.time.tick(turn.env.clock.now()) : Hlc{});
  scan(kind, turn.env.knobs.vnode.sweep_page_records);
}

// The scan ends where the available peers have not reported all their renewals yet.
void GarbageCollector::begin_expired_scan() {
  constexpr ScanTask::Kind kKind = ScanTask::Kind::kExpired;
  if (vnode.is_corrupt() || state_.cursors_.in_progress(kKind) || !is_stable_time_blocked()) return;
  const Hlc now = vnode.time.tick(turn.env.clock.now());
  uint64_t end_ms = now.ms();
  for (const NodeNumber peer : vnode.roles.peers) {
    const PeerView* view = vnode.peers.find(peer);
    if (view && turn.is_available(peer)) end_ms = std::min(end_ms, view->hlc.ms());
  }
  end_ms -= std::min(end_ms, kAnnouncementDelayIntervals * turn.options.sync_interval_ms);
  state_.cursors_.begin(kKind, Hlc::from_ms(end_ms));
  scan(kKind, turn.env.knobs.vnode.sweep_page_records);
}

void GarbageCollector::record_offline_peers() {
  std::erase_if(vnode.offline_since,
                [&](const auto& peer) { return !contains(turn.offline_peers, peer.first); });
  for (const NodeNumber peer : turn.offline_peers)
    vnode.offline_since.try_emplace(peer, vnode.time.at(turn.env.clock.now()));
}

void GarbageCollector::begin_log_trim() {
  if (turn.env.buggify(VnodeFaultPoint::kDelayLogTrim)) return;
  begin_scan(ScanTask::Kind::kDotLog);
  vnode.journaled.maybe_resume(vnode.log.trimmed_through());
}

// A scan that waits for a slot reads only small pages. Otherwise all vnodes of a tick would add a
// full page to the same commit, for which the clients' writes wait.
void GarbageCollector::continue_scans() {
  const uint64_t records = turn.env.knobs.vnode.sweep_page_records;
  for (const ScanTask::Kind kind : ScanCursorTable::kKinds) {
    if (state_.cursors_.is_ready(kind))
      scan(kind, state_.cursors_.is_backlogged(kind) ? (records + 15) / 16 : records);
  }
}

void GarbageCollector::continue_fast_scans() {
  const VnodeKnobs& knobs = turn.env.knobs.vnode;
  const uint64_t now_us = turn.env.clock.monotonic_us();
  for (const ScanTask::Kind kind : ScanCursorTable::kKinds) {
    if (!state_.cursors_.is_backlogged(kind) || !state_.cursors_.is_ready(kind) ||
        vnode.is_erased())
      continue;
    // The tasks of the last page may still be waiting for the disk, and requests queue behind them.
    const bool starts_tasks = kind != ScanTask::Kind::kResults && kind != ScanTask::Kind::kDotLog;
    if (starts_tasks && vnode.tasks.size() > knobs.fast_page_records) continue;
    // A log record has at least two rows.
    const uint64_t records = kind == ScanTask::Kind::kDotLog ? (knobs.fast_page_records + 1) / 2
                                                             : knobs.fast_page_records;
    if (turn.background_limits.fast_scans.acquire(vnode.id, knobs.max_fast_scans, now_us,
                                                  now_us + kFastScanLeaseUs))
      scan(kind, records);
  }
}

// Returns the end of the first range of dots that every owner has and that may still have rows.
std::optional<Dot> GarbageCollector::next_trim_target() {
  const crdt::VersionVector acknowledged = vnode.trim_log_in_memory(turn.configuration);
  // The scan would pass over the rows that are not durable yet, and never return to them.
  if (vnode.journaled.is_spilling()) return std::nullopt;
  for (const auto& [replica, counter] : acknowledged.components()) {
    if (!vnode.log.trimmed_through().covers(Dot{replica, counter})) return Dot{replica, counter};
  }
  return std::nullopt;
}

// Reads the next page of a scan.
void GarbageCollector::scan(ScanTask::Kind kind, uint64_t records) {
  // Indexed by ScanTask::Kind.
  static constexpr Table kTables[] = {Table::kGcQueue, Table::kResults, Table::kDots,
                                      Table::kUnstripped, Table::kGcQueue};
  const Table table = kTables[int(kind)];
  const std::string& last_key = state_.cursors_.last_key(kind);
  ScanTask task{kind};
  ReadRequest request = table_read(table);
  if (!last_key.empty()) request.begin = last_key + '\0';
  if (kind == ScanTask::Kind::kExpired && last_key.empty()) {
    const Hlc begin = std::max(state_.expired_begin_, vnode.stable_time.local);
    request.begin = record_key(vnode.id, table, gc_queue_name(begin, {}));
    state_.expired_begin_ = std::max(begin, state_.cursors_.end_time(kind));
  }
  if (table == Table::kGcQueue) {
    request.end = record_key(vnode.id, table, gc_queue_name(state_.cursors_.end_time(kind), {}));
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
  request.limit_bytes = types::kMaxDotBytes;
  ReadResult* no_result = nullptr;
  // If the read has to wait for the disk, the task is parked, and resume() continues it.
  const std::optional<ReadResult> result =
      next_result(state_.scans_, task, no_result, [&] { return std::move(request); });
  if (!result) return state_.cursors_.mark_waiting(kind);
  process_page(task, *result);
}

void GarbageCollector::end_scan(ScanTask::Kind kind) {
  state_.cursors_.end(kind);
  if (!state_.cursors_.has_backlog()) turn.background_limits.fast_scans.release(vnode.id);
}

void GarbageCollector::process_page(const ScanTask& task, const ReadResult& result) {
  check_corruption(result.status);
  const bool has_failed =
      !result.status.ok() || (task.kind == ScanTask::Kind::kUnstripped &&
                              turn.env.disk.free_space() == FreeSpace::kCritical);
  if (has_failed) vnode.unstripped_entries.record_failure();
  if (has_failed || vnode.is_erased()) return end_scan(task.kind);
  state_.cursors_.advance(task.kind, result);
  switch (task.kind) {
    case ScanTask::Kind::kDue:
    case ScanTask::Kind::kExpired:
      start_sweeps(task.kind, result);
      break;
    case ScanTask::Kind::kResults:
      expire_results(result);
      state_.cursors_.mark_backlog(task.kind);  // no effect after the last page
      break;
    case ScanTask::Kind::kDotLog:
      trim_log(task.last, result);
      break;
    case ScanTask::Kind::kUnstripped: {
      std::vector<std::string> names;
      for (const Record& row : result.records) {
        names.push_back(row.key.substr(kTablePrefixBytes));
        if (EntryName name; !parse_entry_name(names.back(), &name)) {
          check_corruption(absl::DataLossError("corrupt index row: invalid key"));
          return end_scan(task.kind);
        }
      }
      start_strips(names);
      state_.cursors_.mark_backlog(task.kind);
      break;
    }
  }
  if (state_.cursors_.is_backlogged(task.kind)) open_group().resumes_scans = true;
  if (!state_.cursors_.has_backlog()) turn.background_limits.fast_scans.release(vnode.id);
}

// The name of a queue row consists of the due time, big-endian, and the name of the entry.
void GarbageCollector::start_sweeps(ScanTask::Kind kind, const ReadResult& result) {
  for (const Record& row : result.records) {
    const std::string_view name = std::string_view(row.key).substr(kTablePrefixBytes);
    EntryName entry;
    if (name.size() < kDueTimeBytes || !parse_entry_name(name.substr(kDueTimeBytes), &entry))
      continue;
    if (!turn.configuration.bucket(entry.bucket)) {
      open_group().batch.erase(column_family(), row.key);
      continue;
    }
    const Hlc due_time{read_big_endian<uint64_t>(name)};
    // The reset cannot be dropped yet (D13). A hash can have thousands, whose tasks would delay the
    // merges that the stable time is waiting for.
    if (is_counter(entry.subkey) && due_time >= vnode.stable_time.global) {
      vnode.stable_time.request(due_time);
      continue;
    }
    vnode.tasks.start(Sweeper::make_task(entry.bucket, entry.key, entry.subkey, due_time));
  }
  if (!result.more) return;
  // Entries newer than the stable time cannot be deleted yet, so a fast scan would not help.
  const std::string_view last =
      std::string_view(result.records.back().key).substr(kTablePrefixBytes);
  if (kind == ScanTask::Kind::kExpired || last < gc_queue_name(vnode.stable_time.local, {}))
    state_.cursors_.mark_backlog(kind);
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
  if (result.more) return state_.cursors_.mark_backlog(kKind);
  vnode.log.set_trimmed_through(last);
  begin_scan(kKind);  // continue with the next replica
}

void GarbageCollector::begin_strips() {
  if (vnode.unstripped_entries.empty() || vnode.unstripped_entries.is_stripping() ||
      vnode.is_corrupt() || vnode.is_erased())
    return;
  // A strip rewrites its entry, and frees almost nothing.
  if (turn.env.buggify(VnodeFaultPoint::kDelayContextStrip) ||
      turn.env.disk.free_space() == FreeSpace::kCritical)
    return;
  const uint64_t limit =
      turn.env.buggify(VnodeFaultPoint::kStripSingleEntry) ? 1 : turn.env.knobs.vnode.max_strips;
  // Entries that did not fit into the index in memory were spilled, and only a scan finds them.
  if (!state_.cursors_.in_progress(ScanTask::Kind::kUnstripped) &&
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

TaskStatus GarbageCollector::strip(KeyTask& task, ReadResult* read_result) {
  const std::string& subkey = std::get<StripTask>(task.action).subkey;
  const Bucket* bucket = turn.configuration.bucket(task.bucket);
  const types::DataType& type = type_of(bucket);
  KeyLoader loader(*this);
  if (!read_result) loader.plan(task, type.plan_replace({subkey}));
  if (loader.load(task, {read_result}) == LoadProgress::kWaiting) return TaskStatus::kWaiting;
  vnode.unstripped_entries.end_strip();
  if (!is_loaded(task)) {
    vnode.unstripped_entries.record_failure();
  } else if (const Entry* before = task.load.state.find(subkey); before && bucket) {
    Entry after = *before;
    after.context.remove_covered(vnode.clock.base());
    if (after.context != before->context)
      ChangeWriter(*this).store(task, type,
                                type.replace(task.load.state, {{subkey, std::move(after)}}));
  }
  return TaskStatus::kFinished;
}

}  // namespace vordb::vnode
