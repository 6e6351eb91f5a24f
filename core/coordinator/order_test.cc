// Tests of per-connection ordering in the coordinator: a request that has to wait runs exactly
// once, with its own timeout. Requests without a connection are not ordered.
//
// The coordinator runs on node 1, and the test acts as the owners. A bucket named "lww 2,1" holds
// registers with N = 3, W = 2 and R = 1. Writes time out after 5 s, and reads after 3 s.
// Harness({...}) takes the owners. All requests use the same key.
#include <doctest/doctest.h>

#include "core/coordinator/testing/coordinator_harness.h"

namespace order_test {

using namespace vordb;
using namespace vordb::coordinator;

namespace {

using Harness = CoordinatorHarness;

ClientId submit(Harness& harness, uint64_t connection, Operation operation,
                const std::string& bucket) {
  ClientRequest request = harness.request(operation, bucket);
  request.connection = connection;
  return harness.submit(std::move(request));
}

}  // namespace

TEST_CASE("order: a read is sent once the preceding mutation has completed") {
  Harness harness({1, 2, 3});
  harness.warm_up("lww 1,1");  // so that the reads need not wait for a size estimate
  const ClientId put = submit(harness, 7, Operation::kPut, "lww 1,1");
  const ClientId get = submit(harness, 7, Operation::kGet, "lww 1,1");
  const ClientId other = submit(harness, 8, Operation::kGet, "lww 1,1");
  const ClientId none = harness.submit(Operation::kGet, "lww 1,1");
  CHECK(harness.count<KeyRead>() == 2);  // `other` and `none`
  CHECK(harness.unfinished_requests() == 4);
  const KeyMutation mutation = harness.take<KeyMutation>(1);
  SUBCASE("the mutation succeeds") {
    harness.deliver(harness.mutation_reply(mutation, 1));
    CHECK(harness.has_succeeded(put));
  }
  SUBCASE("the owner rejects the mutation") {
    harness.deliver(harness.rejection(mutation, 1, ErrorCode::kOverflow));
    CHECK(harness.has_failed(put, Outcome::kRejected));
  }
  SUBCASE("the bucket was deleted") {
    harness.configuration().buckets.clear();
    harness.configuration().bucket_names.clear();
    harness.deliver(harness.rejection(mutation, 1, ErrorCode::kBucketNotFound));
    CHECK(harness.has_failed(get, Outcome::kRejected));
    CHECK(harness.reply(get).error.code == ErrorCode::kBucketNotFound);
    return;
  }
  CHECK(harness.count<KeyRead>() == 3);
  for (int i = 0; i < 3; ++i) harness.respond_to_read(1);
  for (const ClientId client : {get, other, none}) CHECK(harness.has_succeeded(client));
  CHECK(harness.unfinished_requests() == 0);
}

TEST_CASE("order: a request that is rejected before being sent does not block others") {
  Harness harness({1, 2, 3});
  ClientRequest bad = harness.request(Operation::kSetAdd, "lww 1,1");  // the wrong type
  bad.connection = 7;
  const ClientId rejected = harness.submit(std::move(bad));
  CHECK(harness.has_failed(rejected, Outcome::kRejected));
  const ClientId put = submit(harness, 7, Operation::kPut, "lww 1,1");
  const ClientId late = submit(harness, 7, Operation::kCounterIncrement, "lww 1,1");
  const ClientId get = submit(harness, 7, Operation::kGet, "lww 1,1");
  CHECK_FALSE(harness.has_reply(late));
  harness.deliver(harness.mutation_reply(harness.take<KeyMutation>(1), 1));
  CHECK(harness.has_succeeded(put));
  CHECK(harness.has_failed(late, Outcome::kRejected));
  harness.respond_to_read(1);
  CHECK(harness.has_succeeded(get));
}

TEST_CASE("order: a request's timeout begins when it starts to run") {
  Harness harness({1, 2, 3});
  const ClientId put = submit(harness, 7, Operation::kPut, "lww 1,1");
  const ClientId get = submit(harness, 7, Operation::kGet, "lww 1,1");
  harness.advance_ms(4900);
  CHECK_FALSE(harness.has_reply(get));
  harness.advance_ms(200);
  CHECK(harness.has_failed(put, Outcome::kUnknown));
  CHECK(harness.count<KeyRead>() == 1);
  CHECK_FALSE(harness.has_reply(get));
  harness.advance_ms(3100);
  CHECK(harness.has_failed(get, Outcome::kRejected));
  CHECK(harness.unfinished_requests() == 0);
}

TEST_CASE("order: mutations of a key run concurrently only in a single-node cluster") {
  const auto two_puts = [](Harness& harness) {
    submit(harness, 7, Operation::kPut, "lww 1,1");
    submit(harness, 7, Operation::kPut, "lww 1,1");
    return harness.count<KeyMutation>(1);
  };
  SUBCASE("one member") {
    Harness harness({1});
    harness.configuration().members.resize(1);
    CHECK(two_puts(harness) == 2);
    // After a rejection by the vnode, mutations may be retried, which could reorder them.
    harness.deliver(harness.rejection(harness.take<KeyMutation>(1), 1, ErrorCode::kNotReady));
    harness.deliver(harness.mutation_reply(harness.take<KeyMutation>(1), 1));
    CHECK(two_puts(harness) == 1);
  }
  SUBCASE("one owner among several members") {
    Harness harness({1});
    CHECK(two_puts(harness) == 1);
  }
  SUBCASE("three owners") {
    Harness harness({1, 2, 3});
    CHECK(two_puts(harness) == 1);
  }
}

TEST_CASE("order: an empty bucket name shares locks with the default bucket") {
  Harness harness({1, 2, 3});
  BucketConfig config;
  config.name = "default";
  harness.configuration().add_bucket(Bucket{kDefaultLww, config});
  submit(harness, 7, Operation::kPut, "");
  submit(harness, 7, Operation::kGet, "default");
  CHECK(harness.count<KeyMutation>(1) == 1);
  CHECK(harness.count<KeyRead>() == 0);
}

}  // namespace order_test
