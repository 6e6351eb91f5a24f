// Tests the oracles on hand-written cluster histories. Behavior that a bucket's quorums allow must
// pass, and a minimal history that breaks a guarantee must violate the expected property.
#include <doctest/doctest.h>

#include "sim/checkers/error_oracle.h"
#include "sim/checkers/history_builder.h"

namespace vordb::sim::oracle_cluster_test {
namespace {

TEST_CASE("cluster oracles: a strict read through another node sees acknowledged writes") {
  HistoryBuilder stale;
  const Call old = stale.acknowledge(Operation::kPut, kStrictLww, 0);
  stale.acknowledge(Operation::kPut, kStrictLww, 0);
  stale.read_register(kStrictLww, 1, old.id);
  CHECK(stale.violates(Property::kQuorumReadYourWrites));
  HistoryBuilder lost;
  lost.acknowledge(Operation::kPut, kStrictLww, 0);
  lost.read_missing(Operation::kGet, kStrictLww, 2);
  CHECK(lost.violates(Property::kQuorumReadYourWrites));
  HistoryBuilder set;
  set.acknowledge(Operation::kSetAdd, kStrictSet, 0);
  set.read_set(kStrictSet, 1, {});
  CHECK(set.violates(Property::kQuorumReadYourWrites));
  HistoryBuilder counter;
  counter.acknowledge(Operation::kCounterIncrement, kStrictCounter, 0);
  counter.read_counter(kStrictCounter, 1, 0);
  CHECK(counter.violates(Property::kQuorumReadYourWrites));
  HistoryBuilder remove;
  remove.acknowledge(Operation::kSetAdd, kStrictSet, 0);
  remove.acknowledge(Operation::kSetRemove, kStrictSet, 1);
  remove.read_set(kStrictSet, 2, {1});
  CHECK(remove.violates(Property::kQuorumReadYourWrites));
}

TEST_CASE("cluster oracles: quorum reads are monotonic, even for unacknowledged writes") {
  for (const bool regress : {false, true}) {
    HistoryBuilder reg;
    const Call old = reg.acknowledge(Operation::kPut, kStrictLww, 0);
    const Call open = reg.start(reg.make_call(Operation::kPut, kStrictLww, 1));
    reg.read_register(kStrictLww, 2, open.id);
    reg.read_register(kStrictLww, 0, regress ? old.id : open.id);
    CHECK(reg.has_no_violations() != regress);
    HistoryBuilder set;
    set.start(set.make_call(Operation::kSetAdd, kStrictSet, 1));
    set.read_set(kStrictSet, 2, {1});
    set.read_set(kStrictSet, 0, regress ? std::vector<uint32_t>{} : std::vector<uint32_t>{1});
    CHECK(set.has_no_violations() != regress);
    HistoryBuilder counter;
    counter.acknowledge(Operation::kCounterIncrement, kStrictCounter, 0);
    Call more = counter.make_call(Operation::kCounterIncrement, kStrictCounter, 1);
    more.amount = 7;
    counter.start(more);
    counter.read_counter(kStrictCounter, 2, 8);
    counter.read_counter(kStrictCounter, 0, regress ? 1 : 8);
    CHECK(counter.has_no_violations() != regress);
  }
  HistoryBuilder rejected;
  const Call add =
      rejected.start(rejected.make_call(Operation::kCounterIncrement, kStrictCounter, 0));
  rejected.read_counter(kStrictCounter, 1, 1);
  rejected.causes_.disk_full = true;
  rejected.reject(add, ErrorCode::kDiskFull);
  CHECK(rejected.violates(Property::kCounterSumValid));
}

TEST_CASE(
    "cluster oracles: an unknown write may take effect late, but only once and not after it "
    "settled") {
  HistoryBuilder late;
  const Call old = late.acknowledge(Operation::kPut, kStrictLww, 0);
  const Call unknown = late.start(late.make_call(Operation::kPut, kStrictLww, 1));
  late.read_register(kStrictLww, 0, old.id);
  const Call newer = late.acknowledge(Operation::kPut, kStrictLww, 0);
  late.read_register(kStrictLww, 2, newer.id);
  late.read_register(kStrictLww, 2, unknown.id);
  CHECK(late.has_no_violations());
  late.read_register(kStrictLww, 0, newer.id);
  CHECK_FALSE(late.has_no_violations());
  HistoryBuilder settled;
  const Call lost = settled.start(settled.make_call(Operation::kPut, kStrictLww, 1));
  settled.mark_indeterminate(lost);
  const Call put = settled.acknowledge(Operation::kPut, kStrictLww, 0);
  settled.read_register(kStrictLww, 0, put.id);
  settled.read_register(kStrictLww, 0, lost.id);
  CHECK_FALSE(settled.has_no_violations());
}

TEST_CASE("cluster oracles: a drained removal does not affect later adds") {
  for (const bool drained : {false, true}) {
    HistoryBuilder h;
    h.acknowledge(Operation::kSetAdd, kStrictSet, 0);
    Call remove = h.start(h.make_call(Operation::kSetRemove, kStrictSet, 1));
    if (drained) h.drain(remove);
    h.read_set(kStrictSet, 0, {1});
    h.acknowledge(Operation::kSetAdd, kStrictSet, 0);
    CHECK(h.has_no_violations());
    h.read_set(kStrictSet, 0, {});
    CHECK(h.has_no_violations() != drained);
  }
  for (const bool drained : {false, true}) {
    HistoryBuilder h;
    h.acknowledge(Operation::kCounterIncrement, kStrictCounter, 0);
    Call reset = h.start(h.make_call(Operation::kDelete, kStrictCounter, 1));
    if (drained) h.drain(reset);
    h.read_counter(kStrictCounter, 0, 1);
    h.acknowledge(Operation::kCounterIncrement, kStrictCounter, 0);
    h.read_counter(kStrictCounter, 0, 2);
    h.read_counter(kStrictCounter, 0, 1);
    CHECK(h.has_no_violations());
    h.read_missing(Operation::kCounterValue, kStrictCounter, 0);
    CHECK(h.has_no_violations() != drained);
  }
}

TEST_CASE("cluster oracles: a removal with another node's token removes only the adds it covers") {
  for (const bool whole_key : {false, true}) {
    HistoryBuilder h;
    h.acknowledge(Operation::kSetAdd, kStrictSet, 0);
    Call origin = h.make_call(Operation::kSetMembers, kStrictSet, 1);
    origin.span.end = ++h.step_;
    Call remove = h.make_call(Operation::kSetRemove, kStrictSet, 2);
    remove.context = "token";
    remove.context_origin = origin.span;
    remove.context_covers_key = whole_key;
    h.finish(h.start(remove), {});
    h.read_set(kStrictSet, 2, {1});
    CHECK(h.has_no_violations() != whole_key);
  }
}

TEST_CASE("cluster oracles: a weak read may be stale, but returns only written data") {
  HistoryBuilder old;
  const Call first = old.acknowledge(Operation::kPut, kLww, 0);
  old.acknowledge(Operation::kPut, kLww, 0);
  old.read_register(kLww, 1, first.id);
  old.read_missing(Operation::kGet, kLww, 2);
  CHECK(old.has_no_violations());
  HistoryBuilder invented;
  invented.read_register(kLww, 0, 7);
  CHECK(invented.violates(Property::kWeakNoPhantomValues));
  HistoryBuilder rejected;
  const Call put = rejected.start(rejected.make_call(Operation::kPut, kLww, 0));
  rejected.causes_.node_unreachable = true;
  rejected.reject(put, ErrorCode::kUnavailable);
  CHECK(rejected.has_no_violations());
  rejected.read_register(kLww, 1, put.id);
  CHECK(rejected.violates(Property::kWeakNoPhantomValues));
  HistoryBuilder member;
  member.read_set(kSet, 0, {1});
  CHECK(member.violates(Property::kWeakNoPhantomValues));
  HistoryBuilder sum;
  sum.acknowledge(Operation::kCounterIncrement, kCounter, 0);
  sum.read_missing(Operation::kCounterValue, kCounter, 1);
  CHECK(sum.has_no_violations());
  sum.read_counter(kCounter, 1, 2);
  CHECK(sum.violates(Property::kWeakNoPhantomValues));
}

TEST_CASE("cluster oracles: a removal cancels the writes that its node has shown") {
  enum class Between { kNothing, kOtherNode, kCrash, kOtherCrash, kNewWrite };
  for (const uint32_t bucket : {kSet, kCounter}) {
    for (const Between between : {Between::kNothing, Between::kOtherNode, Between::kCrash,
                                  Between::kOtherCrash, Between::kNewWrite}) {
      CAPTURE(between);
      HistoryBuilder history;
      const Operation write = bucket == kSet ? Operation::kSetAdd : Operation::kCounterIncrement;
      const auto read = [&] {
        bucket == kSet ? history.read_set(kSet, 2, {1}) : history.read_counter(kCounter, 2, 1);
      };
      history.acknowledge(write, bucket, 0);
      read();
      if (between == Between::kCrash) history.oracles_.on_crash(2, ++history.step_);
      if (between == Between::kOtherCrash) history.oracles_.on_crash(0, ++history.step_);
      if (between == Between::kNewWrite) history.acknowledge(write, bucket, 0);
      history.acknowledge(Operation::kDelete, bucket, between == Between::kOtherNode ? 1 : 2);
      history.begin_audit();
      read();
      CHECK(history.violates(Property::kNodeRemovalEffective) ==
            (between == Between::kNothing || between == Between::kOtherCrash));
    }
  }
  HistoryBuilder put;
  put.skew_ms_ = 5;
  put.read_register(kLww, 2, put.acknowledge(Operation::kPut, kLww, 0, put.now_ms_ + 5).id);
  put.acknowledge(Operation::kPut, kLww, 1);
  CHECK(put.has_no_violations());
  put.acknowledge(Operation::kPut, kLww, 2);
  CHECK(put.violates(Property::kNodeRemovalEffective));
}

TEST_CASE("cluster oracles: a node returns the writes that it acknowledged") {
  HistoryBuilder put;
  const Call old = put.acknowledge(Operation::kPut, kLww, 0);
  ++put.now_ms_;
  put.acknowledge(Operation::kPut, kLww, 1);
  put.read_register(kLww, 0, old.id);
  CHECK(put.has_no_violations());
  put.read_register(kLww, 1, old.id);
  CHECK(put.violates(Property::kNodeReadYourWrites));
  HistoryBuilder add;
  add.acknowledge(Operation::kSetAdd, kSet, 0);
  add.read_set(kSet, 1, {});
  CHECK(add.has_no_violations());
  add.read_set(kSet, 0, {});
  CHECK(add.violates(Property::kNodeReadYourWrites));
  HistoryBuilder removed;
  removed.acknowledge(Operation::kSetAdd, kSet, 0);
  removed.acknowledge(Operation::kSetRemove, kSet, 0);
  removed.read_set(kSet, 1, {1});
  CHECK(removed.has_no_violations());
  removed.read_set(kSet, 0, {1});
  CHECK(removed.violates(Property::kNodeReadYourWrites));
  HistoryBuilder sum;
  sum.acknowledge(Operation::kCounterIncrement, kCounter, 0);
  sum.read_missing(Operation::kCounterValue, kCounter, 0);
  CHECK(sum.violates(Property::kNodeReadYourWrites));
  // A node that is starting may have forwarded the write to another owner.
  HistoryBuilder starting;
  starting.causes_.node_starting = true;
  starting.acknowledge(Operation::kSetAdd, kSet, 0);
  starting.causes_.node_starting = false;
  starting.read_set(kSet, 0, {});
  CHECK(starting.has_no_violations());
  // Failures and restarts of other nodes do not weaken the guarantee.
  HistoryBuilder others;
  others.causes_.membership_changing = others.causes_.node_unreachable = true;
  others.acknowledge(Operation::kSetAdd, kSet, 0);
  others.read_set(kSet, 0, {});
  CHECK(others.violates(Property::kNodeReadYourWrites));
  // The guarantee does not apply if ownership can change.
  HistoryBuilder moving({3, false});
  moving.acknowledge(Operation::kSetAdd, kSet, 0);
  moving.read_set(kSet, 0, {});
  CHECK(moving.has_no_violations());
}

TEST_CASE("cluster oracles: a read sees the writes that its causal token covers") {
  HistoryBuilder put;
  const Call old = put.acknowledge(Operation::kPut, kLww, 0);
  ++put.now_ms_;
  const Call newer = put.acknowledge(Operation::kPut, kLww, 0);
  put.read_register(kLww, 1, newer.id, &newer);
  CHECK(put.has_no_violations());
  put.read_register(kLww, 1, old.id, &newer);
  CHECK(put.violates(Property::kSessionReadYourWrites));
  HistoryBuilder monotonic;
  monotonic.acknowledge(Operation::kPut, kLww, 0);
  monotonic.now_ms_ += 5;
  const Call seen = monotonic.acknowledge(Operation::kPut, kLww, 0);
  const Call read = monotonic.read_register(kLww, 1, seen.id, &seen);
  monotonic.read_missing(Operation::kGet, kLww, 2, &read);
  CHECK(monotonic.violates(Property::kSessionReadYourWrites));
  HistoryBuilder add;
  const Call added = add.acknowledge(Operation::kSetAdd, kSet, 0);
  add.read_set(kSet, 1, {}, &added);
  CHECK(add.violates(Property::kSessionReadYourWrites));
  HistoryBuilder taken;
  const Call mine = taken.acknowledge(Operation::kSetAdd, kSet, 0);
  taken.acknowledge(Operation::kSetRemove, kSet, 1);
  taken.read_set(kSet, 1, {}, &mine);
  CHECK(taken.has_no_violations());
  HistoryBuilder sum;
  const Call counted = sum.acknowledge(Operation::kCounterIncrement, kCounter, 0);
  sum.read_missing(Operation::kCounterValue, kCounter, 1, &counted);
  CHECK(sum.violates(Property::kSessionReadYourWrites));
}

}  // namespace
}  // namespace vordb::sim::oracle_cluster_test
