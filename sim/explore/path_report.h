// The event log and the first violation of one execution path of the model checker.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "sim/checkers/findings.h"

namespace vordb::sim::explore {

struct PathReport {
  std::string violation;                              // empty if there is none
  Property property = Property::kClusterConvergence;  // the violated property
  std::vector<std::string> timeline;

  void log(std::string line) { timeline.push_back(std::move(line)); }
  void fail(Property violated_property, std::string message) {
    if (!violation.empty()) return;
    violation = std::move(message);
    property = violated_property;
  }
};

}  // namespace vordb::sim::explore
