#include "server/sim/evidence/assurance.h"

#include <map>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "sim/random/pluralize.h"

namespace vordb::server {

namespace {

using Json = nlohmann::json;
using sim::Property;
using sim::explore::CheckedProperty;

// Maps a property of the model checker to the equivalent property of the simulator.
Property property_of(CheckedProperty checked) {
  switch (checked) {
    case CheckedProperty::kReadYourWrites:
      return Property::kQuorumReadYourWrites;
    case CheckedProperty::kConvergence:
    case CheckedProperty::kAdminCompletion:
      return Property::kClusterConvergence;
    case CheckedProperty::kConfigurationAgreement:
      return Property::kConfigurationAgreement;
  }
  return Property::kClusterConvergence;
}

void add_proofs(const Json& laws, const std::string& property, std::vector<Assurance>& assurances) {
  std::map<std::string, std::vector<std::string>> proved;  // law names, by bounds
  std::vector<std::string> refuted;
  for (const Json& law : laws) {
    if (law["property"] != property) continue;
    const auto name = law["law"].get<std::string>();
    if (law["holds"].get<bool>()) {
      proved[law["bounds"].get<std::string>()].push_back(name);
    } else {
      refuted.push_back(name);
    }
  }
  std::vector<std::string> groups;
  groups.reserve(proved.size());
  for (const auto& [bounds, names] : proved)
    groups.push_back(absl::StrCat(absl::StrJoin(names, ", "), " (", bounds, ")"));
  if (!groups.empty())
    assurances.push_back(
        {property, "proofs", "proved for all values", absl::StrJoin(groups, "; ")});
  if (!refuted.empty())
    assurances.push_back({property, "proofs", "VIOLATED", absl::StrJoin(refuted, ", "), true});
}

std::string assurance_level(const SearchOutcome& search) {
  if (search.result.has_violation()) return "VIOLATED";
  if (!search.result.is_complete) return "incomplete";
  if (search.exploration.exhaustive) return "complete: all interleavings within bounds";
  const size_t deviations = search.exploration.deviations;
  if (deviations == 0) return "complete: default schedule with client requests at any point";
  return "complete: at most " + sim::pluralize(deviations, "deviation") +
         " from the default schedule";
}

void add_explorations(const std::vector<SearchOutcome>& searches, Property property,
                      std::vector<Assurance>& assurances) {
  std::map<std::string, std::vector<std::string>> names;  // model names, by assurance level
  for (const SearchOutcome& search : searches) {
    const bool exhaustive = search.exploration.exhaustive;
    for (const CheckedProperty checked : checked_properties(search.exploration, exhaustive)) {
      const bool tested =
          search.result.has_violation() || search.result.stats.relevant_checks[size_t(checked)] > 0;
      if (tested && property_of(checked) == property)
        names[assurance_level(search)].emplace_back(search.exploration.name);
    }
  }
  for (const auto& [level, models] : names)
    assurances.push_back({to_string(property), "model checking", level, absl::StrJoin(models, ", "),
                          level == "VIOLATED"});
}

void add_samples(const std::vector<SwarmReport>& swarms, Property property,
                 std::vector<Assurance>& assurances) {
  uint64_t runs = 0, relevant = 0, violated = 0;
  for (const SwarmReport& report : swarms) {
    const sim::PropertyCount& count = report.swarm.properties[size_t(property)];
    runs += count.relevant_checks > 0 ? report.swarm.runs : 0;
    relevant += count.relevant_checks;
    violated += count.failed_checks;
  }
  if (relevant == 0) return;
  assurances.push_back({to_string(property), "simulation", violated > 0 ? "VIOLATED" : "sampled",
                        absl::StrCat(sim::pluralize(relevant, "relevant check"), " in ",
                                     sim::pluralize(runs, "run")),
                        violated > 0});
}

}  // namespace

std::vector<Assurance> collect_assurances(const Json& laws,
                                          const std::vector<SearchOutcome>& searches,
                                          const std::vector<SwarmReport>& swarms) {
  std::vector<Assurance> assurances;
  for (int i = 0; i < sim::kPropertyCount; ++i) {
    const auto property = Property(i);
    if (!is_product_property(property)) continue;
    add_proofs(laws, to_string(property), assurances);
    add_explorations(searches, property, assurances);
    add_samples(swarms, property, assurances);
  }
  return assurances;
}

std::string to_markdown(const std::vector<Assurance>& assurances) {
  std::string out =
      "\n## Assurance levels\n\n"
      "Each property is checked by up to three methods ([overview](overview.md)). "
      "*Proved*: it holds for all values of timestamps, counters and totals, up to the number of "
      "mutations in parentheses. *Complete*: no reachable state of the listed models violates it "
      "(see `vordb-sim explore --list`). *Sampled*: no simulated run violated it. No method proves "
      "liveness over unbounded time: model checking stops when the cluster is quiescent.\n\n"
      "| property | method | assurance level | evidence |\n|---|---|---|---|\n";
  for (const Assurance& each : assurances)
    absl::StrAppend(&out, "| `", each.property, "` | ", each.method, " | ", each.level, " | ",
                    each.evidence, " |\n");
  return out;
}

Json to_json(const std::vector<Assurance>& assurances) {
  Json out = Json::array();
  for (const Assurance& each : assurances)
    out.push_back({{"property", each.property},
                   {"method", each.method},
                   {"level", each.level},
                   {"shown_by", each.evidence},
                   {"violated", each.is_violated}});
  return out;
}

}  // namespace vordb::server
