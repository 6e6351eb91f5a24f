// Checks a scenario's scripted steps against each other and against the other settings.
#pragma once

#include "absl/status/status.h"
#include "sim/scenario/scenario.h"

namespace vordb::sim {

// Checks one step regardless of the others. The message begins with a setting and a colon.
absl::Status check_step(const Scenario& scenario, const ScriptedStep& step);

// Returns InvalidArgument, with a JSON pointer, for the first error.
absl::Status check_scripted_steps(const Scenario& scenario);

}  // namespace vordb::sim
