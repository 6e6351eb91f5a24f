#include "server/node/resource_limits.h"

#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <vector>

#include "absl/strings/str_split.h"

namespace vordb::server {
namespace {

// An unlimited resource reads as "max" in cgroup v2, and as -1 or a huge number in v1.
void apply_cgroup_directory(const std::filesystem::path& directory, ResourceLimits& limits) {
  int64_t quota = 0, period = 0;
  if (!(std::ifstream(directory / "cpu.max") >> quota >> period)) {
    std::ifstream(directory / "cpu.cfs_quota_us") >> quota;
    std::ifstream(directory / "cpu.cfs_period_us") >> period;
  }
  if (quota > 0 && period > 0)
    limits.cpus = std::min(limits.cpus, uint64_t((quota - 1) / period) + 1);
  for (const char* file : {"memory.max", "memory.high", "memory.limit_in_bytes"}) {
    int64_t bytes = 0;
    std::ifstream(directory / file) >> bytes;
    if (bytes > 0) limits.memory_mb = std::min(limits.memory_mb, uint64_t(bytes) >> 20);
  }
}

}  // namespace

ResourceLimits apply_cgroup_limits(ResourceLimits host, const std::string& root) {
  const std::filesystem::path mount = root + "/sys/fs/cgroup";
  std::ifstream groups(root + "/proc/self/cgroup");
  for (std::string line; std::getline(groups, line);) {
    // id:controllers:path, with no controllers in v2 (cgroups(7)).
    const std::vector<std::string> fields = absl::StrSplit(line, absl::MaxSplits(':', 2));
    if (fields.size() != 3) continue;
    for (const auto controller : absl::StrSplit(fields[1], ',')) {
      // In a container, the process's cgroup may be mounted at the root regardless of its path.
      std::filesystem::path directory = mount / std::string(controller);
      apply_cgroup_directory(directory, host);
      for (const auto& part : std::filesystem::path(fields[2]).relative_path())
        apply_cgroup_directory(directory /= part, host);
    }
  }
  return host;
}

ResourceLimits process_limits() {
  ResourceLimits host;
  cpu_set_t set;
  CPU_ZERO(&set);
  if (sched_getaffinity(0, sizeof set, &set) == 0) host.cpus = std::max(1, CPU_COUNT(&set));
  host.memory_mb = uint64_t(sysconf(_SC_PHYS_PAGES)) * uint64_t(sysconf(_SC_PAGESIZE)) >> 20;
  return apply_cgroup_limits(host, "");
}

}  // namespace vordb::server
