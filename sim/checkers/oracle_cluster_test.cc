// Tests the oracles on hand-written cluster histories. Behavior that a bucket's quorums allow must
// pass, and a minimal history that breaks a guarantee must violate the expected property.
#include <doctest/doctest.h>

#include "sim/checkers/error_oracle.h"
#include "sim/checkers/oracle_history.h"

namespace vordb::sim::oracle_cluster_test {
namespace {

TEST_CASE("cluster oracles: a strict read through another node sees acknowledged writes") {
  History stale;
  const Call old = stale.ok(Operation::kPut, kStrictLww, 0);
  stale.ok(Operation::kPut, kStrictLww, 0);
  stale.get(kStrictLww, 1, old.id);
  CHECK(stale.finds(Property::kQuorumReadSeesAck));
  History lost;
  lost.ok(Operation::kPut, kStrictLww, 0);
  lost.not_found(Operation::kGet, kStrictLww, 2);
  CHECK(lost.finds(Property::kQuorumReadSeesAck));
  History set;
  set.ok(Operation::kSetAdd, kStrictSet, 0);
  set.members(kStrictSet, 1, {});
  CHECK(set.finds(Property::kQuorumReadSeesAck));
  History counter;
  counter.ok(Operation::kCounterIncrement, kStrictCounter, 0);
  counter.value(kStrictCounter, 1, 0);
  CHECK(counter.finds(Property::kQuorumReadSeesAck));
  History remove;
  remove.ok(Operation::kSetAdd, kStrictSet, 0);
  remove.ok(Operation::kSetRemove, kStrictSet, 1);
  remove.members(kStrictSet, 2, {1});
  CHECK(remove.finds(Property::kQuorumReadSeesAck));
}

TEST_CASE("cluster oracles: quorum reads are monotonic, even for unacknowledged writes") {
  for (const bool regress : {false, true}) {
    History reg;
    const Call old = reg.ok(Operation::kPut, kStrictLww, 0);
    const Call open = reg.open(reg.begin(Operation::kPut, kStrictLww, 1));
    reg.get(kStrictLww, 2, open.id);
    reg.get(kStrictLww, 0, regress ? old.id : open.id);
    CHECK(reg.clean() != regress);
    History set;
    set.open(set.begin(Operation::kSetAdd, kStrictSet, 1));
    set.members(kStrictSet, 2, {1});
    set.members(kStrictSet, 0, regress ? std::vector<uint32_t>{} : std::vector<uint32_t>{1});
    CHECK(set.clean() != regress);
    History counter;
    counter.ok(Operation::kCounterIncrement, kStrictCounter, 0);
    Call more = counter.begin(Operation::kCounterIncrement, kStrictCounter, 1);
    more.amount = 7;
    counter.open(more);
    counter.value(kStrictCounter, 2, 8);
    counter.value(kStrictCounter, 0, regress ? 1 : 8);
    CHECK(counter.clean() != regress);
  }
  History rejected;
  const Call add = rejected.open(rejected.begin(Operation::kCounterIncrement, kStrictCounter, 0));
  rejected.value(kStrictCounter, 1, 1);
  rejected.causes_.no_space = true;
  rejected.reject(add, ErrorCode::kDiskFull);
  CHECK(rejected.finds(Property::kCounterSumValid));
}

TEST_CASE(
    "cluster oracles: an unknown write may take effect late, but only once and not after it "
    "settled") {
  History late;
  const Call old = late.ok(Operation::kPut, kStrictLww, 0);
  const Call unknown = late.open(late.begin(Operation::kPut, kStrictLww, 1));
  late.get(kStrictLww, 0, old.id);
  const Call newer = late.ok(Operation::kPut, kStrictLww, 0);
  late.get(kStrictLww, 2, newer.id);
  late.get(kStrictLww, 2, unknown.id);
  CHECK(late.clean());
  late.get(kStrictLww, 0, newer.id);
  CHECK_FALSE(late.clean());
  History settled;
  const Call lost = settled.open(settled.begin(Operation::kPut, kStrictLww, 1));
  settled.mark_indeterminate(lost);
  const Call put = settled.ok(Operation::kPut, kStrictLww, 0);
  settled.get(kStrictLww, 0, put.id);
  settled.get(kStrictLww, 0, lost.id);
  CHECK_FALSE(settled.clean());
}

TEST_CASE("cluster oracles: a drained removal does not affect later adds") {
  for (const bool drained : {false, true}) {
    History h;
    h.ok(Operation::kSetAdd, kStrictSet, 0);
    Call remove = h.open(h.begin(Operation::kSetRemove, kStrictSet, 1));
    if (drained) h.drain(remove);
    h.members(kStrictSet, 0, {1});
    h.ok(Operation::kSetAdd, kStrictSet, 0);
    CHECK(h.clean());
    h.members(kStrictSet, 0, {});
    CHECK(h.clean() != drained);
  }
  for (const bool drained : {false, true}) {
    History h;
    h.ok(Operation::kCounterIncrement, kStrictCounter, 0);
    Call reset = h.open(h.begin(Operation::kDelete, kStrictCounter, 1));
    if (drained) h.drain(reset);
    h.value(kStrictCounter, 0, 1);
    h.ok(Operation::kCounterIncrement, kStrictCounter, 0);
    h.value(kStrictCounter, 0, 2);
    h.value(kStrictCounter, 0, 1);
    CHECK(h.clean());
    h.not_found(Operation::kCounterValue, kStrictCounter, 0);
    CHECK(h.clean() != drained);
  }
}

TEST_CASE("cluster oracles: a removal with another node's token removes only the adds it covers") {
  for (const bool whole_key : {false, true}) {
    History h;
    h.ok(Operation::kSetAdd, kStrictSet, 0);
    Call origin = h.begin(Operation::kSetMembers, kStrictSet, 1);
    origin.span.end = ++h.step_;
    Call remove = h.begin(Operation::kSetRemove, kStrictSet, 2);
    remove.context = "token";
    remove.context_origin = origin.span;
    remove.context_of_whole_key = whole_key;
    h.end(h.open(remove), {});
    h.members(kStrictSet, 2, {1});
    CHECK(h.clean() != whole_key);
  }
}

TEST_CASE("cluster oracles: a weak read may be stale, but returns only written data") {
  History old;
  const Call first = old.ok(Operation::kPut, kLww, 0);
  old.ok(Operation::kPut, kLww, 0);
  old.get(kLww, 1, first.id);
  old.not_found(Operation::kGet, kLww, 2);
  CHECK(old.clean());
  History invented;
  invented.get(kLww, 0, 7);
  CHECK(invented.finds(Property::kWeakValueWritten));
  History rejected;
  const Call put = rejected.open(rejected.begin(Operation::kPut, kLww, 0));
  rejected.causes_.unreachable = true;
  rejected.reject(put, ErrorCode::kUnavailable);
  CHECK(rejected.clean());
  rejected.get(kLww, 1, put.id);
  CHECK(rejected.finds(Property::kWeakValueWritten));
  History member;
  member.members(kSet, 0, {1});
  CHECK(member.finds(Property::kWeakValueWritten));
  History sum;
  sum.ok(Operation::kCounterIncrement, kCounter, 0);
  sum.not_found(Operation::kCounterValue, kCounter, 1);
  CHECK(sum.clean());
  sum.value(kCounter, 1, 2);
  CHECK(sum.finds(Property::kWeakValueWritten));
}

TEST_CASE("cluster oracles: a node returns the writes that it acknowledged") {
  History put;
  const Call old = put.ok(Operation::kPut, kLww, 0);
  ++put.now_ms_;
  put.ok(Operation::kPut, kLww, 1);
  put.get(kLww, 0, old.id);
  CHECK(put.clean());
  put.get(kLww, 1, old.id);
  CHECK(put.finds(Property::kNodeReadsOwn));
  History add;
  add.ok(Operation::kSetAdd, kSet, 0);
  add.members(kSet, 1, {});
  CHECK(add.clean());
  add.members(kSet, 0, {});
  CHECK(add.finds(Property::kNodeReadsOwn));
  History removed;
  removed.ok(Operation::kSetAdd, kSet, 0);
  removed.ok(Operation::kSetRemove, kSet, 0);
  removed.members(kSet, 1, {1});
  CHECK(removed.clean());
  removed.members(kSet, 0, {1});
  CHECK(removed.finds(Property::kNodeReadsOwn));
  History sum;
  sum.ok(Operation::kCounterIncrement, kCounter, 0);
  sum.not_found(Operation::kCounterValue, kCounter, 0);
  CHECK(sum.finds(Property::kNodeReadsOwn));
  // A node that is starting may have forwarded the write to another owner.
  History starting;
  starting.causes_.starting = true;
  starting.ok(Operation::kSetAdd, kSet, 0);
  starting.causes_.starting = false;
  starting.members(kSet, 0, {});
  CHECK(starting.clean());
  // Failures and restarts of other nodes do not weaken the guarantee.
  History others;
  others.causes_.membership_changing = others.causes_.unreachable = true;
  others.ok(Operation::kSetAdd, kSet, 0);
  others.members(kSet, 0, {});
  CHECK(others.finds(Property::kNodeReadsOwn));
  // The guarantee does not apply if ownership can change.
  History moving({3, false});
  moving.ok(Operation::kSetAdd, kSet, 0);
  moving.members(kSet, 0, {});
  CHECK(moving.clean());
}

TEST_CASE("cluster oracles: a read sees the writes that its causal token covers") {
  History put;
  const Call old = put.ok(Operation::kPut, kLww, 0);
  ++put.now_ms_;
  const Call newer = put.ok(Operation::kPut, kLww, 0);
  put.get(kLww, 1, newer.id, &newer);
  CHECK(put.clean());
  put.get(kLww, 1, old.id, &newer);
  CHECK(put.finds(Property::kSessionReadsOwn));
  History monotonic;
  monotonic.ok(Operation::kPut, kLww, 0);
  monotonic.now_ms_ += 5;
  const Call seen = monotonic.ok(Operation::kPut, kLww, 0);
  const Call read = monotonic.get(kLww, 1, seen.id, &seen);
  monotonic.not_found(Operation::kGet, kLww, 2, &read);
  CHECK(monotonic.finds(Property::kSessionReadsOwn));
  History add;
  const Call added = add.ok(Operation::kSetAdd, kSet, 0);
  add.members(kSet, 1, {}, &added);
  CHECK(add.finds(Property::kSessionReadsOwn));
  History taken;
  const Call mine = taken.ok(Operation::kSetAdd, kSet, 0);
  taken.ok(Operation::kSetRemove, kSet, 1);
  taken.members(kSet, 1, {}, &mine);
  CHECK(taken.clean());
  History sum;
  const Call counted = sum.ok(Operation::kCounterIncrement, kCounter, 0);
  sum.not_found(Operation::kCounterValue, kCounter, 1, &counted);
  CHECK(sum.finds(Property::kSessionReadsOwn));
}

}  // namespace
}  // namespace vordb::sim::oracle_cluster_test
