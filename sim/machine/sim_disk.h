// The simulated implementation of Disk: one shard's handle to its node's SimDiskImage, valid for
// one process. The data, the fault model and the driver interface are in
// sim/machine/sim_disk_image.h.
#pragma once

#include <cstdint>
#include <optional>

#include "core/env/disk.h"
#include "sim/machine/sim_disk_image.h"

namespace vordb::sim {

class SimDisk : public Disk {
 public:
  // `image` must outlive the disk. Any use after image.crash() fails an assertion.
  SimDisk(SimDiskImage& image, uint16_t shard);

  void commit(ActorId actor, OpId op, Batch batch) override;
  void end_turn() override;
  std::optional<ReadResult> read(ActorId actor, OpId op, const ReadRequest& request) override;
  ReadResult read_at_start(const ReadRequest& request) override;
  absl::Status commit_at_start(const Batch& batch) override;
  SnapshotId open_snapshot() override;
  void close_snapshot(SnapshotId snapshot) override;
  FreeSpace free_space() override;
  DiskBacklog backlog() override;
  bool has_corruption() override;
  uint64_t position() override;

 private:
  SimDiskImage& checked_image() const;

  SimDiskImage& image_;
  uint16_t shard_;
  uint64_t start_id_;
  SimDiskImage::Group pending_commits_;  // submitted since the last end_turn()
};

}  // namespace vordb::sim
