// Tests the oracles on cluster histories with a final audit, bucket changes, lost disks and errors.
// Valid histories must pass, and invalid ones must violate the expected property.
#include <doctest/doctest.h>

#include "sim/checkers/error_oracle.h"
#include "sim/checkers/history_builder.h"

namespace vordb::sim::oracle_audit_test {
namespace {

TEST_CASE("cluster oracles: in the audit, weak buckets return all acknowledged writes") {
  HistoryBuilder put;
  const Call old = put.acknowledge(Operation::kPut, kLww, 0, 1'000'000);
  put.now_ms_ += 10;
  put.acknowledge(Operation::kPut, kLww, 1);
  put.begin_audit();
  put.read_register(kLww, 2, old.id);
  CHECK(put.violates(Property::kFinalNoLostWrites));
  // The later HLC timestamp wins, regardless of the order of the calls.
  HistoryBuilder skewed;
  skewed.skew_ms_ = 100;
  const Call ahead = skewed.acknowledge(Operation::kPut, kLww, 0, 1'000'050);
  skewed.acknowledge(Operation::kPut, kLww, 1, 1'000'010);
  skewed.begin_audit();
  skewed.read_register(kLww, 2, ahead.id);
  CHECK(skewed.has_no_violations());
  HistoryBuilder add;
  add.acknowledge(Operation::kSetAdd, kSet, 0);
  add.acknowledge(Operation::kSetRemove, kSet, 1);
  add.begin_audit();
  add.read_set(kSet, 2, {1});
  CHECK(add.has_no_violations());  // the remove may have observed nothing
  HistoryBuilder lost;
  lost.acknowledge(Operation::kSetRemove, kSet, 1);
  lost.acknowledge(Operation::kSetAdd, kSet, 0);
  lost.begin_audit();
  lost.read_set(kSet, 2, {});
  CHECK(lost.violates(Property::kFinalNoLostWrites));
  for (const int64_t returned : {1, 2, 3}) {
    HistoryBuilder sum;
    sum.acknowledge(Operation::kCounterIncrement, kCounter, 0);
    sum.acknowledge(Operation::kCounterIncrement, kCounter, 1);
    sum.begin_audit();
    sum.read_counter(kCounter, 2, returned);
    CHECK(sum.has_no_violations() == (returned == 2));
  }
  for (const int64_t returned : {0, 1, 2}) {
    HistoryBuilder sum;
    sum.acknowledge(Operation::kCounterIncrement, kCounter, 0);
    sum.mark_indeterminate(sum.start(sum.make_call(Operation::kCounterIncrement, kCounter, 1)));
    sum.begin_audit();
    sum.read_counter(kCounter, 2, returned);
    CHECK(sum.has_no_violations() == (returned > 0));
  }
}

TEST_CASE("cluster oracles: in the audit, data that was certainly removed is absent") {
  HistoryBuilder put;
  const Call written = put.acknowledge(Operation::kPut, kLww, 0);
  put.now_ms_ += 10;
  put.acknowledge(Operation::kDelete, kLww, 1);
  put.begin_audit();
  put.read_register(kLww, 2, written.id);
  CHECK(put.violates(Property::kFinalNoResurrection));
  HistoryBuilder set;
  set.acknowledge(Operation::kSetAdd, kSet, 1);
  set.acknowledge(Operation::kSetRemove, kSet, 1);
  set.begin_audit();
  set.read_set(kSet, 2, {1});
  CHECK(set.violates(Property::kFinalNoResurrection));
  HistoryBuilder sum;
  sum.acknowledge(Operation::kCounterIncrement, kCounter, 1);
  sum.acknowledge(Operation::kDelete, kCounter, 1);
  sum.acknowledge(Operation::kCounterIncrement, kCounter, 2);
  sum.begin_audit();
  sum.read_counter(kCounter, 2, 2);
  CHECK_FALSE(sum.has_no_violations());
}

TEST_CASE("cluster oracles: in the audit all nodes agree") {
  HistoryBuilder h;
  const Call first = h.acknowledge(Operation::kPut, kLww, 0);
  const Call second = h.acknowledge(Operation::kPut, kLww, 1);
  h.begin_audit();
  h.read_register(kLww, 0, first.id);
  CHECK(h.has_no_violations());
  h.read_register(kLww, 1, second.id);
  CHECK(h.violates(Property::kFinalReadAgreement));
  CHECK(h.findings_.count(Property::kFinalReadAgreement).relevant_checks == 1);
}

TEST_CASE("cluster oracles: a lost disk excuses only the earlier writes of the keys that it held") {
  for (const uint32_t bucket : {kSet, kStrictSet}) {
    HistoryBuilder h({3, false});
    h.acknowledge(Operation::kSetAdd, bucket, 0);
    h.oracles_.on_key_loss(++h.step_, kSet, 0, KeyLoss::kEverywhere);
    h.begin_audit();
    h.read_set(bucket, 1, {});
    CHECK(h.has_no_violations() == (bucket == kSet));
  }
  HistoryBuilder later({3, false});
  later.oracles_.on_key_loss(++later.step_, kSet, 0, KeyLoss::kEverywhere);
  later.acknowledge(Operation::kSetAdd, kSet, 0);
  later.begin_audit();
  later.read_set(kSet, 1, {});
  CHECK(later.violates(Property::kFinalNoLostWrites));
}

TEST_CASE("cluster oracles: data in weak buckets expires at its deadline and not before") {
  HistoryBuilder put;
  const Call written = put.acknowledge(Operation::kPut, kTtlLww, 0);
  put.now_ms_ += 1'002;
  put.read_register(kTtlLww, 1, written.id);
  CHECK(put.violates(Property::kWeakExpiry));
  HistoryBuilder early;
  early.acknowledge(Operation::kPut, kTtlLww, 0);
  early.now_ms_ += 500;
  early.read_missing(Operation::kGet, kTtlLww, 0);
  CHECK(early.violates(Property::kNodeReadYourWrites));
  HistoryBuilder set;
  set.acknowledge(Operation::kSetAdd, kTtlSet, 0);
  set.now_ms_ += 1'002;
  set.read_set(kTtlSet, 1, {1});
  CHECK(set.violates(Property::kWeakExpiry));
  HistoryBuilder sum;
  sum.acknowledge(Operation::kCounterIncrement, kTtlCounter, 0);
  sum.now_ms_ += 1'002;
  sum.read_counter(kTtlCounter, 1, 1);
  CHECK(sum.violates(Property::kWeakExpiry));
  // An owner that has not received a renewal purges the increments that it has.
  HistoryBuilder cleared;
  cleared.acknowledge(Operation::kCounterIncrement, kTtlCounter, 0);
  cleared.now_ms_ += 900;
  cleared.acknowledge(Operation::kCounterIncrement, kTtlCounter, 0);
  cleared.now_ms_ += 200;
  cleared.read_counter(kTtlCounter, 0, 1);
  CHECK(cleared.has_no_violations());
  // A node whose clock is a second ahead may already consider the value expired.
  HistoryBuilder ahead;
  ahead.skew_ms_ = 1'000;
  ahead.acknowledge(Operation::kPut, kTtlLww, 0);
  ahead.now_ms_ += 500;
  ahead.read_missing(Operation::kGet, kTtlLww, 1);
  CHECK(ahead.has_no_violations());
}

TEST_CASE("cluster oracles: a bucket change may take ten seconds to reach a node") {
  for (const uint64_t seconds : {1u, 12u}) {
    HistoryBuilder h;
    h.acknowledge(Operation::kCreateBucket, kCustomLww, 0);
    h.advance_quiescent_s(seconds);
    h.reject(h.start(h.make_call(Operation::kPut, kCustomLww, 1)), ErrorCode::kBucketNotFound);
    CHECK((seconds == 1 ? h.has_no_violations() : h.violates(Property::kBucketPresence)));
  }
  HistoryBuilder never;
  never.advance_quiescent_s(12);
  never.acknowledge(Operation::kPut, kCustomLww, 0);
  CHECK(never.violates(Property::kBucketPresence));
  HistoryBuilder twice;
  twice.acknowledge(Operation::kCreateBucket, kCustomLww, 0);
  twice.acknowledge(Operation::kCreateBucket, kCustomLww, 1);
  CHECK(twice.violates(Property::kBucketPresence));
}

TEST_CASE("cluster oracles: a dropped bucket's data eventually disappears, and new data stays") {
  for (const bool set : {false, true}) {
    const uint32_t bucket = set ? kRecreatedSet : kRecreatedLww;
    HistoryBuilder h;
    h.acknowledge(Operation::kCreateBucket, bucket, 0);
    const Call old = h.acknowledge(set ? Operation::kSetAdd : Operation::kPut, bucket, 0);
    h.acknowledge(Operation::kDeleteBucket, bucket, 0);
    h.acknowledge(Operation::kCreateBucket, bucket, 0);
    // The drop has not reached this node yet.
    set ? h.read_set(bucket, 1, {1}) : h.read_register(bucket, 1, old.id);
    CHECK(h.has_no_violations());
    h.begin_audit();
    set ? h.read_set(bucket, 1, {1}) : h.read_register(bucket, 1, old.id);
    CHECK(h.violates(Property::kBucketNoResurrection));
  }
  HistoryBuilder kept;
  kept.acknowledge(Operation::kCreateBucket, kRecreatedSet, 0);
  kept.acknowledge(Operation::kDeleteBucket, kRecreatedSet, 0);
  kept.acknowledge(Operation::kCreateBucket, kRecreatedSet, 0);
  kept.advance_quiescent_s(12);
  kept.acknowledge(Operation::kSetAdd, kRecreatedSet, 0);
  kept.begin_audit();
  kept.read_set(kRecreatedSet, 1, {});
  CHECK(kept.violates(Property::kFinalNoLostWrites));
}

TEST_CASE(
    "cluster oracles: timestamps are bounded by the clocks, and monotonic per node or strict key") {
  HistoryBuilder early;
  early.acknowledge(Operation::kPut, kLww, 0, early.now_ms_ - 1);
  CHECK(early.violates(Property::kTimestampsBounded));
  HistoryBuilder late;
  late.acknowledge(Operation::kPut, kLww, 0, late.now_ms_ + 1);
  CHECK(late.violates(Property::kTimestampsBounded));
  for (const uint32_t bucket : {kLww, kStrictLww}) {
    for (const uint32_t node : {0u, 1u}) {
      HistoryBuilder h;
      h.skew_ms_ = 50;
      h.acknowledge(Operation::kPut, bucket, 0, h.now_ms_ + 50);
      h.acknowledge(Operation::kPut, bucket, node, h.now_ms_ + 10);
      const bool rises = bucket == kStrictLww || node == 0;
      CHECK((rises ? h.violates(Property::kTimestampsMonotonic) : h.has_no_violations()));
    }
  }
}

TEST_CASE("cluster oracles: an error requires a matching fault in the cluster") {
  for (const int cause : {0, 1, 2, 3}) {
    HistoryBuilder h;
    h.causes_.node_unreachable = cause == 1;
    h.causes_.membership_changing = cause == 2;
    h.causes_.non_member = cause == 3;
    h.reject(h.start(h.make_call(Operation::kPut, kStrictLww, 0)), ErrorCode::kUnavailable);
    CHECK((cause == 0 ? h.violates(Property::kErrorsHaveCause) : h.has_no_violations()));
  }
  for (const uint64_t seconds : {1u, 12u}) {
    HistoryBuilder young;
    young.acknowledge(Operation::kCreateBucket, kCustomLww, 0);
    young.advance_quiescent_s(seconds);
    young.reject(young.start(young.make_call(Operation::kPut, kCustomLww, 1)),
                 ErrorCode::kUnavailable);
    CHECK((seconds == 1 ? young.has_no_violations() : young.violates(Property::kErrorsHaveCause)));
  }
  HistoryBuilder corrupt;
  corrupt.causes_.node_unreachable = true;
  corrupt.reject(corrupt.start(corrupt.make_call(Operation::kPut, kLww, 0)), ErrorCode::kCorrupt);
  CHECK(corrupt.violates(Property::kErrorsHaveCause));
}

TEST_CASE("cluster oracles: a listing may be stale, but is complete in the audit") {
  const auto list = [](HistoryBuilder& h, const std::vector<std::string>& keys) {
    Call call = h.start(h.make_call(Operation::kListKeys, kLww, 1));
    call.span.end = ++h.step_;
    h.oracles_.on_listing(call, keys);
  };
  HistoryBuilder h;
  h.acknowledge(Operation::kPut, kLww, 0);
  list(h, {});
  CHECK(h.has_no_violations());
  h.begin_audit();
  list(h, {WorkloadKeyspace::key_name(0)});
  CHECK(h.has_no_violations());
  list(h, {});
  CHECK(h.violates(Property::kKeyListingAccurate));
  HistoryBuilder foreign;
  foreign.begin_audit();
  list(foreign, {WorkloadKeyspace::key_name(1)});
  CHECK(foreign.violates(Property::kKeyListingAccurate));
}

}  // namespace
}  // namespace vordb::sim::oracle_audit_test
