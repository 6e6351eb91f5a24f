#include "io/metrics/metrics_process.h"

#include <sys/resource.h>
#include <unistd.h>

#include <ctime>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <system_error>

#include "io/metrics/metrics_families.h"

namespace vordb::io {
namespace {

const time_t kStartTime = time(nullptr);

using prometheus::MetricType;

void append(std::vector<prometheus::MetricFamily>* families, const char* name, const char* help,
            MetricType type, double value) {
  families->push_back(single_value_family(name, help, type, value));
}

double open_descriptors() {
  std::error_code error;
  const std::filesystem::directory_iterator first("/proc/self/fd", error);
  return error ? 0 : double(std::distance(begin(first), end(first)));
}

}  // namespace

uint64_t process_resident_bytes() {
  std::ifstream pages("/proc/self/statm");
  uint64_t size = 0, resident = 0;
  pages >> size >> resident;
  return pages ? resident * uint64_t(sysconf(_SC_PAGESIZE)) : 0;
}

double process_cpu_seconds() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  return double(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
         double(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6;
}

void append_process_families(std::vector<prometheus::MetricFamily>* families) {
  append(families, "process_cpu_seconds_total", "Total user and system CPU time, in seconds.",
         MetricType::Counter, process_cpu_seconds());
  append(families, "process_start_time_seconds", "Unix time at which the process started.",
         MetricType::Gauge, double(kStartTime));
  if (const double bytes = double(process_resident_bytes()); bytes > 0)
    append(families, "process_resident_memory_bytes", "Resident memory size in bytes.",
           MetricType::Gauge, bytes);
  if (const double open = open_descriptors(); open > 0)
    append(families, "process_open_fds", "Open file descriptors.", MetricType::Gauge, open);
}

}  // namespace vordb::io
