// Tests the visibility of a bucket change before and after it is acknowledged.
#include <doctest/doctest.h>

#include "sim/checkers/oracle_history.h"

namespace vordb::sim::bucket_oracle_test {
namespace {

constexpr ClusterShape kSingleNode{1, true};

void put(History& h, bool served) {
  if (served) {
    h.ok(Operation::kPut, kChurn, 0);
  } else {
    h.reject(h.open(h.begin(Operation::kPut, kChurn, 0)), ErrorCode::kBucketNotFound);
  }
}

TEST_CASE("oracles: a bucket change may be partly visible until it is acknowledged") {
  History h(kSingleNode);
  const Call create = h.open(h.begin(Operation::kCreateBucket, kChurn, 0));
  put(h, true);
  put(h, false);
  put(h, true);
  h.end(create, {});
  put(h, true);
  CHECK(h.clean());
  put(h, false);
  CHECK(h.finds(Property::kBucketPresence));
}

TEST_CASE("oracles: a bucket that caused a create to be rejected is visible to all calls") {
  History h(kSingleNode);
  h.open(h.begin(Operation::kCreateBucket, kChurn, 0));
  put(h, false);
  h.reject(h.open(h.begin(Operation::kCreateBucket, kChurn, 0)), ErrorCode::kBucketExists);
  put(h, true);
  CHECK(h.clean());
  put(h, false);
  CHECK(h.finds(Property::kBucketPresence));
}

TEST_CASE("oracles: the response to an abandoned call is not evidence that a bucket exists") {
  for (const bool abandoned : {false, true}) {
    History h(kSingleNode);
    h.ok(Operation::kCreateBucket, kChurn, 0);
    const Call call = h.open(h.begin(Operation::kPut, kChurn, 0));
    h.ok(Operation::kDeleteBucket, kChurn, 0);
    // The client abandons the call.
    if (abandoned) h.oracles_.prune_before(++h.step_);
    for (int i = 0; i < 100; ++i) put(h, false);
    h.end(call, {});
    CHECK(h.clean());
    put(h, true);
    CHECK(h.finds(Property::kBucketPresence));
  }
}

TEST_CASE("oracles: a call that races with a bucket drop may be unknown, but not rejected") {
  for (const uint32_t bucket : {kChurn, kLww}) {
    for (const Outcome outcome : {Outcome::kUnknown, Outcome::kRejected}) {
      History h(kSingleNode);
      if (bucket == kChurn) h.ok(Operation::kCreateBucket, kChurn, 0);
      h.reject(h.open(h.begin(Operation::kPut, bucket, 0)), ErrorCode::kUnavailable, outcome);
      const bool raced_with_drop = bucket == kChurn && outcome == Outcome::kUnknown;
      CHECK((raced_with_drop ? h.clean() : h.finds(Property::kErrorsHaveCause)));
    }
  }
}

TEST_CASE("oracles: a key may be listed twice only while a recreated bucket is propagating") {
  enum class Recreation { kLongBefore, kJustBefore, kDuring };
  for (const Recreation again :
       {Recreation::kLongBefore, Recreation::kJustBefore, Recreation::kDuring}) {
    History h;
    h.ok(Operation::kCreateBucket, kChurn, 0);
    const auto recreate = [&](Recreation when) {
      if (when != again) return;
      h.ok(Operation::kDeleteBucket, kChurn, 0);
      h.ok(Operation::kCreateBucket, kChurn, 0);
      h.ok(Operation::kPut, kChurn, 0);
    };
    recreate(Recreation::kLongBefore);
    h.pass_quiescent_s(12);
    recreate(Recreation::kJustBefore);
    const Call list = h.open(h.begin(Operation::kListKeys, kChurn, 0));
    recreate(Recreation::kDuring);
    h.oracles_.on_listing(list, {Catalogue::key_name(0), Catalogue::key_name(0)});
    CHECK((again == Recreation::kLongBefore ? h.finds(Property::kKeysListed) : h.clean()));
  }
}

}  // namespace
}  // namespace vordb::sim::bucket_oracle_test
