// The CPUs and memory available to this process. In a container they may be less than the host's.
#pragma once

#include <cstdint>
#include <string>

namespace vordb::server {

struct ResourceLimits {
  uint64_t cpus = 1;  // at least 1; a fractional quota is rounded up
  uint64_t memory_mb = 0;
};

// Lowers `host` to the limits of the process's cgroup (v1 or v2) and its ancestors. Missing and
// malformed files mean no limit. `root` is prepended to /proc and /sys/fs/cgroup.
ResourceLimits apply_cgroup_limits(ResourceLimits host, const std::string& root);

// The CPU affinity and physical memory, lowered to the cgroup limits.
ResourceLimits process_limits();

}  // namespace vordb::server
