// Injects disk faults into a real node, below RocksDB, through a preloaded library.
//
//   DiskFaultInjector disk(node);
//   node.start();
//   disk.faults().stall_syncs = true;  // until it is set to false
#pragma once

#include <cstdint>
#include <filesystem>

#include "io/testing/disk_fault_control.h"
#include "server/process_tests/process_harness.h"

namespace vordb::server {

class DiskFaultInjector {
 public:
  // `node` must not be running, and must outlive the injector. Its existing files count as durable.
  explicit DiskFaultInjector(NodeProcess& node);
  // Kills the node. Later starts run without the library.
  ~DiskFaultInjector();
  DiskFaultInjector(const DiskFaultInjector&) = delete;
  DiskFaultInjector& operator=(const DiskFaultInjector&) = delete;

  // May be changed while the node runs, from any thread.
  io::DiskFaultControl& faults() { return *control_; }
  // Disables all faults and releases stalled syncs. Keeps the counters.
  void clear_faults();

  // Kills the node and discards unsynced state. Seed 0 discards all of it. Other seeds choose how
  // much of each file's unsynced tail survives, and whether the unsynced creations, renames and
  // deletions do. Returns the number of bytes truncated.
  uint64_t cut_power(uint64_t seed = 0);
  // Treats the files of the stopped node as synced. Like cut_power(), it frees the space of deleted
  // files, which the injector retains until then.
  void mark_all_durable();

 private:
  void restore_synced_entries();

  NodeProcess& node_;
  const std::filesystem::path store_;
  const std::filesystem::path state_;
  io::DiskFaultControl* control_ = nullptr;
};

}  // namespace vordb::server
