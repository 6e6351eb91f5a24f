// Normal operation of SimDiskImage: group commit, asynchronous reads and snapshots in virtual time.
#include "sim/machine/sim_disk_image.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/base/assert.h"
#include "core/base/fingerprint.h"
#include "core/storage/free_space.h"
#include "sim/machine/sim_disk_faults.h"

namespace vordb::sim {

SimDiskImage::SimDiskImage(SimDiskOptions options, Chooser& chooser, const uint64_t& now_us)
    : options_(options),
      choices_(chooser, {StreamKind::kDisk, options.machine}),
      now_us_(now_us),
      records_(uint16_t(options.column_families + 1)) {}

uint64_t SimDiskImage::next_due_us() const {
  uint64_t due_us = std::min(write_due_us_, sync_due_us_);
  for (const AsyncRead& read : async_reads_) due_us = std::min(due_us, read.due_us);
  return due_us;
}

bool SimDiskImage::advance(std::vector<SimDiskEvent>& events) {
  for (;;) {
    const uint64_t due_us = next_due_us();
    if (due_us > now_us_) return true;
    if (sync_due_us_ == due_us) {
      if (!sync()) return false;
    } else if (write_due_us_ == due_us) {
      if (!finish_write(events)) return false;
    } else {
      const auto due = [due_us](const AsyncRead& read) { return read.due_us == due_us; };
      const auto at = std::find_if(async_reads_.begin(), async_reads_.end(), due);
      std::rotate(async_reads_.begin(), at, at + 1);
      finish_read(events);
    }
  }
}

bool SimDiskImage::finish_write(std::vector<SimDiskEvent>& events) {
  VORDB_ASSERT(is_writing(), "no write is in flight");
  if (should_fail_write()) return false;
  const Group group = std::move(in_flight_);
  in_flight_.clear();
  write_due_us_ = kNever;
  apply(group);
  for (const Commit& commit : group) {
    events.push_back({commit.shard, {DiskEvent::Kind::kCommitted, commit.actor, commit.op, {}}});
  }
  if (options_.is_buffered && sync_due_us_ == kNever) {
    sync_due_us_ = now_us_ + options_.sync_interval_us;
  }
  if (chance(Decision::kCorruptRecord, knobs_.corruptions)) {
    const bool silent = chance(Decision::kIsCorruptionSilent, knobs_.silent_corruptions);
    inject_corruption(!silent);
  }
  begin_write();
  return true;
}

void SimDiskImage::finish_read(std::vector<SimDiskEvent>& events) {
  VORDB_ASSERT(is_reading(), "no read is in flight");
  AsyncRead read = std::move(async_reads_.front());
  async_reads_.pop_front();
  if (!read.result) {
    read.result = read_records(read.request);
  } else if (read.result->status.ok() && read.request.snapshot == 0 &&
             read.groups != records_.group_count()) {
    const ReadResult now = records_.read(read.request);
    const bool stale = now.records != read.result->records || now.status != read.result->status;
    if (stale) ++fault_counts_[DiskFault::kStaleRead].observed;
  }
  events.push_back(
      {read.shard, {DiskEvent::Kind::kRead, read.actor, read.op, std::move(*read.result)}});
}

void SimDiskImage::enqueue(Group&& turn) {
  for (Commit& commit : turn) commit.queued_us = now_us_;
  queue_.insert(queue_.end(), std::make_move_iterator(turn.begin()),
                std::make_move_iterator(turn.end()));
  begin_write();
}

// Models the commit thread: when idle, it takes all queued batches as one group.
void SimDiskImage::begin_write() {
  if (is_writing() || queue_.empty()) return;
  in_flight_.swap(queue_);
  write_due_us_ = draw_due_us(Decision::kWriteTime, knobs_.min_write_us, knobs_.max_write_us);
}

void SimDiskImage::apply(const Group& group) {
  std::vector<SimRecordStore::Undo>* undo = nullptr;
  if (options_.is_buffered) undo = &unsynced_groups_.emplace_back();
  for (const Commit& commit : group) apply(commit.batch, undo);
  records_.end_group();
}

void SimDiskImage::apply(const Batch& batch, std::vector<SimRecordStore::Undo>* undo) {
  batch.for_each([&](const Batch::Write& write) {
    if (!unobserved_faults_.empty()) unmark(write);
    if (write.erases_family()) corruption_detected_ = false;
    records_.apply(write, undo);
  });
}

bool SimDiskImage::sync() {
  sync_due_us_ = kNever;
  if (should_fail_write()) return false;
  unsynced_groups_.clear();
  return true;
}

uint64_t SimDiskImage::draw_due_us(Decision decision, uint64_t min_us, uint64_t max_us) {
  uint64_t due_us = std::max(now_us_, stalled_until_us_);
  if (due_us != now_us_) ++fault_counts_[DiskFault::kStall].observed;
  due_us += choices_.between(decision, min_us, max_us);
  if (chance(Decision::kStallDisk, knobs_.stalls)) {
    ++fault_counts_[DiskFault::kStall].injected;
    ++fault_counts_[DiskFault::kStall].observed;
    due_us += choices_.between(Decision::kStallTime, 0, knobs_.max_stall_us);
  }
  return due_us;
}

// Most reads complete immediately, like cache hits. I/O errors and corruption involve the device,
// so they are always reported asynchronously.
std::optional<ReadResult> SimDiskImage::read(uint16_t shard, ActorId actor, OpId op,
                                             const ReadRequest& request) {
  const bool is_async = chance(Decision::kIsReadAsync, knobs_.async_reads);
  ReadResult result = read_records(request);
  records_read_ += std::max<size_t>(result.records.size(), 1);
  if (!is_async && result.status.ok()) return result;
  const bool as_of_request = !result.status.ok() || request.snapshot != 0 ||
                             choices_.below(Decision::kReadAtCompletion, 2) == 0;
  const uint64_t due_us = draw_due_us(Decision::kReadTime, knobs_.min_read_us, knobs_.max_read_us);
  AsyncRead& read = async_reads_.emplace_back(
      AsyncRead{shard, actor, op, request, std::nullopt, records_.group_count(), due_us, now_us_});
  if (as_of_request) {
    if (result.status.ok()) ++fault_counts_[DiskFault::kStaleRead].injected;
    read.result = std::move(result);
  }
  return std::nullopt;
}

ReadResult SimDiskImage::read_at_start(const ReadRequest& request) { return read_records(request); }

absl::Status SimDiskImage::commit_at_start(const Batch& batch) {
  const bool fails = should_fail_write();
  if (!fails || choices_.below(Decision::kLoseStartupCommit, 2) == 0) {
    apply(batch, nullptr);
    records_.end_group();
  }
  if (fails) return absl::UnavailableError("simulated write failure");
  // This commit is synced even in `buffered` mode, which also syncs all earlier groups.
  unsynced_groups_.clear();
  sync_due_us_ = kNever;
  return absl::OkStatus();
}

ReadResult SimDiskImage::read_records(const ReadRequest& request) {
  if (should_fail_read()) {
    ReadResult result;
    result.status = absl::UnavailableError("column family " + std::to_string(request.family) +
                                           ": simulated I/O error");
    return result;
  }
  const SimRecordStore* records = &records_;
  if (request.snapshot != 0) {
    const auto at = snapshots_.find(request.snapshot);
    VORDB_ASSERT(at != snapshots_.end(), "read from a snapshot that is not open");
    records = &at->second;
  }
  ReadResult result = records->read(request);
  if (!unobserved_faults_.empty() && request.snapshot == 0) count_observed_faults(request, result);
  return result;
}

SnapshotId SimDiskImage::open_snapshot() {
  snapshots_.emplace(++last_snapshot_, records_);
  return last_snapshot_;
}

void SimDiskImage::close_snapshot(SnapshotId snapshot) {
  const size_t closed = snapshots_.erase(snapshot);
  VORDB_ASSERT(closed == 1, "closing a snapshot that is not open");
}

DiskBacklog SimDiskImage::backlog() const {
  DiskBacklog backlog;
  if (is_writing()) backlog.age_us = now_us_ - in_flight_.front().queued_us;
  if (is_reading())
    backlog.age_us = std::max(backlog.age_us, now_us_ - async_reads_.front().queued_us);
  for (const Group* group : {&in_flight_, &queue_}) {
    for (const Commit& commit : *group) backlog.bytes += commit.batch.bytes();
  }
  return backlog;
}

FreeSpace SimDiskImage::space_with(uint64_t used_bytes) const {
  if (capacity_bytes_ == 0) return FreeSpace::kEnough;
  return classify_free_space(capacity_bytes_ - std::min(used_bytes, capacity_bytes_),
                             /*min_free_bytes=*/capacity_bytes_ / 4, /*log_bytes=*/0);
}

FreeSpace SimDiskImage::free_space() {
  if (space_ == SpaceLevel::kSufficient) {
    const FreeSpace space = space_with(records_.bytes());
    if (space != FreeSpace::kEnough) last_filled_us_ = now_us_;
    return space;
  }
  ++fault_counts_[DiskFault::kNoSpace].observed;
  return space_ == SpaceLevel::kBelowReserve ? FreeSpace::kLow : FreeSpace::kCritical;
}

std::pair<uint64_t, uint64_t> SimDiskImage::fingerprint() const {
  Fingerprint all;
  const auto add_records = [&all](const SimRecordStore& records) {
    all.add(records.digest().first);
    all.add(records.digest().second);
  };
  const auto add_operation = [&all](uint16_t shard, const ActorId& actor, OpId op) {
    all.add(uint64_t{shard} << 48 | uint64_t(actor.kind) << 40 | uint64_t{actor.shard} << 24 |
            uint64_t{actor.placement.n} << 16 | actor.placement.partition);
    all.add(op);
  };
  add_records(records_);
  all.add(synced_groups());
  for (const Group* group : {&in_flight_, &queue_}) {
    all.add(group->size());
    for (const Commit& commit : *group) {
      add_operation(commit.shard, commit.actor, commit.op);
      all.add(commit.batch.rep());
    }
  }
  all.add(async_reads_.size());
  for (const AsyncRead& read : async_reads_) {
    add_operation(read.shard, read.actor, read.op);
    all.add(read.request.family);
    all.add(read.request.begin);
    all.add(read.request.end);
    all.add(read.request.snapshot);
    all.add(read.result.has_value());
    if (!read.result) continue;
    all.add(int(read.result->status.code()));
    for (const vordb::Record& record : read.result->records) {
      all.add(record.key);
      all.add(record.value);
    }
  }
  for (const auto& [id, records] : snapshots_) {
    all.add(id);
    add_records(records);
  }
  all.add(unsynced_groups_.size());
  for (const bool flag : {fail_next_write_, fail_next_read_, store_corrupt_, corruption_detected_})
    all.add(flag);
  all.add(uint8_t(space_));
  return all.digest();
}

// Fault injection of SimDiskImage: crashes, failed writes and reads, bit rot, lack of space and
// restores. Records that a fault changed are marked, so that a later read counts the fault as seen.

namespace {

// A restored copy may differ in every record. This many marks suffice to observe the fault.
constexpr size_t kMaxMarks = 1024;
// Roughly one block of small records.
constexpr uint64_t kMaxCorruptRecords = 4;

bool has_same_value(const SimRecord* one, const SimRecord& other) {
  return one != nullptr && one->value == other.value;
}

}  // namespace

const char* to_string(DiskFault fault) {
  switch (fault) {
    case DiskFault::kLostGroup:
      return "lost_group";
    case DiskFault::kTornGroup:
      return "torn_group";
    case DiskFault::kKeptGroup:
      return "kept_group";
    case DiskFault::kLostAcknowledgedGroup:
      return "lost_acknowledged";
    case DiskFault::kSyncFailure:
      return "sync_failure";
    case DiskFault::kNoSpace:
      return "no_space";
    case DiskFault::kReadError:
      return "read_error";
    case DiskFault::kCorruption:
      return "corruption";
    case DiskFault::kSilentCorruption:
      return "silent_corruption";
    case DiskFault::kStaleRead:
      return "stale_read";
    case DiskFault::kStall:
      return "slow";
    case DiskFault::kRestore:
      return "restored";
    case DiskFault::kWipe:
      return "wiped";
    case DiskFault::kOpenCorruption:
      return "open_corruption";
  }
  return "unknown";
}

bool SimDiskImage::should_fail_write() {
  if (space_ == SpaceLevel::kFull) {
    ++fault_counts_[DiskFault::kNoSpace].observed;
    fatal_fault_ = DiskFault::kNoSpace;
    return true;
  }
  if (!fail_next_write_ && !chance(Decision::kFailWrite, knobs_.sync_failures)) return false;
  fail_next_write_ = false;
  ++fault_counts_[DiskFault::kSyncFailure].injected;
  fatal_fault_ = DiskFault::kSyncFailure;
  return true;
}

bool SimDiskImage::should_fail_read() {
  if (!fail_next_read_ && !chance(Decision::kFailRead, knobs_.read_errors)) return false;
  fail_next_read_ = false;
  ++fault_counts_[DiskFault::kReadError].injected;
  ++fault_counts_[DiskFault::kReadError].observed;
  return true;
}

absl::Status SimDiskImage::open() {
  if (store_corrupt_) {
    ++fault_counts_[DiskFault::kOpenCorruption].observed;
    return absl::DataLossError("cannot open the store: simulated corruption");
  }
  if (space_ == SpaceLevel::kFull) {
    ++fault_counts_[DiskFault::kNoSpace].observed;
    return absl::UnavailableError("cannot open the store: no space");
  }
  return absl::OkStatus();
}

// ---- Crashes

size_t SimDiskImage::groups_at_risk(CrashKind kind) const {
  // After a failed sync the kernel may have dropped the pages that it could not write.
  const bool pages_lost = kind == CrashKind::kPowerLoss || fatal_fault_ == DiskFault::kSyncFailure;
  const size_t unsynced = pages_lost ? unsynced_groups_.size() : 0;
  return unsynced + (is_writing() ? 1 : 0);
}

void SimDiskImage::crash(CrashKind kind) {
  const size_t at_risk = groups_at_risk(kind);
  size_t kept = 0;
  bool torn = false;
  if (at_risk != 0) {
    kept = choices_.below(Decision::kGroupsSurvivingCrash, at_risk + 1);
    torn = kept < at_risk && choices_.below(Decision::kIsLogTailClean, 2) == 0;
  }
  crash_with_outcome(kind, kept, torn);
}

void SimDiskImage::crash_with_outcome(CrashKind kind, size_t surviving_groups, bool is_torn) {
  const size_t at_risk = groups_at_risk(kind);
  VORDB_ASSERT(surviving_groups <= at_risk, "more groups survived the crash than were at risk");
  VORDB_ASSERT(!is_torn || surviving_groups < at_risk,
               "a torn group requires at least one lost group");
  const size_t unsynced = at_risk - (is_writing() ? 1 : 0);
  if (is_writing()) {
    const DiskFault lost =
        is_torn && surviving_groups == unsynced ? DiskFault::kTornGroup : DiskFault::kLostGroup;
    if (surviving_groups == at_risk) {
      mark_kept(in_flight_);
    } else {
      mark_lost(in_flight_, fatal_fault_.value_or(lost));
    }
  }
  for (size_t i = unsynced; i > surviving_groups; --i) {
    ++fault_counts_[DiskFault::kLostAcknowledgedGroup].injected;
    if (is_torn && i == surviving_groups + 1) ++fault_counts_[DiskFault::kTornGroup].injected;
    records_.undo(unsynced_groups_.back());
    for (const SimRecordStore::Undo& undo : unsynced_groups_.back()) {
      mark(undo.family, undo.key, DiskFault::kLostAcknowledgedGroup);
    }
    unsynced_groups_.pop_back();
  }
  queue_.clear();
  in_flight_.clear();
  write_due_us_ = kNever;
  unsynced_groups_.clear();
  sync_due_us_ = kNever;
  async_reads_.clear();
  snapshots_.clear();
  fail_next_read_ = false;
  fail_next_write_ = false;
  fatal_fault_.reset();
  ++start_id_;
}

void SimDiskImage::mark_lost(const Group& group, DiskFault fault) {
  // A failed write was already counted by should_fail_write().
  if (!fatal_fault_) ++fault_counts_[fault].injected;
  for (const Commit& commit : group) {
    commit.batch.for_each([&](const Batch::Write& write) {
      const SimRecord* now = records_.find(write.family, write.key);
      const bool same = write.kind == Batch::Kind::kPut
                            ? now != nullptr && now->value == write.value
                            : now == nullptr;
      if (!same) mark(write.family, write.key, fault);
    });
  }
}

void SimDiskImage::mark_kept(const Group& group) {
  apply(group);
  const DiskFault fault = fatal_fault_.value_or(DiskFault::kKeptGroup);
  if (!fatal_fault_) ++fault_counts_[fault].injected;
  for (const Commit& commit : group) {
    commit.batch.for_each([&](const Batch::Write& write) { mark(write.family, write.key, fault); });
  }
}

// ---- Space, stalls and bit rot

void SimDiskImage::set_space(SpaceLevel space) {
  if (space != SpaceLevel::kSufficient && space_ == SpaceLevel::kSufficient)
    ++fault_counts_[DiskFault::kNoSpace].injected;
  space_ = space;
}

void SimDiskImage::stall(uint64_t until_us) {
  ++fault_counts_[DiskFault::kStall].injected;
  stalled_until_us_ = std::max(stalled_until_us_, until_us);
  const auto delay = [&](uint64_t& due_us) {
    if (due_us == kNever || due_us >= until_us) return;
    due_us = until_us;
    ++fault_counts_[DiskFault::kStall].observed;
  };
  delay(write_due_us_);
  for (AsyncRead& read : async_reads_) delay(read.due_us);
}

bool SimDiskImage::inject_corruption(bool is_detectable, Family from_family) {
  uint64_t size = 0;
  for (Family each = from_family; each < records_.family_count(); ++each)
    size += records_.family(each).size();
  if (size == 0) return false;
  uint64_t skip = choices_.below(Decision::kCorruptionPosition, size);
  Family family = from_family;
  for (; skip >= records_.family(family).size(); ++family) skip -= records_.family(family).size();

  // Snapshots that share the record see the same corruption.
  const auto corrupt = [this, family](const SimRecord& from, SimRecord to) {
    for (auto& snapshot : snapshots_) {
      if (has_same_value(snapshot.second.find(family, to.key), from))
        snapshot.second.set(family, to);
    }
    mark(family, to.key,
         to.corruption == RecordCorruption::kSilent ? DiskFault::kSilentCorruption
                                                    : DiskFault::kCorruption);
    records_.set(family, std::move(to));
  };
  auto at = std::next(records_.family(family).begin(), ptrdiff_t(skip));
  if (!is_detectable && !(*at)->value.empty()) {
    // NOLINTNEXTLINE(performance-unnecessary-copy-initialization): outlives its replacement
    const SimRecordStore::RecordPtr from = *at;
    SimRecord to{from->key, from->value, RecordCorruption::kSilent};
    const uint64_t bit = choices_.below(Decision::kCorruptionBit, to.value.size() * 8);
    to.value[bit / 8] = char(uint8_t(to.value[bit / 8]) ^ uint8_t(1u << (bit % 8)));
    corrupt(*from, std::move(to));
    ++fault_counts_[DiskFault::kSilentCorruption].injected;
    return true;
  }
  const uint64_t run = choices_.between(Decision::kCorruptionLength, 1, kMaxCorruptRecords);
  std::vector<SimRecordStore::RecordPtr> block;
  for (; block.size() < run && at != records_.family(family).end(); ++at) block.push_back(*at);
  for (const SimRecordStore::RecordPtr& from : block) {
    corrupt(*from, SimRecord{from->key, from->value, RecordCorruption::kDetectable});
  }
  ++fault_counts_[DiskFault::kCorruption].injected;
  if (family != kMetaFamily)
    corruption_detected_ |= choices_.chance(Decision::kDetectCorruption, 300'000);
  return true;
}

bool SimDiskImage::has_corrupt_record() const {
  for (Family family = 0; family < records_.family_count(); ++family) {
    for (const SimRecordStore::RecordPtr& record : records_.family(family)) {
      if (record->corruption != RecordCorruption::kNone) return true;
    }
  }
  return false;
}

void SimDiskImage::tamper(Family family, const std::string& key,
                          const std::optional<std::string>& value) {
  Batch batch;
  value ? batch.put(family, key, *value) : batch.erase(family, key);
  apply(batch, nullptr);
  is_tampered_ = true;
}

// ---- Replacing the contents

void SimDiskImage::corrupt_store() {
  store_corrupt_ = true;
  ++fault_counts_[DiskFault::kOpenCorruption].injected;
}

void SimDiskImage::restore(SimRecordStore backup) {
  VORDB_ASSERT(backup.family_count() == records_.family_count(),
               "the copy has a different number of column families");
  replace(std::move(backup), DiskFault::kRestore);
}

void SimDiskImage::wipe() { replace(SimRecordStore(records_.family_count()), DiskFault::kWipe); }

void SimDiskImage::replace(SimRecordStore records, DiskFault fault) {
  VORDB_ASSERT(!is_writing() && queue_.empty() && async_reads_.empty(),
               "disk replaced while operations are pending");
  ++fault_counts_[fault].injected;
  store_corrupt_ = corruption_detected_ = is_tampered_ = false;
  unobserved_faults_.clear();
  const SimRecordStore before = std::exchange(records_, std::move(records));
  for (Family family = 0; family < records_.family_count(); ++family) {
    for (const SimRecordStore::RecordPtr& record : before.family(family)) {
      const SimRecord* now = records_.find(family, record->key);
      if (now == nullptr || *now != *record) mark(family, record->key, fault);
      if (unobserved_faults_.size() >= kMaxMarks) return;
    }
  }
}

// ---- Marks

void SimDiskImage::mark(Family family, std::string_view key, DiskFault fault) {
  if (unobserved_faults_.size() >= kMaxMarks) return;
  unobserved_faults_[{family, std::string(key)}] = fault;
}

void SimDiskImage::unmark(const Batch::Write& write) {
  const auto at = unobserved_faults_.lower_bound({write.family, std::string(write.key)});
  if (write.kind != Batch::Kind::kDeleteRange) {
    if (at != unobserved_faults_.end() && at->first.first == write.family &&
        at->first.second == write.key) {
      unobserved_faults_.erase(at);
    }
    return;
  }
  if (write.key >= write.value) return;
  unobserved_faults_.erase(
      at, unobserved_faults_.lower_bound({write.family, std::string(write.value)}));
}

void SimDiskImage::count_observed_faults(const ReadRequest& request, const ReadResult& result) {
  const auto [begin, end] = covered_range(request, result);
  auto at = unobserved_faults_.lower_bound({request.family, begin});
  while (at != unobserved_faults_.end() && at->first < std::pair(request.family, end)) {
    ++fault_counts_[at->second].observed;
    at = unobserved_faults_.erase(at);
  }
}

}  // namespace vordb::sim
