// The standard Prometheus process metrics: CPU time, memory and file descriptors.
#pragma once

#include <prometheus/metric_family.h>

#include <cstdint>
#include <vector>

namespace vordb::io {

// Returns 0 if unknown.
uint64_t process_resident_bytes();

// Returns the user and system CPU time of this process, summed over all threads.
double process_cpu_seconds();

// Omits the metrics that cannot be read from /proc.
void append_process_families(std::vector<prometheus::MetricFamily>* families);

}  // namespace vordb::io
