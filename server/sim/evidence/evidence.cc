#include "server/sim/evidence/evidence.h"

#include <algorithm>
#include <functional>
#include <numeric>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "server/sim/runs/message_coverage_report.h"
#include "server/sim/runs/report_tables.h"
#include "sim/checkers/property_description.h"

namespace vordb::server {

namespace {

using Json = nlohmann::json;

// Totals over all scenarios.
struct EvidenceTotals {
  explicit EvidenceTotals(const std::vector<SwarmReport>& reports) {
    for (const SwarmReport& report : reports) {
      const SwarmResult& swarm = report.swarm;
      for (size_t i = 0; i < properties.size(); ++i) {
        properties[i].checks += swarm.properties[i].checks;
        properties[i].relevant_checks += swarm.properties[i].relevant_checks;
        properties[i].failed_checks += swarm.properties[i].failed_checks;
      }
      for (size_t i = 0; i < hits.size(); ++i) hits[i] += swarm.faults[i].hits;
      for (size_t i = 0; i < fired.size(); ++i) fired[i] += swarm.fault_points[i].fire_count;
      add(crash_points, swarm.crash_points_reached);
      add(targeted_crashes, swarm.crash_point_hits);
      add(injected, swarm.disk_faults_injected);
      add(seen, swarm.disk_faults_hit);
      messages.add(swarm.messages);
    }
  }

  std::vector<sim::PropertyCount> properties = std::vector<sim::PropertyCount>(sim::kPropertyCount);
  std::vector<uint64_t> hits = std::vector<uint64_t>(sim::kFaultKinds);
  std::vector<uint64_t> fired = std::vector<uint64_t>(sim::fault_point_count());
  std::vector<uint64_t> crash_points = std::vector<uint64_t>(sim::kCrashPoints);
  std::vector<uint64_t> targeted_crashes = std::vector<uint64_t>(sim::kCrashPoints);
  std::vector<uint64_t> injected = std::vector<uint64_t>(sim::kDiskFaults);
  std::vector<uint64_t> seen = std::vector<uint64_t>(sim::kDiskFaults);
  sim::MessageCoverage messages;

 private:
  static void add(std::vector<uint64_t>& totals, const std::vector<uint64_t>& values) {
    for (size_t i = 0; i < totals.size(); ++i) totals[i] += values[i];
  }
};

// Lists the scenarios that satisfy `predicate`, or the exceptions if more than two thirds do.
std::string scenarios_where(const std::vector<SwarmReport>& reports,
                            const std::function<bool(const SwarmResult&)>& predicate) {
  std::vector<std::string> names, others;
  for (const SwarmReport& report : reports)
    (predicate(report.swarm) ? names : others).push_back(report.scenario.name);
  if (names.empty()) return "none";
  if (others.empty()) return "all";
  if (names.size() > 2 * others.size()) return "all but " + absl::StrJoin(others, ", ");
  return absl::StrJoin(names, ", ");
}

std::vector<std::string> mutants_killed_by(const VerificationResults& evidence,
                                           const std::string& property) {
  return evidence.mutants ? evidence.mutants->killed_by(property) : std::vector<std::string>();
}

// The canary fails on purpose in scenarios that enable it, so it is omitted from the report.
void add_runs(std::string& out, const VerificationResults& evidence) {
  out +=
      "## Runs\n\n| scenario | verdict | runs | acknowledged | crashes | simulated s | events | "
      "events/s | x real time |\n|---|---|---:|---:|---:|---:|---:|---:|---:|\n";
  for (const SwarmReport& report : evidence.reports) {
    const SwarmResult& swarm = report.swarm;
    absl::StrAppend(&out, "| ", report.scenario.name, " | ", verdict(swarm), " | ", swarm.runs,
                    " | ", swarm.acknowledged_writes, " | ", swarm.crashes, " | ",
                    swarm.simulated_us / 1'000'000, " | ", swarm.events, " | ",
                    format_rate(swarm.events, swarm.real_ms), " | ",
                    format_rate(swarm.simulated_us / 1'000'000, swarm.real_ms), " |\n");
  }
}

void add_properties(std::string& out, const VerificationResults& evidence,
                    const EvidenceTotals& totals) {
  out +=
      "\n## Properties\n\nA property is evaluated whenever the state that it covers may have "
      "changed. A check is *relevant* if the covered situation actually occurred, so that a bug "
      "would have been detected.\n\n"
      "| property | description | evaluated | relevant | relevant in scenarios | mutants killed |\n"
      "|---|---|---:|---:|---|---|\n";
  for (int i = 0; i < sim::kPropertyCount; ++i) {
    const auto property = sim::Property(i);
    if (!is_product_property(property)) continue;
    const sim::PropertyCount& count = totals.properties[size_t(i)];
    absl::StrAppend(&out, "| `", to_string(property), "` | ", sim::describe_property(property),
                    " | ", count.checks, " | ", count.relevant_checks, " | ",
                    scenarios_where(evidence.reports,
                                    [i](const SwarmResult& swarm) {
                                      return swarm.properties[size_t(i)].relevant_checks > 0;
                                    }),
                    " | ", absl::StrJoin(mutants_killed_by(evidence, to_string(property)), ", "),
                    " |\n");
  }
}

void add_faults(std::string& out, const VerificationResults& evidence,
                const EvidenceTotals& totals) {
  out +=
      "\n## Faults\n\nThe faults are described in the [fault model](fault-model.md).\n\n"
      "| fault | hits | scenarios |\n|---|---:|---|\n";
  for (size_t i = 0; i < totals.hits.size(); ++i)
    absl::StrAppend(
        &out, "| ", to_string(sim::FaultKind(i)), " | ", totals.hits[i], " | ",
        scenarios_where(evidence.reports,
                        [i](const SwarmResult& swarm) { return swarm.faults[i].hits > 0; }),
        " |\n");
  out += "\n| crash point | reached | crashes |\n|---|---:|---:|\n";
  for (size_t i = 0; i < totals.crash_points.size(); ++i)
    absl::StrAppend(&out, "| ", to_string(sim::CrashPoint(i)), " | ", totals.crash_points[i], " | ",
                    totals.targeted_crashes[i], " |\n");
  out += "\n| disk fault | injected | affected a read |\n|---|---:|---:|\n";
  for (size_t i = 0; i < totals.injected.size(); ++i)
    absl::StrAppend(&out, "| ", to_string(sim::DiskFault(i)), " | ", totals.injected[i], " | ",
                    totals.seen[i], " |\n");
  const size_t unfired = size_t(std::count(totals.fired.begin(), totals.fired.end(), 0));
  absl::StrAppend(
      &out, "\nOf the ", sim::fault_point_count(), " fault points (`core/env/buggify.h`), ",
      sim::fault_point_count() - unfired, " fired, ",
      std::accumulate(totals.fired.begin(), totals.fired.end(), uint64_t{0}), " times in total.\n");
}

void add_mutant_results(std::string& out, const std::optional<MutantReport>& report) {
  out += "\n## Mutants\n\n";
  if (!report) {
    out +=
        "Mutation testing was not run. Run `vordb-sim mutants -o FILE`, then `vordb-sim verify "
        "--mutants FILE`.\n";
    return;
  }
  absl::StrAppend(&out, "At commit `", report->commit, "`, ", report->summary(),
                  ". A check kills a mutant if it fails with the mutant and passes without it. "
                  "Checks that were not run are omitted.");
  if (report->median_seeds() > 0)
    absl::StrAppend(&out, " Median number of seeds for a scenario kill: ", report->median_seeds(),
                    ".");
  out += "\n\n| mutant | result | checks |\n|---|---|---|\n";
  for (const MutantResult& mutant : report->mutants) {
    const std::string checks = absl::StrReplaceAll(mutant.describe(), {{"|", "\\|"}, {"*", "\\*"}});
    absl::StrAppend(&out, "| ", mutant.name, " | ", to_string(mutant.verdict()), " | ", checks,
                    " |\n");
  }
}

}  // namespace

std::vector<std::string> find_coverage_gaps(const VerificationResults& evidence) {
  const EvidenceTotals totals(evidence.reports);
  std::vector<std::string> gaps;
  for (const SwarmReport& report : evidence.reports) {
    for (const std::string& reason : under_tested_reasons(report.swarm))
      gaps.push_back(absl::StrCat("scenario ", report.scenario.name, ": ", reason));
  }
  for (int i = 0; i < sim::kPropertyCount; ++i) {
    const std::string name = to_string(sim::Property(i));
    if (!is_product_property(sim::Property(i))) continue;
    if (totals.properties[size_t(i)].relevant_checks == 0)
      gaps.push_back("property " + name + ": never exercised");
    if (evidence.mutants && mutants_killed_by(evidence, name).empty())
      gaps.push_back("property " + name + ": not violated by any mutant");
  }
  for (size_t i = 0; i < totals.hits.size(); ++i) {
    if (totals.hits[i] == 0)
      gaps.push_back(absl::StrCat("fault ", to_string(sim::FaultKind(i)), ": never took effect"));
  }
  for (size_t i = 0; i < totals.crash_points.size(); ++i) {
    if (totals.targeted_crashes[i] == 0)
      gaps.push_back(
          absl::StrCat("crash point ", to_string(sim::CrashPoint(i)), ": no crash was injected"));
  }
  for (size_t i = 0; i < totals.injected.size(); ++i) {
    if (totals.seen[i] == 0)
      gaps.push_back(
          absl::StrCat("disk fault ", to_string(sim::DiskFault(i)), ": never affected a read"));
  }
  for (size_t i = 0; i < totals.fired.size(); ++i) {
    if (totals.fired[i] == 0)
      gaps.push_back(absl::StrCat("fault point ", sim::fault_point_name(i), ": never fired"));
  }
  for (const std::string& uncovered : uncovered_messages(totals.messages))
    gaps.push_back(uncovered);
  if (evidence.mutants) {
    for (const MutantResult& mutant : evidence.mutants->mutants) {
      if (mutant.verdict() != MutantVerdict::kKilled)
        gaps.push_back("mutant " + mutant.name + ": " + to_string(mutant.verdict()));
    }
  } else {
    gaps.emplace_back("mutation testing was not run");
  }
  if (!evidence.proof_results.is_array())
    gaps.emplace_back("no proof results: `vordb-proofs` is missing or failed");
  for (const SearchOutcome& search : evidence.searches) {
    const sim::explore::Exploration& exploration = search.exploration;
    const std::string name = "model " + std::string(exploration.name) + ": ";
    if (!search.result.is_complete)
      gaps.push_back(absl::StrCat(name, "explored only to depth ", search.result.depth));
    for (const std::string& gap :
         coverage_gaps(exploration, search.result.stats, exploration.exhaustive))
      gaps.push_back(name + gap);
  }
  return gaps;
}

std::string to_markdown(const VerificationResults& evidence) {
  const EvidenceTotals totals(evidence.reports);
  std::string out = "# Verification report\n\nGenerated by `" + evidence.command + "`";
  if (!evidence.commit.empty()) absl::StrAppend(&out, " at commit `", evidence.commit, "`");
  absl::StrAppend(&out, ". Seeds start at ",
                  evidence.reports.empty() ? 0 : evidence.reports[0].swarm.seeds.front().seed,
                  "; each commit uses different seeds.\n\n");
  add_runs(out, evidence);
  add_properties(out, evidence, totals);
  out +=
      to_markdown(collect_assurances(evidence.proof_results, evidence.searches, evidence.reports));
  add_faults(out, evidence, totals);
  add_mutant_results(out, evidence.mutants);
  out +=
      "\n## Coverage gaps\n\nThe [fault model](fault-model.md) lists the faults that the simulator "
      "does not model. The following cases are modeled but were not covered by these runs:\n\n";
  const std::vector<std::string> gaps = find_coverage_gaps(evidence);
  for (const std::string& gap : gaps) absl::StrAppend(&out, "- ", gap, "\n");
  if (gaps.empty()) out += "None.\n";
  return out;
}

std::string to_json(const VerificationResults& evidence) {
  Json out = {{"commit", evidence.commit},
              {"command", evidence.command},
              {"swarms", Json::array()},
              {"gaps", find_coverage_gaps(evidence)},
              {"assurance", to_json(collect_assurances(evidence.proof_results, evidence.searches,
                                                       evidence.reports))},
              {"mutants", evidence.mutants ? to_json(*evidence.mutants) : Json()}};
  for (const SwarmReport& report : evidence.reports) {
    Json swarm = to_json(report);
    swarm.erase("seeds");
    out["swarms"].push_back(std::move(swarm));
  }
  return out.dump(1, ' ', false, Json::error_handler_t::replace) + "\n";
}

}  // namespace vordb::server
