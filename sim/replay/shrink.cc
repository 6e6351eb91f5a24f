#include "sim/replay/shrink.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <functional>
#include <set>
#include <string>
#include <utility>

#include "sim/replay/ddmin.h"
#include "sim/replay/shrink_edit.h"
#include "sim/replay/signature.h"

namespace vordb::sim {

namespace {

// All stages are repeated up to this many times, because one removal can enable another.
constexpr int kMaxRounds = 20;
// For runs with at most this many events, less promising candidates are tried too.
constexpr uint64_t kShortRunEvents = 20'000;
// The first, coarse pass over the calls uses at most about this many chunks.
constexpr size_t kCallParts = 16;
// The decisions that select the target of a fault or call.
constexpr Decision kTargetDecisions[] = {Decision::kMachineOrder, Decision::kTarget,
                                         Decision::kCutPosition, Decision::kMachine,
                                         Decision::kNode};
// Selects the last option under any bound up to 16, because it is lcm(1..16) - 1.
constexpr uint64_t kLastChoice = 720'719;
// Alternative targets for the faults of a removed machine: the first or the last machine.
constexpr uint64_t kAlternativeTargets[] = {0, kLastChoice};

uint64_t calls_of(const CandidateRun& attempt) { return measure_size(attempt).operations; }

}  // namespace

ShrinkResult shrink(CandidateRun original, const ShrinkOptions& options) {
  Shrinker shrinker(std::move(original), options);
  const bool is_minimal = shrinker.run_all();
  const uint64_t runs = shrinker.runs();
  return {shrinker.take_best(), runs, is_minimal};
}

Shrinker::Shrinker(CandidateRun original, const ShrinkOptions& options)
    : options_(options),
      best_(std::move(original)),
      size_(measure_size(best_)),
      min_events_(size_.events) {}

// The stages that remove the most run first, so that later runs are short.
bool Shrinker::run_all() {
  if (!try_smaller_scenarios(true)) return false;
  for (int i = 0; i < kMaxRounds; ++i) {
    made_progress_ = false;
    if (!remove_fault_kinds()) return false;
    // Other seeds may fail for other reasons, so try them only with the fault kinds that this
    // failure needs.
    const bool needs_faults = !enabled_fault_settings(best_.scenario).empty();
    if (i == 0 && needs_faults && !try_smaller_scenarios(false)) return false;
    if (!run_round()) return false;
    // A default may undo the reduction of a setting, so this stage comes last.
    if (!made_progress_) return reset_settings();
  }
  return false;
}

bool Shrinker::run_round() {
  return remove_calls() && remove_redis_calls() && remove_faults() && remove_time() &&
         remove_machines() && remove_clients() && reduce_settings() && remove_buckets() &&
         reduce_waits() && simplify_values();
}

void Shrinker::begin_stage(const char* stage) {
  stage_ = stage;
  if (options_.progress) options_.progress(stage_, size_, runs_);
}

bool Shrinker::is_smaller(const CandidateRun& attempt, const SizeMetric& measure) const {
  if (!options_.has_failure(attempt.result)) return false;
  const ShrinkSize size = measure_size(attempt);
  return size.faults <= size_.faults && size.operations <= size_.operations &&
         size.machines <= size_.machines && measure(attempt) < measure(best_);
}

size_t Shrinker::accept_one_of(std::span<const MaybeCandidate> candidates,
                               const SizeMetric& measure) {
  const auto run = [this](const Candidate& candidate) {
    return run_candidate(candidate, max_events());
  };
  std::vector<std::function<bool()>> results(candidates.size());
  for (size_t i = 0; i < candidates.size(); ++i) {
    if (candidates[i] && options_.start_isolated)
      results[i] =
          options_.start_isolated([&] { return is_smaller(run(*candidates[i]), measure); });
  }
  for (size_t i = 0; i < candidates.size(); ++i) {
    if (!candidates[i]) continue;
    ++runs_;
    if (options_.progress) options_.progress(stage_, size_, runs_);
    if (results[i] && !results[i]()) continue;
    CandidateRun attempt = run(*candidates[i]);
    if (!is_smaller(attempt, measure)) continue;
    best_ = std::move(attempt);
    size_ = measure_size(best_);
    min_events_ = std::min(min_events_, size_.events);
    made_progress_ = true;
    return i;
  }
  return candidates.size();
}

size_t Shrinker::accept_first(size_t count,
                              const std::function<MaybeCandidate(size_t)>& make_candidate,
                              const SizeMetric& measure) {
  std::vector<MaybeCandidate> batch;
  for (size_t first = 0; first < count && options_.has_time(); first += batch.size()) {
    batch.clear();
    for (size_t i = first; i < std::min(first + options_.parallelism, count); ++i)
      batch.push_back(make_candidate(i));
    const size_t accepted = accept_one_of(batch, measure);
    if (accepted < batch.size()) return first + accepted;
  }
  return count;
}

bool Shrinker::accept_if_smaller(const MaybeCandidate& candidate, const SizeMetric& measure) {
  return accept_one_of(std::span(&candidate, 1), measure) == 0;
}

bool Shrinker::minimize_list(const std::function<size_t()>& count,
                             const CandidateBuilder& build_without, const SizeMetric& measure,
                             size_t min_chunk) {
  DdminList list;
  list.count = count;
  list.remove_one = [&](std::span<const Chunk> chunks) {
    std::vector<MaybeCandidate> candidates;
    for (const Chunk& chunk : chunks) candidates.push_back(build_without(chunk.begin, chunk.end));
    return accept_one_of(candidates, measure);
  };
  list.has_time = options_.has_time;
  list.min_chunk = min_chunk;
  list.parallelism = options_.parallelism;
  return ddmin(list);
}

Candidate Shrinker::with_script(std::shared_ptr<Script> script) const {
  return {best_.scenario, best_.recording.run.seed, std::move(script)};
}

Shrinker::MaybeCandidate Shrinker::with_settings(const Overrides& overrides,
                                                 std::shared_ptr<Script> script) const {
  auto scenario = parse_scenario(best_.scenario.text, overrides);
  if (!scenario.ok()) return std::nullopt;
  if (script == nullptr) script = approximate_copy(best_.script());
  return Candidate{*std::move(scenario), best_.recording.run.seed, std::move(script)};
}

// ---- faults

bool Shrinker::remove_fault_kinds() {
  begin_stage("fault kinds");
  const auto kinds = [&](const CandidateRun& attempt) {
    return uint64_t(enabled_fault_settings(attempt.scenario).size());
  };
  const auto without = [&](size_t begin, size_t end) {
    const std::vector<std::string> names = enabled_fault_settings(best_.scenario);
    Overrides overrides;
    for (size_t i = begin; i < end; ++i) overrides.emplace_back(names[i], "0");
    return with_settings(overrides);
  };
  return minimize_list([&] { return enabled_fault_settings(best_.scenario).size(); }, without,
                       kinds);
}

bool Shrinker::remove_faults() {
  begin_stage("faults");
  const SizeMetric faults = [](const CandidateRun& attempt) {
    return measure_size(attempt).faults;
  };
  const auto without = [&](size_t begin, size_t end) {
    const std::vector<DecisionRef> all = find_decisions(best_.script(), kFaultDecisions);
    return without_faults(std::span(all).subspan(begin, end - begin));
  };
  return minimize_list([&] { return size_t(size_.faults); }, without, faults);
}

Candidate Shrinker::without_faults(std::span<const DecisionRef> faults) const {
  return with_script(with_values(best_.script(), faults, [](uint64_t) { return 0; }));
}

bool Shrinker::fails_without(std::span<const DecisionRef> faults) {
  ++runs_;
  return options_.has_failure(run_candidate(without_faults(faults), max_events()).result);
}

// ---- machines, clients and calls

bool Shrinker::remove_machines() {
  begin_stage("machines");
  const SizeMetric machines = [](const CandidateRun& attempt) {
    return uint64_t(attempt.result.nodes);
  };
  const size_t variants = size_.events > kShortRunEvents ? 1 : 1 + std::size(kAlternativeTargets);
  const auto with = [&](uint32_t count, uint32_t spare, size_t variant) {
    const uint32_t min_nodes = std::min(count, best_.scenario.nodes.min_serving);
    std::shared_ptr<Script> script =
        with_machines(best_.script(), best_.result.nodes, count + spare);
    if (variant > 0)
      script = with_values(*script, find_decisions(*script, kTargetDecisions),
                           [variant](uint64_t) { return kAlternativeTargets[variant - 1]; });
    return with_settings({{"/nodes/count", std::to_string(count)},
                          {"/nodes/spare", std::to_string(spare)},
                          {"/nodes/min_serving", std::to_string(min_nodes)}},
                         std::move(script));
  };
  const Scenario::ClusterPlan& nodes = best_.scenario.nodes;
  const auto fewer_spare = [&](size_t i) {
    return with(nodes.count, uint32_t(i / variants), i % variants);
  };
  accept_first(nodes.spare_count * variants, fewer_spare, machines);
  const auto fewer = [&](size_t i) {
    return with(uint32_t(1 + i / variants), nodes.spare_count, i % variants);
  };
  accept_first((nodes.count - 1) * variants, fewer, machines);
  return options_.has_time();
}

// Removes the highest-numbered clients. Sticky clients that remain stay sticky.
bool Shrinker::remove_clients() {
  begin_stage("clients");
  const SizeMetric clients = [](const CandidateRun& attempt) {
    return uint64_t(attempt.scenario.workload.clients);
  };
  const uint32_t count = best_.scenario.workload.clients;
  const uint64_t sticky = best_.scenario.workload.sticky_per_million;
  const uint64_t sticky_clients = (sticky * count + 999'999) / 1'000'000;
  std::vector<uint32_t> fewer;
  for (uint32_t remaining = 1; remaining < count;
       remaining = remaining < 4 ? remaining + 1 : remaining * 5 / 4)
    fewer.push_back(remaining);
  const auto with = [&](size_t i) {
    const uint64_t rate =
        sticky_clients == 0
            ? 0
            : std::min<uint64_t>((sticky_clients - 1) * 1'000'000 / fewer[i] + 1, 1'000'000);
    return with_settings({{"/clients/count", std::to_string(fewer[i])},
                          {"/clients/sticky_per_million", std::to_string(rate)}});
  };
  accept_first(fewer.size(), with, clients);
  accept_first(
      best_.scenario.redis.clients,
      [&](size_t remaining) {
        return with_settings({{"/redis/clients", std::to_string(remaining)}});
      },
      [](const CandidateRun& attempt) { return uint64_t(attempt.scenario.redis.clients); });
  return options_.has_time();
}

// Removes whole groups of calls, highest group number first, so that the remaining calls need fewer
// clients and buckets.
bool Shrinker::remove_call_groups(const std::function<uint64_t(const DecisionRef&)>& group_of) {
  const auto calls = [this] { return find_decisions(best_.script(), kCallDecisions); };
  const auto groups = [&] {
    std::set<uint64_t, std::greater<>> present;
    for (const DecisionRef& call : calls()) present.insert(group_of(call));
    return std::vector<uint64_t>(present.begin(), present.end());
  };
  const auto without = [&](size_t begin, size_t end) {
    const std::vector<uint64_t> all = groups();
    const std::set<uint64_t> removed_groups(all.begin() + ptrdiff_t(begin),
                                            all.begin() + ptrdiff_t(end));
    std::vector<DecisionRef> removed = calls();
    std::erase_if(
        removed, [&](const DecisionRef& call) { return !removed_groups.contains(group_of(call)); });
    return with_script(without_calls(best_.script(), removed));
  };
  return minimize_list([&] { return groups().size(); }, without, calls_of);
}

// Chunks are no smaller than 1/`parts` of the calls.
bool Shrinker::remove_calls_by_time(size_t parts) {
  const auto without = [&](size_t begin, size_t end) {
    std::vector<DecisionRef> all = find_decisions(best_.script(), kCallDecisions);
    sort_by_time(best_.script(), all);
    return with_script(without_calls(best_.script(), std::span(all).subspan(begin, end - begin)));
  };
  const auto count = [&] { return size_t(size_.operations); };
  return minimize_list(count, without, calls_of, count() / parts);
}

bool Shrinker::remove_redis_calls() {
  const auto without = [&](size_t begin, size_t end) {
    std::vector<DecisionRef> all = find_decisions(best_.script(), kRedisCallDecisions);
    sort_by_time(best_.script(), all);
    return with_script(
        without_redis_calls(best_.script(), std::span(all).subspan(begin, end - begin)));
  };
  return minimize_list(
      [&] { return size_t(size_.redis_calls); }, without,
      [](const CandidateRun& attempt) { return measure_size(attempt).redis_calls; });
}

// Old calls, calls of other clients and calls on other keys are rarely needed.
bool Shrinker::remove_calls() {
  begin_stage("calls");
  return remove_calls_by_time(kCallParts) &&
         remove_call_groups([](const DecisionRef& call) { return call.stream.index; }) &&
         remove_call_groups(
             [this](const DecisionRef& call) { return key_id_of(best_.script(), call); }) &&
         remove_calls_by_time(SIZE_MAX);
}

// The late stages of the shrinker, which reduce settings, waits and the remaining decision values.

namespace {

using Json = nlohmann::json;

// The waits of clients, faults and operators. A smaller value is a shorter wait.
constexpr Decision kWaits[] = {Decision::kIdleTime,           Decision::kThinkTime,
                               Decision::kFaultDelay,         Decision::kDuration,
                               Decision::kRestartWait,        Decision::kRetryWait,
                               Decision::kFirstStartTime,     Decision::kFirstActionDelay,
                               Decision::kBootstrapFaultsEnd, Decision::kNewMachineBootDelay,
                               Decision::kAdminReactionTime};

// Optional features, targets and delays, in the order in which they are tried. 0 is the simplest
// value of each.
constexpr Decision kSimplifiable[] = {Decision::kDisconnect,
                                      Decision::kHasTimeout,
                                      Decision::kResend,
                                      Decision::kSwitchNode,
                                      Decision::kDiscardContext,
                                      Decision::kHasManyElements,
                                      Decision::kHasLimit,
                                      Decision::kHasCursor,
                                      Decision::kHasIdempotencyKey,
                                      Decision::kSendContext,
                                      Decision::kRaiseQuorum,
                                      Decision::kIsRestartLate,
                                      Decision::kIsDurationLong,
                                      Decision::kHoldMessages,
                                      Decision::kAffectAllLinks,
                                      Decision::kIsClockStepLarge,
                                      Decision::kIsClockBehind,
                                      Decision::kOverloadTrigger,
                                      Decision::kSpreadLoad,
                                      Decision::kLink,
                                      Decision::kIsDelayLong,
                                      Decision::kIsReadAsync,
                                      Decision::kSlowDelay,
                                      Decision::kReorderDelay,
                                      Decision::kTarget,
                                      Decision::kMachineOrder,
                                      Decision::kCutPosition,
                                      Decision::kMachine,
                                      Decision::kNode,
                                      Decision::kBucket,
                                      Decision::kKey,
                                      Decision::kElement,
                                      Decision::kAmount,
                                      Decision::kDelay,
                                      Decision::kWriteTime,
                                      Decision::kReadTime,
                                      Decision::kLocalDelay,
                                      Decision::kCompletionDelay,
                                      Decision::kRequestDelay,
                                      Decision::kReplyDelay,
                                      Decision::kDisconnectDelay,
                                      Decision::kTurnLength,
                                      Decision::kTargetedCrashDelay,
                                      Decision::kGroupsSurvivingCrash,
                                      Decision::kAdminResponseDelay};

// Limits the granularity: one kind may have tens of thousands of decisions, each of little effect.
constexpr size_t kParts = 16;

// Returns the JSON pointers of the settings that the scenario states, except for its thresholds.
std::vector<Json::json_pointer> stated_settings(const Scenario& scenario) {
  std::vector<Json::json_pointer> pointers;
  const Json json = Json::parse(scenario.text);
  const Json flat = json.flatten();
  for (const auto& [path, value] : flat.items()) {
    const Json::json_pointer pointer(path);
    if (!value.is_null() && json[pointer.parent_pointer()].is_object() && path != "/name" &&
        !path.starts_with("/minimum") && !path.starts_with("/timeline"))
      pointers.push_back(pointer);
  }
  return pointers;
}

uint64_t decisions_of(const CandidateRun& attempt) { return attempt.result.random_draws; }

}  // namespace

bool Shrinker::reduce_values(std::span<const Decision> decisions, uint64_t divisor, size_t parts) {
  const auto refs = [&] { return find_decisions(best_.script(), decisions); };
  const SizeMetric sum = [&](const CandidateRun& attempt) {
    return sum_decision_values(attempt.script(), decisions);
  };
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
      if (draw.decision == Decision::kSendRequest) since_us = std::min(since_us, draw.time_us);
    }
  }
  const uint64_t slice_us = (best_.result.simulated_us - since_us) / (4 * kParts) + 1;
  const SizeMetric time_us = [](const CandidateRun& attempt) {
    return attempt.result.simulated_us;
  };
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

bool Shrinker::reset_settings() {
  begin_stage("defaults");
  const SizeMetric settings = [this](const CandidateRun& attempt) {
    const bool has_grown = attempt.scenario.workload.clients > size_.clients;
    return has_grown ? UINT64_MAX : uint64_t(stated_settings(attempt.scenario).size());
  };
  const auto without = [&](size_t begin, size_t end) -> MaybeCandidate {
    const std::vector<Json::json_pointer> all = stated_settings(best_.scenario);
    Json json = Json::parse(best_.scenario.text);
    for (size_t i = begin; i < end; ++i) json[all[i].parent_pointer()].erase(all[i].back());
    auto scenario = parse_scenario(json.dump());
    if (!scenario.ok()) return std::nullopt;
    return Candidate{*std::move(scenario), best_.recording.run.seed,
                     approximate_copy(best_.script())};
  };
  return minimize_list([&] { return size_t(settings(best_)); }, without, settings);
}

bool Shrinker::remove_buckets() {
  begin_stage("buckets");
  const SizeMetric buckets = [](const CandidateRun& attempt) {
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

// The stage of the shrinker that searches smaller scenarios for the same failure.

namespace {

// Almost every failure reproduces with this many machines.
constexpr uint32_t kFewMachines = 3;
// The number of seeds to try with 1/`part` of the clients. A failure that is too rare to be found
// this way is left to the other stages.
constexpr struct {
  uint32_t part;
  uint64_t seeds;
} kSmallerScenarios[] = {{4, 5}, {1, 15}};
// After a success, more seeds are tried: they may fail sooner, and their runs are bounded by the
// length of the best one.
constexpr uint64_t kSeedsOnceFound = 150;
// The load phase is shortened by this factor.
constexpr uint64_t kDurationDivisor = 4;

std::string violation_signature(const RunResult& result) {
  const Violation& violation = result.findings.violations()[0];
  return violation_signature(violation.property, violation.text);
}

}  // namespace

// Tries the `seeds` seeds after the failing one, and more once one is accepted. Returns whether any
// was accepted.
bool Shrinker::try_seeds(const Scenario& scenario, uint64_t seeds, const SizeMetric& measure) {
  const uint64_t seed = best_.recording.run.seed;
  bool found = false;
  for (uint64_t next = 1, last = seeds; next <= last;) {
    const size_t count = last - next + 1;
    const auto with_seed = [&](size_t i) { return Candidate{scenario, seed + next + i, nullptr}; };
    const size_t first = accept_first(count, with_seed, measure);
    if (first == count) break;
    found = true;
    next += first + 1;
    last = kSeedsOnceFound;
  }
  return found;
}

// The signature must match, because another seed may violate the property for a different reason.
bool Shrinker::try_smaller_scenarios(bool without_faults) {
  begin_stage("smaller scenarios");
  const Scenario original = best_.scenario;
  const std::string signature = violation_signature(best_.result);
  const SizeMetric events = [&](const CandidateRun& attempt) {
    return violation_signature(attempt.result) == signature ? attempt.result.events : UINT64_MAX;
  };
  Overrides base_settings = {{"/faults/swarm", "false"}};
  if (without_faults) {
    for (const std::string& name : enabled_fault_settings(original))
      base_settings.emplace_back(name, "0");
  }
  for (uint32_t nodes = 1; nodes <= original.nodes.count; ++nodes) {
    if (nodes > kFewMachines && nodes < original.nodes.count) continue;
    for (const auto& [part, seeds] : kSmallerScenarios) {
      Overrides settings = base_settings;
      const auto set = [&settings](const char* name, uint64_t value) {
        settings.emplace_back(name, std::to_string(value));
      };
      set("/nodes/count", nodes);
      set("/nodes/spare", 0);
      set("/nodes/min_serving", std::min(nodes, original.nodes.min_serving));
      set("/clients/count", (original.workload.clients - 1) / part + 1);
      set("/clients/hot_keys", 1);
      set("/duration_ms", (original.duration_ms - 1) / kDurationDivisor + 1);
      const auto scenario = parse_scenario(original.text, settings);
      if (!scenario.ok()) continue;
      const bool found = try_seeds(*scenario, seeds, events);
      if (!options_.has_time()) return false;
      if (found) return true;
    }
  }
  return true;
}

}  // namespace vordb::sim
