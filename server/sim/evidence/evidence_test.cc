// The page of evidence, of swarms and mutants that are made by hand.
#include "server/sim/evidence/evidence.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "core/env/vnode_sites.h"

namespace vordb::server::evidence_test {
namespace {

using sim::Property;

SwarmReport report_of(const std::string& name, Property relevant) {
  SwarmReport report;
  report.scenario.name = name;
  report.swarm.asked = report.swarm.runs = 2;
  report.swarm.events = 3000;
  report.swarm.real_ms = 1000;
  report.swarm.simulated_us = 40'000'000;
  report.swarm.acknowledged = 17;
  report.swarm.seeds = {{7}, {8}};
  report.swarm.properties[size_t(relevant)] = {100, 9, 0};
  report.swarm.faults[size_t(sim::FaultKind::kCrash)].hits = 4;
  report.swarm.moment_hits[size_t(sim::Moment::kDurable)] = 3;
  report.swarm.disk_seen[0] = 1;
  report.swarm.sites[sim::index_of(VnodeSite::kAcksTwice)].struck = 5;
  return report;
}

Evidence some_evidence() {
  Evidence evidence;
  evidence.commit = "abc";
  evidence.command = "vordb-sim posture --seeds 2";
  evidence.reports = {report_of("one", Property::kAckedDurable),
                      report_of("two", Property::kConverged)};
  const CheckResult kill = {
      "scenario one", MutantVerdict::kKilled, "seed 9", "acked_durable", 9, 3};
  evidence.mutants = MutantReport{
      .commit = "def",
      .mutants = {{.name = "early_ack", .checks = {kill, {"explore one"}}},
                  {.name = "hidden", .checks = {{"core_test x*", MutantVerdict::kSurvived}}},
                  {.name = "pending", .checks = {{"explore one"}}},
                  {.name = "stale", .checks = {{"explore one", MutantVerdict::kError, "a|b"}}}}};
  return evidence;
}

bool has(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

TEST_CASE("evidence: the page tells of runs, properties, faults and mutants") {
  const std::string page = markdown_of(some_evidence());
  CHECK(has(page, "Written by `vordb-sim posture --seeds 2` at commit `abc`"));
  CHECK(has(page, "Seeds 7 and on"));
  CHECK(has(page, "| one | PASS | 2 | 17 | 0 | 40 | 3000 | 3000 | 40 |\n"));
  CHECK(has(page, "| 100 | 9 | one | early_ack |\n"));
  CHECK(has(page, "| 100 | 9 | two |  |\n"));
  CHECK(has(page, "| crash | 8 | all |\n"));
  CHECK(has(page, "| pause | 0 | none |\n"));
  CHECK(has(page, "it did at 1, 10 times in all.\n"));
  CHECK(has(page, "At commit `def`, 4 mutants: 1 killed, 1 survived, 1 not run, 1 with errors."));
  CHECK(has(page, "seeds for a scenario kill: 3."));
  CHECK(has(page, "| early_ack | killed | scenario one: killed (seed 9) |\n"));
  CHECK(has(page, "| hidden | survived | core_test x\\*: survived |\n"));
  CHECK(has(page, "| pending | not run |  |\n"));
  CHECK(has(page, "| stale | error | explore one: error (a\\|b) |\n"));
}

TEST_CASE("evidence: what was not reached is listed, each by its name") {
  Evidence evidence = some_evidence();
  const auto gap = [&](const std::string& text) {
    const std::vector<std::string> gaps = gaps_of(evidence);
    return std::find(gaps.begin(), gaps.end(), text) != gaps.end();
  };
  CHECK(gap("property restarts: its subject never came up"));
  CHECK(!gap("property converged: its subject never came up"));
  CHECK(gap("property converged: no mutant has violated it"));
  CHECK(!gap("property acked_durable: no mutant has violated it"));
  CHECK(gap("fault pause never struck"));
  CHECK(!gap("fault crash never struck"));
  CHECK(gap("moment starting: no crash was aimed at it"));
  CHECK(!gap("moment durable: no crash was aimed at it"));
  CHECK(gap("rare site reads_twice never struck"));
  CHECK(!gap("rare site acks_twice never struck"));
  CHECK(!gap("mutant early_ack: killed"));
  CHECK(gap("mutant hidden: survived"));
  CHECK(gap("mutant pending: not run"));
  CHECK(gap("mutant stale: error"));
  CHECK(!gap("mutation testing was not run"));
  evidence.mutants.reset();
  CHECK(gap("mutation testing was not run"));
  CHECK(!gap("property converged: no mutant has violated it"));
  CHECK(has(markdown_of(evidence), "- fault pause never struck\n"));
  const auto json = nlohmann::json::parse(json_of(evidence));
  CHECK(json["gaps"].size() == gaps_of(evidence).size());
  CHECK(json["swarms"].size() == 2);
}

TEST_CASE("evidence: outcomes stand in line whatever letters the scenarios' names have") {
  const std::string sum = sum_of(
      {report_of("plain", Property::kAckedDurable), report_of("日本語", Property::kAckedDurable)});
  const size_t plain = sum.find("plain" + std::string(20, ' ') + "PASS");
  CHECK(plain != std::string::npos);
  CHECK_MESSAGE(sum.find("日本語" + std::string(19, ' ') + "PASS") != std::string::npos, sum);
}

}  // namespace
}  // namespace vordb::server::evidence_test
