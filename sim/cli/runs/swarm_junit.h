// Formats the results of swarms (one simulation scenario run with many seeds) as JUnit XML, which
// most CI systems can display.
#pragma once

#include <string>
#include <vector>

#include "sim/cli/runs/swarm_report.h"

namespace vordb::sim::cli {

// Each scenario is a test suite, with a test case per seed and one for the swarm as a whole. A
// violation or insufficient coverage is a failure, and runs that did not complete are an error.
std::string to_junit_xml(const std::vector<SwarmReport>& reports);

}  // namespace vordb::sim::cli
