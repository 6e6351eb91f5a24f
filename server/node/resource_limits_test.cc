#include "server/node/resource_limits.h"

#include <doctest/doctest.h>

#include "io/testing/files.h"
#include "server/node/config.h"

namespace vordb::server::resource_limits_test {

TEST_CASE("resource limits: the tightest cgroup limit applies") {
  const io::TempDir root;
  const auto write = [&](const std::string& name, const char* text) {
    const std::filesystem::path path = root.path() + name;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << text << '\n';
  };
  ResourceLimits expected{2, 256};
  SUBCASE("v2, with limits on ancestors") {
    write("/proc/self/cgroup", "0::/pod/a:b");
    write("/sys/fs/cgroup/pod/cpu.max", "150000 100000");
    write("/sys/fs/cgroup/pod/memory.max", "536870912");
    write("/sys/fs/cgroup/pod/a:b/cpu.max", "max 100000");
    write("/sys/fs/cgroup/pod/a:b/memory.max", "max");
    write("/sys/fs/cgroup/pod/a:b/memory.high", "268435456");
  }
  SUBCASE("v1, in a container") {
    write("/proc/self/cgroup", "4:memory:/docker/1\n2:cpu,cpuacct:/docker/1");
    write("/sys/fs/cgroup/cpu/cpu.cfs_quota_us", "200000");
    write("/sys/fs/cgroup/cpu/cpu.cfs_period_us", "100000");
    write("/sys/fs/cgroup/memory/memory.limit_in_bytes", "268435456");
  }
  SUBCASE("unlimited or malformed") {
    write("/proc/self/cgroup", "4:memory:/\n2:cpu:/\n0::/\nnonsense");
    write("/sys/fs/cgroup/cpu.max", "5 0");
    write("/sys/fs/cgroup/cpu/cpu.cfs_quota_us", "-1");
    write("/sys/fs/cgroup/cpu/cpu.cfs_period_us", "100000");
    write("/sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712");
    expected = {64, 65536};
  }
  const ResourceLimits limits = apply_cgroup_limits({64, 65536}, root.path());
  CHECK(limits.cpus == expected.cpus);
  CHECK(limits.memory_mb == expected.memory_mb);
}

TEST_CASE(
    "resource limits: defaults scale with the limits, and settings above them cause a warning") {
  const Config small = load_config({}, {}, "/nonexistent", {2, 256});
  CHECK(small.settings.shards == 1);
  CHECK(small.settings.block_cache_size_mb == 32);
  CHECK(small.settings.cache_size_mb == 16);
  CHECK(small.settings.cf_write_buffer_size_mb == 1);
  CHECK(small.warnings.empty());
  const Config large =
      load_config({"--shards=3", "--cache_size_mb=256"}, {}, "/nonexistent", {2, 256});
  CHECK(large.settings.shards == 3);
  CHECK(large.settings.cache_size_mb == 256);
  CHECK(large.warnings.size() == 2);
}

}  // namespace vordb::server::resource_limits_test
