// Renders the metrics of a node in the Prometheus text format, version 0.0.4.
#pragma once

#include <string>
#include <vector>

#include "core/node/metrics/metrics.h"

namespace vordb::io {

std::string render_metrics(const std::vector<ShardSample>& samples, const NodeStats& node);

}  // namespace vordb::io
