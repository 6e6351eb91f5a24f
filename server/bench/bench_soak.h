// vordb-bench soak: three nodes under a Zipfian mix of all data types while nodes are killed and
// paused. Checks data, memory and throughput; docs/internals/performance.md has the criteria.
#pragma once

#include "absl/status/status.h"
#include "server/bench/bench_runs.h"

namespace vordb::server {

// Internal: a check failed, or a node exited or did not recover. InvalidArgument: the server binary
// is not executable.
absl::Status run_soak(const BenchOptions& options, const BenchReport& report);

}  // namespace vordb::server
