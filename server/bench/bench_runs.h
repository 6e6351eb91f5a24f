// The benchmarks ("runs") of vordb-bench. Each preloads its data, measures, and reports every
// result as soon as it is available.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "server/bench/bench_load.h"
#include "server/bench/bench_nodes.h"

namespace vordb::server {

struct BenchOptions {
  LoadSpec spec;  // the `load` run uses all fields; the others override some
  std::vector<Protocol> protocols = {Protocol::kTcp};
  bool skip_preload = false;
  uint64_t max_elements = 1000000;  // the largest set in the `sets` run
  uint32_t ring_size = 0;           // for the `balance` run; 0 = query the node
  std::string server_path;          // the path of vordb, for runs that start nodes
  uint64_t cache_mb = 8;            // for `soak`: total size of each node's caches
};

struct BenchRow {
  std::string run;
  LoadSpec spec;
  LoadResult result;
};

// How evenly the keys of a bucket spread over the partitions.
struct BalanceRow {
  uint64_t keys = 0;
  uint32_t partitions = 0;
  uint64_t min = 0;
  uint64_t max = 0;
  double mean = 0;
  double stddev = 0;
};

// Callbacks that receive the results of a run.
struct BenchReporter {
  std::function<void(const BenchRow&)> row;
  std::function<void(const BalanceRow&)> balance;
  std::function<void(const std::string&)> text;  // output that the run has formatted itself
};

struct BenchRun {
  const char* name;
  const char* description;
  absl::Status (*run)(const BenchOptions& options, const BenchReporter& report);
  bool is_in_default_suite = true;  // included in `vordb-bench all`
  double seconds = 5;               // the default of --seconds
  bool starts_nodes = false;
};

// Returns all runs, in the order in which `all` executes them.
const std::vector<BenchRun>& bench_runs();

// Computes the distribution of the first `keys` benchmark keys of the default register bucket.
BalanceRow key_balance(uint64_t keys, uint32_t partitions);

}  // namespace vordb::server
