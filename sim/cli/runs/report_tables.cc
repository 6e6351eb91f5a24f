#include "sim/cli/runs/report_tables.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "sim/random/fault_point_injector.h"

namespace vordb::sim::cli {

std::string format_rate(uint64_t count, uint64_t ms) {
  return ms == 0 ? "-" : absl::StrCat(count * 1000 / ms);
}

void append_cluster_table(std::string& out, const NetworkStats& network,
                          const OperatorStats& operators) {
  absl::StrAppendFormat(&out, "\n%-28s %12s\n", "network", "messages");
  for (const NetworkField& field : kNetworkFields) {
    if (network.*field.field > 0)
      absl::StrAppendFormat(&out, "%-28s %12u\n", field.name, network.*field.field);
  }
  if (operators.requests + operators.completed > 0)
    absl::StrAppendFormat(&out, "operator commands %u: %u completed, %u rejected, %u unknown\n",
                          operators.requests, operators.completed, operators.rejected,
                          operators.unknown);
}

std::string format_configured_rate(const FaultPlan& plan, FaultKind kind) {
  if (plan.every_ms[size_t(kind)] == 0 && plan.targeted_crash_per_million == 0) return "-";
  if (kind == FaultKind::kTargetedCrash)
    return absl::StrCat(plan.targeted_crash_per_million, " ppm");
  return absl::StrCat(plan.every_ms[size_t(kind)], " ms");
}

namespace {

std::string effective_rate(FaultKind kind, const FaultRate& stats) {
  if (stats.occurrences == 0 || kind == FaultKind::kTargetedCrash) return "-";
  return absl::StrCat(stats.waited_us / 1000 / stats.occurrences, " ms");
}

}  // namespace

void append_fault_header(std::string& out) {
  absl::StrAppendFormat(&out, "\n%-16s %7s %12s %12s %10s %8s %8s\n", "fault", "runs", "interval",
                        "effective", "expected", "due", "hits");
}

void append_fault_row(std::string& out, const FaultPlan& plan, FaultKind kind,
                      const FaultTotals& sum) {
  // Integer arithmetic gives the same output on every platform.
  const uint64_t hundredths = sum.rate.expected_millionths / 10'000;
  absl::StrAppendFormat(&out, "%-16s %7u %12s %12s %7u.%02u %8u %8u\n", to_string(kind), sum.runs,
                        format_configured_rate(plan, kind), effective_rate(kind, sum.rate),
                        hundredths / 100, hundredths % 100, sum.rate.occurrences, sum.hits);
}

std::vector<FaultPointTotals> to_fault_point_totals(const FaultPointStats& fault_points) {
  std::vector<FaultPointTotals> sums;
  sums.reserve(fault_points.fault_points.size());
  for (const FaultPointStats::Count& count : fault_points.fault_points)
    sums.push_back({count.is_enabled ? 1u : 0u, count.reach_count, count.fire_count});
  return sums;
}

std::vector<std::string> unfired_fault_points(const std::vector<FaultPointTotals>& fault_points) {
  std::vector<std::string> unfired;
  bool any = false;
  for (size_t fault_point = 0; fault_point < fault_point_count(); ++fault_point) {
    any |= fault_points[fault_point].runs > 0;
    if (fault_points[fault_point].fire_count == 0)
      unfired.emplace_back(fault_point_name(fault_point));
  }
  return any ? unfired : std::vector<std::string>();
}

void append_fault_point_table(std::string& out, const std::vector<FaultPointTotals>& fault_points) {
  bool has_header = false;
  for (size_t fault_point = 0; fault_point < fault_point_count(); ++fault_point) {
    const FaultPointTotals& sum = fault_points[fault_point];
    if (sum.fire_count == 0) continue;
    if (!std::exchange(has_header, true))
      absl::StrAppendFormat(&out, "\n%-28s %12s %12s %12s\n", "fault point", "runs", "reached",
                            "fired");
    absl::StrAppendFormat(&out, "%-28s %12u %12u %12u\n", fault_point_name(fault_point), sum.runs,
                          sum.reach_count, sum.fire_count);
  }
}

void append_property_table(std::string& out, const std::vector<PropertyCount>& counts) {
  absl::StrAppendFormat(&out, "\n%-28s %12s %12s %9s %8s\n", "property", "evaluated", "relevant",
                        "violated", "excused");
  for (int property = 0; property < kPropertyCount; ++property) {
    const PropertyCount& count = counts[size_t(property)];
    if (count.checks + count.failed_checks + count.excused_checks == 0) continue;
    absl::StrAppendFormat(&out, "%-28s %12u %12u %9u %7u%%\n", to_string(Property(property)),
                          count.checks, count.relevant_checks, count.failed_checks,
                          count.excused_percent());
  }
}

}  // namespace vordb::sim::cli
