#include "sim/cli/runs/swarm_report.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "server/common/display_width.h"
#include "sim/cli/common/exit_code.h"
#include "sim/cli/runs/message_coverage_report.h"
#include "sim/cli/runs/report_tables.h"
#include "sim/cli/runs/stats_json.h"
#include "sim/random/fault_point_injector.h"
#include "sim/random/pluralize.h"
#include "sim/random/printable.h"
#include "sim/replay/provenance.h"

namespace vordb::sim::cli {

namespace {

using Json = nlohmann::json;

constexpr uint64_t kSeedsListed = 10;
constexpr size_t kMaxReason = 300;

// Appends one line for each of the first seeds with this outcome.
void append_seeds(std::string& out, const SwarmResult& swarm, RunOutcome outcome) {
  uint64_t found = 0;
  for (const SwarmResult::SeedResult& seed : swarm.seeds) {
    if (seed.outcome != outcome || ++found > kSeedsListed) continue;
    absl::StrAppend(&out, "seed ", seed.seed, ": ", to_string(outcome), ": ",
                    printable(seed.reason, kMaxReason), "\n");
  }
  if (found > kSeedsListed)
    absl::StrAppend(&out, "and ", found - kSeedsListed, " more seeds: ", to_string(outcome), "\n");
}

// Explains why a swarm passes although some of its runs are under-tested. Otherwise returns "".
std::string describe_tolerated_runs(const SwarmResult& swarm) {
  if (swarm.low_activity_runs() == 0 || swarm.outcome() != RunOutcome::kPass) return "";
  return absl::StrCat(swarm.low_activity_runs(), " of ", swarm.runs,
                      " runs acknowledged too few writes; up to half are tolerated\n");
}

// Pads by display columns; printf() would count bytes.
std::string padded(const std::string& text, size_t columns) {
  return text + std::string(columns - std::min(columns, server::display_width(text)), ' ');
}

}  // namespace

const char* verdict(const SwarmResult& swarm) {
  const RunOutcome outcome = swarm.outcome();
  return outcome != RunOutcome::kViolation && !swarm.is_complete() ? "NOT RUN" : to_string(outcome);
}

std::string format_report(const Scenario& scenario, const SwarmResult& swarm) {
  std::string out;
  append_seeds(out, swarm, RunOutcome::kViolation);
  append_seeds(out, swarm, RunOutcome::kUnderTested);
  out += describe_tolerated_runs(swarm);
  for (const std::string& gap : swarm.tolerated_gaps)
    absl::StrAppend(&out, "tolerated in a small swarm: ", gap, "\n");
  for (const std::string& reason : under_tested_reasons(swarm))
    absl::StrAppend(&out, "under-tested: ", reason, "\n");
  absl::StrAppendFormat(&out, "%s: %s, %u runs, %u events (%s/s), %u s simulated in %u ms\n",
                        scenario.name, verdict(swarm), swarm.runs, swarm.events,
                        format_rate(swarm.events, swarm.real_ms), swarm.simulated_us / 1'000'000,
                        swarm.real_ms);
  absl::StrAppendFormat(&out,
                        "%u writes acknowledged, %u with an unknown outcome, "
                        "%u runs ended by corruption\n",
                        swarm.acknowledged_writes, swarm.unknown_outcomes, swarm.nodes_lost);
  return out;
}

std::string format_statistics(const Scenario& scenario, const SwarmResult& swarm) {
  std::string out;
  append_property_table(out, swarm.properties);
  append_fault_header(out);
  for (int kind = 0; kind < kFaultKinds; ++kind) {
    if (swarm.faults[size_t(kind)].runs > 0)
      append_fault_row(out, scenario.faults, FaultKind(kind), swarm.faults[size_t(kind)]);
  }
  absl::StrAppendFormat(&out, "\n%-28s %12s %12s\n", "crash point", "reached", "crashes");
  for (int crash_point = 0; crash_point < kCrashPoints; ++crash_point)
    absl::StrAppendFormat(&out, "%-28s %12u %12u\n", to_string(CrashPoint(crash_point)),
                          swarm.crash_points_reached[size_t(crash_point)],
                          swarm.crash_point_hits[size_t(crash_point)]);
  absl::StrAppendFormat(&out, "\n%-28s %12s %12s\n", "disk fault", "injected", "seen");
  for (int fault = 0; fault < kDiskFaults; ++fault) {
    if (swarm.disk_faults_injected[size_t(fault)] > 0)
      absl::StrAppendFormat(&out, "%-28s %12u %12u\n", to_string(DiskFault(fault)),
                            swarm.disk_faults_injected[size_t(fault)],
                            swarm.disk_faults_hit[size_t(fault)]);
  }
  append_fault_point_table(out, swarm.fault_points);
  if (const std::vector<std::string> unfired = unfired_fault_points(swarm.fault_points);
      !unfired.empty())
    absl::StrAppend(&out, "never fired: ", absl::StrJoin(unfired, ", "), "\n");
  std::vector<std::string> unreached;
  absl::StrAppendFormat(&out, "\n%-28s %12s\n", "coverage mark", "runs");
  for (size_t mark = 0; mark < kMarkCount; ++mark) {
    if (swarm.runs_with_mark[mark] == 0) {
      unreached.emplace_back(kMarkNames[mark]);
    } else {
      absl::StrAppendFormat(&out, "%-28s %12u\n", kMarkNames[mark], swarm.runs_with_mark[mark]);
    }
  }
  if (!unreached.empty())
    absl::StrAppend(&out, "never reached: ", absl::StrJoin(unreached, ", "), "\n");
  if (swarm.network.sent > 0) {
    append_cluster_table(out, swarm.network, swarm.operators);
    append_message_table(out, swarm.messages);
  }
  return out;
}

Json to_json(const SwarmReport& report) {
  const SwarmResult& swarm = report.swarm;
  const Scenario& scenario = report.scenario;
  Json json = {{"scenario", scenario.name},
               {"outcome", verdict(swarm)},
               {"requested", swarm.requested_runs},
               {"runs", swarm.runs},
               {"not_run", swarm.run_errors},
               {"events", swarm.events},
               {"simulated_us", swarm.simulated_us},
               {"real_ms", swarm.real_ms},
               {"acknowledged", swarm.acknowledged_writes},
               {"network", to_json(swarm.network)},
               {"operators", to_json(swarm.operators)},
               {"messages", to_json(swarm.messages)},
               {"untested", swarm.coverage_gaps},
               {"tolerated", swarm.tolerated_gaps}};
  for (int property = 0; property < kPropertyCount; ++property) {
    const PropertyCount& count = swarm.properties[size_t(property)];
    json["properties"][to_string(Property(property))] = {{"evaluated", count.checks},
                                                         {"relevant", count.relevant_checks},
                                                         {"violated", count.failed_checks},
                                                         {"excused", count.excused_checks}};
  }
  for (int kind = 0; kind < kFaultKinds; ++kind) {
    const FaultTotals& sum = swarm.faults[size_t(kind)];
    Json& entry = json["faults"][to_string(FaultKind(kind))];
    entry = to_json(sum.rate);
    entry["configured"] = format_configured_rate(scenario.faults, FaultKind(kind));
    entry["runs"] = sum.runs;
    entry["hits"] = sum.hits;
  }
  json["fault_points"] = Json::object();
  for (size_t fault_point = 0; fault_point < fault_point_count(); ++fault_point) {
    const FaultPointTotals& sum = swarm.fault_points[fault_point];
    json["fault_points"][fault_point_name(fault_point)] = {
        {"runs", sum.runs}, {"reached", sum.reach_count}, {"fired", sum.fire_count}};
  }
  json["unfired_fault_points"] = unfired_fault_points(swarm.fault_points);
  json["marks"] = marks_to_json(swarm.runs_with_mark);
  json["seeds"] = Json::array();
  for (const SwarmResult::SeedResult& seed : swarm.seeds)
    json["seeds"].push_back({{"seed", seed.seed},
                             {"outcome", to_string(seed.outcome)},
                             {"hash", seed.hash},
                             {"events", seed.events},
                             {"reason", seed.reason},
                             {"low_activity", seed.is_low_activity},
                             {"signature", seed.signature}});
  json["failures"] = Json::array();
  for (const Failure& failure : report.failures)
    json["failures"].push_back({{"signature", failure.signature},
                                {"property", failure.property},
                                {"expected", failure.expected},
                                {"seen", failure.observed},
                                {"count", failure.count},
                                {"seed", failure.seed},
                                {"events", failure.events},
                                {"timeline", failure.timeline},
                                {"recording", failure.recording},
                                {"shrunk_recording", failure.shrunk_recording},
                                {"replay", report.replay_command(failure)}});
  return json;
}

std::string format_summary_table(const std::vector<SwarmReport>& reports) {
  uint64_t runs = 0, requested = 0, events = 0, real_ms = 0;
  size_t failures = 0;
  for (const SwarmReport& report : reports) {
    runs += report.swarm.runs;
    requested += report.swarm.requested_runs;
    events += report.swarm.events;
    real_ms += report.swarm.real_ms;
    failures += report.failures.size();
  }
  std::string out;
  absl::StrAppendFormat(&out, "\n%-24s %-12s %9s %9s %12s\n", "scenario", "outcome", "runs",
                        "failures", "events/s");
  for (const SwarmReport& report : reports)
    absl::StrAppendFormat(&out, "%s %-12s %9u %9u %12s\n", padded(report.scenario.name, 24),
                          verdict(report.swarm), report.swarm.runs, report.failures.size(),
                          format_rate(report.swarm.events, report.swarm.real_ms));
  absl::StrAppendFormat(&out, "%u of %u runs, %s, %u events (%s/s)\n", runs, requested,
                        pluralize(failures, "distinct failure"), events,
                        format_rate(events, real_ms));
  return out;
}

int exit_code(const std::vector<SwarmReport>& reports) {
  int worst = kExitPass;
  for (const SwarmReport& report : reports) {
    const int code = exit_code(report.swarm);
    for (const int worse : {kExitViolation, kExitNotRun, kExitUnderTested}) {
      if (code != worse && worst != worse) continue;
      worst = worse;
      break;
    }
  }
  return worst;
}

// Formats the summary of a swarm as GitHub Markdown (see swarm_report.h).

namespace {

constexpr size_t kMaxLine = 300;

// Escapes text from a run, so that it is not interpreted as markup.
std::string escaped(const std::string& text) {
  return absl::StrReplaceAll(printable(text, kMaxLine), {{"&", "&amp;"},
                                                         {"<", "&lt;"},
                                                         {">", "&gt;"},
                                                         {"|", "&#124;"},
                                                         {"`", "&#96;"},
                                                         {"*", "&#42;"},
                                                         {"_", "&#95;"}});
}

// Wraps `text` in a code fence that is longer than any run of backticks in it.
std::string fenced(const std::string& kind, const std::string& text) {
  std::string fence = "```";
  while (text.contains(fence)) fence += '`';
  return absl::StrCat(fence, kind, "\n", text, text.ends_with('\n') ? "" : "\n", fence, "\n\n");
}

void add_failure(std::string& out, const SwarmReport& report, const Failure& failure) {
  absl::StrAppend(&out, "<details>\n<summary><code>", failure.signature, "</code>: ", failure.count,
                  " of ", report.swarm.runs, " runs of ", escaped(report.scenario.name),
                  "</summary>\n\n");
  absl::StrAppend(&out, "Expected: ", escaped(failure.expected),
                  "  \nObserved: ", escaped(failure.observed), "\n\n");
  if (!failure.timeline.empty()) out += fenced("text", failure.timeline);
  absl::StrAppend(&out, fenced("sh", report.replay_command(failure)), "</details>\n\n");
}

}  // namespace

std::string to_markdown(const std::vector<SwarmReport>& reports) {
  std::string out =
      "## vordb-sim swarm\n\n| scenario | outcome | runs | failed | events/s |\n"
      "|---|---|---:|---:|---:|\n";
  for (const SwarmReport& report : reports) {
    uint64_t failed = 0;
    for (const Failure& failure : report.failures) failed += failure.count;
    absl::StrAppend(&out, "| ", escaped(report.scenario.name), " | ", verdict(report.swarm), " | ",
                    report.swarm.runs, " of ", report.swarm.requested_runs, " | ", failed, " | ",
                    format_rate(report.swarm.events, report.swarm.real_ms), " |\n");
  }
  out += "\n";
  for (const SwarmReport& report : reports) {
    const std::vector<std::string> reasons = under_tested_reasons(report.swarm);
    for (const std::string& reason : reasons)
      absl::StrAppend(&out, "- ", escaped(report.scenario.name),
                      " is under-tested: ", escaped(reason), "\n");
    if (!reasons.empty()) out += "\n";
    if (const std::string note = describe_tolerated_runs(report.swarm); !note.empty())
      absl::StrAppend(&out, "- ", escaped(report.scenario.name), ": ", note, "\n");
    for (const Failure& failure : report.failures) add_failure(out, report, failure);
  }
  return absl::StrCat(out, "Version ", provenance().version, ". Reproduce with:\n\n",
                      fenced("sh", provenance().command));
}

}  // namespace vordb::sim::cli
