// The cursors of the garbage collector's scans over a vnode's tables. A scan reads one page at a
// time, and at most one scan of each kind is in progress. It ends at the end of the table or at a
// read error.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "core/base/fields.h"
#include "core/crdt/dot.h"
#include "core/crdt/hlc.h"
#include "core/env/disk.h"
#include "core/vnode/state/parked_tasks.h"

namespace vordb::vnode {

// Reads one page of a table for the garbage collector.
struct ScanTask {
  static constexpr TaskKind kKind = TaskKind::kGarbageScan;
  static bool is_background() { return true; }

  enum class Kind : uint8_t {
    kDue,         // entries that are due for garbage collection
    kResults,     // stored results of idempotent requests
    kDotLog,      // replication log records that all owners have
    kUnstripped,  // entries that still store a causal context
    kExpired,     // the due entries after the stable time, once each, to free their values (D26)
  } kind = Kind::kDue;
  crdt::Dot last = {};  // for kDotLog: the last dot of the range being trimmed
  VORDB_FIELDS(ScanTask, kind, last)
};

class ScanCursorTable {
 public:
  using Kind = ScanTask::Kind;
  static constexpr Kind kKinds[] = {Kind::kDue, Kind::kResults, Kind::kDotLog, Kind::kUnstripped,
                                    Kind::kExpired};

  // Begins a scan, unless one of this kind is in progress. A scan of due entries covers only those
  // due before `end_time`. Without this fixed end, it would never finish under constant load.
  void begin(Kind kind, Hlc end_time = {});
  Hlc end_time(Kind kind) const { return cursors_.at(kind).end_time; }
  bool in_progress(Kind kind) const { return cursors_.contains(kind); }
  // Whether the scan is in progress and has no read outstanding.
  bool is_ready(Kind kind) const;
  // The key of the last record scanned; empty at the beginning of the table, and for kDotLog.
  const std::string& last_key(Kind kind) const { return cursors_.at(kind).last_key; }
  // Records that a page read is outstanding.
  void mark_waiting(Kind kind) { cursors_.at(kind).is_waiting = true; }
  // Advances the cursor past `page`, or ends the scan if the page is the last or has an error.
  void advance(Kind kind, const ReadResult& page);
  // Records that the scan has fallen behind, so that its next page is read without delay.
  void mark_backlog(Kind kind);
  bool is_backlogged(Kind kind) const {
    return in_progress(kind) && cursors_.at(kind).is_backlogged;
  }
  bool has_backlog() const;
  // The number of due entries in the last complete scan. Used only as a metric.
  uint64_t due_entries() const { return due_.last_total; }
  // Rate-limits scans of the stored request results. `period` numbers the current time interval,
  // and only the first call in each interval returns true.
  bool try_begin_results_scan(uint64_t period) {
    return std::exchange(results_period_, period) != period;
  }
  void end(Kind kind) { cursors_.erase(kind); }

  bool operator==(const ScanCursorTable&) const = default;

 private:
  struct Cursor {
    std::string last_key;
    Hlc end_time;
    bool is_waiting = false;
    bool is_backlogged = false;
    bool operator==(const Cursor&) const = default;
    VORDB_FIELDS(Cursor, last_key, end_time, is_waiting, is_backlogged)
  };
  struct DueCount {
    uint64_t running_count = 0;
    uint64_t last_total = 0;
    bool operator==(const DueCount&) const = default;
    void add_to(Fingerprint&) const {}  // a metric is not part of the state hash
    VORDB_FIELDS(DueCount, running_count, last_total)
  };
  std::map<Kind, Cursor> cursors_;
  DueCount due_;
  uint64_t results_period_ = UINT64_MAX;  // the interval of the last kResults scan; initially none
  VORDB_FIELDS(ScanCursorTable, cursors_, due_, results_period_)
};

}  // namespace vordb::vnode
