// Tests the visibility of a bucket change before and after it is acknowledged.
#include <doctest/doctest.h>

#include "sim/checkers/history_builder.h"

namespace vordb::sim::bucket_oracle_test {
namespace {

constexpr ClusterShape kSingleNode{1, true};

void put(HistoryBuilder& h, bool served) {
  if (served) {
    h.acknowledge(Operation::kPut, kRecreatedLww, 0);
  } else {
    h.reject(h.start(h.make_call(Operation::kPut, kRecreatedLww, 0)), ErrorCode::kBucketNotFound);
  }
}

TEST_CASE("oracles: a bucket change may be partly visible until it is acknowledged") {
  HistoryBuilder h(kSingleNode);
  const Call create = h.start(h.make_call(Operation::kCreateBucket, kRecreatedLww, 0));
  put(h, true);
  put(h, false);
  put(h, true);
  h.finish(create, {});
  put(h, true);
  CHECK(h.has_no_violations());
  put(h, false);
  CHECK(h.violates(Property::kBucketPresence));
}

TEST_CASE("oracles: a bucket that caused a create to be rejected is visible to all calls") {
  HistoryBuilder h(kSingleNode);
  h.start(h.make_call(Operation::kCreateBucket, kRecreatedLww, 0));
  put(h, false);
  h.reject(h.start(h.make_call(Operation::kCreateBucket, kRecreatedLww, 0)),
           ErrorCode::kBucketExists);
  put(h, true);
  CHECK(h.has_no_violations());
  put(h, false);
  CHECK(h.violates(Property::kBucketPresence));
}

TEST_CASE("oracles: the response to an abandoned call is not evidence that a bucket exists") {
  for (const bool abandoned : {false, true}) {
    HistoryBuilder h(kSingleNode);
    h.acknowledge(Operation::kCreateBucket, kRecreatedLww, 0);
    const Call call = h.start(h.make_call(Operation::kPut, kRecreatedLww, 0));
    h.acknowledge(Operation::kDeleteBucket, kRecreatedLww, 0);
    // The client abandons the call.
    if (abandoned) h.oracles_.prune_before(++h.step_);
    for (int i = 0; i < 100; ++i) put(h, false);
    h.finish(call, {});
    CHECK(h.has_no_violations());
    put(h, true);
    CHECK(h.violates(Property::kBucketPresence));
  }
}

TEST_CASE("oracles: a call that races with a bucket drop may be unknown, but not rejected") {
  for (const uint32_t bucket : {kRecreatedLww, kLww}) {
    for (const Outcome outcome : {Outcome::kUnknown, Outcome::kRejected}) {
      HistoryBuilder h(kSingleNode);
      if (bucket == kRecreatedLww) h.acknowledge(Operation::kCreateBucket, kRecreatedLww, 0);
      h.reject(h.start(h.make_call(Operation::kPut, bucket, 0)), ErrorCode::kUnavailable, outcome);
      const bool raced_with_drop = bucket == kRecreatedLww && outcome == Outcome::kUnknown;
      CHECK((raced_with_drop ? h.has_no_violations() : h.violates(Property::kErrorsHaveCause)));
    }
  }
}

TEST_CASE("oracles: a key may be listed twice only while a recreated bucket is propagating") {
  enum class Recreation { kLongBefore, kJustBefore, kDuring };
  for (const Recreation again :
       {Recreation::kLongBefore, Recreation::kJustBefore, Recreation::kDuring}) {
    HistoryBuilder h;
    h.acknowledge(Operation::kCreateBucket, kRecreatedLww, 0);
    const auto recreate = [&](Recreation when) {
      if (when != again) return;
      h.acknowledge(Operation::kDeleteBucket, kRecreatedLww, 0);
      h.acknowledge(Operation::kCreateBucket, kRecreatedLww, 0);
      h.acknowledge(Operation::kPut, kRecreatedLww, 0);
    };
    recreate(Recreation::kLongBefore);
    h.advance_quiescent_s(12);
    recreate(Recreation::kJustBefore);
    const Call list = h.start(h.make_call(Operation::kListKeys, kRecreatedLww, 0));
    recreate(Recreation::kDuring);
    h.oracles_.on_listing(list, {WorkloadKeyspace::key_name(0), WorkloadKeyspace::key_name(0)});
    CHECK((again == Recreation::kLongBefore ? h.violates(Property::kKeyListingAccurate)
                                            : h.has_no_violations()));
  }
}

}  // namespace
}  // namespace vordb::sim::bucket_oracle_test
