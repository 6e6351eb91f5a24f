#include "server/bench/bench_join.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "server/bench/bench_client.h"
#include "server/bench/bench_nodes.h"

namespace vordb::server {
namespace {

using nlohmann::json;

constexpr uint64_t kJoinKeys = 6'000'000'000;

// Returns a cluster address to use as the seed.
absl::StatusOr<std::string> peer_address(const BenchNode& node) {
  const absl::StatusOr<std::string> body = bench_http_call(node, "GET", "/admin/members");
  if (!body.ok()) return body.status();
  const json members = json::parse(*body, nullptr, false);
  const json::json_pointer first("/members/0/address");
  if (!members.is_object() || !members.contains(first) || !members[first].is_string())
    return absl::InternalError("the response to GET /admin/members contains no address");
  return members[first].get<std::string>();
}

}  // namespace

absl::Status run_join(const BenchOptions& options, const BenchReporter& report) {
  if (!options.joining_node)
    return absl::InvalidArgumentError("a running, empty node is required; pass it with --joiner");
  const std::vector<BenchNode>& nodes = options.nodes;
  const std::vector<BenchNode> joiner = {*options.joining_node};
  if (absl::Status status = await_handoffs(nodes); !status.ok()) return status;
  const absl::StatusOr<std::string> seed = peer_address(nodes[0]);
  if (!seed.ok()) return seed.status();
  if (auto filled = preload_registers(nodes[0], kJoinKeys, options.spec.keys); !filled.ok())
    return filled;
  if (absl::Status status = await_replication(nodes); !status.ok()) return status;

  LoadSpec spec = options.spec;
  spec.nodes = {nodes[0]};
  spec.first_key = kJoinKeys;
  const absl::StatusOr<LoadResult> before = require_no_errors(run_load(spec));
  if (!before.ok()) return before.status();

  const uint64_t start_ns = now_ns();
  const std::string request = json{{"seed_node", *seed}}.dump();
  if (auto joined = bench_http_call(joiner[0], "POST", "/admin/join", request); !joined.ok())
    return joined.status();
  // Run the load in short intervals until the handoff is complete.
  LoadResult during;
  spec.seconds = 0.5;
  for (double remaining = 1; remaining > 0;) {
    const absl::StatusOr<LoadResult> interval =
        options.join_without_load ? LoadResult{} : require_no_errors(run_load(spec));
    if (!interval.ok()) return interval.status();
    during.merge(*interval);
    if (options.join_without_load) sleep_ms(50);
    const absl::StatusOr<std::vector<std::string>> metrics = fetch_metrics(joiner);
    if (!metrics.ok()) return metrics.status();
    remaining = partitions_in_transfer(metrics->front());
  }
  const double seconds = seconds_since(start_ns);
  const absl::StatusOr<double> entries =
      fetch_metric_sum(joiner, "vordb_handoff_received_entries_total");
  if (!entries.ok()) return entries.status();

  const auto report_stat = [&](std::string name, double value, std::string unit,
                               std::string target) {
    report.stat({std::move(name), value, std::move(unit), std::move(target)});
  };
  report_stat("join duration", seconds, "s", "");
  report_stat("entries handed off", *entries, "", "");
  report_stat(options.join_without_load ? "handoff rate without load" : "handoff rate under load",
              *entries / seconds, "/s", options.join_without_load ? "> 50000" : "> 20000");
  if (options.join_without_load) return absl::OkStatus();
  const double p99 = double(before->latency_ns.quantile(0.99)) / 1000;
  const double p99_during = double(during.latency_ns.quantile(0.99)) / 1000;
  report_stat("latency before the join, p99", p99, "us", "");
  report_stat("latency during the join, p99", p99_during, "us", fmt::format("< {:.0f}", 5 * p99));
  return absl::OkStatus();
}

}  // namespace vordb::server
