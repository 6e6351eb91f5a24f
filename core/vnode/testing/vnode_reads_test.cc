// Tests the number of disk reads that a client read causes.
#include <doctest/doctest.h>

#include "core/vnode/testing/vnode_lab.h"

namespace vnode_reads_test {

using namespace vordb::sim;

TEST_CASE("vnode: a register is read with one point read, and the result is cached") {
  VnodeLab lab(1);
  lab.quiesce();
  lab.put(1, "present", "value");
  lab.settle(1);
  lab.restart(1);
  lab.quiesce();
  MemoryDisk& disk = lab.disk(1);
  disk.point_reads = disk.range_reads = 0;
  for (int round = 0; round < 2; ++round) {
    CHECK((lab.value(1, "present") == "value"));
    CHECK_FALSE(lab.value(1, "absent").has_value());
    CHECK(disk.point_reads == 2);
    CHECK(disk.range_reads == 0);
  }
}

}  // namespace vnode_reads_test
