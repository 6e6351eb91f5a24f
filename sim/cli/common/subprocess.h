// Evaluates predicates in subprocesses, so that an abort counts as false and does not end the
// caller. The standard error of the subprocesses is discarded.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <functional>

namespace vordb::sim::cli {

// Starts `body` without waiting; the process exits with 0 if it returns true. Returns -1 and sets
// errno if no process can be started.
pid_t spawn_predicate(const std::function<bool()>& body);

// Starts `body` and returns a function that waits for its result. Destroying the function kills the
// process.
std::function<bool()> async_predicate(const std::function<bool()>& body);

// Runs `body` for each index below `count`, `jobs` (at least 1) at a time, and returns the number
// of true results.
uint32_t count_in_subprocess(uint32_t count, uint32_t jobs,
                             const std::function<bool(uint32_t)>& body);

}  // namespace vordb::sim::cli
