// vordb-bench cluster: measures the cost and lag of replication in a running cluster, using only
// the binary protocol, the admin endpoints and /metrics. Assumes three otherwise idle nodes that
// each replicate every key.
#pragma once

#include "absl/status/status.h"
#include "server/bench/bench_runs.h"

namespace vordb::server {

absl::Status run_cluster(const BenchOptions& options, const BenchReporter& report);

}  // namespace vordb::server
