#include "sim/machine/sim_disk.h"

#include <utility>

#include "core/base/assert.h"

namespace vordb::sim {

SimDisk::SimDisk(SimDiskImage& image, uint16_t shard)
    : image_(image), shard_(shard), life_(image.life()) {}

SimDiskImage& SimDisk::live() const {
  VORDB_ASSERT(life_ == image_->life(), "SimDisk used after its process crashed");
  return *image_;
}

void SimDisk::commit(ActorId actor, OpId op, Batch batch) {
  live();
  turn_.push_back({shard_, actor, op, std::move(batch)});
}

void SimDisk::end_turn() {
  if (turn_.empty()) return;
  live().enqueue(std::move(turn_));
  turn_.clear();
}

std::optional<ReadResult> SimDisk::read(ActorId actor, OpId op, const ReadRequest& request) {
  return live().read(shard_, actor, op, request);
}

ReadResult SimDisk::read_at_start(const ReadRequest& request) {
  return live().read_at_start(request);
}

absl::Status SimDisk::commit_at_start(const Batch& batch) { return live().commit_at_start(batch); }

SnapshotId SimDisk::open_snapshot() { return live().open_snapshot(); }

void SimDisk::close_snapshot(SnapshotId snapshot) { live().close_snapshot(snapshot); }

FreeSpace SimDisk::free_space() { return live().free_space(); }

DiskBacklog SimDisk::backlog() { return live().backlog(); }

bool SimDisk::damaged() { return live().damage_met(); }

uint64_t SimDisk::position() { return live().position(); }

}  // namespace vordb::sim
