// Tests the oracles on single-node histories. Valid histories must pass, and invalid ones must
// violate the expected property. No node is involved; each invalid history represents a possible
// bug.
#include "sim/checkers/oracle.h"

#include <doctest/doctest.h>

#include "absl/strings/str_cat.h"
#include "sim/checkers/error_oracle.h"

namespace vordb::sim::oracle_test {
namespace {

constexpr uint32_t kLww = 0, kSet = 1, kCounter = 2, kShort = 3, kShortSet = 4, kShortCounter = 5,
                   kChurn = 6, kChurnSet = 7, kChurnCounter = 8;

WorkloadKeyspace make_catalogue() {
  std::vector<WorkloadBucket> plans;
  for (const char* name : {"standing", "short", "churn"}) {
    for (const BucketType type : {BucketType::kLww, BucketType::kOrswot, BucketType::kPnCounter}) {
      WorkloadBucket& plan = plans.emplace_back();
      const uint64_t ttl_seconds = plans.size() > kShort && plans.size() <= kChurn ? 1 : 0;
      plan.config = {absl::StrCat(name, "-", to_string(type)), type, ttl_seconds, 3, 1, 1};
      plan.recreate_during_run = plans.size() > kChurn;
      plan.is_default = !plan.recreate_during_run;
      plan.keys = 3;
      plan.elements = 6;
    }
  }
  plans[kLww].max_value_bytes = 50;
  return WorkloadKeyspace(plans);
}

// One client and its clock. Calls run sequentially or are left open.
class History {
 public:
  History() : keyspace_(make_catalogue()), oracles_(keyspace_, findings_) {}

  Call begin(Operation operation, uint32_t bucket, uint32_t key = 0) {
    Call call;
    call.id = ++last_id_;
    call.operation = operation;
    call.bucket = bucket;
    call.key = key;
    call.span.begin = ++step_;
    call.clock_bounds = {now_ms_, now_ms_};
    call.attempts = 1;
    if (operation == Operation::kSetAdd || operation == Operation::kSetRemove ||
        operation == Operation::kSetContains)
      call.elements = {1};
    return call;
  }

  Call open(Call call) {
    oracles_.on_begin(call);
    return call;
  }

  void end(Call call, ClientReply reply, uint64_t timestamp_ms = 0) {
    call.span.end = ++step_;
    call.clock_bounds.high_ms = now_ms_;
    reply.timestamp_ms = timestamp_ms == 0 ? now_ms_ : timestamp_ms;
    oracles_.on_response(call, reply, causes_);
  }

  Call ok(Operation operation, uint32_t bucket, uint64_t timestamp_ms = 0) {
    Call call = open(begin(operation, bucket));
    end(call, {}, timestamp_ms);
    return call;
  }

  void get(uint32_t bucket, uint64_t writer) {
    ClientReply reply;
    reply.kind = ClientReply::Kind::kValue;
    reply.value = keyspace_.value_of(bucket, 0, writer);
    end(open(begin(Operation::kGet, bucket)), reply);
  }

  void not_found(Operation operation, uint32_t bucket) {
    ClientReply reply;
    reply.kind = ClientReply::Kind::kNotFound;
    end(open(begin(operation, bucket)), reply);
  }

  void members(uint32_t bucket, std::vector<std::string> items) {
    ClientReply reply;
    reply.kind = ClientReply::Kind::kMembers;
    reply.items = std::move(items);
    end(open(begin(Operation::kSetMembers, bucket)), reply);
  }

  void value(uint32_t bucket, int64_t counter) {
    ClientReply reply;
    reply.kind = ClientReply::Kind::kCounter;
    reply.counter = counter;
    end(open(begin(Operation::kCounterValue, bucket)), reply);
  }

  void reject(Call call, ErrorCode code) {
    end(std::move(call), ClientReply::from_error({code, Outcome::kRejected, "no", ""}));
  }

  void crash() { oracles_.on_crash(0, ++step_); }
  void mark_indeterminate(const Call& call) { oracles_.on_indeterminate(call, ++step_); }
  void finish_listing(Call call, const std::vector<std::string>& keys) {
    call.span.end = ++step_;
    call.clock_bounds.high_ms = now_ms_;
    oracles_.on_listing(call, keys);
  }
  void pass_ms(uint64_t ms) { now_ms_ += ms; }

  bool clean() const { return findings_.has_no_violations(); }
  // Whether the first violation is of `property`.
  bool finds(Property property) const {
    return !clean() && findings_.violations()[0].property == property;
  }

  ErrorCauses causes_;
  Findings findings_;
  WorkloadKeyspace keyspace_;
  OracleDispatcher oracles_;
  uint64_t now_ms_ = 1'000'000;

 private:
  uint64_t last_id_ = 0;
  Step step_ = 0;
};

const std::string kE1 = WorkloadKeyspace::element_name(1);

TEST_CASE("oracles: an ordinary history passes and makes properties relevant") {
  History h;
  const Call put = h.ok(Operation::kPut, kLww);
  h.get(kLww, put.id);
  h.ok(Operation::kSetAdd, kSet);
  h.members(kSet, {kE1});
  h.ok(Operation::kCounterIncrement, kCounter);
  h.crash();
  h.get(kLww, put.id);
  h.members(kSet, {kE1});
  h.value(kCounter, 1);
  h.ok(Operation::kDelete, kLww);
  h.not_found(Operation::kGet, kLww);
  CHECK(h.clean());
  for (const Property property : {Property::kRegisterDurability, Property::kSetDurability,
                                  Property::kCounterDurability, Property::kRegisterNoResurrection})
    CHECK(h.findings_.count(property).relevant_checks > 0);
}

TEST_CASE("oracles: detect a value that no call wrote") {
  History h;
  const Call put = h.ok(Operation::kPut, kLww);
  ClientReply reply;
  reply.kind = ClientReply::Kind::kValue;
  reply.value = h.keyspace_.value_of(kLww, 0, put.id);
  reply.value.back() = char(reply.value.back() ^ 1);
  h.end(h.open(h.begin(Operation::kGet, kLww)), reply);
  CHECK(h.finds(Property::kRegisterNoPhantomValues));
}

TEST_CASE("oracles: detect the value of another key") {
  History h;
  const Call put = h.ok(Operation::kPut, kLww);
  ClientReply reply;
  reply.kind = ClientReply::Kind::kValue;
  reply.value = h.keyspace_.value_of(kLww, 1, put.id);
  h.end(h.open(h.begin(Operation::kGet, kLww)), reply);
  CHECK(h.finds(Property::kRegisterNoPhantomValues));
}

TEST_CASE("oracles: detect a stale register") {
  History h;
  const Call old = h.ok(Operation::kPut, kLww);
  h.ok(Operation::kPut, kLww);
  h.get(kLww, old.id);
  CHECK(h.finds(Property::kRegisterLinearizable));
}

TEST_CASE("oracles: detect a register lost in a crash") {
  History h;
  h.ok(Operation::kPut, kLww);
  h.crash();
  h.not_found(Operation::kGet, kLww);
  CHECK(h.finds(Property::kRegisterDurability));
}

TEST_CASE("oracles: detect a deleted register that reappears") {
  History h;
  const Call put = h.ok(Operation::kPut, kLww);
  h.ok(Operation::kDelete, kLww);
  h.get(kLww, put.id);
  CHECK(h.finds(Property::kRegisterNoResurrection));
}

TEST_CASE("oracles: detect a register that expires too late or too early") {
  History late;
  const Call put = late.ok(Operation::kPut, kShort);
  late.pass_ms(1'002);
  late.get(kShort, put.id);
  CHECK(late.finds(Property::kRegisterExpiry));
  History early;
  early.ok(Operation::kPut, kShort);
  early.pass_ms(500);
  early.not_found(Operation::kGet, kShort);
  CHECK(early.finds(Property::kRegisterLinearizable));
  History right;
  right.ok(Operation::kPut, kShort);
  right.pass_ms(1'002);
  right.not_found(Operation::kGet, kShort);
  CHECK(right.clean());
}

TEST_CASE("oracles: detect a read of a rejected put") {
  History h;
  const Call put = h.open(h.begin(Operation::kPut, kLww));
  h.causes_.disk_full = true;
  h.reject(put, ErrorCode::kDiskFull);
  CHECK(h.clean());
  h.get(kLww, put.id);
  CHECK(h.finds(Property::kRegisterLinearizable));
}

TEST_CASE("oracles: a put with an unknown outcome may or may not be visible, but cannot flip") {
  for (const bool shows : {false, true}) {
    History h;
    const Call old = h.ok(Operation::kPut, kLww);
    const Call unknown = h.open(h.begin(Operation::kPut, kLww));
    h.crash();
    h.mark_indeterminate(unknown);
    h.get(kLww, shows ? unknown.id : old.id);
    CHECK(h.clean());
    CHECK(h.findings_.count(Property::kRegisterAtMostOnce).relevant_checks > 0);
    h.get(kLww, shows ? old.id : unknown.id);
    CHECK(h.finds(Property::kRegisterAtMostOnce));
  }
}

TEST_CASE("oracles: detect set elements that were never added, are lost, or reappear") {
  History invented;
  invented.members(kSet, {kE1});
  CHECK(invented.finds(Property::kSetNoPhantomElements));
  History lost;
  lost.ok(Operation::kSetAdd, kSet);
  lost.not_found(Operation::kSetMembers, kSet);
  CHECK(lost.finds(Property::kSetNoLostAdds));
  History returned;
  returned.ok(Operation::kSetAdd, kSet);
  returned.ok(Operation::kSetRemove, kSet);
  returned.members(kSet, {kE1});
  CHECK(returned.finds(Property::kSetNoResurrection));
  History crashed;
  crashed.ok(Operation::kSetAdd, kSet);
  crashed.crash();
  crashed.members(kSet, {});
  CHECK(crashed.finds(Property::kSetDurability));
}

TEST_CASE("oracles: detect unknown or misordered set elements") {
  History foreign;
  foreign.ok(Operation::kSetAdd, kSet);
  foreign.members(kSet, {"garbage"});
  CHECK(foreign.finds(Property::kSetNoPhantomElements));
  History disordered;
  Call add = disordered.begin(Operation::kSetAdd, kSet);
  add.elements = {1, 2};
  disordered.end(disordered.open(add), {});
  disordered.members(kSet, {WorkloadKeyspace::element_name(2), kE1});
  CHECK(disordered.finds(Property::kSetPagesOrdered));
}

TEST_CASE("oracles: detect a remove that affects an add newer than its context") {
  History h;
  Call read = h.ok(Operation::kSetAdd, kSet);
  const Span origin{read.span.begin, read.span.begin + 1};
  h.ok(Operation::kSetAdd, kSet);
  Call remove = h.begin(Operation::kSetRemove, kSet);
  remove.context = "token";
  remove.context_origin = origin;
  h.end(h.open(remove), {});
  h.members(kSet, {});
  CHECK(h.finds(Property::kSetObservedRemove));
}

TEST_CASE("oracles: detect a remove of an element that its context's read did not return") {
  for (const bool shown : {true, false}) {
    History h;
    Call read = h.begin(Operation::kSetMembers, kSet);
    const Call added = h.ok(Operation::kSetAdd, kSet);
    Call remove = h.begin(Operation::kSetRemove, kSet);
    remove.context = "token";
    remove.context_origin = {read.span.begin, added.span.end};
    remove.context_covers_key = true;
    const std::vector<uint32_t> elements = shown ? remove.elements : std::vector<uint32_t>{};
    remove.context_elements = std::make_shared<const std::vector<uint32_t>>(elements);
    h.end(h.open(remove), {});
    h.members(kSet, {});
    CHECK((shown ? h.clean() : h.finds(Property::kSetObservedRemove)));
  }
}

TEST_CASE("oracles: detect an expired set that is returned or revived by an add") {
  History shown;
  shown.ok(Operation::kSetAdd, kShortSet);
  shown.pass_ms(1'002);
  shown.members(kShortSet, {kE1});
  CHECK(shown.finds(Property::kSetExpiry));
  History revived;
  revived.ok(Operation::kSetAdd, kShortSet);
  revived.pass_ms(1'002);
  Call add = revived.begin(Operation::kSetAdd, kShortSet);
  add.elements = {2};
  revived.end(revived.open(add), {});
  revived.members(kShortSet, {kE1, WorkloadKeyspace::element_name(2)});
  CHECK(revived.finds(Property::kSetNoResurrection));
}

TEST_CASE("oracles: detect lost, duplicated or resurrected increments") {
  History lost;
  lost.ok(Operation::kCounterIncrement, kCounter);
  lost.crash();
  lost.value(kCounter, 0);
  CHECK(lost.finds(Property::kCounterDurability));
  History duplicated;
  duplicated.ok(Operation::kCounterIncrement, kCounter);
  duplicated.value(kCounter, 2);
  CHECK(duplicated.finds(Property::kCounterSumValid));
  History kept;
  kept.ok(Operation::kCounterIncrement, kCounter);
  kept.ok(Operation::kDelete, kCounter);
  kept.value(kCounter, 1);
  CHECK(kept.finds(Property::kCounterNoResurrection));
  History expired;
  expired.ok(Operation::kCounterIncrement, kShortCounter);
  expired.pass_ms(1'002);
  expired.ok(Operation::kCounterIncrement, kShortCounter);
  expired.value(kShortCounter, 2);
  CHECK_FALSE(expired.clean());
}

TEST_CASE("oracles: detect a retry that has a second effect or a different response") {
  History duplicated;
  Call add = duplicated.begin(Operation::kCounterIncrement, kCounter);
  add.request_token = "t";
  add.spans_crash = true;
  duplicated.end(duplicated.open(add), {});
  duplicated.value(kCounter, 2);
  CHECK(duplicated.finds(Property::kCounterSumValid));
  History responses;
  ClientReply first, second;
  first.timestamp_ms = 5;
  second.timestamp_ms = 6;
  responses.oracles_.on_duplicate(add, first, first);
  CHECK(responses.clean());
  responses.oracles_.on_duplicate(add, first, second);
  CHECK(responses.finds(Property::kRetryIdempotent));
}

TEST_CASE("oracles: detect a decreasing timestamp") {
  History h;
  h.ok(Operation::kPut, kLww);
  h.crash();
  --h.now_ms_;
  h.ok(Operation::kPut, kLww);
  CHECK(h.finds(Property::kTimestampsMonotonic));
}

TEST_CASE("oracles: detect buckets that vanish, reappear or return dropped data") {
  History missing;
  missing.ok(Operation::kCreateBucket, kChurn);
  missing.reject(missing.open(missing.begin(Operation::kPut, kChurn)), ErrorCode::kBucketNotFound);
  CHECK(missing.finds(Property::kBucketPresence));
  History returned;
  returned.ok(Operation::kCreateBucket, kChurn);
  returned.ok(Operation::kDeleteBucket, kChurn);
  returned.ok(Operation::kPut, kChurn);
  CHECK(returned.finds(Property::kBucketPresence));
  const std::pair<uint32_t, Operation> writes[] = {{kChurn, Operation::kPut},
                                                   {kChurnSet, Operation::kSetAdd},
                                                   {kChurnCounter, Operation::kCounterIncrement}};
  for (const auto& [bucket, operation] : writes) {
    History dropped;
    dropped.ok(Operation::kCreateBucket, bucket);
    const Call write = dropped.ok(operation, bucket);
    dropped.ok(Operation::kDeleteBucket, bucket);
    dropped.ok(Operation::kCreateBucket, bucket);
    if (bucket == kChurn) dropped.get(bucket, write.id);
    if (bucket == kChurnSet) dropped.members(bucket, {kE1});
    if (bucket == kChurnCounter) dropped.value(bucket, 1);
    CHECK(dropped.finds(Property::kBucketNoResurrection));
  }
  History twice;
  twice.ok(Operation::kCreateBucket, kChurn);
  twice.ok(Operation::kCreateBucket, kChurn);
  CHECK(twice.finds(Property::kBucketPresence));
}

TEST_CASE("oracles: detect a listing with a missing, extra or duplicate key") {
  const std::string k0 = WorkloadKeyspace::key_name(0), k1 = WorkloadKeyspace::key_name(1);
  const auto list = [](History& h, const std::vector<std::string>& keys) {
    h.finish_listing(h.open(h.begin(Operation::kListKeys, kLww)), keys);
  };
  for (const int kind : {0, 1, 2, 3}) {
    History h;
    h.ok(Operation::kPut, kLww);
    list(h, kind == 0   ? std::vector{k0}
            : kind == 1 ? std::vector<std::string>{}
            : kind == 2 ? std::vector{k0, k1}
                        : std::vector{k0, k0});
    CHECK((kind == 0 ? h.clean() : h.finds(Property::kKeyListingAccurate)));
  }
}

TEST_CASE("oracles: detect an error without a cause") {
  for (const ErrorCode code : {ErrorCode::kCorrupt, ErrorCode::kDiskFull, ErrorCode::kUnavailable,
                               ErrorCode::kBadRequest, ErrorCode::kTooLarge}) {
    History h;
    h.reject(h.open(h.begin(Operation::kPut, kLww)), code);
    CHECK(h.finds(Property::kErrorsHaveCause));
  }
  History h;
  h.causes_.corruption = true;
  h.reject(h.open(h.begin(Operation::kPut, kLww)), ErrorCode::kCorrupt);
  CHECK(h.clean());
}

}  // namespace
}  // namespace vordb::sim::oracle_test
