// The scans of the garbage collector over the vnode's tables: one page at a time, and at most one
// scan of each kind. A scan ends at the table's end or at a page that cannot be read. Until then it
// keeps its position.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "core/base/fields.h"
#include "core/crdt/entry.h"
#include "core/crdt/hlc.h"
#include "core/env/disk.h"
#include "core/vnode/state/tasks.h"

namespace vordb::vnode {

// When the garbage collector should examine an entry (Table::kDue); nullopt: the entry stays until
// a mutation removes it.
std::optional<Hlc> due_at(std::string_view subkey, const crdt::Entry& entry);

class Scans {
 public:
  using Kind = ScanTask::Kind;
  static constexpr Kind kKinds[] = {Kind::kDue, Kind::kAnswers, Kind::kForget};

  // Begins a scan of this kind. One that is under way goes on where it is. A scan of due entries
  // stops at `until`; with a moving end, a constant load would keep it from ever starting over.
  void begin(Kind kind, Hlc until = {});
  Hlc until(Kind kind) const { return walks_.at(kind).until; }
  bool under_way(Kind kind) const { return walks_.contains(kind); }
  // The next page may be read: the scan is under way and does not wait for the disk.
  bool ready(Kind kind) const;
  // The last record that the scan has seen; empty at the table's beginning.
  const std::string& seen(Kind kind) const { return walks_.at(kind).seen; }
  // A page is being read; no other is read until it comes.
  void wait(Kind kind) { walks_.at(kind).waiting = true; }
  // The page has come.
  void take(Kind kind, const ReadResult& page);
  // The scan's last page was full of garbage, so the next one should follow without a pause.
  void set_behind(Kind kind);
  bool behind(Kind kind) const { return under_way(kind) && walks_.at(kind).behind; }
  bool any_behind() const;
  // The number of entries that were due in the last complete scan; a metric.
  uint64_t due_entries() const { return due_.entries; }
  // True once for each period, in which the answers may then be scanned.
  bool take_answers_turn(uint64_t period) {
    return std::exchange(answers_period_, period) != period;
  }
  // Ends the scan.
  void end(Kind kind) { walks_.erase(kind); }

  bool operator==(const Scans&) const = default;

 private:
  struct Walk {
    std::string seen;
    Hlc until;
    bool waiting = false;
    bool behind = false;
    bool operator==(const Walk&) const = default;
    VORDB_FIELDS(Walk, seen, until, waiting, behind)
  };
  struct Due {
    uint64_t counted = 0;  // by the scan that is under way
    uint64_t entries = 0;
    bool operator==(const Due&) const = default;
    void add_to(Fingerprint&) const {}
    VORDB_FIELDS(Due, counted, entries)
  };
  std::map<Kind, Walk> walks_;
  Due due_;
  uint64_t answers_period_ = UINT64_MAX;
  VORDB_FIELDS(Scans, walks_, due_, answers_period_)
};

}  // namespace vordb::vnode
