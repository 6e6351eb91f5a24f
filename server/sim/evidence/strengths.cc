#include "server/sim/evidence/strengths.h"

#include <map>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "sim/random/counted.h"

namespace vordb::server {

namespace {

using Json = nlohmann::json;
using sim::Property;
using sim::explore::Promise;

// Maps a property of the model checker to the equivalent property of the simulator.
Property property_of(Promise promise) {
  switch (promise) {
    case Promise::kReadShowsAll:
      return Property::kQuorumReadSeesAck;
    case Promise::kEnds:
    case Promise::kSettles:
      return Property::kClusterSettles;
    case Promise::kOneConfiguration:
      return Property::kOneConfiguration;
  }
  return Property::kClusterSettles;
}

void add_proofs(const Json& laws, const std::string& property, std::vector<Strength>& strengths) {
  std::map<std::string, std::vector<std::string>> proved;  // law names, by bounds
  std::vector<std::string> broken;
  for (const Json& law : laws) {
    if (law["property"] != property) continue;
    const auto name = law["law"].get<std::string>();
    if (law["holds"].get<bool>()) {
      proved[law["bounds"].get<std::string>()].push_back(name);
    } else {
      broken.push_back(name);
    }
  }
  std::vector<std::string> groups;
  for (const auto& [bounds, names] : proved)
    groups.push_back(absl::StrCat(absl::StrJoin(names, ", "), " (", bounds, ")"));
  if (!groups.empty())
    strengths.push_back({property, "proofs", "proved for all values", absl::StrJoin(groups, "; ")});
  if (!broken.empty())
    strengths.push_back({property, "proofs", "VIOLATED", absl::StrJoin(broken, ", "), true});
}

std::string strength_of(const SearchOutcome& search) {
  if (search.explored.violated()) return "VIOLATED";
  if (!search.explored.complete) return "incomplete";
  if (search.exploration.all_orders) return "complete: all interleavings within bounds";
  const size_t departures = search.exploration.departures;
  if (departures == 0) return "complete: default schedule with client requests at any point";
  return "complete: at most " + sim::counted(departures, "deviation") +
         " from the default schedule";
}

void add_explorations(const std::vector<SearchOutcome>& searches, Property property,
                      std::vector<Strength>& strengths) {
  std::map<std::string, std::vector<std::string>> names;  // model names, by assurance level
  for (const SearchOutcome& search : searches) {
    const bool all_orders = search.exploration.all_orders;
    for (const Promise promise : promises_of(search.exploration, all_orders)) {
      const bool tested =
          search.explored.violated() || search.explored.figures.relevant[size_t(promise)] > 0;
      if (tested && property_of(promise) == property)
        names[strength_of(search)].emplace_back(search.exploration.name);
    }
  }
  for (const auto& [strength, setups] : names)
    strengths.push_back({to_string(property), "model checking", strength,
                         absl::StrJoin(setups, ", "), strength == "VIOLATED"});
}

void add_samples(const std::vector<SwarmReport>& swarms, Property property,
                 std::vector<Strength>& strengths) {
  uint64_t runs = 0, relevant = 0, violated = 0;
  for (const SwarmReport& report : swarms) {
    const sim::PropertyCount& count = report.swarm.properties[size_t(property)];
    runs += count.relevant > 0 ? report.swarm.runs : 0;
    relevant += count.relevant;
    violated += count.violated;
  }
  if (relevant == 0) return;
  strengths.push_back({to_string(property), "simulation", violated > 0 ? "VIOLATED" : "sampled",
                       absl::StrCat(relevant, " relevant checks in ", runs, " runs"),
                       violated > 0});
}

}  // namespace

std::vector<Strength> strengths_of(const Json& laws, const std::vector<SearchOutcome>& searches,
                                   const std::vector<SwarmReport>& swarms) {
  std::vector<Strength> strengths;
  for (int i = 0; i < sim::kProperties; ++i) {
    const auto property = Property(i);
    if (property == Property::kCanary) continue;
    add_proofs(laws, to_string(property), strengths);
    add_explorations(searches, property, strengths);
    add_samples(swarms, property, strengths);
  }
  return strengths;
}

std::string markdown_of(const std::vector<Strength>& strengths) {
  std::string out =
      "\n## Assurance levels\n\n"
      "Each property is checked by up to three methods ([verification.md](verification.md)). "
      "*Proved*: it holds for all values of timestamps, counters and totals, up to the number of "
      "mutations in parentheses. *Complete*: no reachable state of the listed models violates it "
      "(see `vordb-sim explore --list`). *Sampled*: no simulated run violated it. No method proves "
      "liveness over unbounded time: model checking stops when the cluster is quiescent.\n\n"
      "| property | method | assurance level | evidence |\n|---|---|---|---|\n";
  for (const Strength& each : strengths)
    absl::StrAppend(&out, "| `", each.property, "` | ", each.layer, " | ", each.strength, " | ",
                    each.shown_by, " |\n");
  return out;
}

Json json_of(const std::vector<Strength>& strengths) {
  Json out = Json::array();
  for (const Strength& each : strengths)
    out.push_back({{"property", each.property},
                   {"layer", each.layer},
                   {"strength", each.strength},
                   {"shown_by", each.shown_by},
                   {"violated", each.violated}});
  return out;
}

}  // namespace vordb::server
