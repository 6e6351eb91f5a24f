#include "sim/cli/runs/stats_json.h"

#include <nlohmann/json.hpp>

namespace vordb::sim::cli {

nlohmann::json to_json(const ClientStats& clients) {
  nlohmann::json json = {{"calls", clients.calls},
                         {"acknowledged", clients.acknowledged_mutations},
                         {"load_writes", clients.load_writes},
                         {"reads", clients.reads},
                         {"rejected", clients.rejected},
                         {"unknown", clients.unknown},
                         {"retries", clients.retries},
                         {"abandoned", clients.abandoned},
                         {"repeats", clients.resends},
                         {"pipelined", clients.pipelined},
                         {"ordered", clients.pipeline_waits},
                         {"contexts_given", clients.contexts_sent}};
  for (const OperationRow& row : kNativeOperations)
    json["by_operation"][row.name] = clients.by_operation[size_t(row.operation)];
  return json;
}

nlohmann::json marks_to_json(const std::array<uint64_t, kMarkCount>& marks) {
  nlohmann::json json = nlohmann::json::object();
  for (size_t mark = 0; mark < kMarkCount; ++mark) json[kMarkNames[mark]] = marks[mark];
  return json;
}

nlohmann::json to_json(const Findings& findings) {
  nlohmann::json json = nlohmann::json::object();
  for (int property = 0; property < kPropertyCount; ++property) {
    const PropertyCount& count = findings.count(Property(property));
    json[to_string(Property(property))] = {{"evaluated", count.checks},
                                           {"relevant", count.relevant_checks},
                                           {"violated", count.failed_checks},
                                           {"excused", count.excused_checks}};
  }
  return json;
}

nlohmann::json to_json(const FaultRate& rate) {
  nlohmann::json json = nlohmann::json::object();
  for (const FaultRateField& field : kFaultRateFields) json[field.name] = rate.*field.field;
  return json;
}

nlohmann::json faults_to_json(const RunResult& result) {
  const FaultStats& stats = result.faults;
  nlohmann::json json = {{"crashes_on", stats.enabled[size_t(FaultKind::kCrash)] ||
                                            stats.enabled[size_t(FaultKind::kPowerLoss)]},
                         {"crashes", stats.crashes()}};
  for (int kind = 0; kind < kFaultKinds; ++kind)
    json["kinds"][to_string(FaultKind(kind))] = {
        {"on", result.faults.enabled[size_t(kind)]},
        {"hits", result.faults.injections[size_t(kind)]},
        {"rate", to_json(result.faults.rates[size_t(kind)])}};
  for (int crash_point = 0; crash_point < kCrashPoints; ++crash_point)
    json["crash_points"][to_string(CrashPoint(crash_point))] = {
        {"seen", result.faults.crash_points[size_t(crash_point)]},
        {"hits", result.faults.crash_point_hits[size_t(crash_point)]}};
  for (int fault = 0; fault < kDiskFaults; ++fault) {
    const DiskFaultCount& count = result.disk[DiskFault(fault)];
    json["disk"][to_string(DiskFault(fault))] = {{"injected", count.injected},
                                                 {"seen", count.observed}};
  }
  return json;
}

// Includes only the enabled fault points.
nlohmann::json to_json(const FaultPointStats& fault_points) {
  nlohmann::json json = nlohmann::json::object();
  for (size_t fault_point = 0; fault_point < fault_point_count(); ++fault_point) {
    const FaultPointStats::Count& count = fault_points.fault_points[fault_point];
    if (count.is_enabled)
      json[fault_point_name(fault_point)] = {{"reached", count.reach_count},
                                             {"fired", count.fire_count}};
  }
  return json;
}

nlohmann::json to_json(const NetworkStats& network) {
  nlohmann::json json = nlohmann::json::object();
  for (const NetworkField& field : kNetworkFields) json[field.name] = network.*field.field;
  return json;
}

nlohmann::json to_json(const OperatorStats& operators) {
  return {{"requested", operators.requests},
          {"done", operators.completed},
          {"rejected", operators.rejected},
          {"unknown", operators.unknown}};
}

}  // namespace vordb::sim::cli
