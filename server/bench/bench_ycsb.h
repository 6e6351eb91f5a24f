// vordb-bench report: the YCSB workloads and an overload sweep, as Markdown for
// docs/internals/performance.md.
#pragma once

#include "absl/status/status.h"
#include "server/bench/bench_runs.h"

namespace vordb::server {

// Measures one and then three nodes that it starts itself. Errors are those of LocalCluster,
// preload() and run_load(); error responses during a measurement are part of the report.
absl::Status run_report(const BenchOptions& options, const BenchReport& report);

}  // namespace vordb::server
