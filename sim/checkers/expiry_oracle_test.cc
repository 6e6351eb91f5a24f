// Tests the oracles on expired keys. After a clock is set back, an expired key may reappear unless
// a client has already observed the expiry.
#include <doctest/doctest.h>

#include "sim/checkers/history_builder.h"

namespace vordb::sim::expiry_oracle_test {
namespace {

constexpr ClusterShape kSingleNode{1, true};

// Lets a key expire, completes a mutation on it, and then sets the clock back.
void expire_and_step_back(HistoryBuilder& h, Operation mutation, uint32_t bucket, bool acked) {
  h.acknowledge(mutation, bucket, 0);
  h.now_ms_ += 5'000;
  Call call = h.make_call(mutation, bucket, 0);
  call.elements = {2};
  call = h.start(call);
  h.causes_.disk_full = true;
  if (acked) {
    h.finish(call, {});
  } else {
    h.reject(call, ErrorCode::kDiskFull);
  }
  h.now_ms_ -= 4'900;
}

TEST_CASE("oracles: an expired counter may reappear unless a later mutation was acknowledged") {
  for (const bool acked : {false, true}) {
    HistoryBuilder h(kSingleNode);
    expire_and_step_back(h, Operation::kCounterIncrement, kTtlCounter, acked);
    CHECK(h.has_no_violations());
    h.read_counter(kTtlCounter, 0, acked ? 2 : 1);
    CHECK(h.has_no_violations() == !acked);
  }
}

TEST_CASE("oracles: an expired set may reappear unless a later mutation was acknowledged") {
  for (const bool acked : {false, true}) {
    HistoryBuilder h(kSingleNode);
    expire_and_step_back(h, Operation::kSetAdd, kTtlSet, acked);
    CHECK(h.has_no_violations());
    h.read_set(kTtlSet, 0, {1});
    CHECK(h.has_no_violations() == !acked);
  }
}

// Models a call that took effect immediately, but whose node crashed, so that the client retries
// with its idempotency key.
Call begin_and_wait(HistoryBuilder& h, Operation mutation, uint32_t bucket) {
  Call call = h.start(h.make_call(mutation, bucket, 0));
  h.now_ms_ += 5'000;
  return call;
}

TEST_CASE("oracles: a write may expire before its response arrives") {
  for (const uint32_t bucket : {kTtlCounter, kCounter}) {
    HistoryBuilder h(kSingleNode);
    const uint64_t at_ms = h.now_ms_;
    const Call call = begin_and_wait(h, Operation::kCounterIncrement, bucket);
    h.acknowledge(Operation::kCounterIncrement, bucket, 0);
    h.finish(call, {}, at_ms);
    h.read_counter(bucket, 0, 1);
    CHECK(h.has_no_violations() == (bucket == kTtlCounter));
  }
  for (const uint32_t bucket : {kTtlSet, kSet}) {
    HistoryBuilder h(kSingleNode);
    const uint64_t at_ms = h.now_ms_;
    const Call call = begin_and_wait(h, Operation::kSetAdd, bucket);
    Call other = h.make_call(Operation::kSetAdd, bucket, 0);
    other.elements = {2};
    h.finish(h.start(other), {});
    h.finish(call, {}, at_ms);
    h.read_set(bucket, 0, {2});
    CHECK(h.has_no_violations() == (bucket == kTtlSet));
  }
}

// The first of two mutations finds the key expired. The second renews it before the first is
// acknowledged.
TEST_CASE("oracles: a mutation may have found a key expired despite a concurrent renewal") {
  HistoryBuilder h(kSingleNode);
  h.skew_ms_ = 1'500;
  h.acknowledge(Operation::kCounterIncrement, kTtlCounter, 0);
  h.now_ms_ += 500;
  Call first = h.make_call(Operation::kCounterIncrement, kTtlCounter, 0);
  first.amount = 5;
  first = h.start(first);
  h.read_counter(kTtlCounter, 0, 5);
  h.acknowledge(Operation::kCounterIncrement, kTtlCounter, 0, h.now_ms_ + 1'010);
  h.finish(first, {}, h.now_ms_ + 1'000);
  h.read_counter(kTtlCounter, 0, 6);
  CHECK(h.has_no_violations());
  h.read_counter(kTtlCounter, 0, 7);
  CHECK(!h.has_no_violations());
}

// A read finds the key expired while a mutation that may have renewed it is in flight. After that
// mutation is acknowledged, the key is present again. This is impossible on a single node.
TEST_CASE("oracles: a key that a quorum found expired may reappear after a concurrent renewal") {
  for (const ClusterShape shape : {kSingleNode, ClusterShape{3, false}}) {
    HistoryBuilder h(shape);
    h.acknowledge(Operation::kSetAdd, kStrictTtlSet, 0);
    h.now_ms_ += 900;
    Call renewal = h.make_call(Operation::kSetAdd, kStrictTtlSet, 0);
    renewal.elements = {2};
    renewal = h.start(renewal);
    const uint64_t at_ms = h.now_ms_;
    h.now_ms_ += 200;
    h.read_set(kStrictTtlSet, 1, {});
    h.finish(renewal, {}, at_ms);
    h.read_set(kStrictTtlSet, 2, {1, 2});
    CHECK(h.has_no_violations() == (shape.nodes > 1));
    h.read_set(kStrictTtlSet, 2, {2});
    CHECK(!h.has_no_violations());
  }
}

TEST_CASE("oracles: a purge explains only the rejection of an addition to a large expiring set") {
  const auto is_explained = [](Operation operation, uint32_t bucket, Outcome outcome,
                               uint64_t purge_limit) {
    HistoryBuilder h(kSingleNode);
    h.causes_.purge_limit = purge_limit;
    h.reject(h.start(h.make_call(operation, bucket, 0)), ErrorCode::kUnavailable, outcome);
    return !h.violates(Property::kErrorsHaveCause);
  };
  // The sets have up to four elements.
  CHECK(is_explained(Operation::kSetAdd, kTtlSet, Outcome::kRejected, 4));
  CHECK(!is_explained(Operation::kSetAdd, kTtlSet, Outcome::kRejected, 5));
  CHECK(!is_explained(Operation::kSetAdd, kTtlSet, Outcome::kUnknown, 4));
  CHECK(!is_explained(Operation::kSetAdd, kSet, Outcome::kRejected, 4));
  CHECK(!is_explained(Operation::kSetRemove, kTtlSet, Outcome::kRejected, 4));
  CHECK(!is_explained(Operation::kPut, kTtlLww, Outcome::kRejected, 4));
}

TEST_CASE("oracles: on a single node, a timeout requires a long stall") {
  for (const bool stalled : {false, true}) {
    HistoryBuilder h(kSingleNode);
    h.causes_.stall = stalled;
    h.reject(h.start(h.make_call(Operation::kGet, kLww, 0)), ErrorCode::kUnavailable);
    CHECK((stalled ? h.has_no_violations() : h.violates(Property::kErrorsHaveCause)));
  }
}

}  // namespace
}  // namespace vordb::sim::expiry_oracle_test
