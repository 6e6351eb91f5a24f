// Tests a key listing on one owner.
#include <doctest/doctest.h>

#include "core/vnode/testing/vnode_harness.h"

namespace vordb::sim::key_lister_test {

TEST_CASE("listing: a bucket that the owner does not know yet is not reported as deleted") {
  VnodeHarness harness(/*nodes=*/1);
  // A bucket's ID is the epoch of the configuration that created it.
  constexpr BucketId kFutureBucket = 1'000'000;
  CHECK_FALSE(harness.keys(/*node=*/1, kFutureBucket));
  REQUIRE(harness.last_listing.error);
  CHECK(harness.last_listing.error->code == ErrorCode::kNotReady);  // which is retried
}

TEST_CASE("listing: the clock in the response lacks the writes that the scan has missed") {
  VnodeHarness harness(/*nodes=*/1);
  harness.disk(1).async_reads = true;
  const auto clock_hash = [&] {
    const OpId op = harness.begin_listing(1, /*limit=*/10);
    harness.complete_reads(1);
    REQUIRE(harness.last_listing.op == op);
    return harness.last_listing.clock_hash;
  };
  harness.put(1, "early", "v");
  harness.run_until_idle(1);
  const uint64_t before = clock_hash();
  harness.begin_listing(1, /*limit=*/10);
  std::vector<DiskEvent> reads = harness.disk(1).take_reads();
  harness.put(1, "late", "v");
  harness.flush(1);
  harness.complete_reads(1);
  harness.flush(1);
  while (harness.disk(1).pending_batches() > 0) harness.make_one_durable(1);
  REQUIRE(clock_hash() != before);
  for (DiskEvent& read : reads) harness.deliver_disk_event(1, std::move(read));
  CHECK(harness.last_listing.keys == std::vector<std::string>{"early"});
  CHECK(harness.last_listing.clock_hash == before);
}

TEST_CASE("listing: skipping many expired keys starts a sweep") {
  VnodeHarness harness(/*nodes=*/1);
  for (int i = 0; i < 300; ++i) harness.put(1, std::to_string(i), "v", VnodeHarness::kTtlRegister);
  harness.run_until_idle(1);
  harness.advance_time(2 * VnodeHarness::kTtlMs);
  harness.quiesce();
  REQUIRE(harness.entry_count(1) == 300);
  harness.begin_listing(1, /*limit=*/1, VnodeHarness::kTtlRegister);
  harness.quiesce();
  CHECK(harness.entry_count(1) == 0);
}

}  // namespace vordb::sim::key_lister_test
