// vordb-bench soak: runs a Zipfian mix of all data types on three nodes while killing and pausing
// them. Checks data, memory and throughput against the criteria in docs/internals/performance.md.
#pragma once

#include "absl/status/status.h"
#include "server/bench/bench_runs.h"

namespace vordb::server {

// Returns Internal if a check fails or a node exits or does not recover, and InvalidArgument if the
// server binary is not executable.
absl::Status run_soak(const BenchOptions& options, const BenchReporter& report);

}  // namespace vordb::server
