// The late stages of the shrinker, which reduce settings, waits and the remaining decision values.
#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "sim/replay/shrink.h"
#include "sim/replay/shrink_edit.h"

namespace vordb::sim {

namespace {

using Json = nlohmann::json;

// The waits of clients, faults and operators. A smaller value is a shorter wait.
constexpr Decision kWaits[] = {
    Decision::kIdleTime,   Decision::kThinkTime,        Decision::kFaultDue,
    Decision::kDuration,   Decision::kRestartWait,      Decision::kRetryWait,
    Decision::kFirstStart, Decision::kFirstActionDelay, Decision::kFormFaultsEnd,
    Decision::kStartWait,  Decision::kOperatorWait};

// Optional features, targets and delays, in the order in which they are tried. 0 is the simplest
// value of each.
constexpr Decision kSimplifiable[] = {Decision::kHangsUp,         Decision::kIsImpatient,
                                      Decision::kRepeats,         Decision::kSwitchesNode,
                                      Decision::kForgetsContext,  Decision::kManyElements,
                                      Decision::kHasLimit,        Decision::kHasAfter,
                                      Decision::kHasToken,        Decision::kGivesContext,
                                      Decision::kRequestsQuorum,  Decision::kAims,
                                      Decision::kRestartIsLate,   Decision::kLastsLong,
                                      Decision::kHolds,           Decision::kIsEverywhere,
                                      Decision::kStepIsFar,       Decision::kDelayIsLong,
                                      Decision::kReadIsAsync,     Decision::kSlowDelay,
                                      Decision::kReorderDelay,    Decision::kTarget,
                                      Decision::kOrder,           Decision::kCutPlace,
                                      Decision::kMachine,         Decision::kNode,
                                      Decision::kBucket,          Decision::kKey,
                                      Decision::kElement,         Decision::kAmount,
                                      Decision::kDelay,           Decision::kWriteTime,
                                      Decision::kReadTime,        Decision::kLocalDelay,
                                      Decision::kCompletionDelay, Decision::kRequestDelay,
                                      Decision::kReplyDelay,      Decision::kDisconnectDelay,
                                      Decision::kTurnLength,      Decision::kAimedDelay,
                                      Decision::kGroupsKept,      Decision::kOperatorDelay};

// Limits the granularity: one kind may have tens of thousands of decisions, each of little effect.
constexpr size_t kParts = 16;

uint64_t decisions_of(const Attempt& attempt) { return attempt.result.draws; }

}  // namespace

bool Shrinker::reduce_values(std::span<const Decision> decisions, uint64_t divisor, size_t parts) {
  const auto refs = [&] { return find_decisions(best_.script(), decisions); };
  const Measure sum = [&](const Attempt& attempt) { return sum_of(attempt.script(), decisions); };
  const auto without = [&](size_t begin, size_t end) {
    const std::vector<DecisionRef> all = refs();
    return with_script(
        with_values(best_.script(), std::span(all).subspan(begin, end - begin),
                    [divisor](uint64_t value) { return divisor == 0 ? 0 : value / divisor; }));
  };
  const auto count = [&] { return refs().size(); };
  return minimize_list(count, without, sum, (count() + parts - 1) / parts);
}

// Removes slices of the time between the first call and the end of the run.
bool Shrinker::remove_time() {
  begin_stage("time");
  uint64_t since_us = best_.result.simulated_us;
  for (const auto& [stream, drawn] : best_.script().streams) {
    for (const Draw& draw : drawn) {
      if (draw.decision == Decision::kSendsRequest) since_us = std::min(since_us, draw.time_us);
    }
  }
  const uint64_t slice_us = (best_.result.simulated_us - since_us) / (4 * kParts) + 1;
  const Measure time_us = [](const Attempt& attempt) { return attempt.result.simulated_us; };
  const auto count = [&] { return size_t((best_.result.simulated_us - since_us) / slice_us); };
  const auto without = [&](size_t begin, size_t end) {
    return with_script(
        without_time(best_.script(), since_us + begin * slice_us, since_us + end * slice_us));
  };
  return minimize_list(count, without, time_us);
}

bool Shrinker::reduce_waits() {
  begin_stage("waits");
  return reduce_values(kWaits, 0, 4 * kParts) && reduce_values(kWaits, 2, 4 * kParts);
}

bool Shrinker::simplify_values() {
  begin_stage("values");
  for (const Decision& decision : kSimplifiable) {
    if (!reduce_values(std::span(&decision, 1), 0, kParts)) return false;
  }
  return true;
}

bool Shrinker::reduce_settings() {
  begin_stage("settings");
  const auto try_setting = [this](const char* name, uint64_t value) {
    if (!options_.has_time()) return false;
    accept_if_smaller(with_settings({{name, std::to_string(value)}}), decisions_of);
    return true;
  };
  // Shortening the run has no effect if it fails before the end of the load phase.
  const uint64_t duration_ms = best_.scenario.duration_ms;
  if (best_.result.simulated_us >= duration_ms * 1000) {
    for (const uint64_t eighths : {1, 4, 6, 7}) {
      if (!try_setting("/duration_ms", std::max<uint64_t>(duration_ms * eighths / 8, 1)))
        return false;
      if (best_.scenario.duration_ms < duration_ms) break;
    }
    if (best_.scenario.settle_ms > 0 && !try_setting("/settle_ms", 0)) return false;
  }
  const NodeOptions& node = best_.scenario.node;
  return (node.shards == 1 || try_setting("/node/shards", 1)) &&
         (node.ring_size == 1 || try_setting("/node/ring_size", 1)) &&
         (node.scrub_interval_ms == 0 || try_setting("/node/scrub_interval_ms", 0));
}

bool Shrinker::remove_buckets() {
  begin_stage("buckets");
  const Measure buckets = [](const Attempt& attempt) {
    return uint64_t(attempt.scenario.workload.buckets.size());
  };
  for (size_t bucket = best_.scenario.workload.buckets.size(); bucket-- > 0;) {
    if (!options_.has_time()) return false;
    if (best_.scenario.workload.buckets.size() == 1) break;
    Json json = Json::parse(best_.scenario.text);
    json["buckets"].erase(bucket);
    auto scenario = parse_scenario(json.dump());
    if (!scenario.ok()) continue;
    accept_if_smaller(Candidate{*std::move(scenario), best_.recording.run.seed,
                                without_bucket(best_.script(), uint32_t(bucket))},
                      buckets);
  }
  // Fewer keys shorten the final audit, which reads every key.
  for (size_t bucket = 0; bucket < best_.scenario.workload.buckets.size(); ++bucket) {
    if (best_.scenario.workload.buckets[bucket].keys == 1) continue;
    if (!options_.has_time()) return false;
    accept_if_smaller(with_settings({{"/buckets/" + std::to_string(bucket) + "/keys", "1"}}),
                      decisions_of);
  }
  return true;
}

}  // namespace vordb::sim
