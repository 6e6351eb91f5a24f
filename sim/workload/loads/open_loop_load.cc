#include "sim/workload/loads/open_loop_load.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/storage/record_keys.h"
#include "sim/workload/client_wire.h"

namespace vordb::sim {

namespace {

constexpr uint64_t kWindowUs = 1'000'000;
constexpr uint64_t kReplicaPauseUs = 500'000;
// A request that finds its connection's pipeline full is dropped, and counts as failed.
constexpr uint32_t kPipelineDepth = 16;
constexpr uint64_t kSteadyGoodputPercent = 90;
constexpr uint64_t kMaxCostGrowth = 2;
constexpr uint64_t kMaxRunQueueDelayUs = 1'000'000;
// A log record needs one interval to be announced and one to be trimmed. Twice that is the bound.
constexpr uint64_t kMaxLoggedIntervals = 4;

uint64_t count_log_records(const SimNode& node) {
  const SimRecordStore& records = node.disk().records();
  uint64_t count = 0;
  for (Family family = kMetaFamily + 1; family < records.family_count(); ++family) {
    for (const auto& record : records.family(family))
      count += record->key[vnode::kTablePrefixBytes - 1] == char(vnode::Table::kDots);
  }
  for (const Shard& shard : node.shards()) count += shard.stats(/*now_ms=*/0).journaled_records;
  return count;
}

Operation write_operation(BucketType type) {
  if (type == BucketType::kLww) return Operation::kPut;
  return type == BucketType::kOrswot ? Operation::kSetAdd : Operation::kCounterIncrement;
}

}  // namespace

void OpenLoopLoad::start(const ChoiceStream& choices, uint64_t now_us) {
  std::vector<uint32_t> buckets;
  for (uint32_t bucket = 0; bucket < keyspace_.buckets().size(); ++bucket) {
    if (keyspace_.bucket(bucket).open_loop) buckets.push_back(bucket);
  }
  bucket_ = buckets[choices.below(Decision::kBucket, buckets.size())];
  trigger_ = plan().triggers[choices.below(Decision::kOverloadTrigger, plan().triggers.size())];
  if (choices.chance(Decision::kSpreadLoad, 500'000))
    entry_nodes_ = scenario_.nodes.count - (trigger_ == Trigger::kOutage ? 1 : 0);
  uses_idempotency_keys_ = choices.chance(Decision::kHasIdempotencyKey, 300'000);
  trigger_us_ = now_us + OpenLoopPlan::kWarmUpMs * 1000;
  window_end_us_ = now_us + kWindowUs;
  pipeline_depth_.assign(plan().connections, 0);
  description_ = absl::StrCat("; bucket ", keyspace_.bucket(bucket_).config.name,
                              ", entry nodes: ", entry_nodes_,
                              uses_idempotency_keys_ ? ", idempotency keys" : "", ", trigger ",
                              OpenLoopPlan::kTriggerNames[size_t(trigger_)]);
}

uint64_t OpenLoopLoad::trigger_end_us() const {
  return trigger_us_ + (trigger_ == Trigger::kPause ? kReplicaPauseUs : plan().trigger_ms * 1000);
}

bool OpenLoopLoad::blocks_restart(uint32_t machine, uint64_t now_us) const {
  return has_triggered_ && trigger_ == Trigger::kOutage && machine == scenario_.nodes.count - 1 &&
         now_us < trigger_end_us();
}

bool OpenLoopLoad::was_overloaded_since(uint64_t time_us) const {
  return has_triggered_ && time_us < recovery_deadline_us();
}

void OpenLoopLoad::step(FaultHost& host, const ChoiceStream& choices, Findings& findings,
                        uint64_t now_us) {
  if (now_us >= window_end_us_) check_window(host, findings, now_us);
  if (now_us >= trigger_us_ && !std::exchange(has_triggered_, true)) fire_trigger(host, now_us);
  const bool spikes = has_triggered_ && trigger_ == Trigger::kSpike && now_us < trigger_end_us();
  credit_ += plan().rate * (spikes ? plan().spike_factor : 1) * kStepUs;
  for (; credit_ >= 1'000'000; credit_ -= 1'000'000) send_next_write(host, choices);
}

void OpenLoopLoad::fire_trigger(FaultHost& host, uint64_t now_us) {
  const uint32_t last = scenario_.nodes.count - 1;
  if (trigger_ == Trigger::kPause) {
    host.trace_fault(FaultKind::kPause, "all nodes but n0 pause", kReplicaPauseUs);
    for (uint32_t machine = 1; machine <= last; ++machine)
      host.machine(machine).pause(trigger_end_us());
  } else if (trigger_ == Trigger::kOutage) {
    host.crash(last, SimDiskImage::CrashKind::kKill, "outage");
    host.schedule_boot(last, trigger_end_us() - now_us);
  }
}

void OpenLoopLoad::send_next_write(FaultHost& host, const ChoiceStream& choices) {
  const WorkloadBucket& bucket = keyspace_.bucket(bucket_);
  const uint32_t connection = ++last_request_ % plan().connections;
  ++window_.offered;
  if (pipeline_depth_[connection] == kPipelineDepth) return;
  Call call;
  call.id = last_request_;
  call.bucket = bucket_;
  call.operation = write_operation(bucket.config.type);
  if (!choices.chance(Decision::kIsKeyHot, plan().hot_key_per_million))
    call.key = uint32_t(choices.below(Decision::kKey, bucket.keys));
  call.elements = {last_request_ % bucket.elements};
  // An outage may take the one replica that deduplicates the key's requests (D17).
  if (uses_idempotency_keys_ && trigger_ != Trigger::kOutage)
    call.request_token = absl::StrCat(call.id);
  send(host, connection, call);
}

void OpenLoopLoad::send(FaultHost& host, uint32_t connection, const Call& call) {
  if (!host.machine(connection % entry_nodes_)
           .submit_request({scenario_.workload.clients + connection, last_request_,
                            encode_call(keyspace_, call, last_request_), kAdminUser,
                            /*is_pipelined=*/true}))
    return;
  ++pipeline_depth_[connection];
  in_flight_[last_request_] = call.key;
}

void OpenLoopLoad::record_response(uint32_t client, std::string_view bytes, Findings& findings) {
  const std::optional<DecodedResponse> response = decode_client_response(bytes);
  const auto request = in_flight_.extract(response ? response->request_id : 0);
  if (!request)
    return findings.record_violation(Property::kExactlyOneResponse,
                                     "a response matches no open-loop request");
  --pipeline_depth_[client - scenario_.workload.clients];
  const ClientReply& reply = response->reply;
  if (reply.kind == ClientReply::Kind::kCounter || reply.kind == ClientReply::Kind::kNotFound) {
    const uint64_t value = uint64_t(reply.counter);
    findings.record_check(Property::kCounterSumValid, true);
    if (value >= hot_key_counts_.acknowledged &&
        value <= hot_key_counts_.acknowledged + hot_key_counts_.unknown)
      return;
    return findings.record_violation(
        Property::kCounterSumValid,
        absl::StrCat("the hot counter is ", value, " after ", hot_key_counts_.acknowledged,
                     " acknowledged increments and ", hot_key_counts_.unknown,
                     " increments with unknown outcome", description_));
  }
  const bool failed = reply.kind == ClientReply::Kind::kError;
  if (failed && reply.error.outcome == Outcome::kRejected) return;
  ++(failed ? window_.unknown : window_.acknowledged);
  if (request.mapped() == 0) ++(failed ? hot_key_counts_.unknown : hot_key_counts_.acknowledged);
}

void OpenLoopLoad::check_window(FaultHost& host, Findings& findings, uint64_t now_us) {
  const WriteCounts window = std::exchange(window_, {});
  window_end_us_ += kWindowUs;
  uint64_t cpu_us = 0;
  uint64_t log_records = 0;
  uint64_t delay_us = 0;
  for (const uint32_t index : host.machines_in_service()) {
    const SimNode& node = host.machine(index);
    cpu_us += node.cpu_us();
    log_records = std::max(log_records, count_log_records(node));
    delay_us = std::max(delay_us, node.run_queue_delay_us());
  }
  const uint64_t cost_us =
      (cpu_us - std::exchange(cpu_us_, cpu_us)) / std::max<uint64_t>(window.acknowledged, 1);
  const bool recovered = now_us - kWindowUs >= recovery_deadline_us();
  const auto check = [&](Property property, bool relevant, bool holds, const std::string& text) {
    findings.record_check(property, relevant);
    if (!holds) findings.record_violation(property, text + description_);
  };
  const std::string goodput =
      absl::StrCat(window.acknowledged, " of ", window.offered, " writes in one second succeeded");

  if (has_triggered_ && trigger_ == Trigger::kSpike) {
    const bool spikes = now_us <= trigger_end_us();
    // A forwarded write times out if a full link drops it or its reply.
    unknown_outcomes_ += window.unknown;
    const uint64_t drops = host.links().stats().queue_full_drops;
    check(Property::kLoadShedding, spikes,
          unknown_outcomes_ <= drops && (!spikes || window.acknowledged >= plan().rate),
          absl::StrCat(goodput, " under overload; so far, ", unknown_outcomes_,
                       " had an unknown outcome and ", drops, " messages were dropped"));
  }
  check(Property::kQueuesBounded, has_triggered_, delay_us <= kMaxRunQueueDelayUs,
        absl::StrCat("an event has waited ", delay_us / 1000, " ms for the CPU"));
  if (!has_triggered_) baseline_cost_us_ = cost_us;
  if (has_triggered_ && !recovered) return;

  check(Property::kGoodputRecovery, recovered,
        100 * window.acknowledged >= kSteadyGoodputPercent * window.offered, goodput);
  check(Property::kCpuCostBounded, recovered, cost_us <= kMaxCostGrowth * baseline_cost_us_,
        absl::StrCat("a write costs ", cost_us, " us of CPU time, compared with ",
                     baseline_cost_us_, " us before the trigger"));
  const uint64_t max_log_records =
      kMaxLoggedIntervals * plan().rate * scenario_.node.sync_interval_ms / 1000 + 1000;
  check(Property::kLogBounded, recovered, log_records <= max_log_records,
        absl::StrCat("a replication log (dot log) has ", log_records, " records; the bound is ",
                     max_log_records));
}

void OpenLoopLoad::audit(FaultHost& host, Findings& findings) {
  if (trigger_us_ == 0) return;
  for (const uint32_t index : host.machines_in_service()) {
    // Closed-loop clients have stopped too, and converged replicas may still be trimming.
    const uint64_t records = count_log_records(host.machine(index));
    if (records > plan().rate / 10)
      findings.record_violation(
          Property::kLogBounded,
          absl::StrCat("the replication log (dot log) of n", index, " still has ", records,
                       " records after the load", description_));
  }
  const BucketConfig& config = keyspace_.bucket(bucket_).config;
  if (config.type != BucketType::kPnCounter || config.ttl_seconds != 0) return;
  Call call;
  call.id = ++last_request_;
  call.bucket = bucket_;
  call.operation = Operation::kCounterValue;
  send(host, 0, call);
}

}  // namespace vordb::sim
