// Saves a simulation failure for debugging: repeats its shortest run with recording enabled,
// minimizes (shrinks) the recording, and writes a timeline summary. This happens in a subprocess,
// because the run may abort.
#pragma once

#include <cstdint>
#include <string>

#include "sim/cli/runs/failures.h"
#include "sim/cli/runs/shrinking.h"
#include "sim/scenario/scenario.h"

namespace vordb::sim::cli {

// Writes the files to `dir`, creating it if needed, and sets the corresponding fields of `failure`.
// Skips shrinking if `budget.seconds` is 0. `occurrence` numbers the scenarios that have the same
// name, from 1. Values above 1 are added to the file names to keep them distinct. Returns an error
// message, or an empty string on success.
std::string save_failure(const Scenario& scenario, size_t occurrence, const std::string& dir,
                         ShrinkBudget budget, const std::string& command, Failure& failure);

}  // namespace vordb::sim::cli
