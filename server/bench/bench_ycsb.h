// vordb-bench report: runs the YCSB workloads and a series of increasing request rates, and prints
// the results as Markdown for docs/internals/performance.md.
#pragma once

#include "absl/status/status.h"
#include "server/bench/bench_runs.h"

namespace vordb::server {

// Starts and measures one node, then three. Returns the errors of LocalCluster, preload() and
// run_load(); error responses during a measurement are only counted in the report.
absl::Status run_report(const BenchOptions& options, const BenchReporter& report);

}  // namespace vordb::server
