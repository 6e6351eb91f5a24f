// Deletes the data that a vnode no longer needs (D6, D10 to D13, D15):
// - register tombstones and expired registers, once all earlier mutations are merged;
// - expired sets and counters, through an ordinary replicated mutation called a *purge*;
// - counter entries that were reset, once every owner has the reset;
// - old stored results of idempotent requests;
// - replication log records that every owner has;
// - per-entry causality metadata that is implied by the vnode clock, the set of merged mutations.
//
// The collector scans tables page by page. Entries that expire or were deleted are queued in
// Table::kGcQueue by their *due time*, the earliest time at which they may be collected. The scan
// of that queue starts a SweepTask for each entry whose due time has passed.
// Labels such as D6 refer to rules in docs/internals/replication.md.
#pragma once

#include "core/vnode/common/component.h"
#include "core/vnode/state/key_task.h"

namespace vordb::vnode {

class GarbageCollector : Component {
 public:
  explicit GarbageCollector(const Component& component) : Component(component) {}

  // Begins scanning a table, unless a scan of this kind is in progress.
  void begin_scan(ScanTask::Kind kind);
  // Begins deleting the replication log records that all other owners have acknowledged.
  void begin_log_trim();
  // Reads the next page of each scan.
  void continue_scans();
  // Reads the next page of each scan that has fallen behind, if the shard's limit allows it.
  void continue_fast_scans();
  void process_page(const ScanTask& task, const ReadResult& result);
  // Lists the reads that a SweepTask needs.
  void plan(KeyTask& task);
  // Runs a SweepTask: deletes the loaded entry or purges its key, if that is safe by now. Returns
  // false if another page must be loaded.
  bool sweep(KeyTask& task);
  // Deletes the row of Table::kGcQueue that started this SweepTask.
  void erase_gc_queue_row(const KeyTask& task);
  // Whether this owner may purge data that became collectable at `due_time`. Each owner waits for a
  // different delay, so that usually only the first one purges a key.
  bool may_purge(Hlc due_time, Hlc now) const;
  // Whether the vnode lacks a mutation from a replica ID that is no longer in use, and the owners
  // have not yet agreed that this mutation is lost (D9). Tombstones must be kept until they have.
  bool has_unsealed_gaps() const;
  // Whether this vnode has every acknowledged write that could have extended a TTL beyond `expiry`
  // (D12).
  bool has_all_renewals(const Bucket& bucket, Hlc expiry) const;

  // Starts a limited number of StripTasks, which remove redundant causality metadata from entries
  // (D6). Called when the gap-free prefix of the vnode clock grows, and periodically for the
  // entries that were left over because of the limit or a failed read.
  void begin_strips();
  // Runs a StripTask. This removes only redundant data, so it need not be atomic with the update of
  // the vnode clock.
  void strip(KeyTask& task);

 private:
  void scan(ScanTask::Kind kind, uint64_t records);
  std::optional<crdt::Dot> next_trim_target() const;
  void end_scan(ScanTask::Kind kind);
  void start_sweeps(const ReadResult& result);
  void start_strips(const std::vector<std::string>& names);
  void expire_results(const ReadResult& result);
  void trim_log(const crdt::Dot& last, const ReadResult& result);
  bool purge(KeyTask& task);
};

}  // namespace vordb::vnode
