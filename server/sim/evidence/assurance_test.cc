// Tests the assurance levels with synthetic results of proofs, model checking and swarms.
#include "server/sim/evidence/assurance.h"

#include <doctest/doctest.h>

namespace vordb::server::assurance_test {
namespace {

using sim::explore::CheckedProperty;

SearchOutcome search_of(const char* name, bool exhaustive, bool complete) {
  SearchOutcome search;
  search.exploration.name = name;
  search.exploration.exhaustive = exhaustive;
  search.exploration.deviations = exhaustive ? 0 : 1;
  search.exploration.model.reads = 0;
  search.result.is_complete = complete;
  search.result.stats.relevant_checks[size_t(CheckedProperty::kConvergence)] = 7;
  return search;
}

nlohmann::json law(const char* name, bool holds) {
  return {{"law", name}, {"property", "converged"}, {"bounds", "2 mutations"}, {"holds", holds}};
}

std::vector<std::string> lines_of(const std::vector<Assurance>& assurances) {
  std::vector<std::string> lines;
  lines.reserve(assurances.size());
  for (const Assurance& each : assurances)
    lines.push_back(each.property + ", " + each.method + ": " + each.level + ", " + each.evidence +
                    (each.is_violated ? " !" : ""));
  return lines;
}

TEST_CASE("assurance: the methods of each property are listed strongest first") {
  SwarmReport swarm;
  swarm.swarm.runs = 5;
  swarm.swarm.properties[size_t(sim::Property::kClusterConvergence)] = {10, 4, 0};
  const auto laws =
      nlohmann::json::array({law("set-commutative", true), law("set-idempotent", true)});
  const std::vector<SearchOutcome> searches = {search_of("move", false, true),
                                               search_of("write", true, true),
                                               search_of("write-read", true, false)};
  CHECK(lines_of(collect_assurances(laws, searches, {swarm, swarm})) ==
        std::vector<std::string>{
            "cluster_convergence, model checking: complete: all interleavings within bounds, write",
            ("cluster_convergence, model checking: complete: at most 1 deviation from the default "
             "schedule, move"),
            "cluster_convergence, model checking: incomplete, write-read",
            "cluster_convergence, simulation: sampled, 8 relevant checks in 10 runs",
            ("converged, proofs: proved for all values, set-commutative, "
             "set-idempotent (2 mutations)")});
}

TEST_CASE("assurance: a violation found by any method is reported for its property") {
  SearchOutcome search = search_of("write", true, false);
  search.result.counterexample.violation = "cluster does not quiesce";
  SwarmReport swarm;
  swarm.swarm.properties[size_t(sim::Property::kConverged)] = {10, 4, 1};
  CHECK(lines_of(collect_assurances(nlohmann::json::array({law("set-commutative", false)}),
                                    {search}, {swarm})) ==
        std::vector<std::string>{"cluster_convergence, model checking: VIOLATED, write !",
                                 "converged, proofs: VIOLATED, set-commutative !",
                                 "converged, simulation: VIOLATED, 4 relevant checks in 0 runs !"});
}

}  // namespace
}  // namespace vordb::server::assurance_test
