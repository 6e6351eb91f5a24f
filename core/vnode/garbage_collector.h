// A vnode's garbage collector (D6, D10 to D13, D15). It removes:
// - register tombstones and expired registers, once all earlier mutations are merged;
// - expired sets and counters, through an ordinary replicated mutation (a purge);
// - counter entries that were reset, once every owner has the reset;
// - old stored results of idempotent requests;
// - dot log (replication log) records that every owner has;
// - the parts of entries' causal contexts that the vnode clock makes redundant.
// Rule numbers refer to docs/internals/replication.md.
#pragma once

#include "core/vnode/component.h"
#include "core/vnode/state/tasks.h"

namespace vordb::vnode {

class GarbageCollector : Component {
 public:
  explicit GarbageCollector(const Component& component) : Component(component) {}

  // Does nothing if a scan of this kind is in progress.
  void begin_scan(ScanTask::Kind kind);
  // Begins trimming the dot log records that all receivers have acknowledged.
  void begin_log_trim();
  // Reads the next page of each scan.
  void continue_scans();
  // Reads the next page of each scan that has fallen behind, if the shard's limit allows it.
  void continue_fast_scans();
  void process_page(const ScanTask& task, const ReadResult& result);
  // Lists the reads that a SweepTask needs.
  void plan(KeyTask& task);
  // Deletes the loaded entry or purges its key. Returns false if another page must be loaded.
  bool sweep(KeyTask& task);
  // Deletes the row of the garbage collection queue (Table::kGcQueue) that started this SweepTask.
  void erase_due_row(const KeyTask& task);
  // Whether this owner may purge data that became collectable at `due_time`. Each owner waits for a
  // different delay, so that usually only the first one purges a key.
  bool may_purge(Hlc due_time, Hlc now) const;
  // Whether the vnode clock lacks a mutation of a replica ID that is no longer in use, and the
  // owners have not yet sealed that gap, that is, agreed that the mutation is lost (D9).
  bool has_unsealed_gaps() const;

  // Starts a limited number of tasks that strip entries, that is, remove the parts of their causal
  // contexts that lie within the base (gap-free prefix) of the vnode clock (D6). Called whenever
  // the base grows, and periodically to pick up entries left over by the limit or by a failed read.
  void begin_strips();
  // Strips a loaded entry. This removes only redundant data, so it need not be atomic with the
  // batch that raised the base.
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
  // Whether this vnode has every acknowledged write that could have extended the TTL beyond
  // `expiry`. Always true if read and write quorums do not overlap (D12).
  bool has_all_renewals(const Bucket& bucket, Hlc expiry) const;
};

}  // namespace vordb::vnode
