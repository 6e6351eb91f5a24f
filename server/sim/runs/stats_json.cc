#include "server/sim/runs/stats_json.h"

#include <nlohmann/json.hpp>

namespace vordb::server {

nlohmann::json to_json(const sim::ClientStats& clients) {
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
  for (int operation = 0; operation < int(kNativeOperations.size()); ++operation)
    json["by_operation"][to_string(Operation(operation))] = clients.by_operation[size_t(operation)];
  return json;
}

nlohmann::json to_json(const sim::Findings& findings) {
  nlohmann::json json = nlohmann::json::object();
  for (int property = 0; property < sim::kPropertyCount; ++property) {
    const sim::PropertyCount& count = findings.count(sim::Property(property));
    json[to_string(sim::Property(property))] = {{"evaluated", count.checks},
                                                {"relevant", count.relevant_checks},
                                                {"violated", count.failed_checks}};
  }
  return json;
}

nlohmann::json to_json(const sim::FaultRate& rate) {
  nlohmann::json json = nlohmann::json::object();
  for (const sim::FaultRateField& field : sim::kFaultRateFields)
    json[field.name] = rate.*field.field;
  return json;
}

nlohmann::json faults_to_json(const sim::RunResult& result) {
  const sim::FaultStats& stats = result.faults;
  nlohmann::json json = {{"crashes_on", stats.enabled[size_t(sim::FaultKind::kCrash)] ||
                                            stats.enabled[size_t(sim::FaultKind::kPowerLoss)]},
                         {"crashes", stats.crashes()}};
  for (int kind = 0; kind < sim::kFaultKinds; ++kind)
    json["kinds"][to_string(sim::FaultKind(kind))] = {
        {"on", result.faults.enabled[size_t(kind)]},
        {"hits", result.faults.injections[size_t(kind)]},
        {"rate", to_json(result.faults.rates[size_t(kind)])}};
  for (int crash_point = 0; crash_point < sim::kCrashPoints; ++crash_point)
    json["crash_points"][to_string(sim::CrashPoint(crash_point))] = {
        {"seen", result.faults.crash_points[size_t(crash_point)]},
        {"hits", result.faults.crash_point_hits[size_t(crash_point)]}};
  for (int fault = 0; fault < sim::kDiskFaults; ++fault) {
    const sim::DiskFaultCount& count = result.disk[sim::DiskFault(fault)];
    json["disk"][to_string(sim::DiskFault(fault))] = {{"injected", count.injected},
                                                      {"seen", count.observed}};
  }
  return json;
}

// Includes only the enabled fault points.
nlohmann::json to_json(const sim::FaultPointStats& fault_points) {
  nlohmann::json json = nlohmann::json::object();
  for (size_t fault_point = 0; fault_point < sim::fault_point_count(); ++fault_point) {
    const sim::FaultPointStats::Count& count = fault_points.fault_points[fault_point];
    if (count.is_enabled)
      json[sim::fault_point_name(fault_point)] = {{"reached", count.reach_count},
                                                  {"fired", count.fire_count}};
  }
  return json;
}

nlohmann::json to_json(const sim::NetworkStats& network) {
  nlohmann::json json = nlohmann::json::object();
  for (const sim::NetworkField& field : sim::kNetworkFields)
    json[field.name] = network.*field.field;
  return json;
}

nlohmann::json to_json(const sim::OperatorStats& operators) {
  return {{"requested", operators.requests},
          {"done", operators.completed},
          {"rejected", operators.rejected},
          {"unknown", operators.unknown}};
}

}  // namespace vordb::server
