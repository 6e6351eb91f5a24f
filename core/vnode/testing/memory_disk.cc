#include "core/vnode/testing/memory_disk.h"

#include "core/base/assert.h"
#include "core/base/fields.h"
#include "core/storage/record_keys.h"

namespace vordb::sim {

std::optional<ReadResult> MemoryDisk::read(ActorId actor, OpId op, const ReadRequest& request) {
  ++(request.is_point() ? point_reads : range_reads);
  const bool reads_values =
      request.family != kMetaFamily && request.begin.size() >= vnode::kTablePrefixBytes &&
      request.begin[vnode::kTablePrefixBytes - 1] == char(vnode::Table::kEntries);
  VORDB_ASSERT(!reads_values || request.limit_records == 1 || request.limit_bytes != UINT64_MAX,
               "a scan of entries must limit its bytes");
  if (!async_reads) return read_or_fail(request);
  pending_reads_.push_back({actor, op, request});
  return std::nullopt;
}

ReadResult MemoryDisk::read_or_fail(const ReadRequest& request) {
  if (reads_to_fail == 0) return read_records(request);
  --reads_to_fail;
  ReadResult result;
  result.status = absl::UnavailableError("the read failed");
  return result;
}

ReadResult MemoryDisk::read_records(const ReadRequest& request) const {
  // Snapshot 0 means the current state.
  const Records& from = request.snapshot == 0 ? *records_ : *snapshots_.at(request.snapshot);
  ReadResult result;
  if (request.is_point()) {
    const auto it = from.find({request.family, request.begin});
    if (it != from.end()) result.records.push_back(vordb::Record{it->first.second, it->second});
    return result;
  }
  uint64_t bytes = 0;
  if (request.begin >= request.end) return result;
  for (auto first = from.lower_bound({request.family, request.begin}),
            last = from.lower_bound({request.family, request.end});
       first != last;) {
    const auto it = request.is_reverse ? --last : first++;
    if (result.records.size() >= request.limit_records || bytes >= request.limit_bytes) {
      result.more = true;
      break;
    }
    bytes += it->first.second.size() + it->second.size();
    result.records.push_back(vordb::Record{it->first.second, it->second});
  }
  return result;
}

absl::Status MemoryDisk::commit_at_start(const Batch& batch) {
  apply(batch);
  return absl::OkStatus();
}

void MemoryDisk::apply(const Batch& batch) {
  ++position_;
  Records& records = records_.edit();
  batch.for_each([&](const Batch::Write& write) {
    const std::pair<Family, std::string> key{write.family, std::string(write.key)};
    switch (write.kind) {
      case Batch::Kind::kPut:
        records[key] = std::string(write.value);
        break;
      case Batch::Kind::kDelete:
        records.erase(key);
        break;
      case Batch::Kind::kDeleteRange:  // `value` is the end of the range
        records.erase(records.lower_bound(key),
                      records.lower_bound({write.family, std::string(write.value)}));
        break;
    }
  });
}

SnapshotId MemoryDisk::open_snapshot() {
  snapshots_[next_snapshot_] = records_;
  return next_snapshot_++;
}

DiskEvent MemoryDisk::make_durable() {
  VORDB_ASSERT(!pending_batches_.empty(), "no batch is pending");
  PendingBatch first = std::move(pending_batches_.front());
  pending_batches_.pop_front();
  apply(first.batch);
  DiskEvent event;
  event.kind = DiskEvent::Kind::kCommitted;
  event.actor = first.actor;
  event.op = first.op;
  return event;
}

std::vector<DiskEvent> MemoryDisk::take_reads() {
  std::vector<DiskEvent> events;
  for (const PendingRead& waiting : std::exchange(pending_reads_, {})) {
    events.push_back(
        {DiskEvent::Kind::kRead, waiting.actor, waiting.op, read_or_fail(waiting.request)});
  }
  return events;
}

void MemoryDisk::add_to(Fingerprint& fingerprint) const {
  fingerprint.add(position_);
  const auto [high, low] =
      records_.digest([](const Records& records) { return digest_of_fields(records); });
  fingerprint.add(high);
  fingerprint.add(low);
  for (const PendingBatch& pending : pending_batches_)
    fingerprint.add(std::string_view(pending.batch.rep()));
}

void MemoryDisk::crash() {
  pending_batches_.clear();
  pending_reads_.clear();
  snapshots_.clear();
}

void MemoryDisk::wipe() {
  crash();
  records_ = {};
  position_ = 0;
}

}  // namespace vordb::sim
