// The named runs of vordb-bench: each fills what it needs, measures, and hands every measured row
// to a report at once.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "server/bench/bench_load.h"
#include "server/bench/bench_nodes.h"

namespace vordb::server {

struct BenchOptions {
  LoadSpec spec;  // nodes, keys, value size, duration, threads, seed; of the run `load` everything
  std::vector<Protocol> protocols = {Protocol::kTcp};
  bool no_fill = false;             // an earlier run has written the keys
  uint64_t elements_max = 1000000;  // the largest set of the run `sets`
  uint32_t ring_size = 0;           // of the run `balance`; 0 = ask the node
  // Of the run `cluster`. By default those of `make cluster`.
  std::vector<BenchNode> nodes = {
      {"127.0.0.1", 5001, 4001}, {"127.0.0.1", 5002, 4002}, {"127.0.0.1", 5003, 4003}};
  int away_pid = 0;  // the last of them, on this machine; 0 = none is made to stand still
  uint64_t away_writes = 100'000;
  std::optional<BenchNode> joiner;  // of the run `join`
  bool quiet_join = false;          // nobody asks anything meanwhile
  std::string server;               // the path of vordb, for runs that start nodes
  uint64_t cache_mb = 8;            // of the run `soak`: block cache plus key cache of a node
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
  uint64_t least = 0;
  uint64_t most = 0;
  double mean = 0;
  double deviation = 0;  // standard deviation
};

// One thing measured of a cluster, and what it ought to be; empty: no matter.
struct FigureRow {
  std::string figure;
  double value = 0;
  std::string unit;
  std::string goal;
};

struct BenchReport {
  std::function<void(const BenchRow&)> row;
  std::function<void(const BalanceRow&)> balance;
  std::function<void(const FigureRow&)> figure;
  std::function<void(const std::string&)> text;  // output that the run has formatted itself
};

struct BenchRun {
  const char* name;
  const char* meaning;
  absl::Status (*run)(const BenchOptions& options, const BenchReport& report);
  bool in_all = true;
  double seconds = 5;  // the default of --seconds
  bool starts_nodes = false;
};

// In the order in which `all` runs them.
const std::vector<BenchRun>& bench_runs();

// The counts of the first `keys` bench keys in the default register bucket of a ring.
BalanceRow key_balance(uint64_t keys, uint32_t partitions);

}  // namespace vordb::server
