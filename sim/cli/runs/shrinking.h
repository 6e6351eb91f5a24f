// Minimizes a failing simulation run for vordb-sim commands. Runs the shrinker with a time limit
// and each candidate in a subprocess, and verifies the result with a final replay.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "sim/replay/shrink.h"

namespace vordb::sim::cli {

using ShrinkProgress =
    std::function<void(const char* stage, const ShrinkSize& size, uint64_t runs)>;

struct ShrinkBudget {
  uint64_t seconds = 0;
  uint64_t jobs = 1;  // concurrent processes
};

// Returns the smallest run found that violates the same property as `original`, comparing only
// first violations. `original` must have a violation. `on_progress` may be null.
ShrinkResult shrink_with_budget(CandidateRun original, ShrinkBudget budget,
                                const ShrinkProgress& on_progress);

// Verifies that the recording replays exactly, and writes it to `path`. Returns an error message,
// or an empty string on success.
std::string write_shrunk_recording(const ShrinkResult& result, const std::string& path);

}  // namespace vordb::sim::cli
