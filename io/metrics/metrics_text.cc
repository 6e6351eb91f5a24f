// Builds the metric families for clients, and renders all families as text. Their label values are
// fixed strings, never user input.
#include "io/metrics/metrics_text.h"

#include <prometheus/metric_family.h>
#include <prometheus/text_serializer.h>

#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "io/metrics/metrics_families.h"
#include "io/metrics/metrics_process.h"

namespace vordb::io {
namespace {

using prometheus::ClientMetric;
using prometheus::MetricFamily;
using prometheus::MetricType;

// Covers the single-key operations if `single_key` is set, and all other operations otherwise.
MetricFamily request_counts(const char* name, const char* help, bool single_key,
                            const ShardMetrics& sum) {
  MetricFamily result = family(name, help, MetricType::Counter);
  for (const OperationRow& row : kOperationTable) {
    if (row.is_key_op != single_key) continue;
    for (int protocol = 0; protocol < kProtocols; ++protocol) {
      // A Redis command counts as a read or a write, or as a ping if it uses no database.
      const bool is_used =
          Protocol(protocol) == Protocol::kRedis
              ? (is_redis(row.operation) && row.is_key_op) || row.operation == Operation::kPing
              : !is_redis(row.operation);
      for (int status = 0; is_used && status < kRequestStatuses; ++status) {
        ClientMetric metric;
        metric.label = {{"operation", row.name},
                        {"protocol", kProtocolNames[protocol]},
                        {"status", kStatusNames[status]}};
        metric.counter.value =
            double(sum.requests(row.operation, Protocol(protocol), RequestStatus(status)));
        result.metric.push_back(std::move(metric));
      }
    }
  }
  return result;
}

// Omits empty histograms, which would make up most of the output.
MetricFamily request_durations(const ShardMetrics& sum) {
  MetricFamily result =
      family("vordb_request_duration_seconds",
             "Request latency from arrival to response, in seconds.", MetricType::Histogram);
  for (int operation = 0; operation < kOperationCount; ++operation) {
    for (int protocol = 0; protocol < kProtocols; ++protocol) {
      ClientMetric metric;
      metric.label = {{"operation", to_string(Operation(operation))},
                      {"protocol", kProtocolNames[protocol]}};
      metric.histogram = histogram(sum.durations(Operation(operation), Protocol(protocol)));
      if (metric.histogram.sample_count > 0) result.metric.push_back(std::move(metric));
    }
  }
  return result;
}

MetricFamily per_protocol(const char* name, const char* help, MetricType type,
                          const ShardMetrics& sum,
                          uint64_t ShardMetrics::ConnectionCounts::* count) {
  MetricFamily result = family(name, help, type);
  for (int protocol = 0; protocol < kProtocols; ++protocol) {
    const double value = double(sum.connections(Protocol(protocol)).*count);
    ClientMetric metric;
    metric.label = {{"protocol", kProtocolNames[protocol]}};
    metric.counter.value = value;
    metric.gauge.value = value;
    result.metric.push_back(std::move(metric));
  }
  return result;
}

}  // namespace

std::string render_metrics(const std::vector<ShardSample>& samples, const NodeStats& node) {
  const ShardMetrics sum = sum_metrics(samples);
  constexpr MetricType kCounter = MetricType::Counter;
  constexpr MetricType kGauge = MetricType::Gauge;
  using Connections = ShardMetrics::ConnectionCounts;
  std::vector<MetricFamily> families = {
      request_counts("vordb_request_count_total",
                     "Completed single-key reads and writes, by operation, protocol and status.",
                     true, sum),
      request_counts("vordb_other_request_count_total",
                     "Completed requests other than single-key reads and writes, by operation, "
                     "protocol and status.",
                     false, sum),
      request_durations(sum),
      single_value_family("vordb_unavailable_responses_total",
                          "Requests that failed with HTTP status 503, or with its equivalent in "
                          "the binary or Redis protocol.",
                          kCounter, double(sum.unavailable_responses())),
      per_protocol("vordb_connections", "Open client connections.", kGauge, sum,
                   &Connections::open),
      per_protocol("vordb_plain_clients", "Open client connections that are not encrypted.", kGauge,
                   sum, &Connections::plaintext_open),
      per_protocol("vordb_plain_clients_accepted_total",
                   "Client connections that were served without encryption.", kCounter, sum,
                   &Connections::plaintext_total),
      per_protocol("vordb_auth_failures_total", "Failed authentication attempts.", kCounter, sum,
                   &Connections::failed_logins),
      per_protocol("vordb_connections_refused_total",
                   "Client connections rejected at the connection limit, or evicted to make room.",
                   kCounter, sum, &Connections::rejected)};
  append_node_families(samples, node, &families);
  append_process_families(&families);
  std::ostringstream text;
  text.imbue(std::locale::classic());
  prometheus::TextSerializer().Serialize(text, families);
  return text.str();
}

}  // namespace vordb::io
