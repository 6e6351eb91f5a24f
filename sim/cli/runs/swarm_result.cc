#include "sim/cli/runs/swarm_result.h"

#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "sim/cli/common/exit_code.h"
#include "sim/cli/runs/message_coverage_report.h"
#include "sim/cli/runs/report_tables.h"
#include "sim/random/fault_point_injector.h"
#include "sim/random/pluralize.h"

namespace vordb::sim::cli {

namespace {

using Json = nlohmann::json;

// The smallest expected count for which a rate is checked. At 49, a count of zero is seven standard
// deviations from the mean.
constexpr double kMinExpectedCount = 49;
constexpr double kSigmas = 6;
// Each run selects its faults at random, so a smaller swarm may miss a fault, or a property that
// depends on one. A swarm of this size misses a case that one run in seven reaches with a
// probability of 2 in 10 million.
constexpr uint64_t kFullCoverageRuns = 100;
constexpr uint64_t kMaxExcusedPercent = 33;

// Reports a gap that a correct scenario has by chance in a small swarm.
void add_sampling_gap(SwarmResult& swarm, std::string gap) {
  (swarm.runs >= kFullCoverageRuns ? swarm.coverage_gaps : swarm.tolerated_gaps)
      .push_back(std::move(gap));
}

double expected(const FaultRate& rate) { return double(rate.expected_millionths) / 1e6; }

// Whether a fault was injected and, if it only arms a disk error, whether a node hit that error.
bool took_effect(const SwarmResult& swarm, FaultKind kind) {
  if (kind == FaultKind::kReadError)
    return swarm.disk_faults_hit[size_t(DiskFault::kReadError)] > 0;
  if (kind == FaultKind::kSyncFailure)
    return swarm.disk_faults_hit[size_t(DiskFault::kSyncFailure)] > 0;
  return swarm.faults[size_t(kind)].hits > 0;
}

void report_ineffective_faults(const Scenario& scenario, SwarmResult& swarm) {
  const FaultPlan& plan = scenario.faults;
  for (int number = 0; number < kFaultKinds; ++number) {
    const auto kind = FaultKind(number);
    const bool configured = kind == FaultKind::kTargetedCrash ? plan.targeted_crash_per_million > 0
                                                              : plan.every_ms[size_t(number)] > 0;
    if (!configured || took_effect(swarm, kind)) continue;
    const FaultTotals& sum = swarm.faults[size_t(number)];
    if (plan.every_ms[size_t(number)] > 2 * scenario.duration_ms) {
      swarm.coverage_gaps.push_back(absl::StrFormat(
          "the fault %s is never enabled, because faults.%s is %u: use at most twice duration_ms",
          to_string(kind), fault_setting_name(kind), plan.every_ms[size_t(number)]));
      continue;
    }
    add_sampling_gap(swarm, absl::StrFormat("the fault %s never took effect (enabled in %u of %u "
                                            "runs, due %u times): use more seeds "
                                            "or longer runs, or change faults.%s",
                                            to_string(kind), sum.runs, swarm.runs,
                                            sum.rate.occurrences, fault_setting_name(kind)));
  }
}

// Adds the fault and fault point statistics of one run.
void add_faults(const Json& json, SwarmResult& swarm) {
  const Json& faults = json["faults"];
  for (int kind = 0; kind < kFaultKinds; ++kind) {
    const Json& entry = faults["kinds"][to_string(FaultKind(kind))];
    FaultTotals& sum = swarm.faults[size_t(kind)];
    sum.runs += entry["on"].get<bool>();
    sum.hits += entry["hits"].get<uint64_t>();
    for (const FaultRateField& field : kFaultRateFields)
      sum.rate.*field.field += entry["rate"][field.name].get<uint64_t>();
  }
  for (const auto& [name, count] : json["fault_points"].items()) {
    FaultPointTotals& sum = swarm.fault_points[*find_fault_point(name)];
    ++sum.runs;
    sum.reach_count += count["reached"].get<uint64_t>();
    sum.fire_count += count["fired"].get<uint64_t>();
  }
  if (faults["crashes_on"].get<bool>()) {
    ++swarm.crash_runs;
    swarm.crashes += faults["crashes"].get<uint64_t>();
  }
  for (int crash_point = 0; crash_point < kCrashPoints; ++crash_point) {
    const Json& entry = faults["crash_points"][to_string(CrashPoint(crash_point))];
    swarm.crash_points_reached[size_t(crash_point)] += entry["seen"].get<uint64_t>();
    swarm.crash_point_hits[size_t(crash_point)] += entry["hits"].get<uint64_t>();
  }
  for (int fault = 0; fault < kDiskFaults; ++fault) {
    const Json& entry = faults["disk"][to_string(DiskFault(fault))];
    swarm.disk_faults_injected[size_t(fault)] += entry["injected"].get<uint64_t>();
    swarm.disk_faults_hit[size_t(fault)] += entry["seen"].get<uint64_t>();
  }
}

}  // namespace

RunOutcome SwarmResult::outcome() const {
  bool under_tested = !coverage_gaps.empty();
  for (const SeedResult& seed : seeds) {
    if (seed.outcome == RunOutcome::kViolation) return RunOutcome::kViolation;
    under_tested |= seed.fails_swarm();
  }
  return under_tested ? RunOutcome::kUnderTested : RunOutcome::kPass;
}

uint64_t SwarmResult::low_activity_runs() const {
  return uint64_t(std::count_if(seeds.begin(), seeds.end(),
                                [](const SeedResult& seed) { return seed.is_low_activity; }));
}

absl::Status add_run(std::string_view json_line, SwarmResult& swarm) {
  const Json json = Json::parse(json_line, nullptr, false);
  if (json.is_discarded() || !json.is_object() || !json.contains("seed"))
    return absl::InvalidArgumentError("invalid run result");
  SwarmResult::SeedResult seed;
  seed.seed = json["seed"];
  const std::string outcome = json["outcome"];
  if (outcome == to_string(RunOutcome::kViolation)) {
    seed.outcome = RunOutcome::kViolation;
    const Json& first = json["violations"][0];
    seed.property = first["property"];
    seed.observed = first["text"];
    seed.signature = first["signature"];
  }
  if (json.contains("aborted")) {
    seed.reason = seed.observed;
    swarm.seeds.push_back(std::move(seed));
    ++swarm.runs;
    return absl::OkStatus();
  }
  seed.hash = json["hash"];
  seed.events = json["events"];
  seed.real_ms = json.value("real_ms", uint64_t{0});
  if (seed.outcome == RunOutcome::kViolation) {
    seed.reason = absl::StrCat(seed.property, ": ", seed.observed);
  } else if (outcome == to_string(RunOutcome::kUnderTested)) {
    seed.outcome = RunOutcome::kUnderTested;
    seed.reason = absl::StrJoin(json["untested"].get<std::vector<std::string>>(), "; ");
    seed.is_low_activity = json.value("low_activity", false);
  }
  swarm.seeds.push_back(std::move(seed));
  ++swarm.runs;
  swarm.events += json["events"].get<uint64_t>();
  swarm.simulated_us += json["simulated_us"].get<uint64_t>();
  swarm.acknowledged_writes += json["clients"]["acknowledged"].get<uint64_t>();
  swarm.unknown_outcomes += json["clients"]["unknown"].get<uint64_t>();
  swarm.nodes_lost += json["node_lost"].get<bool>();
  for (int property = 0; property < kPropertyCount; ++property) {
    const Json& count = json["properties"][to_string(Property(property))];
    swarm.properties[size_t(property)].checks += count["evaluated"].get<uint64_t>();
    swarm.properties[size_t(property)].relevant_checks += count["relevant"].get<uint64_t>();
    swarm.properties[size_t(property)].failed_checks += count["violated"].get<uint64_t>();
    swarm.properties[size_t(property)].excused_checks += count["excused"].get<uint64_t>();
  }
  for (size_t mark = 0; mark < kMarkCount; ++mark)
    swarm.runs_with_mark[mark] += json["marks"][kMarkNames[mark]] != 0;
  for (const NetworkField& field : kNetworkFields)
    swarm.network.*field.field += json["network"][field.name].get<uint64_t>();
  swarm.operators.requests += json["operators"]["requested"].get<uint64_t>();
  swarm.operators.completed += json["operators"]["done"].get<uint64_t>();
  swarm.operators.rejected += json["operators"]["rejected"].get<uint64_t>();
  swarm.operators.unknown += json["operators"]["unknown"].get<uint64_t>();
  merge_coverage_json(json["messages"], swarm.messages);
  add_faults(json, swarm);
  return absl::OkStatus();
}

std::string describe_incomplete(const SwarmResult& swarm) {
  constexpr size_t kMaxReasons = 5;
  std::string text = absl::StrCat(
      swarm.runs,
      swarm.runs == swarm.requested_runs ? "" : absl::StrCat(" of ", swarm.requested_runs),
      " runs completed");
  for (size_t i = 0; i < std::min(swarm.run_errors.size(), kMaxReasons); ++i)
    absl::StrAppend(&text, "\n  ", swarm.run_errors[i]);
  if (swarm.run_errors.size() > kMaxReasons)
    absl::StrAppend(&text, "\n  and ",
                    pluralize(swarm.run_errors.size() - kMaxReasons, "more reason"));
  return text;
}

int exit_code(const SwarmResult& swarm) {
  const RunOutcome outcome = swarm.outcome();
  if (outcome != RunOutcome::kViolation && !swarm.is_complete()) return kExitNotRun;
  return exit_code(outcome);
}

std::vector<std::string> under_tested_reasons(const SwarmResult& swarm) {
  const auto is_under_tested = [](const SwarmResult::SeedResult& seed) {
    return seed.outcome == RunOutcome::kUnderTested && seed.fails_swarm();
  };
  std::vector<std::string> reasons = swarm.coverage_gaps;
  const auto first = std::find_if(swarm.seeds.begin(), swarm.seeds.end(), is_under_tested);
  if (first != swarm.seeds.end())
    reasons.push_back(absl::StrCat(std::count_if(first, swarm.seeds.end(), is_under_tested), " of ",
                                   swarm.runs, " runs missed a threshold, such as seed ",
                                   first->seed, ": ", first->reason));
  return reasons;
}

void check_coverage(const Scenario& scenario, SwarmResult& swarm) {
  std::sort(swarm.seeds.begin(), swarm.seeds.end(),
            [](const SwarmResult::SeedResult& a, const SwarmResult::SeedResult& b) {
              return a.seed < b.seed;
            });
  if (swarm.requested_runs == 0) {
    swarm.coverage_gaps.emplace_back("this shard has no seeds: use more --seeds or fewer shards");
    return;
  }
  if (2 * swarm.low_activity_runs() > swarm.runs) {
    const auto first = std::find_if(swarm.seeds.begin(), swarm.seeds.end(),
                                    [](const auto& seed) { return seed.is_low_activity; });
    swarm.coverage_gaps.push_back(absl::StrCat(swarm.low_activity_runs(), " of ", swarm.runs,
                                               " runs acknowledged too few writes, such as seed ",
                                               first->seed, ": ", first->reason));
  }
  report_ineffective_faults(scenario, swarm);
  for (int property = 0; property < kPropertyCount; ++property) {
    const uint64_t percent = swarm.properties[size_t(property)].excused_percent();
    if (percent <= kMaxExcusedPercent) continue;
    add_sampling_gap(swarm, absl::StrCat("faults excused ", percent, "% of the checks of ",
                                         to_string(Property(property)),
                                         ": make the loss of disks and records less frequent"));
  }
  for (const Property property : scenario.minimum.required_properties) {
    if (swarm.properties[size_t(property)].relevant_checks == 0)
      add_sampling_gap(swarm,
                       absl::StrCat("the property ", to_string(property), " was never exercised"));
  }
  for (int kind = 0; kind < kFaultKinds; ++kind) {
    const FaultTotals& sum = swarm.faults[size_t(kind)];
    const double mean = expected(sum.rate);
    if (mean < kMinExpectedCount) continue;
    const std::string fault = absl::StrCat("the fault ", to_string(FaultKind(kind)));
    if (std::abs(double(sum.rate.occurrences) - mean) > kSigmas * std::sqrt(mean))
      swarm.coverage_gaps.push_back(absl::StrFormat(
          "%s was due %u times, but %.1f were expected at a configured rate of %s", fault,
          sum.rate.occurrences, mean, format_configured_rate(scenario.faults, FaultKind(kind))));
  }
  double crashes_expected = 0;
  for (const FaultKind kind : {FaultKind::kCrash, FaultKind::kPowerLoss})
    crashes_expected += expected(swarm.faults[size_t(kind)].rate);
  if (crashes_expected >= kMinExpectedCount &&
      swarm.crashes < scenario.minimum.crashes * swarm.crash_runs)
    add_sampling_gap(swarm,
                     absl::StrCat("only ", pluralize(swarm.crashes, "crash"), " occurred in the ",
                                  swarm.crash_runs, " runs with crashes enabled"));
}

}  // namespace vordb::sim::cli
