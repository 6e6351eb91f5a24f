// The garbage collector. It deletes tombstones and expired registers once they are stable, expired
// sets and counters by an ordinary mutation, counter entries that were reset once every owner knows
// of the reset, old answers to request tokens, log records of dots that every owner has, and
// contexts that the clock covers (D6, D10, D11, D12, D13 and D15).
#pragma once

#include "core/vnode/part.h"
#include "core/vnode/state/tasks.h"

namespace vordb::vnode {

class GarbageCollector : Part {
 public:
  explicit GarbageCollector(const Part& part) : Part(part) {}

  // Begins a scan, if none of its kind is under way.
  void begin(ScanTask::Kind kind);
  // Begins the scan of the dot log, if all receivers have acknowledged some of its records.
  void begin_log();
  // Reads the next page of each scan that is under way.
  void go_on();
  // Reads the next page of each scan that is behind, if the shard's limit allows it.
  void continue_fast_scans();
  // Examines a page of a scan.
  void take_page(const ScanTask& task, ReadResult result);
  // Plans what a due entry needs, and once that is loaded, deletes or purges the entry. False: it
  // needs another page.
  void plan(KeyTask& task);
  bool sweep(KeyTask& task);

  // Starts to strip unstripped entries (D6), if the clock's base covers any of their contexts. Each
  // entry has a task of its own. This is called after each raise of the base, at start, and at each
  // pulse, which repeats what a failed read or the limit has left undone.
  void begin_strips();
  // Strips the entry, once it is loaded. Only redundant data is removed, so this need not share the
  // batch that raised the base.
  void strip(KeyTask& task);

 private:
  void scan(ScanTask::Kind kind, uint64_t records);
  std::optional<crdt::Dot> next_trim_target() const;
  void end_scan(ScanTask::Kind kind);
  void take_due(const ReadResult& result);
  void take_answers(const ReadResult& result);
  void take_log(const crdt::Dot& last, const ReadResult& result);
  bool has_unsealed_gaps() const;
  bool purge(KeyTask& task);
  bool knows_renewals(const Bucket& bucket, Hlc deadline) const;
};

}  // namespace vordb::vnode
