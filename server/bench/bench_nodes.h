// vordb-bench helpers that inspect a running cluster through its admin endpoints and /metrics, wait
// for it to converge, and preload data.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/bench/bench_load.h"

namespace vordb::server {

// Parses "host:tcp_port:http_port", with an IPv6 host in brackets. Fails with InvalidArgument.
absl::StatusOr<BenchNode> parse_bench_node(std::string_view text);

void sleep_ms(int ms);
double seconds_since(uint64_t start_ns);

// Sends an HTTP request and returns the response body, or Internal if the status is not 2xx.
absl::StatusOr<std::string> bench_http_call(const BenchNode& node, const std::string& method,
                                            const std::string& target,
                                            const std::string& body = "");

// Returns the sum of all samples of a metric in /metrics output; 0 if there are none.
double metric_sum(std::string_view metrics, std::string_view name);
absl::StatusOr<double> fetch_metric_sum(const std::vector<BenchNode>& nodes, const char* name);

// Waits until no partition is being transferred. Returns FailedPrecondition if a node is not
// connected to all others, and DeadlineExceeded after 10 minutes.
absl::Status await_handoffs(const std::vector<BenchNode>& nodes);
// Waits until all replicas have acknowledged all earlier writes. Fails as soon as a node does not
// respond, and with DeadlineExceeded after 10 minutes.
absl::Status await_replication(const std::vector<BenchNode>& nodes);

// Writes every key of `spec` once. Returns Internal if a write gets an error response.
absl::Status preload(LoadSpec spec);

}  // namespace vordb::server
