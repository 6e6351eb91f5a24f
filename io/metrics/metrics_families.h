// Builds the Prometheus metric families for the node and its cluster. The families for client
// requests and connections are in io/metrics/metrics_text.cc.
#pragma once

#include <prometheus/metric_family.h>

#include <array>
#include <cstdint>
#include <limits>
#include <string>
#include <vector>

#include "core/node/metrics/metrics.h"

namespace vordb::io {

prometheus::MetricFamily family(std::string name, std::string help, prometheus::MetricType type);
prometheus::MetricFamily single_value_family(const char* name, const char* help,
                                             prometheus::MetricType type, double value);

// Builds a histogram in seconds from non-cumulative `counts`, the last of which is the +Inf bucket.
// `units_per_second` gives the unit of `bounds` and `sum`: 1000 for milliseconds.
template <size_t kBounds>
prometheus::ClientMetric::Histogram histogram(const std::array<uint64_t, kBounds + 1>& counts,
                                              const std::array<uint64_t, kBounds>& bounds,
                                              uint64_t sum, uint64_t units_per_second) {
  prometheus::ClientMetric::Histogram result;
  for (size_t i = 0; i < counts.size(); ++i) {
    result.sample_count += counts[i];
    result.bucket.push_back(
        {result.sample_count, i == kBounds ? std::numeric_limits<double>::infinity()
                                           : double(bounds[i]) / double(units_per_second)});
  }
  result.sample_sum = double(sum) / double(units_per_second);
  return result;
}

inline prometheus::ClientMetric::Histogram histogram(const LatencyHistogram& durations) {
  return histogram(durations.buckets, LatencyHistogram::kBoundsUs, durations.sum_us, 1'000'000);
}

void append_node_families(const std::vector<ShardSample>& samples, const NodeStats& node,
                          std::vector<prometheus::MetricFamily>* families);

}  // namespace vordb::io
