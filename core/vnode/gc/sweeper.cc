#include "core/vnode/gc/sweeper.h"

#include <algorithm>
#include <utility>

#include "core/env/marks.h"
#include "core/env/vnode_fault_points.h"
#include "core/env/vnode_knobs.h"
#include "core/types/collection.h"
#include "core/vnode/common/change_writer.h"
#include "core/vnode/common/key_loader.h"

namespace vordb::vnode {

namespace {

// The row of a key with a header is named after the header's summary entry.
bool names_header(const SweepTask& sweep) { return sweep.subkey == crdt::kSummarySubkey; }

// Smaller values take less space than the tombstone and the log records that would replace them.
constexpr size_t kMinDiscardedBytes = 256;

// The writes of the loaded entries that hold a value or a member.
std::vector<const crdt::LiveDot*> data_of(const KeyState& state) {
  std::vector<const crdt::LiveDot*> data;
  for (const KeyEntry& e : state.entries) {
    if (e.subkey == crdt::kSummarySubkey || crdt::has_cutoff(e.subkey)) continue;
    for (const crdt::LiveDot& live : e.entry->live) {
      if (!live.payload.is_tombstone) data.push_back(&live);
    }
  }
  return data;
}

}  // namespace

TaskStatus Sweeper::sweep(KeyTask& task, ReadResult* read_result) {
  const SweepTask& sweep = std::get<SweepTask>(task.action);
  const Bucket* bucket = turn.configuration.bucket(task.bucket);
  if (!read_result) plan(task, bucket);
  if (KeyLoader(*this).load(task, {read_result}) == LoadProgress::kWaiting)
    return TaskStatus::kWaiting;
  if (!is_loaded(task) || !bucket) return TaskStatus::kFinished;
  const types::DataType& type = types::data_type(*bucket);
  const crdt::Entry& entry = types::entry_or_empty(task.load.state, sweep.subkey);
  if (names_header(sweep)) {
    sweep_header(task, type);
  } else if (const auto due_time = type.due_time(sweep.subkey, entry); due_time != sweep.due_time) {
    move_queue_row(task, due_time);
  } else if (sweep.subkey == crdt::meta_subkey()) {
    return purge_collection(task, *bucket);
  } else {
    drop_entry(task, type);
  }
  return TaskStatus::kFinished;
}

void Sweeper::plan(KeyTask& task, const Bucket* bucket) {
  const SweepTask& sweep = std::get<SweepTask>(task.action);
  const types::DataType& type = type_of(bucket);
  if (bucket && names_header(sweep)) return plan_header(task, type);
  if (sweep.subkey != crdt::meta_subkey())
    return KeyLoader(*this).plan(task, type.plan_replace({sweep.subkey}));
  KeyLoader(*this).plan(task, types::DataType::plan_purge(sweep.resume_after_subkey));
  // Searches the log for changes of the key's data, which some owner may still lack.
  if (!vnode.is_sole_owner()) search_log(task, vnode.log.data_ranges(task.bucket, task.key));
}

// Loads members only if this owner may purge them. Also searches the log for may_drop_header().
void Sweeper::plan_header(KeyTask& task, const types::DataType& type) {
  const SweepTask& sweep = std::get<SweepTask>(task.action);
  const bool purges = may_purge(sweep.due_time, vnode.time.tick(turn.env.clock.now()));
  const bool is_early = vnode.log.has_rows() || is_stable_time_blocked();
  types::LoadPlan plan = purges || is_early ? types::DataType::plan_purge(sweep.resume_after_subkey)
                                            : type.plan_replace({});
  if (is_early) plan.selection.purge_time = Hlc::from_ms(sweep.due_time.ms() + 1);
  KeyLoader(*this).plan(task, std::move(plan));
  if (vnode.is_sole_owner()) {
    task.load.is_log_checked = true;
  } else if (!sweep.resume_after_subkey && sweep.due_time < vnode.stable_time.local) {
    task.load.is_log_checked = true;
    search_log(task, {vnode.log.key_range(task.bucket, task.key)});
  }
}

// Memory is searched first, because its records may become rows after a probe has read the disk.
void Sweeper::search_log(KeyTask& task, std::vector<KeyRange> index_ranges) {
  task.load.has_log_record = ChangeWriter(*this).has_log_in_memory(task);
  if (!task.load.has_log_record && vnode.log.has_rows()) task.load.probes = std::move(index_ranges);
}

void Sweeper::drop_entry(KeyTask& task, const types::DataType& type) {
  const SweepTask& sweep = std::get<SweepTask>(task.action);
  const types::Edit edit =
      turn.env.buggify(VnodeFaultPoint::kKeepObsoleteEntry)
          ? types::Edit()
          : type.drop(task.load.state, sweep.subkey,
                      {vnode.stable_time.local, vnode.stable_time.global, has_unsealed_gaps()});
  if (edit.changes.empty()) {
    vnode.stable_time.request(sweep.due_time);
    return discard_expired_value(task, type);
  }
  ChangeWriter(*this).store(task, type, edit);
  ++turn.metrics.keys_purged;
}

// D26. Nothing can renew a register's value, and a merge prefers the tombstone of the same dot.
void Sweeper::discard_expired_value(KeyTask& task, const types::DataType& type) {
  const crdt::Entry* entry = task.load.state.find(crdt::kRegisterSubkey);
  if (!entry || entry->live.back().payload.value.size() < kMinDiscardedBytes ||
      !is_stable_time_blocked())
    return;
  turn.env.mark(Mark::kDiscardExpiredValue);
  crdt::Entry rest = *entry;
  rest.live.back().payload.value = std::string();
  rest.live.back().payload.is_tombstone = true;
  ChangeWriter(*this).store(
      task, type, type.replace(task.load.state, {{crdt::kRegisterSubkey, std::move(rest)}}));
}

// The expiration time is removed only once it is stable and every owner has the removals, because
// an older element that is still in flight must expire with it (D12).
TaskStatus Sweeper::purge_collection(KeyTask& task, const Bucket& bucket) {
  SweepTask& sweep = std::get<SweepTask>(task.action);
  const types::DataType& type = types::data_type(bucket);
  const Hlc now = vnode.time.tick(turn.env.clock.now());
  if (!may_purge(sweep.due_time, now)) return TaskStatus::kFinished;
  // Another owner may have extended the TTL. `word + 1` is the first timestamp after the due time.
  // A renewal in another site needs no acknowledgement from this one (S7).
  const bool is_stable = sweep.due_time < vnode.stable_time.local;
  if (vnode.roles.has_remote_peers()
          ? !is_stable
          : !vnode.has_all_renewals(bucket, sweep.due_time, turn.configuration)) {
    vnode.stable_time.request(Hlc{sweep.due_time.word + 1});
    return TaskStatus::kFinished;
  }
  sweep.resume_after_subkey = purge_page(task, type, now);
  if (sweep.resume_after_subkey) return continue_after_commit(task);

  ChangeWriter changes(*this);
  const bool has_pending_removals =
      !vnode.is_sole_owner() && (task.load.has_log_record || changes.has_log_in_memory(task));
  if (!is_stable) vnode.stable_time.request(Hlc{sweep.due_time.word + 1});
  if (has_pending_removals || !is_stable) return TaskStatus::kFinished;
  const types::Edit edit = types::remove_expiry(task.load.state, vnode.clock);
  changes.replicate(task, changes.commit(task, type, edit, changes.next_stamp(now)));
  ++turn.metrics.keys_purged;
  return TaskStatus::kFinished;
}

// Purges one page of members. If there are none to purge, deletes the obsolete entries of the
// header on this owner only.
void Sweeper::sweep_header(KeyTask& task, const types::DataType& type) {
  const SweepTask& sweep = std::get<SweepTask>(task.action);
  if (vnode.is_erased()) return;
  const std::optional<Hlc> due_time = type.key_due_time(task.load.state);
  if (!sweep.resume_after_subkey && due_time != sweep.due_time)
    return move_queue_row(task, due_time);
  vnode.stable_time.request(Hlc::from_ms(sweep.due_time.ms() + 1));
  Selection& selection = task.load.entries.selection;
  if (selection.purge_time != Hlc{} && !may_purge_early(task)) {
    selection.purge_time = {};
    if (!may_purge(sweep.due_time, vnode.time.last())) selection.scan = MemberScan::kNone;
  }
  if (selection.scan == MemberScan::kPurge && vnode.roles.is_owner) {
    const uint64_t last_counter = vnode.clock.highest_of(vnode.self);
    if (auto resume_after = purge_page(task, type, vnode.time.tick(turn.env.clock.now()))) {
      // Each page is a task of its own, so that clients can use the key in between.
      KeyTask next = KeyTask::of(task.bucket, task.key);
      next.action = SweepTask{sweep.subkey, sweep.due_time, std::move(resume_after)};
      open_group().next_tasks.push_back(std::move(next));
    }
    const bool has_purged = vnode.clock.highest_of(vnode.self) != last_counter;  // took a dot
    if (has_purged) return;
  }
  if (!may_drop_header(task)) return;
  const types::Edit edit = type.drop(task.load.state, crdt::kSummarySubkey,
                                     {.local = vnode.stable_time.local, .clock = &vnode.clock});
  ChangeWriter(*this).store(task, type, edit);
  if (!edit.changes.empty() && task.load.state.entries.empty()) ++turn.metrics.keys_purged;
}

std::optional<std::string> Sweeper::purge_page(KeyTask& task, const types::DataType& type,
                                               Hlc now) {
  ChangeWriter changes(*this);
  const types::Stamp stamp = changes.next_stamp(now);
  types::Edit edit = type.purge(KeyLoader::loaded_key(task), stamp, vnode.stable_time.local);
  if (!edit.changes.empty()) changes.replicate(task, changes.commit(task, type, edit, stamp));
  if (edit.resume_after) turn.env.mark(Mark::kPurgeInSeveralPages);
  return std::move(edit.resume_after);
}

void Sweeper::move_queue_row(const KeyTask& task, std::optional<Hlc> due_time) {
  const SweepTask& sweep = std::get<SweepTask>(task.action);
  const std::string name = entry_name(task.bucket, task.key, sweep.subkey);
  const auto row = [&](Hlc time) {
    return record_key(vnode.id, Table::kGcQueue, gc_queue_name(time, name));
  };
  open_group().batch.erase(column_family(), row(sweep.due_time));
  // An earlier due time has its own row.
  if (!due_time || *due_time < sweep.due_time) return;
  open_group().batch.put(column_family(), row(*due_time), {});
  // The key need not wait for the next scan.
  if (*due_time <= vnode.time.last())
    open_group().next_tasks.push_back(make_task(task.bucket, task.key, sweep.subkey, *due_time));
}

KeyTask Sweeper::make_task(BucketId bucket, std::string_view key, std::string_view subkey,
                           Hlc due_time) {
  KeyTask task = KeyTask::of(bucket, key);
  task.action = SweepTask{std::string(subkey), due_time, std::nullopt};
  return task;
}

// Owners are staggered by their position in the owner list, and the first one purges immediately.
// One that is catching up does not, because each page would delay its merges for the same key.
bool Sweeper::may_purge(Hlc due_time, Hlc now) const {
  const auto& owners = vnode.roles.all_owners;
  const auto position = std::find(owners.begin(), owners.end(), vnode.self.node) - owners.begin();
  uint64_t delay_ms = uint64_t(position) * turn.env.knobs.vnode.purge_stagger_ms;
  if (turn.env.buggify(VnodeFaultPoint::kPurgeWithoutStagger)) delay_ms = 0;
  return vnode.roles.is_owner && due_time.ms() + delay_ms <= now.ms() &&
         turn.env.disk.free_space() != FreeSpace::kCritical &&
         !vnode.has_site_backlog(turn.suspected_peers) &&
         !turn.env.buggify(VnodeFaultPoint::kDelayPurge);
}

// A peer can extend the TTL of data only if it has received that data before it expired. Of the
// owners that have the data, the first one purges it.
bool Sweeper::may_purge_early(const KeyTask& task) const {
  const Hlc due_time = std::get<SweepTask>(task.action).due_time;
  const std::vector<const crdt::LiveDot*> data = data_of(task.load.state);
  // The log record of a purge repeats the names, so only values are freed.
  size_t bytes = 0, name_bytes = task.key.size();
  for (const KeyEntry& e : task.load.state.entries) name_bytes += e.subkey.size();
  Hlc created{Hlc::kMaxWord};
  for (const crdt::LiveDot* live : data) {
    bytes += live->payload.value.size();
    const bool is_string = live->payload.instance == Hlc{};
    created = std::min(created, is_string ? live->payload.hlc : live->payload.instance);
  }
  if (bytes < kMinDiscardedBytes + name_bytes) return false;
  const std::vector<NodeNumber>& owners = vnode.roles.all_owners;
  const auto own_position = std::ranges::find(owners, vnode.self.node);
  bool is_lacked = false;
  for (const NodeNumber peer : vnode.roles.peers) {
    const PeerView* view = vnode.peers.find(peer);
    if (view && std::ranges::any_of(data, [&](auto* live) { return view->covers(live->dot); })) {
      const PeerView* covered = vnode.peers.find_covered(peer);
      if (!covered || covered->hlc <= due_time || std::ranges::find(owners, peer) < own_position)
        return false;
      continue;
    }
    const auto offline = vnode.offline_since.find(peer);
    const bool was_offline = offline != vnode.offline_since.end() && offline->second < created;
    if (!was_offline && !(view && view->hlc > due_time)) return false;
    is_lacked = true;
  }
  return is_lacked;
}

// R6. No logged dot names the key, so every owner has announced its header. This owner also has all
// that they had written before, so no older entry that the header hides can still arrive.
bool Sweeper::may_drop_header(const KeyTask& task) const {
  if (!task.load.is_log_checked || task.load.has_log_record ||
      turn.env.buggify(VnodeFaultPoint::kKeepObsoleteEntry))
    return false;
  if (vnode.is_sole_owner()) return true;
  const auto views = vnode.peers.agreeing_views(vnode.peer_context(turn.configuration));
  return views && !has_unsealed_gaps() &&
         std::all_of(views->begin(), views->end(),
                     [&](const PeerView* view) { return vnode.clock.covers(view->clock); });
}

bool Sweeper::has_unsealed_gaps() const {
  const auto& replicas = vnode.clock.replicas();
  return std::any_of(replicas.begin(), replicas.end(), [&](const auto& replica) {
    return !replica.ranges.empty() &&
           is_retired(replica.id, vnode.status.fence, turn.configuration);
  });
}

}  // namespace vordb::vnode
