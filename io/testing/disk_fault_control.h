// The interface between a test and the fault injection library (disk_fault_preload.cc) that is
// preloaded into a node. Tests use it through server/process_tests/disk_fault_injector.h.
//
// Both sides share a state directory on the same file system as the store:
//   control       a memory-mapped DiskFaultControl
//   entries       "INODE NAME" lines: the store directory as of its last sync
//   INODE         a hard link, which keeps a deleted file restorable and its inode number unique
//   INODE.synced  a sparse file with the size that INODE had at its last sync
#pragma once

#include <atomic>
#include <cstdint>

namespace vordb::io {

// Environment variables with the canonical paths of the state directory and of the store.
inline constexpr char kDiskFaultStateVariable[] = "DISK_FAULT_STATE";
inline constexpr char kDiskFaultStoreVariable[] = "DISK_FAULT_STORE";

struct DiskFaultRule {
  std::atomic<uint32_t> one_in;          // affects a random 1 in N calls; 0 disables the rule
  std::atomic<uint64_t> injected_count;  // the number of faults that this rule has injected
};

enum class DiskFaultTarget : uint32_t { kAllFiles, kWal, kTables, kManifest };

// All zero means no faults. Changes take effect immediately and persist across restarts.
struct DiskFaultControl {
  DiskFaultRule read_error;             // EIO
  DiskFaultRule write_error;            // EIO, after part of the data was written
  DiskFaultRule no_space;               // ENOSPC, after part of the data was written
  DiskFaultRule short_write;            // succeeds with fewer bytes than requested
  DiskFaultRule sync_error;             // EIO
  DiskFaultRule crash_before_sync;      // SIGKILL
  std::atomic<DiskFaultTarget> target;  // the files to which rules, stalls and delays apply
  std::atomic<uint64_t> random_state;

  std::atomic<bool> stall_syncs;        // syncs block for as long as this is set
  std::atomic<uint32_t> sync_delay_ms;  // added to every sync
  std::atomic<uint64_t> delayed_syncs;  // syncs that were stalled or delayed so far
};

}  // namespace vordb::io
