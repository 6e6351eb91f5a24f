// Deletes the data that a vnode no longer needs (D6, D10 to D13, D15):
// - register tombstones and expired registers, once all earlier mutations are merged;
// - expired sets and counters, through an ordinary replicated mutation called a *purge*;
// - counter entries that were reset, once every owner has the reset;
// - old stored results of idempotent requests;
// - replication log records that every owner has;
// - per-entry causality metadata that is implied by the vnode clock, the set of merged mutations.
//   This metadata is an entry's *context*, and removing it is called *stripping*.
//
// The collector scans tables page by page. Entries that expire or were deleted are queued in
// Table::kGcQueue by their *due time*, the earliest time at which they may be collected. The scan
// of that queue starts a SweepTask (sweeper.h) for each entry whose due time has passed.
// The *stable time* is the timestamp up to which this owner has merged all writes of all owners.
#pragma once

#include "core/vnode/common/component.h"
#include "core/vnode/gc/scan_cursor_table.h"

namespace vordb::vnode {

// The state that is private to the GarbageCollector.
class GarbageState {
 public:
  // Whether a scan has fallen behind.
  bool has_backlog() const { return cursors_.has_backlog(); }
  bool is_scanning(ScanTask::Kind kind) const { return cursors_.in_progress(kind); }
  // The number of due entries in the last complete scan.
  uint64_t due_entries() const { return cursors_.due_entries(); }

 private:
  friend class GarbageCollector;
  ScanCursorTable cursors_;
  Hlc expired_begin_;  // the due time at which the next kExpired scan begins
  ParkedTasks<ScanTask> scans_;
  VORDB_FIELDS(GarbageState, cursors_, expired_begin_, scans_)
};

class GarbageCollector : Component {
 public:
  GarbageCollector(const Component& component, GarbageState& state)
      : Component(component), state_(state) {}

  // Begins scanning a table, unless a scan of this kind is in progress.
  void begin_scan(ScanTask::Kind kind);
  // Begins freeing the values that have expired since the last call, if the stable time is blocked.
  void begin_expired_scan();
  // Records which peers are offline. Called every sync interval.
  void record_offline_peers();
  // Begins deleting the replication log records that all other owners have acknowledged.
  void begin_log_trim();
  // Reads the next page of each scan.
  void continue_scans();
  // Reads the next page of each scan that has fallen behind, if the shard's limit allows it.
  void continue_fast_scans();
  // Continues the scan that has waited for the disk operation `op`.
  void resume(OpId op, const ReadResult& result) { process_page(state_.scans_.unpark(op), result); }

  // Starts a limited number of StripTasks, which remove redundant causality metadata from entries
  // (D6). Called when the gap-free prefix of the vnode clock grows, and periodically for the
  // entries that were left over because of the limit or a failed read.
  void begin_strips();
  // Runs a StripTask. This removes only redundant data, so it need not be atomic with the update of
  // the vnode clock.
  TaskStatus strip(KeyTask& task, ReadResult* read_result);

 private:
  void scan(ScanTask::Kind kind, uint64_t records);
  void process_page(const ScanTask& task, const ReadResult& result);
  std::optional<crdt::Dot> next_trim_target();
  void end_scan(ScanTask::Kind kind);
  void start_sweeps(ScanTask::Kind kind, const ReadResult& result);
  void start_strips(const std::vector<std::string>& names);
  void expire_results(const ReadResult& result);
  void trim_log(const crdt::Dot& last, const ReadResult& result);

  GarbageState& state_;
};

}  // namespace vordb::vnode
