// Formats the results of vordb-bench as text tables or JSON lines.
#pragma once

#include <string>
#include <vector>

#include "server/bench/bench_runs.h"

namespace vordb::server {

// bench_table() shows latencies in microseconds. Cells without a measurement are empty.
std::string bench_table(const std::vector<BenchRow>& rows);
std::string open_loop_table(const std::vector<BenchRow>& rows);
std::string balance_table(const BalanceRow& row);

// Return the column titles and the cells of an open-loop measurement, for TextTable. The columns
// `rejected`, `unknown` and `unsent` are fractions of the offered load.
std::vector<std::string> open_loop_titles();
std::vector<std::string> open_loop_cells(const LoadSpec& spec, const LoadResult& result);
// Formats a quantile in milliseconds. Returns "" for an empty histogram.
std::string quantile_ms(const Histogram& latency_ns, double fraction);

// These return one line without a newline.
std::string bench_json(const BenchRow& row);
std::string balance_json(const BalanceRow& row);

}  // namespace vordb::server
