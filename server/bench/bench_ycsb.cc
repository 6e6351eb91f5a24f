#include "server/bench/bench_ycsb.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "absl/strings/str_join.h"
#include "server/bench/bench_report.h"
#include "server/bench/local_cluster.h"
#include "server/node/config.h"
#include "server/node/resource_limits.h"

namespace vordb::server {
namespace {

// Deep enough to saturate a node, which batches its work.
constexpr uint32_t kCapacityDepth = 16;
// Offered load, as multiples of the capacity. Mermaid spaces the points evenly: a logarithmic axis.
constexpr double kLoadFactors[] = {0.25, 0.5, 1, 2, 4};
constexpr std::string_view kOverloadChart = R"(
```mermaid
---
config:
  themeVariables:
    xyChart:
      plotColorPalette: "#1f77b4"
---
xychart-beta
    title "Goodput against offered load, YCSB A"
    x-axis "Offered requests/s, logarithmic" ["{}"]
    y-axis "Successful requests/s" 0 --> {}
    line [{}]
```
)";

std::string markdown_row(const std::vector<std::string>& cells) {
  return "| " + absl::StrJoin(cells, " | ") + " |\n";
}

// A leading ">" aligns a column to the right, as in TextTable.
std::string markdown_header(std::vector<std::string> titles) {
  std::string rule = "|";
  for (std::string& title : titles) {
    rule += title.starts_with('>') ? "---:|" : "---|";
    if (title.starts_with('>')) title.erase(0, 1);
  }
  return markdown_row(titles) + rule + "\n";
}

// Waits for replication first, so that no measurement inherits the backlog of the previous one.
absl::StatusOr<LoadResult> measure_settled(const LoadSpec& spec) {
  if (absl::Status status = await_replication(spec.nodes); !status.ok()) return status;
  return run_load(spec);
}

absl::Status report_workloads(LoadSpec spec, const BenchReporter& report) {
  report.text(fmt::format("Closed loop, pipeline depth {}:\n\n", spec.depth));
  report.text(
      markdown_header({"YCSB workload", ">reads", ">requests/s", ">p50 ms", ">p99 ms", ">errors"}));
  for (const YcsbWorkload& workload : kYcsbWorkloads) {
    spec.read_percent = workload.read_percent;
    const absl::StatusOr<LoadResult> result = measure_settled(spec);
    if (!result.ok()) return result.status();
    report.text(
        markdown_row({workload.name, fmt::format("{}%", workload.read_percent),
                      fmt::format("{:.0f}", result->goodput), quantile_ms(result->latency_ns, 0.5),
                      quantile_ms(result->latency_ns, 0.99), std::to_string(result->errors())}));
  }
  return absl::OkStatus();
}

absl::Status report_overload(LoadSpec spec, const BenchReporter& report) {
  spec.read_percent = kYcsbWorkloads[0].read_percent;
  spec.depth = kCapacityDepth;
  const absl::StatusOr<LoadResult> saturated = measure_settled(spec);
  if (!saturated.ok()) return saturated.status();
  report.text(fmt::format(
      "\nWorkload A in an open loop. The capacity, measured in a closed loop at pipeline "
      "depth {}, is {:.0f} requests/s.\n\n",
      spec.depth, saturated->goodput));
  report.text(markdown_header(open_loop_titles()));
  spec.depth = kMaxBenchDepth;
  std::vector<uint64_t> offered, goodput;
  for (const double factor : kLoadFactors) {
    spec.rate = std::max<uint64_t>(1, uint64_t(factor * saturated->goodput));
    const absl::StatusOr<LoadResult> result = measure_settled(spec);
    if (!result.ok()) return result.status();
    report.text(markdown_row(open_loop_cells(spec, *result)));
    offered.push_back(spec.rate);
    goodput.push_back(uint64_t(std::llround(result->goodput)));
  }
  const uint64_t y_max = *std::max_element(goodput.begin(), goodput.end()) * 11 / 10 + 1;
  report.text(fmt::format(kOverloadChart, absl::StrJoin(offered, "\", \""), y_max,
                          absl::StrJoin(goodput, ", ")));
  return absl::OkStatus();
}

}  // namespace

absl::Status run_report(const BenchOptions& options, const BenchReporter& report) {
  LoadSpec spec = options.spec;
  spec.is_zipfian = true;
  const uint64_t cpus = process_limits().cpus;
  std::string settings = "default settings";
  for (const auto& [name, value] : process_environment()) {
    if (name.starts_with("VORDB_")) settings += fmt::format(", `{}={}`", name, value);
  }
  report.text(fmt::format(
      "{} registers of {} bytes, {} connections, binary protocol, {} s per measurement.\n"
      "The nodes and the client share {} CPUs; {}.\n",
      spec.keys, spec.value_bytes, spec.clients, spec.seconds, cpus, settings));
  for (const size_t count : {1u, 3u}) {
    // One CPU is left for the client.
    const uint64_t shards = std::clamp<uint64_t>((cpus - 1) / count, 1, 256);
    report.text(fmt::format("\n### {} (`shards = {}`)\n\n", count == 1 ? "One node" : "Three nodes",
                            shards));
    LocalCluster cluster(options.server_path, {fmt::format("--shards={}", shards)});
    absl::Status status = cluster.start(count);
    spec.nodes = cluster.nodes();
    if (status.ok()) status = preload(spec);
    if (status.ok()) status = report_workloads(spec, report);
    if (status.ok()) status = report_overload(spec, report);
    if (!status.ok()) return cluster.keep_on_error(status);
  }
  return absl::OkStatus();
}

}  // namespace vordb::server
