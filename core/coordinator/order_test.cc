// Tests of per-connection ordering in the coordinator: a request that has to wait runs exactly
// once, with its own timeout.
#include <doctest/doctest.h>

#include "core/coordinator/testing/coordinator_lab.h"

namespace order_test {

using namespace vordb;
using namespace vordb::coordinator;

namespace {

using Lab = CoordinatorLab;

ClientId submit(Lab& lab, uint64_t connection, Operation operation, const std::string& bucket) {
  ClientRequest request = lab.request(operation, bucket);
  request.connection = connection;
  return lab.submit(std::move(request));
}

}  // namespace

TEST_CASE("order: a read is sent once the preceding mutation has completed") {
  Lab lab({1, 2, 3});
  const ClientId put = submit(lab, 7, Operation::kPut, "lww 1,1");
  const ClientId get = submit(lab, 7, Operation::kGet, "lww 1,1");
  const ClientId other = submit(lab, 8, Operation::kGet, "lww 1,1");
  const ClientId none = lab.submit(Operation::kGet, "lww 1,1");
  CHECK(lab.count<KeyRead>() == 2);
  CHECK(lab.waiting() == 4);
  const KeyMutation mutation = lab.take<KeyMutation>(1);
  SUBCASE("the mutation succeeds") {
    lab.deliver(lab.done(mutation, 1));
    CHECK(lab.succeeded(put));
  }
  SUBCASE("the owner rejects the mutation") {
    lab.deliver(lab.refused(mutation, 1, ErrorCode::kOverflow));
    CHECK(lab.failed(put, Outcome::kRejected));
  }
  SUBCASE("the bucket was deleted") {
    lab.configuration().buckets.clear();
    lab.configuration().bucket_names.clear();
    lab.deliver(lab.refused(mutation, 1, ErrorCode::kBucketNotFound));
    CHECK(lab.failed(get, Outcome::kRejected));
    CHECK(lab.reply(get).error.code == ErrorCode::kBucketNotFound);
    return;
  }
  CHECK(lab.count<KeyRead>() == 3);
  for (int i = 0; i < 3; ++i) lab.answer_read(1);
  for (const ClientId client : {get, other, none}) CHECK(lab.succeeded(client));
  CHECK(lab.waiting() == 0);
}

TEST_CASE("order: a request that is rejected before being sent does not block others") {
  Lab lab({1, 2, 3});
  ClientRequest bad = lab.request(Operation::kSetAdd, "lww 1,1");
  bad.connection = 7;
  const ClientId refused = lab.submit(std::move(bad));
  CHECK(lab.failed(refused, Outcome::kRejected));
  const ClientId put = submit(lab, 7, Operation::kPut, "lww 1,1");
  const ClientId late = submit(lab, 7, Operation::kCounterIncrement, "lww 1,1");
  const ClientId get = submit(lab, 7, Operation::kGet, "lww 1,1");
  CHECK_FALSE(lab.answered(late));
  lab.deliver(lab.done(lab.take<KeyMutation>(1), 1));
  CHECK(lab.succeeded(put));
  CHECK(lab.failed(late, Outcome::kRejected));
  lab.answer_read(1);
  CHECK(lab.succeeded(get));
}

TEST_CASE("order: a request's timeout begins when it starts to run") {
  Lab lab({1, 2, 3});
  const ClientId put = submit(lab, 7, Operation::kPut, "lww 1,1");
  const ClientId get = submit(lab, 7, Operation::kGet, "lww 1,1");
  lab.advance(4900);
  CHECK_FALSE(lab.answered(get));
  lab.advance(200);
  CHECK(lab.failed(put, Outcome::kUnknown));
  CHECK(lab.count<KeyRead>() == 1);
  CHECK_FALSE(lab.answered(get));
  lab.advance(3100);
  CHECK(lab.failed(get, Outcome::kRejected));
  CHECK(lab.waiting() == 0);
}

TEST_CASE("order: mutations of a key run concurrently only in a single-node cluster") {
  const auto two_puts = [](Lab& lab) {
    submit(lab, 7, Operation::kPut, "lww 1,1");
    submit(lab, 7, Operation::kPut, "lww 1,1");
    return lab.count<KeyMutation>(1);
  };
  SUBCASE("one member") {
    Lab lab({1});
    lab.configuration().members.resize(1);
    CHECK(two_puts(lab) == 2);
    // After a rejection by the vnode, the next mutation may be sent twice.
    lab.deliver(lab.refused(lab.take<KeyMutation>(1), 1, ErrorCode::kNotReady));
    lab.deliver(lab.done(lab.take<KeyMutation>(1), 1));
    CHECK(two_puts(lab) == 1);
  }
  SUBCASE("one owner among several members") {
    Lab lab({1});
    CHECK(two_puts(lab) == 1);
  }
  SUBCASE("three owners") {
    Lab lab({1, 2, 3});
    CHECK(two_puts(lab) == 1);
  }
}

TEST_CASE("order: an empty bucket name shares locks with the default bucket") {
  Lab lab({1, 2, 3});
  BucketConfig config;
  config.name = "default";
  lab.configuration().add_bucket(Bucket{kDefaultLww, config});
  submit(lab, 7, Operation::kPut, "");
  submit(lab, 7, Operation::kGet, "default");
  CHECK(lab.count<KeyMutation>(1) == 1);
  CHECK(lab.count<KeyRead>() == 0);
}

}  // namespace order_test
