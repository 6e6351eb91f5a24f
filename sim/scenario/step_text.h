// The text form of a scripted step, for a scenario's `timeline` and for `vordb-sim serve`:
//
//   [TIME] STEP [=> EXPECTED [| EXPECTED]...]
//
// docs/testing/timelines.md describes the steps.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "sim/scenario/scenario.h"

namespace vordb::sim {

// Returns InvalidArgument with the problem and a suggestion. Uses the nodes, sites, buckets and
// faults of `scenario`, but not its timeline.
absl::StatusOr<ScriptedStep> parse_step(std::string_view line, const Scenario& scenario);

// The syntax of all steps, one per line.
std::string step_syntax();

// Whether `result` meets the step's expectation, if it has one.
bool meets_expectation(const ScriptedStep& step, const StepResult& result);

// Returns `line`, which must be valid, with `result` as its expectation.
std::string with_expectation(std::string_view line, const StepResult& result);

}  // namespace vordb::sim
