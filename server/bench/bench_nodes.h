// The nodes of a running cluster as vordb-bench sees them from outside: their admin routes and
// /metrics. An error says which node answered what.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/bench/bench_load.h"

namespace vordb::server {

// "host:tcp_port:http_port"; an IPv6 address in brackets. InvalidArgument says what is wrong.
absl::StatusOr<BenchNode> parse_bench_node(std::string_view text);

void sleep_ms(int ms);
double seconds_since(uint64_t began_ns);

// The body of the answer; an answer that is no success is an error.
absl::StatusOr<std::string> ask_node(const BenchNode& node, const std::string& method,
                                     const std::string& target, const std::string& body = "");
// What one figure of GET /admin/repair says.
absl::StatusOr<uint64_t> repair_figure(const BenchNode& node, const char* name);

// What GET /metrics says of each.
absl::StatusOr<std::vector<std::string>> metrics_of(const std::vector<BenchNode>& nodes);
// The sum of all samples of a metric in a /metrics text; 0 where there is none.
double metric_sum(std::string_view metrics, std::string_view name);
absl::StatusOr<double> metric(const std::vector<BenchNode>& nodes, const char* name);
// Partitions that get new owners, or whose earlier ones keep what they have until every owner has
// it, as a /metrics text tells.
double unsettled_partitions(std::string_view metrics);

// Until all are connected and no partition is on the move.
absl::Status await_rest(const std::vector<BenchNode>& nodes);
// Until no node has anything that another is not known to hold.
absl::Status settle(const std::vector<BenchNode>& nodes);

// The load phase: writes every key of `spec` once. An error response fails it with Internal.
absl::Status preload(LoadSpec spec);
// Preloads registers of 100 bytes through this node.
absl::Status write_each(const BenchNode& node, uint64_t first_key, uint64_t keys);
absl::StatusOr<LoadResult> without_errors(absl::StatusOr<LoadResult> result);

}  // namespace vordb::server
