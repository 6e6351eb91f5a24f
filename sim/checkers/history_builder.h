// A test harness that feeds a hand-written history of client requests (calls) to the oracles, which
// check it for consistency violations. No node is involved.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "sim/checkers/error_oracle.h"
#include "sim/checkers/oracle.h"
#include "sim/checkers/session_guarantee.h"

namespace vordb::sim {

inline constexpr uint32_t kLww = 0, kSet = 1, kCounter = 2;  // bucket indices; W = R = 1 of 3
inline constexpr uint32_t kStrictLww = 3, kStrictSet = 4, kStrictCounter = 5;
inline constexpr uint32_t kTtlLww = 6, kTtlSet = 7,
                          kTtlCounter = 8;  // weak, with a TTL of 1 s
inline constexpr uint32_t kRecreatedLww = 9, kRecreatedSet = 10, kCustomLww = 11;
inline constexpr uint32_t kStrictTtlSet = 12;

inline WorkloadKeyspace make_keyspace() {
  std::vector<WorkloadBucket> plans(13);
  for (uint32_t i = 0; i < plans.size(); ++i) {
    WorkloadBucket& plan = plans[i];
    plan.config.name = "b" + std::to_string(i);
    plan.config.type = i == kRecreatedSet || i == kStrictTtlSet ? BucketType::kOrswot
                       : i >= kRecreatedLww || i % 3 == 0       ? BucketType::kLww
                       : i % 3 == 1                             ? BucketType::kOrswot
                                                                : BucketType::kPnCounter;
    const bool strict = (i >= kStrictLww && i <= kStrictCounter) || i == kStrictTtlSet;
    plan.config.write_quorum = plan.config.read_quorum = strict ? 2 : 1;
    const bool has_ttl = (i >= kTtlLww && i <= kTtlCounter) || i == kStrictTtlSet;
    plan.config.ttl_seconds = has_ttl ? 1 : 0;
    plan.recreate_during_run = i == kRecreatedLww || i == kRecreatedSet;
    plan.is_default = i < kRecreatedLww || i == kStrictTtlSet;
    plan.keys = 2;
    plan.elements = 4;
  }
  return WorkloadKeyspace(plans);
}

// Issues calls to a cluster, by default of three nodes. Each read_*() method takes the result that
// the read reports. If `after` is not null, the read sends the causal context of that call.
class HistoryBuilder {
 public:
  explicit HistoryBuilder(ClusterShape shape = {3, true})
      : keyspace_(make_keyspace()), oracles_(keyspace_, findings_, shape) {}

  Call make_call(Operation operation, uint32_t bucket, uint32_t node) {
    Call call;
    call.id = ++last_id_;
    call.operation = operation;
    call.bucket = bucket;
    call.node = node;
    call.is_audit = is_audit_;
    call.span.begin = ++step_;
    call.clock_bounds = {now_ms_, now_ms_ + skew_ms_};
    call.attempts = 1;
    if (operation == Operation::kSetAdd || operation == Operation::kSetRemove) call.elements = {1};
    return call;
  }

  Call start(Call call) {
    oracles_.on_begin(call);
    return call;
  }

  // `at_ms` is the timestamp of the response; 0 means the current time.
  Call finish(Call call, ClientReply reply, uint64_t at_ms = 0) {
    call.span.end = ++step_;
    call.clock_bounds.high_ms = now_ms_ + skew_ms_;
    reply.timestamp_ms = at_ms == 0 ? now_ms_ : at_ms;
    oracles_.on_response(call, reply, causes_);
    return call;
  }

  Call acknowledge(Operation operation, uint32_t bucket, uint32_t node, uint64_t at_ms = 0) {
    return finish(start(make_call(operation, bucket, node)), {}, at_ms);
  }

  Call read_register(uint32_t bucket, uint32_t node, uint64_t writer, const Call* after = nullptr) {
    ClientReply reply;
    reply.kind = ClientReply::Kind::kValue;
    reply.value = keyspace_.value_of(bucket, 0, writer);
    return finish(start(with_context(make_call(Operation::kGet, bucket, node), after)), reply);
  }

  Call read_missing(Operation operation, uint32_t bucket, uint32_t node,
                    const Call* after = nullptr) {
    ClientReply reply;
    reply.kind = ClientReply::Kind::kNotFound;
    return finish(start(with_context(make_call(operation, bucket, node), after)), reply);
  }

  Call read_set(uint32_t bucket, uint32_t node, const std::vector<uint32_t>& elements,
                const Call* after = nullptr) {
    ClientReply reply;
    reply.kind = ClientReply::Kind::kMembers;
    for (const uint32_t element : elements)
      reply.items.push_back(WorkloadKeyspace::element_name(element));
    return finish(start(with_context(make_call(Operation::kSetMembers, bucket, node), after)),
                  reply);
  }

  Call read_counter(uint32_t bucket, uint32_t node, int64_t counter, const Call* after = nullptr) {
    ClientReply reply;
    reply.kind = ClientReply::Kind::kCounter;
    reply.counter = counter;
    return finish(start(with_context(make_call(Operation::kCounterValue, bucket, node), after)),
                  reply);
  }

  void reject(Call call, ErrorCode code, Outcome outcome = Outcome::kRejected) {
    finish(std::move(call), ClientReply::from_error({code, outcome, "no", ""}));
  }

  void mark_indeterminate(Call call) {
    call.clock_bounds.high_ms = now_ms_ + skew_ms_;
    oracles_.on_indeterminate(call, ++step_);
  }
  void drain(Call& call) {
    call.is_drained = true;
    call.clock_bounds.high_ms = now_ms_ + skew_ms_;
    oracles_.on_no_longer_queued(call, ++step_);
  }

  void begin_audit() {
    oracles_.on_converged(++step_);
    is_audit_ = true;
  }
  void advance_quiescent_s(uint64_t seconds) {
    for (uint64_t i = 0; i <= seconds; ++i) {
      oracles_.on_tick(++step_, now_us_, true);
      now_us_ += 1'000'000;
    }
  }

  bool has_no_violations() const { return findings_.has_no_violations(); }
  // Whether the first violation is of `property`.
  bool violates(Property property) const {
    return !has_no_violations() && findings_.violations()[0].property == property;
  }

  ErrorCauses causes_;
  Findings findings_;
  WorkloadKeyspace keyspace_;
  OracleDispatcher oracles_;
  uint64_t now_ms_ = 1'000'000;
  uint64_t skew_ms_ = 0;  // maximum skew between the nodes' clocks
  Step step_ = 0;

 private:
  Call with_context(Call call, const Call* after) {
    if (after == nullptr) return call;
    ClientReply reply;
    reply.timestamp_ms = now_ms_;
    call.context = "token";
    call.context_origin = after->span;
    call.guarantee = oracles_.implied_guarantee(*after, reply);
    return call;
  }

  uint64_t last_id_ = 0;
  uint64_t now_us_ = 0;
  bool is_audit_ = false;
};

}  // namespace vordb::sim
