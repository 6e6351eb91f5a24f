// The exit codes of vordb-sim.
#pragma once

#include "sim/world/run_result.h"

namespace vordb::sim::cli {

inline constexpr int kExitPass = 0;
inline constexpr int kExitViolation = 1;
inline constexpr int kExitUsage = 2;
inline constexpr int kExitUnderTested = 3;  // no violation, but coverage was insufficient
inline constexpr int kExitDiverged = 3;     // a replay differs from its flight recording
// Some requested work could not be run or reported, so the result is inconclusive.
inline constexpr int kExitNotRun = kExitUsage;

int exit_code(RunOutcome outcome);

}  // namespace vordb::sim::cli
