// The fault kinds of the simulated disk, their random rates, and counters that show whether each
// was injected and observed. Error rates default to zero. Crashes, full disks and restores have
// no rate and are injected explicitly. A "group" is the atomic write of one group commit, and
// `buffered` is the durability mode that acknowledges writes before they are synced.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace vordb::sim {

enum class DiskFault : uint8_t {
  kLostGroup,              // a crash lost the whole commit group in flight
  kTornGroup,              // a crash left part of a group in the log; recovery dropped it
  kKeptGroup,              // a group survived a crash before its completion was reported
  kLostAcknowledgedGroup,  // `buffered`: a power loss dropped a group reported as durable
  kSyncFailure,            // a write or sync failed and the process exited; its group may survive
  kNoSpace,                // free space fell below the reserve
  kReadError,              // a read failed: Unavailable
  kCorruption,             // corruption that the disk's checksum detects: DataLoss
  kSilentCorruption,       // undetected corruption: wrong bytes are returned
  kStaleRead,              // an asynchronous read returned the data as of its request
  kStall,                  // the device stalled
  kRestore,                // the image was replaced by an older copy
  kWipe,                   // the image was replaced by an empty one
  kOpenCorruption,         // the store's own files are corrupt, so it cannot be opened
};
inline constexpr int kDiskFaults = int(DiskFault::kOpenCorruption) + 1;

// The name of a fault in reports, such as "lost_group".
const char* to_string(DiskFault fault);

// `injected` counts occurrences of the fault. `observed` counts how often the fault affected the
// result of an operation or, for kStall, the operation's completion time.
struct DiskFaultCount {
  uint64_t injected = 0;
  uint64_t observed = 0;
  bool operator==(const DiskFaultCount&) const = default;
};

struct DiskFaultCounts {
  std::array<DiskFaultCount, kDiskFaults> by_fault;

  DiskFaultCount& operator[](DiskFault fault) { return by_fault[size_t(fault)]; }
  const DiskFaultCount& operator[](DiskFault fault) const { return by_fault[size_t(fault)]; }
  void add(const DiskFaultCounts& other) {
    for (size_t i = 0; i < by_fault.size(); ++i) {
      by_fault[i].injected += other.by_fault[i].injected;
      by_fault[i].observed += other.by_fault[i].observed;
    }
  }
};

// Latencies and fault rates, which may be changed at any time during a run. Times are in virtual
// microseconds and ranges are inclusive. Rates are per million.
struct SimDiskKnobs {
  uint64_t min_write_us = 200;  // latency of writing one group
  uint64_t max_write_us = 600;
  uint64_t min_read_us = 50;  // latency of an asynchronous read
  uint64_t max_read_us = 500;

  uint32_t async_reads = 100'000;        // reads that complete asynchronously
  uint32_t read_errors = 0;              // reads that fail
  uint32_t sync_failures = 0;            // groups that fail; in `buffered` mode also syncs
  uint32_t corruptions = 0;              // groups after which a durable record is corrupted
  uint32_t silent_corruptions = 10'000;  // corruptions that the disk's checksum misses
  uint32_t stalls = 0;                   // groups and asynchronous reads that stall
  uint64_t max_stall_us = 2'000'000;
};

}  // namespace vordb::sim
