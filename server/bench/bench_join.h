// vordb-bench join: measures the rate of data transfer to a joining node and its effect on client
// latency. The cluster and the joining node must be running, and the joining node must be empty.
#pragma once

#include "absl/status/status.h"
#include "server/bench/bench_runs.h"

namespace vordb::server {

absl::Status run_join(const BenchOptions& options, const BenchReporter& report);

}  // namespace vordb::server
