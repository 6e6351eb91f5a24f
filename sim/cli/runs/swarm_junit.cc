#include "sim/cli/runs/swarm_junit.h"

#include <algorithm>
#include <boost/property_tree/ptree.hpp>
#include <boost/property_tree/xml_parser.hpp>
#include <sstream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "server/common/printable.h"
#include "sim/replay/provenance.h"

namespace vordb::sim::cli {

namespace {

using Xml = boost::property_tree::ptree;

// XML cannot represent most control characters, or invalid UTF-8.
std::string printable_lines(const std::string& text) {
  return absl::StrJoin(absl::StrSplit(text, '\n'), "\n", [](std::string* out, auto line) {
    out->append(server::printable(std::string(line)));
  });
}

std::string seconds_text(uint64_t ms) { return absl::StrFormat("%.3f", double(ms) / 1000); }

class JunitSuite {
 public:
  JunitSuite(const SwarmReport& report, Xml& suite) : report_(report), suite_(suite) {}

  void build() {
    const SwarmResult& swarm = report_.swarm;
    suite_.put("<xmlattr>.name", server::printable(report_.scenario.name));
    add_property("version", provenance().version);
    add_property("command", provenance().command);
    for (const SwarmResult::SeedResult& seed : swarm.seeds) add_seed(seed);
    Xml& whole = add_case("swarm");
    if (!swarm.is_complete()) {
      add_problem(whole, "error", "NOT RUN", describe_incomplete(swarm), provenance().text());
    } else if (!swarm.coverage_gaps.empty()) {
      add_problem(whole, "failure", "UNDER-TESTED", absl::StrJoin(swarm.coverage_gaps, "; "),
                  provenance().text());
    }
    suite_.put("<xmlattr>.tests", swarm.seeds.size() + 1);
    suite_.put("<xmlattr>.failures", problems_ - !swarm.is_complete());
    suite_.put("<xmlattr>.errors", int(!swarm.is_complete()));
    suite_.put("<xmlattr>.time", seconds_text(swarm.real_ms));
  }

 private:
  void add_property(const char* name, const std::string& value) {
    Xml& property = suite_.add("properties.property", "");
    property.put("<xmlattr>.name", name);
    property.put("<xmlattr>.value", server::printable(value));
  }

  Xml& add_case(const std::string& name) {
    Xml& test = suite_.add("testcase", "");
    test.put("<xmlattr>.classname", server::printable(report_.scenario.name));
    test.put("<xmlattr>.name", name);
    return test;
  }

  void add_problem(Xml& test, const char* element, const std::string& type,
                   const std::string& message, const std::string& details) {
    Xml& problem = test.add(element, printable_lines(details));
    problem.put("<xmlattr>.type", type);
    problem.put("<xmlattr>.message",
                server::printable(absl::StrReplaceAll(message, {{"\n  ", "; "}})));
    ++problems_;
  }

  void add_seed(const SwarmResult::SeedResult& seed) {
    Xml& test = add_case(absl::StrCat("seed ", seed.seed));
    test.put("<xmlattr>.time", seconds_text(seed.real_ms));
    if (seed.is_low_activity) test.put("system-out", server::printable(seed.reason));
    if (!seed.fails_swarm()) return;
    const std::string command = run_command_line(report_.arguments, seed.seed);
    const auto saved =
        std::find_if(report_.failures.begin(), report_.failures.end(),
                     [&](const Failure& failure) { return failure.seed == seed.seed; });
    add_problem(test, "failure", to_string(seed.outcome), seed.reason,
                saved != report_.failures.end()
                    ? format_failure(*saved, report_.swarm.runs, command)
                    : Provenance{provenance().version, command}.text());
  }

  const SwarmReport& report_;
  Xml& suite_;
  uint64_t problems_ = 0;
};

}  // namespace

std::string to_junit_xml(const std::vector<SwarmReport>& reports) {
  Xml document;
  Xml& suites = document.add("testsuites", "");
  for (const SwarmReport& report : reports) {
    Xml& suite = suites.add("testsuite", "");
    JunitSuite(report, suite).build();
    for (const char* count : {"<xmlattr>.tests", "<xmlattr>.failures", "<xmlattr>.errors"})
      suites.put(count, suites.get(count, uint64_t{0}) + suite.get<uint64_t>(count));
  }
  std::ostringstream out;
  boost::property_tree::write_xml(
      out, document, boost::property_tree::xml_writer_make_settings<std::string>(' ', 2));
  return out.str();
}

}  // namespace vordb::sim::cli
