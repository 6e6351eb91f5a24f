// Validates the constraints between scenario settings that the schema cannot express.
#pragma once

#include "absl/status/status.h"
#include "sim/scenario/scenario.h"

namespace vordb::sim {

// Returns InvalidArgument for the first error, such as "/faults/join_every_ms: needs spare nodes".
absl::Status check_scenario(const Scenario& scenario);

}  // namespace vordb::sim
