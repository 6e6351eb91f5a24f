// Tests the number of disk reads that a client read causes.
#include <doctest/doctest.h>

#include "core/vnode/testing/vnode_harness.h"

namespace vnode_reads_test {

using namespace vordb::sim;

TEST_CASE("vnode: a register is read with one point read, and the result is cached") {
  VnodeHarness harness(1);
  harness.quiesce();
  harness.put(1, "present", "value");
  harness.run_until_idle(1);
  harness.restart(1);
  harness.quiesce();
  MemoryDisk& disk = harness.disk(1);
  disk.point_reads = disk.range_reads = 0;
  for (int round = 0; round < 2; ++round) {
    CHECK((harness.value(1, "present") == "value"));
    CHECK_FALSE(harness.value(1, "absent").has_value());
    CHECK(disk.point_reads == 2);
    CHECK(disk.range_reads == 0);
  }
}

}  // namespace vnode_reads_test
