#include "server/sim/evidence/evidence.h"

#include <algorithm>
#include <functional>
#include <numeric>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "server/sim/runs/messages.h"
#include "server/sim/runs/report_tables.h"
#include "sim/checkers/promise_text.h"

namespace vordb::server {

namespace {

using Json = nlohmann::json;

// Totals over all scenarios.
struct Sums {
  explicit Sums(const std::vector<SwarmReport>& reports) {
    for (const SwarmReport& report : reports) {
      const SwarmResult& swarm = report.swarm;
      for (size_t i = 0; i < properties.size(); ++i) {
        properties[i].evaluated += swarm.properties[i].evaluated;
        properties[i].relevant += swarm.properties[i].relevant;
        properties[i].violated += swarm.properties[i].violated;
      }
      for (size_t i = 0; i < hits.size(); ++i) hits[i] += swarm.faults[i].hits;
      for (size_t i = 0; i < struck.size(); ++i) struck[i] += swarm.sites[i].struck;
      add(moments, swarm.moments);
      add(aimed, swarm.moment_hits);
      add(injected, swarm.disk_injected);
      add(seen, swarm.disk_seen);
      messages.add(swarm.messages);
    }
  }

  std::vector<sim::PropertyCount> properties = std::vector<sim::PropertyCount>(sim::kProperties);
  std::vector<uint64_t> hits = std::vector<uint64_t>(sim::kFaultKinds);
  std::vector<uint64_t> struck = std::vector<uint64_t>(sim::site_count());
  std::vector<uint64_t> moments = std::vector<uint64_t>(sim::kMoments);
  std::vector<uint64_t> aimed = std::vector<uint64_t>(sim::kMoments);
  std::vector<uint64_t> injected = std::vector<uint64_t>(sim::kDiskFaults);
  std::vector<uint64_t> seen = std::vector<uint64_t>(sim::kDiskFaults);
  sim::MessageCoverage messages;

 private:
  static void add(std::vector<uint64_t>& sums, const std::vector<uint64_t>& more) {
    for (size_t i = 0; i < sums.size(); ++i) sums[i] += more[i];
  }
};

// Lists the scenarios that satisfy `predicate`, or the exceptions if more than two thirds do.
std::string names_of(const std::vector<SwarmReport>& reports,
                     const std::function<bool(const SwarmResult&)>& holds) {
  std::vector<std::string> names, others;
  for (const SwarmReport& report : reports)
    (holds(report.swarm) ? names : others).push_back(report.scenario.name);
  if (names.empty()) return "none";
  if (others.empty()) return "all";
  if (names.size() > 2 * others.size()) return "all but " + absl::StrJoin(others, ", ");
  return absl::StrJoin(names, ", ");
}

std::vector<std::string> mutants_killed_by(const Evidence& evidence, const std::string& property) {
  return evidence.mutants ? evidence.mutants->killed_by(property) : std::vector<std::string>();
}

// The canary fails on purpose in scenarios that enable it, so it is omitted from the report.
bool is_of_canary(sim::Property property) { return property == sim::Property::kCanary; }

void add_runs(std::string& out, const Evidence& evidence) {
  out +=
      "## Runs\n\n| scenario | verdict | runs | acknowledged | crashes | simulated s | events | "
      "events/s | x real time |\n|---|---|---:|---:|---:|---:|---:|---:|---:|\n";
  for (const SwarmReport& report : evidence.reports) {
    const SwarmResult& swarm = report.swarm;
    absl::StrAppend(&out, "| ", report.scenario.name, " | ", verdict(swarm), " | ", swarm.runs,
                    " | ", swarm.acknowledged, " | ", swarm.crashes, " | ",
                    swarm.simulated_us / 1'000'000, " | ", swarm.events, " | ",
                    rate(swarm.events, swarm.real_ms), " | ",
                    rate(swarm.simulated_us / 1'000'000, swarm.real_ms), " |\n");
  }
}

void add_properties(std::string& out, const Evidence& evidence, const Sums& sums) {
  out +=
      "\n## Properties\n\nA property is evaluated whenever the state that it covers may have "
      "changed. A check is *relevant* if the covered situation actually occurred, so that a bug "
      "would have been detected.\n\n"
      "| property | description | evaluated | relevant | relevant in scenarios | mutants killed |\n"
      "|---|---|---:|---:|---|---|\n";
  for (int i = 0; i < sim::kProperties; ++i) {
    const auto property = sim::Property(i);
    if (is_of_canary(property)) continue;
    const sim::PropertyCount& count = sums.properties[size_t(i)];
    absl::StrAppend(
        &out, "| `", to_string(property), "` | ", sim::promise_of(property), " | ", count.evaluated,
        " | ", count.relevant, " | ",
        names_of(
            evidence.reports,
            [i](const SwarmResult& swarm) { return swarm.properties[size_t(i)].relevant > 0; }),
        " | ", absl::StrJoin(mutants_killed_by(evidence, to_string(property)), ", "), " |\n");
  }
}

void add_faults(std::string& out, const Evidence& evidence, const Sums& sums) {
  out +=
      "\n## Faults\n\nThe faults are described in [fault_model.md](fault_model.md).\n\n"
      "| fault | hits | scenarios |\n|---|---:|---|\n";
  for (size_t i = 0; i < sums.hits.size(); ++i)
    absl::StrAppend(&out, "| ", to_string(sim::FaultKind(i)), " | ", sums.hits[i], " | ",
                    names_of(evidence.reports,
                             [i](const SwarmResult& swarm) { return swarm.faults[i].hits > 0; }),
                    " |\n");
  out += "\n| crash point | reached | crashes |\n|---|---:|---:|\n";
  for (size_t i = 0; i < sums.moments.size(); ++i)
    absl::StrAppend(&out, "| ", to_string(sim::Moment(i)), " | ", sums.moments[i], " | ",
                    sums.aimed[i], " |\n");
  out += "\n| disk fault | injected | affected a read |\n|---|---:|---:|\n";
  for (size_t i = 0; i < sums.injected.size(); ++i)
    absl::StrAppend(&out, "| ", to_string(sim::DiskFault(i)), " | ", sums.injected[i], " | ",
                    sums.seen[i], " |\n");
  const size_t silent = size_t(std::count(sums.struck.begin(), sums.struck.end(), 0));
  absl::StrAppend(&out, "\nOf the ", sim::site_count(), " fault points (`core/env/buggify.h`), ",
                  sim::site_count() - silent, " fired, ",
                  std::accumulate(sums.struck.begin(), sums.struck.end(), uint64_t{0}),
                  " times in total.\n");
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

std::vector<std::string> gaps_of(const Evidence& evidence) {
  const Sums sums(evidence.reports);
  std::vector<std::string> gaps;
  for (int i = 0; i < sim::kProperties; ++i) {
    const std::string name = to_string(sim::Property(i));
    if (is_of_canary(sim::Property(i))) continue;
    if (sums.properties[size_t(i)].relevant == 0)
      gaps.push_back("property " + name + ": never exercised");
    if (evidence.mutants && mutants_killed_by(evidence, name).empty())
      gaps.push_back("property " + name + ": not violated by any mutant");
  }
  for (size_t i = 0; i < sums.hits.size(); ++i) {
    if (sums.hits[i] == 0)
      gaps.push_back(absl::StrCat("fault ", to_string(sim::FaultKind(i)), ": never took effect"));
  }
  for (size_t i = 0; i < sums.moments.size(); ++i) {
    if (sums.aimed[i] == 0)
      gaps.push_back(
          absl::StrCat("crash point ", to_string(sim::Moment(i)), ": no crash was injected"));
  }
  for (size_t i = 0; i < sums.injected.size(); ++i) {
    if (sums.seen[i] == 0)
      gaps.push_back(
          absl::StrCat("disk fault ", to_string(sim::DiskFault(i)), ": never affected a read"));
  }
  for (size_t i = 0; i < sums.struck.size(); ++i) {
    if (sums.struck[i] == 0)
      gaps.push_back(absl::StrCat("fault point ", sim::site_name(i), ": never fired"));
  }
  for (const std::string& unmet : unmet_messages(sums.messages)) gaps.push_back(unmet);
  if (evidence.mutants) {
    for (const MutantResult& mutant : evidence.mutants->mutants) {
      if (mutant.verdict() != MutantVerdict::kKilled)
        gaps.push_back("mutant " + mutant.name + ": " + to_string(mutant.verdict()));
    }
  } else {
    gaps.push_back("mutation testing was not run");
  }
  if (!evidence.laws.is_array())
    gaps.push_back("no proof results: `vordb-proofs` is missing or failed");
  for (const SearchOutcome& search : evidence.searches) {
    const sim::explore::Exploration& exploration = search.exploration;
    const std::string name = "model " + std::string(exploration.name) + ": ";
    if (!search.explored.complete)
      gaps.push_back(absl::StrCat(name, "explored only to depth ", search.explored.depth));
    for (const std::string& what :
         never_seen(exploration, search.explored.figures, exploration.all_orders))
      gaps.push_back(name + what);
  }
  return gaps;
}

std::string markdown_of(const Evidence& evidence) {
  const Sums sums(evidence.reports);
  std::string out = "# Verification report\n\nGenerated by `" + evidence.command + "`";
  if (!evidence.commit.empty()) absl::StrAppend(&out, " at commit `", evidence.commit, "`");
  absl::StrAppend(&out, ". Seeds start at ",
                  evidence.reports.empty() ? 0 : evidence.reports[0].swarm.seeds.front().seed,
                  "; each commit uses different seeds.\n\n");
  add_runs(out, evidence);
  add_properties(out, evidence, sums);
  out += markdown_of(strengths_of(evidence.laws, evidence.searches, evidence.reports));
  add_faults(out, evidence, sums);
  add_mutant_results(out, evidence.mutants);
  out +=
      "\n## Coverage gaps\n\n[fault_model.md](fault_model.md) lists the faults that the simulator "
      "does not model. The following cases are modeled but were not covered by these runs:\n\n";
  const std::vector<std::string> gaps = gaps_of(evidence);
  for (const std::string& gap : gaps) absl::StrAppend(&out, "- ", gap, "\n");
  if (gaps.empty()) out += "None.\n";
  return out;
}

std::string json_of(const Evidence& evidence) {
  Json out = {
      {"commit", evidence.commit},
      {"command", evidence.command},
      {"swarms", Json::array()},
      {"gaps", gaps_of(evidence)},
      {"strengths", json_of(strengths_of(evidence.laws, evidence.searches, evidence.reports))},
      {"mutants", evidence.mutants ? json_of(*evidence.mutants) : Json()}};
  for (const SwarmReport& report : evidence.reports) {
    Json swarm = json_of(report);
    swarm.erase("seeds");
    out["swarms"].push_back(std::move(swarm));
  }
  return out.dump(1, ' ', false, Json::error_handler_t::replace) + "\n";
}

}  // namespace vordb::server
