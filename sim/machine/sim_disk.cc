#include "sim/machine/sim_disk.h"

#include <utility>

#include "core/base/assert.h"

namespace vordb::sim {

SimDisk::SimDisk(SimDiskImage& image, uint16_t shard)
    : image_(image), shard_(shard), start_id_(image.start_id()) {}

SimDiskImage& SimDisk::checked_image() const {
  VORDB_ASSERT(start_id_ == image_.start_id(), "SimDisk used after its process crashed");
  return image_;
}

void SimDisk::commit(ActorId actor, OpId op, Batch batch) {
  checked_image();
  pending_commits_.push_back({shard_, actor, op, std::move(batch)});
}

void SimDisk::end_turn() {
  if (pending_commits_.empty()) return;
  checked_image().enqueue(std::move(pending_commits_));
  pending_commits_.clear();
}

std::optional<ReadResult> SimDisk::read(ActorId actor, OpId op, const ReadRequest& request) {
  return checked_image().read(shard_, actor, op, request);
}

ReadResult SimDisk::read_at_start(const ReadRequest& request) {
  return checked_image().read_at_start(request);
}

absl::Status SimDisk::commit_at_start(const Batch& batch) {
  return checked_image().commit_at_start(batch);
}

SnapshotId SimDisk::open_snapshot() { return checked_image().open_snapshot(); }

void SimDisk::close_snapshot(SnapshotId snapshot) { checked_image().close_snapshot(snapshot); }

FreeSpace SimDisk::free_space() { return checked_image().free_space(); }

DiskBacklog SimDisk::backlog() { return checked_image().backlog(); }

bool SimDisk::has_corruption() { return checked_image().corruption_detected(); }

uint64_t SimDisk::position() { return checked_image().synced_groups(); }

}  // namespace vordb::sim
