// Entries are indexed by the time at which they should be examined (Table::kDue). A scan reads one
// page per sync interval. If it falls behind, it reads one page per commit, which keeps up with
// writes and still bounds the length of a turn.
#include "core/vnode/garbage_collector.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "core/base/big_endian.h"
#include "core/cluster/quorum.h"
#include "core/crdt/counter.h"
#include "core/crdt/register.h"
#include "core/crdt/set.h"
#include "core/env/vnode_knobs.h"
#include "core/env/vnode_sites.h"
#include "core/storage/codec.h"
#include "core/vnode/effects.h"
#include "core/vnode/state/scans.h"
#include "core/vnode/writes.h"
#include "proto/storage.pb.h"

namespace vordb::vnode {

using crdt::Dot;
using crdt::Entry;

namespace {

// A retry that arrives later than this is treated as a new mutation.
constexpr uint64_t kAnswerLifeMs = 10 * 60 * 1000;
// Stored results have no time index. This limits how often they are scanned, regardless of the
// sweep interval.
constexpr uint64_t kAnswerScanIntervalMs = kAnswerLifeMs / 4;
constexpr uint64_t kFastScanLeaseUs = 1'000'000;

}  // namespace

void GarbageCollector::begin(ScanTask::Kind kind) {
  if (vnode.corrupt() || vnode.scans.under_way(kind)) return;
  if (kind == ScanTask::Kind::kAnswers &&
      !vnode.scans.take_answers_turn(vnode.time.at(turn.env.clock.now()).ms() /
                                     kAnswerScanIntervalMs))
    return;
  vnode.scans.begin(kind,
                    kind == ScanTask::Kind::kDue ? vnode.time.tick(turn.env.clock.now()) : Hlc{});
  scan(kind, turn.env.knobs.vnode.sweep_page_records);
}

void GarbageCollector::begin_log() {
  if (!turn.env.buggify(VnodeSite::kForgetsLater)) begin(ScanTask::Kind::kForget);
}

void GarbageCollector::go_on() {
  for (const ScanTask::Kind kind : Scans::kKinds) {
    if (vnode.scans.ready(kind)) scan(kind, turn.env.knobs.vnode.sweep_page_records);
  }
}

void GarbageCollector::continue_fast_scans() {
  const VnodeKnobs& knobs = turn.env.knobs.vnode;
  const uint64_t now_us = turn.env.clock.monotonic_us();
  for (const ScanTask::Kind kind : Scans::kKinds) {
    if (!vnode.scans.behind(kind) || !vnode.scans.ready(kind) || vnode.gone()) continue;
    // The tasks of the last page may still be waiting for the disk.
    if (kind == ScanTask::Kind::kDue && vnode.tasks.size() > knobs.fast_page_records) continue;
    if (turn.background.fast_scans.acquire(vnode.id, knobs.fast_scans_max, now_us,
                                           now_us + kFastScanLeaseUs))
      scan(kind, knobs.fast_page_records);
  }
}

// A dot that the announced clocks of all receivers have will never be requested again (D15).
// Returns the end of the first range of such dots that is still in the log.
std::optional<Dot> GarbageCollector::next_trim_target() const {
  const crdt::VersionVector acknowledged = vnode.peers.acknowledged(
      vnode.durable.clock.base(), vnode.roles.receivers, vnode.peer_context(turn.configuration));
  for (const auto& [replica, counter] : acknowledged.components()) {
    if (!vnode.log.trimmed().covers(Dot{replica, counter})) return Dot{replica, counter};
  }
  return std::nullopt;
}

// Reads the next page of a scan.
void GarbageCollector::scan(ScanTask::Kind kind, uint64_t records) {
  static constexpr Table kTables[] = {Table::kDue, Table::kAnswers, Table::kDots};
  const Table table = kTables[int(kind)];
  const std::string& seen = vnode.scans.seen(kind);
  ScanTask task{kind};
  ReadRequest request = whole(table);
  if (!seen.empty()) request.begin = seen + '\0';
  if (kind == ScanTask::Kind::kDue) {
    request.end = record_key(vnode.id, table, due_name(vnode.scans.until(kind), {}));
    if (request.begin >= request.end) return end_scan(kind);
  } else if (kind == ScanTask::Kind::kForget) {
    const std::optional<Dot> last = next_trim_target();
    if (!last) return end_scan(kind);
    task.last = *last;
    KeyRange untrimmed = vnode.log.untrimmed(*last);
    request.begin = std::move(untrimmed.begin);
    request.end = std::move(untrimmed.end);
  }
  request.limit_records = turn.env.buggify(VnodeSite::kSweepPageOfOne) ? 1 : uint32_t(records);
  request.limit_bytes = kDotBytesMax;
  request.background = true;
  std::optional<ReadResult> result = read(request);
  if (!result) {
    vnode.scans.wait(kind);
    vnode.tasks.park(task);
    return;
  }
  take_page(task, *std::move(result));
}

void GarbageCollector::end_scan(ScanTask::Kind kind) {
  vnode.scans.end(kind);
  if (!vnode.scans.any_behind()) turn.background.fast_scans.release(vnode.id);
}

void GarbageCollector::take_page(const ScanTask& task, ReadResult result) {
  note_damage(result.status);
  if (!result.status.ok() || vnode.gone()) return end_scan(task.kind);
  vnode.scans.take(task.kind, result);
  switch (task.kind) {
    case ScanTask::Kind::kDue:
      take_due(result);
      break;
    case ScanTask::Kind::kAnswers:
      take_answers(result);
      vnode.scans.set_behind(task.kind);
      break;
    case ScanTask::Kind::kForget:
      take_log(task.last, result);
      break;
  }
  if (vnode.scans.behind(task.kind)) open().resumes_scans = true;
  if (!vnode.scans.any_behind()) turn.background.fast_scans.release(vnode.id);
}

void GarbageCollector::take_due(const ReadResult& result) {
  for (const Record& row : result.records) {
    const std::string_view name = std::string_view(row.key).substr(kTablePrefixBytes);
    EntryName entry;
    if (name.size() < kDueTimeBytes || !parse_entry_name(name.substr(kDueTimeBytes), &entry))
      continue;
    if (!turn.configuration.bucket(entry.bucket)) {
      open().batch.erase(family(), row.key);
      continue;
    }
    KeyTask task = KeyTask::of(entry.bucket, entry.key);
    task.what =
        SweepTask{std::string(entry.subkey), Hlc{read_big_endian<uint64_t>(name)}, std::nullopt};
    vnode.tasks.start(std::move(task));
  }
  if (!result.more) return;
  // Entries newer than the stable time cannot be deleted yet, so a fast scan would not help.
  const std::string_view last =
      std::string_view(result.records.back().key).substr(kTablePrefixBytes);
  if (last < due_name(vnode.stable.stable, {})) vnode.scans.set_behind(ScanTask::Kind::kDue);
}

void GarbageCollector::plan(KeyTask& task) {
  const SweepTask& sweep = std::get<SweepTask>(task.what);
  if (sweep.subkey == crdt::meta_subkey()) {
    task.load.whole_range = true;
    task.load.range_after = sweep.purge_after;
    task.load.limit = uint32_t(turn.env.knobs.vnode.step_entries_max);
    if (!vnode.sole_owner()) task.load.probes = vnode.log.data(task.bucket, task.key);
  }
  task.load.points.push_back(sweep.subkey);
}

bool GarbageCollector::sweep(KeyTask& task) {
  if (!loaded(task)) return true;
  const SweepTask& sweep = std::get<SweepTask>(task.what);
  if (!turn.configuration.bucket(task.bucket)) return true;
  const Entry* found = task.load.state.find(sweep.subkey);
  const Entry entry = found ? *found : Entry{};
  if (due_at(sweep.subkey, entry) != sweep.when) {
    // The index row is stale. If the entry still has a due time, it has another row.
    const std::string name = entry_name(task.bucket, task.key, sweep.subkey);
    open().batch.erase(family(), record_key(vnode.id, Table::kDue, due_name(sweep.when, name)));
    return true;
  }
  crdt::EntryKind kind;
  crdt::parse_kind(sweep.subkey, &kind);
  if (kind == crdt::EntryKind::kMeta) return purge(task);
  const bool spent = kind == crdt::EntryKind::kRegister
                         ? crdt::register_spent(entry, vnode.stable.stable) && !has_unsealed_gaps()
                         : crdt::counter_spent(entry, vnode.stable.global);
  if (!spent || turn.env.buggify(VnodeSite::kKeepsSpent)) {
    vnode.stable.await(sweep.when);
    return true;
  }
  Entry after;
  after.context = entry.context;
  Writes(*this).write_entry(task, sweep.subkey, &entry, std::move(after));
  ++turn.metrics.keys_purged;
  return true;
}

// After a register's entry is erased, only the clock base prevents older values from returning. The
// stable time implies that the base covers them, unless they follow an unsealed gap (D9).
bool GarbageCollector::has_unsealed_gaps() const {
  const auto& replicas = vnode.clock.replicas();
  return std::any_of(replicas.begin(), replicas.end(), [&](const auto& replica) {
    return !replica.above.empty() && retired(replica.id, vnode.status.fence, turn.configuration);
  });
}

// Performs one step of purging an expired key (D12). Returns false if another page must be read.
// Owners are staggered by their position in the owner list, and the first one purges immediately.
// The deadline is removed only once it is stable and every owner has the removals, because an older
// element that is still in flight must expire with it.
bool GarbageCollector::purge(KeyTask& task) {
  SweepTask& sweep = std::get<SweepTask>(task.what);
  const auto& owners = vnode.roles.owners;
  const auto place = std::find(owners.begin(), owners.end(), vnode.self.node) - owners.begin();
  const Hlc now = vnode.time.tick(turn.env.clock.now());
  uint64_t late_ms = std::min(now.ms(), uint64_t(place) * turn.env.knobs.vnode.purge_turn_ms);
  if (turn.env.buggify(VnodeSite::kPurgesOutOfTurn)) late_ms = 0;
  const Entry& deadline = *task.load.state.find(crdt::meta_subkey());
  const bool mine = vnode.roles.owner && crdt::meta_expired(deadline, now.ms() - late_ms);
  if (!mine || turn.env.disk.free_space() == FreeSpace::kLittle ||
      turn.env.buggify(VnodeSite::kPurgesLater))
    return true;
  if (!knows_renewals(*turn.configuration.bucket(task.bucket), sweep.when)) {
    vnode.stable.await(Hlc{sweep.when.word + 1});
    return true;
  }
  Effects(*this).clear_entries(task, now, nullptr, false);
  sweep.purge_after = task.load.last;
  if (task.load.more) return false;
  const bool removals_wait =
      !vnode.sole_owner() &&
      (task.load.found || Writes(*this).logs_undurably(task, &LoggedKey::data));
  const bool stable = sweep.when < vnode.stable.stable;
  if (!stable) vnode.stable.await(Hlc{sweep.when.word + 1});
  if (removals_wait || !stable) return true;
  Effects(*this).drop_deadline(task, now);
  ++turn.metrics.keys_purged;
  return true;
}

// If W+R > N, the purging owner must have every acknowledged renewal of the deadline, or it would
// remove data that the renewal kept alive. W owners have such a renewal, so once all but W-1 owners
// have announced a time after the deadline, one of their announcements includes it. A renewal that
// is acknowledged later arrived after the key had expired.
bool GarbageCollector::knows_renewals(const Bucket& bucket, Hlc deadline) const {
  const size_t owners = vnode.roles.owners.size();
  const size_t w = std::min<size_t>(bucket.config.write_quorum, owners);
  const size_t r = std::min<size_t>(bucket.config.read_quorum, owners);
  if (!quorums_meet(w, r, owners)) return true;
  const auto heard = [&](NodeNumber owner) {
    if (owner == vnode.self.node) return true;
    const PeerView* view = vnode.peers.counting(owner, vnode.peer_context(turn.configuration));
    return view && view->hlc > deadline && vnode.clock.covers(view->clock);
  };
  return size_t(std::count_if(vnode.roles.owners.begin(), vnode.roles.owners.end(), heard)) + w >
         owners;
}

void GarbageCollector::take_answers(const ReadResult& result) {
  const uint64_t now_ms = vnode.time.at(turn.env.clock.now()).ms();
  for (const Record& record : result.records) {
    pb::AnsweredRequest answered;
    const absl::Status opened = open_record(record.key, record.value, &answered);
    note_damage(opened);
    if (opened.ok() && Hlc{answered.hlc()}.ms() + kAnswerLifeMs < now_ms &&
        !turn.env.buggify(VnodeSite::kKeepsAnswer)) {
      open().batch.erase(family(), record.key);
    }
  }
}

// The page holds records of one replica, up to `last`.
void GarbageCollector::take_log(const Dot& last, const ReadResult& result) {
  constexpr ScanTask::Kind kKind = ScanTask::Kind::kForget;
  for (const Record& row : result.records) {
    Dot dot;
    pb::DotRecord record;
    if (!parse_dot_name(std::string_view(row.key).substr(kTablePrefixBytes), &dot)) continue;
    const absl::Status opened = open_record(row.key, row.value, &record);
    note_damage(opened);
    if (!opened.ok() || turn.env.buggify(VnodeSite::kKeepsDot)) return end_scan(kKind);
    vnode.log.forget(dot, record, family(), open().batch);
    vnode.log.set_trimmed(dot);
  }
  if (result.more) return vnode.scans.set_behind(kKind);
  vnode.log.set_trimmed(last);
  begin(kKind);  // continue with the next replica
}

void GarbageCollector::begin_strips() {
  if (vnode.unstripped.empty() || vnode.unstripped.is_stripping() || vnode.corrupt() ||
      vnode.gone())
    return;
  if (turn.env.buggify(VnodeSite::kStripsLater)) return;
  const uint64_t most =
      turn.env.buggify(VnodeSite::kStripsOne) ? 1 : turn.env.knobs.vnode.strips_max;
  const std::vector<std::string> names = vnode.unstripped.covered(vnode.clock.base(), most);
  vnode.unstripped.begin_strips(names.size());
  for (const std::string& raw : names) {
    EntryName name;
    VORDB_ASSERT(parse_entry_name(raw, &name), "locally built entry names must be valid");
    KeyTask task = KeyTask::of(name.bucket, name.key);
    task.what = StripTask{std::string(name.subkey)};
    vnode.tasks.start(std::move(task));
  }
}

void GarbageCollector::strip(KeyTask& task) {
  const std::string& subkey = std::get<StripTask>(task.what).subkey;
  vnode.unstripped.end_strip();
  if (!loaded(task)) return;
  const Entry* before = task.load.state.find(subkey);
  if (!before || turn.configuration.bucket(task.bucket) == nullptr) return;
  Entry after = *before;
  after.context.strip(vnode.clock.base());
  if (after.context != before->context)
    Writes(*this).write_entry(task, subkey, before, std::move(after));
}

}  // namespace vordb::vnode
