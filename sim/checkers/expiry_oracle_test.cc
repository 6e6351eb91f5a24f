// Tests the oracles on expired keys. After a clock is set back, an expired key may reappear unless
// a client has already observed the expiry.
#include <doctest/doctest.h>

#include "sim/checkers/oracle_history.h"

namespace vordb::sim::expiry_oracle_test {
namespace {

constexpr ClusterShape kSingleNode{1, true};

// Lets a key expire, completes a mutation on it, and then sets the clock back.
void expire_and_step_back(History& h, Operation mutation, uint32_t bucket, bool acked) {
  h.ok(mutation, bucket, 0);
  h.now_ms_ += 5'000;
  Call call = h.begin(mutation, bucket, 0);
  call.elements = {2};
  call = h.open(call);
  h.causes_.no_space = true;
  if (acked) {
    h.end(call, {});
  } else {
    h.reject(call, ErrorCode::kDiskFull);
  }
  h.now_ms_ -= 4'900;
}

TEST_CASE("oracles: an expired counter may reappear unless a later mutation was acknowledged") {
  for (const bool acked : {false, true}) {
    History h(kSingleNode);
    expire_and_step_back(h, Operation::kCounterIncrement, kShortCounter, acked);
    CHECK(h.clean());
    h.value(kShortCounter, 0, acked ? 2 : 1);
    CHECK(h.clean() == !acked);
  }
}

TEST_CASE("oracles: an expired set may reappear unless a later mutation was acknowledged") {
  for (const bool acked : {false, true}) {
    History h(kSingleNode);
    expire_and_step_back(h, Operation::kSetAdd, kShortSet, acked);
    CHECK(h.clean());
    h.members(kShortSet, 0, {1});
    CHECK(h.clean() == !acked);
  }
}

// Models a call that took effect immediately, but whose node crashed, so that the client retries
// with its idempotency key.
Call begin_and_wait(History& h, Operation mutation, uint32_t bucket) {
  Call call = h.open(h.begin(mutation, bucket, 0));
  h.now_ms_ += 5'000;
  return call;
}

TEST_CASE("oracles: a write may expire before its response arrives") {
  for (const uint32_t bucket : {kShortCounter, kCounter}) {
    History h(kSingleNode);
    const uint64_t at_ms = h.now_ms_;
    const Call call = begin_and_wait(h, Operation::kCounterIncrement, bucket);
    h.ok(Operation::kCounterIncrement, bucket, 0);
    h.end(call, {}, at_ms);
    h.value(bucket, 0, 1);
    CHECK(h.clean() == (bucket == kShortCounter));
  }
  for (const uint32_t bucket : {kShortSet, kSet}) {
    History h(kSingleNode);
    const uint64_t at_ms = h.now_ms_;
    const Call call = begin_and_wait(h, Operation::kSetAdd, bucket);
    Call other = h.begin(Operation::kSetAdd, bucket, 0);
    other.elements = {2};
    h.end(h.open(other), {});
    h.end(call, {}, at_ms);
    h.members(bucket, 0, {2});
    CHECK(h.clean() == (bucket == kShortSet));
  }
}

// The first of two mutations finds the key expired. The second renews it before the first is
// acknowledged.
TEST_CASE("oracles: a mutation may have found a key expired despite a concurrent renewal") {
  History h(kSingleNode);
  h.skew_ms_ = 1'500;
  h.ok(Operation::kCounterIncrement, kShortCounter, 0);
  h.now_ms_ += 500;
  Call first = h.begin(Operation::kCounterIncrement, kShortCounter, 0);
  first.amount = 5;
  first = h.open(first);
  h.value(kShortCounter, 0, 5);
  h.ok(Operation::kCounterIncrement, kShortCounter, 0, h.now_ms_ + 1'010);
  h.end(first, {}, h.now_ms_ + 1'000);
  h.value(kShortCounter, 0, 6);
  CHECK(h.clean());
  h.value(kShortCounter, 0, 7);
  CHECK(!h.clean());
}

// A read finds the key expired while a mutation that may have renewed it is in flight. After that
// mutation is acknowledged, the key is present again. This is impossible on a single node.
TEST_CASE("oracles: a key that a quorum found expired may reappear after a concurrent renewal") {
  for (const ClusterShape shape : {kSingleNode, ClusterShape{3, false}}) {
    History h(shape);
    h.ok(Operation::kSetAdd, kStrictShortSet, 0);
    h.now_ms_ += 900;
    Call renewal = h.begin(Operation::kSetAdd, kStrictShortSet, 0);
    renewal.elements = {2};
    renewal = h.open(renewal);
    const uint64_t at_ms = h.now_ms_;
    h.now_ms_ += 200;
    h.members(kStrictShortSet, 1, {});
    h.end(renewal, {}, at_ms);
    h.members(kStrictShortSet, 2, {1, 2});
    CHECK(h.clean() == (shape.nodes > 1));
    h.members(kStrictShortSet, 2, {2});
    CHECK(!h.clean());
  }
}

TEST_CASE("oracles: on a single node, a timeout requires a long stall") {
  for (const bool stalled : {false, true}) {
    History h(kSingleNode);
    h.causes_.stalled = stalled;
    h.reject(h.open(h.begin(Operation::kGet, kLww, 0)), ErrorCode::kUnavailable);
    CHECK((stalled ? h.clean() : h.finds(Property::kErrorsHaveCause)));
  }
}

}  // namespace
}  // namespace vordb::sim::expiry_oracle_test
