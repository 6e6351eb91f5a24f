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
  // The restart empties the cache. Only the first round then reads the disk, once per key.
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

TEST_CASE("vnode: concurrent reads of a key share one disk read, unless a write intervenes") {
  VnodeHarness harness(1, /*cache_bytes=*/0);
  harness.quiesce();
  harness.put(1, "key", "old");
  harness.run_until_idle(1);
  MemoryDisk& disk = harness.disk(1);
  bool writes = false;
  SUBCASE("no write") {}
  SUBCASE("a write to the key") {
    writes = true;
    harness.put(1, "key", "new");
    harness.flush(1);
  }
  disk.async_reads = true;
  disk.point_reads = 0;
  for (int i = 0; i < 5; ++i) harness.begin_read(1, "key", vordb::kDefaultLww);
  CHECK(disk.point_reads == 1);
  harness.complete_reads(1);
  // With a write in flight, the result may be outdated, so the four waiting reads each read again.
  CHECK(disk.point_reads == (writes ? 5 : 1));
}

}  // namespace vnode_reads_test
