#include "server/bench/bench_nodes.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <nlohmann/json.hpp>
#include <thread>

#include "core/base/host_port.h"
#include "io/http/http_client.h"
#include "server/bench/bench_client.h"

namespace vordb::server {

namespace {

constexpr auto kAwaitTimeout = std::chrono::seconds(600);
// A node reports its lag from periodic samples, and by its own clock.
constexpr uint64_t kLagMarginMs = 3000;

struct ReplicationBacklog {
  uint64_t writes = 0;
  uint64_t lag_ms = 0;
};

absl::StatusOr<ReplicationBacklog> fetch_backlog(const BenchNode& node) {
  const absl::StatusOr<std::string> body = bench_http_call(node, "GET", "/admin/repair");
  if (!body.ok()) return body.status();
  nlohmann::json repair = nlohmann::json::parse(*body, nullptr, false);
  for (const char* name : {"unacknowledged_dots", "convergence_lag_ms"}) {
    if (!repair.is_object() || !repair[name].is_number_unsigned())
      return absl::InternalError(fmt::format("the response to GET /admin/repair lacks {}", name));
  }
  return ReplicationBacklog{repair["unacknowledged_dots"], repair["convergence_lag_ms"]};
}

absl::StatusOr<std::vector<std::string>> fetch_metrics(const std::vector<BenchNode>& nodes) {
  std::vector<std::string> texts;
  for (const BenchNode& node : nodes) {
    absl::StatusOr<std::string> text = bench_http_call(node, "GET", "/metrics");
    if (!text.ok()) return text.status();
    texts.push_back(*std::move(text));
  }
  return texts;
}

double partitions_in_transfer(std::string_view metrics) {
  return metric_sum(metrics, "vordb_moving_partitions") +
         metric_sum(metrics, "vordb_draining_partitions");
}

}  // namespace

absl::StatusOr<BenchNode> parse_bench_node(std::string_view text) {
  const size_t colon = text.rfind(':');
  const std::optional<HostPort> tcp = parse_address(text.substr(0, colon));
  const std::optional<HostPort> http =
      colon == std::string_view::npos ? std::nullopt
                                      : parse_address("host" + std::string(text.substr(colon)));
  if (tcp && http) return BenchNode{tcp->host, tcp->port, http->port};
  return absl::InvalidArgumentError(fmt::format(
      "invalid node \"{}\"; expected host:tcp_port:http_port, such as 127.0.0.1:5001:4001", text));
}

void sleep_ms(int ms) { std::this_thread::sleep_for(std::chrono::milliseconds(ms)); }

double seconds_since(uint64_t start_ns) { return double(now_ns() - start_ns) / 1e9; }

absl::StatusOr<std::string> bench_http_call(const BenchNode& node, const std::string& method,
                                            const std::string& target, const std::string& body) {
  absl::StatusOr<io::HttpClientResponse> response =
      io::http_call(node.host, node.http_port, method, target, body, kBenchTimeoutMs, node.client);
  if (!response.ok()) return response.status();
  if (response->status / 100 == 2) return std::move(response->body);
  return absl::InternalError(fmt::format("{} {} on {}:{} returned status {}: {}", method, target,
                                         node.host, node.http_port, response->status,
                                         response->body));
}

double metric_sum(std::string_view metrics, std::string_view name) {
  double sum = 0;
  while (!metrics.empty()) {
    const std::string_view line = metrics.substr(0, metrics.find('\n'));
    metrics.remove_prefix(std::min(line.size() + 1, metrics.size()));
    if (line.substr(0, name.size()) != name || line.size() <= name.size()) continue;
    if (line[name.size()] != ' ' && line[name.size()] != '{') continue;
    double value = 0;
    std::from_chars(line.data() + line.rfind(' ') + 1, line.data() + line.size(), value);
    sum += value;
  }
  return sum;
}

absl::StatusOr<double> fetch_metric_sum(const std::vector<BenchNode>& nodes, const char* name) {
  const absl::StatusOr<std::vector<std::string>> texts = fetch_metrics(nodes);
  if (!texts.ok()) return texts.status();
  double sum = 0;
  for (const std::string& text : *texts) sum += metric_sum(text, name);
  return sum;
}

absl::Status await_handoffs(const std::vector<BenchNode>& nodes) {
  const auto deadline = std::chrono::steady_clock::now() + kAwaitTimeout;
  for (;;) {
    const absl::StatusOr<std::vector<std::string>> texts = fetch_metrics(nodes);
    if (!texts.ok()) return texts.status();
    double moving = 0;
    for (size_t i = 0; i < nodes.size(); ++i) {
      const std::string& text = (*texts)[i];
      moving += partitions_in_transfer(text);
      const double others = metric_sum(text, "vordb_cluster_connected");
      if (others + 1 < double(nodes.size()))
        return absl::FailedPreconditionError(fmt::format(
            "{}:{} is connected to only {} of its peers; all {} nodes must be in one cluster",
            nodes[i].host, nodes[i].http_port, others, nodes.size()));
    }
    if (moving == 0) return absl::OkStatus();
    if (std::chrono::steady_clock::now() > deadline)
      return absl::DeadlineExceededError("timed out waiting for partition handoffs");
    sleep_ms(100);
  }
}

absl::Status await_replication(const std::vector<BenchNode>& nodes) {
  const auto start = std::chrono::steady_clock::now();
  // Each round asks all nodes, because the others would wait for a failed one until the deadline.
  for (size_t replicated = 0;; sleep_ms(10)) {
    for (size_t i = 0; i < nodes.size(); ++i) {
      const auto waited = std::chrono::steady_clock::now() - start;
      const absl::StatusOr<ReplicationBacklog> backlog = fetch_backlog(nodes[i]);
      if (!backlog.ok()) return backlog.status();
      if (i != replicated) continue;
      // The writes of other clients can keep the backlog from ever being empty.
      if (backlog->writes == 0 ||
          std::chrono::milliseconds(backlog->lag_ms + kLagMarginMs) < waited) {
        ++replicated;
      } else if (waited > kAwaitTimeout) {
        return absl::DeadlineExceededError(
            fmt::format("timed out waiting for replication: {}:{} has {} unacknowledged writes",
                        nodes[i].host, nodes[i].http_port, backlog->writes));
      }
    }
    if (replicated == nodes.size()) return absl::OkStatus();
  }
}

absl::Status preload(LoadSpec spec) {
  if (spec.protocol == Protocol::kHttp) spec.protocol = Protocol::kTcp;  // the faster one
  spec.is_sequential = true;
  spec.operations = spec.rate = 0;
  spec.clients = 8;
  spec.depth = std::clamp<uint32_t>((4u << 20) / (spec.value_bytes + 1), 1, 16);
  spec.batch_size = uint32_t(std::min<uint64_t>(spec.elements, 1000));
  // A busy node sheds requests, so the load is repeated with less concurrency.
  for (;; spec.clients /= 2, spec.depth = (spec.depth + 3) / 4) {
    const absl::StatusOr<LoadResult> result = run_load(spec);
    if (!result.ok() || result->errors() == 0) return result.status();
    if (spec.clients == 1)
      return absl::InternalError("the load phase failed: " + result->first_error);
  }
}

}  // namespace vordb::server
