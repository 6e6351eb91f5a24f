// Saves a simulation failure for debugging: repeats its shortest run with recording enabled,
// minimizes (shrinks) the recording, and writes a timeline summary. This happens in a subprocess,
// because the run may abort.
#pragma once

#include <cstdint>
#include <string>

#include "server/sim/runs/failures.h"
#include "server/sim/runs/shrinking.h"
#include "sim/scenario/scenario.h"

namespace vordb::server {

// Writes the files to `dir`, creating it if needed, and sets the corresponding fields of `failure`.
// Skips shrinking if `budget.seconds` is 0. An `occurrence` above 1 is added to the file names, to
// separate scenarios with the same name. Returns an error message, or an empty string on success.
std::string save_failure(const sim::Scenario& scenario, size_t occurrence, const std::string& dir,
                         ShrinkBudget budget, const std::string& command, Failure& failure);

}  // namespace vordb::server
