// Checks a scenario's scripted steps against each other and against the other settings.
#pragma once

#include "absl/status/status.h"
#include "sim/scenario/scenario.h"

namespace vordb::sim {

// Returns InvalidArgument, with a JSON pointer, for the first error.
absl::Status check_scripted_steps(const Scenario& scenario);

}  // namespace vordb::sim
