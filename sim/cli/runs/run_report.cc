#include "sim/cli/runs/run_report.h"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <span>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "server/common/printable.h"
#include "sim/checkers/property_description.h"
#include "sim/cli/runs/message_coverage_report.h"
#include "sim/cli/runs/report_tables.h"
#include "sim/cli/runs/stats_json.h"
#include "sim/random/pluralize.h"
#include "sim/replay/provenance.h"
#include "sim/replay/signature.h"

namespace vordb::sim::cli {

using Json = nlohmann::json;

namespace {

const char* verdict_of(const RunResult& result) {
  return result.is_interrupted ? "NOT RUN" : to_string(result.outcome);
}

std::string verdict_line(const Scenario& scenario, const RunResult& result) {
  return absl::StrCat(scenario.name, " seed ", result.seed, ": ", verdict_of(result), "\n");
}

std::string milliseconds_text(const DurationSamples& samples, uint64_t percent) {
  if (samples.count() == 0) return "-";
  return absl::StrFormat("%.1f", double(samples.percentile_us(percent)) / 1000);
}

void append_site_tables(std::string& out, const Scenario& scenario, const SiteStats& stats) {
  if (stats.load_us == 0) return;
  const std::vector<std::string>& names = scenario.sites.names;
  out += "\n";
  static constexpr char kRow[] = "%-40s %10s %10s %10s %10s\n";
  absl::StrAppendFormat(&out, kRow, "client latency (ms)", "write p50", "write p99", "read p50",
                        "read p99");
  for (const auto& [key, latency] : stats.latency) {
    absl::StrAppendFormat(
        &out, kRow, names[key.first] + " " + scenario.workload.buckets[key.second].config.name,
        milliseconds_text(latency.writes, 50), milliseconds_text(latency.writes, 99),
        milliseconds_text(latency.reads, 50), milliseconds_text(latency.reads, 99));
  }
  out += "\n";
  absl::StrAppendFormat(&out, kRow, "replication (ms), uncompressed traffic", "delay p50",
                        "delay p99", "max lag", "kbit/s");
  for (const auto& [key, link] : stats.links) {
    absl::StrAppendFormat(&out, kRow, names[key.first] + " to " + names[key.second],
                          milliseconds_text(link.delay, 50), milliseconds_text(link.delay, 99),
                          absl::StrCat(link.max_lag_ms),
                          absl::StrCat(link.bytes * 8000 / stats.load_us));
  }
}

Json sites_to_json(const Scenario& scenario, const SiteStats& stats) {
  const auto percentiles = [](const DurationSamples& samples) {
    return Json{{"count", samples.count()},
                {"p50_us", samples.percentile_us(50)},
                {"p99_us", samples.percentile_us(99)}};
  };
  const std::vector<std::string>& names = scenario.sites.names;
  Json json = Json::object();
  for (const auto& [key, latency] : stats.latency) {
    json[names[key.first]]["buckets"][scenario.workload.buckets[key.second].config.name] = {
        {"writes", percentiles(latency.writes)}, {"reads", percentiles(latency.reads)}};
  }
  for (const auto& [key, link] : stats.links) {
    json[names[key.first]]["links"][names[key.second]] = {
        {"bytes", link.bytes}, {"delay", percentiles(link.delay)}, {"max_lag_ms", link.max_lag_ms}};
  }
  return json;
}

void append_call_table(std::string& out, const char* title,
                       const std::map<std::string, CallStats>& rows) {
  static constexpr char kRow[] = "%-20s %8s %8s %8s %8s %12s  %s\n";
  out += "\n";
  absl::StrAppendFormat(&out, kRow, title, "calls", "p50 ms", "p99 ms", "max ms", "outage ms",
                        "errors");
  for (const auto& [name, stats] : rows) {
    absl::StrAppendFormat(
        &out, kRow, name, absl::StrCat(stats.calls), milliseconds_text(stats.latency, 50),
        milliseconds_text(stats.latency, 99), milliseconds_text(stats.latency, 100),
        absl::StrCat(stats.longest_outage_us / 1000),
        stats.errors.empty()
            ? "-"
            : absl::StrJoin(stats.errors, ", ", [](std::string* text, const auto& error) {
                absl::StrAppend(text, error.second, " ", error.first);
              }));
  }
}

std::string describe_cause(const Anomaly& anomaly, uint64_t load_start_us) {
  if (!anomaly.fault.empty())
    return absl::StrCat(anomaly.fault, ", at ",
                        (anomaly.fault_us - std::min(anomaly.fault_us, load_start_us)) / 1000,
                        " ms",
                        anomaly.spans_sites ? "; each site also orders only its own commands" : "");
  return anomaly.spans_sites ? "no fault; each site orders only its own commands"
                             : "no fault; see the guarantees in docs/guide/redis.md";
}

void append_redis_tables(std::string& out, const Scenario& scenario, const RunResult& result) {
  constexpr size_t kMaxListedAnomalies = 10;
  if (result.redis_calls.clients.empty()) return;
  append_call_table(out, "Redis client", result.redis_calls.clients);
  if (scenario.workload.sites > 1) append_call_table(out, "site", result.redis_calls.sites);
  const AnomalyReport& report = result.anomalies;
  if (report.checked_calls + report.unchecked_calls == 0) return;
  uint64_t total = 0;
  for (const Anomaly& anomaly : report.anomalies) total += anomaly.count;
  absl::StrAppend(&out, "\n", pluralize(total, "result"),
                  " that a single Redis could not have given, among ", report.checked_calls,
                  " checked",
                  report.unchecked_calls == 0
                      ? ""
                      : absl::StrCat(" (", report.unchecked_calls, " could not be checked)"),
                  "\n");
  for (const Anomaly& anomaly :
       std::span(report.anomalies).first(std::min(report.anomalies.size(), kMaxListedAnomalies))) {
    absl::StrAppendFormat(
        &out, "%6u ms  %s: %s%s (event %u)\n           %s\n           cause: %s\n",
        (anomaly.time_us - result.load_start_us) / 1000, anomaly.key, anomaly.kind,
        anomaly.count == 1 ? "" : absl::StrCat(", ", anomaly.count, " times"), anomaly.event,
        anomaly.text, describe_cause(anomaly, result.load_start_us));
  }
  if (report.anomalies.size() > kMaxListedAnomalies)
    absl::StrAppend(&out, "... and ", report.anomalies.size() - kMaxListedAnomalies,
                    " more; --json lists all\n");
}

Json redis_to_json(const RunResult& result) {
  const auto rows_to_json = [](const std::map<std::string, CallStats>& rows) {
    Json json = Json::object();
    for (const auto& [name, stats] : rows) {
      json[name] = {{"calls", stats.calls},
                    {"errors", stats.errors},
                    {"p50_us", stats.latency.percentile_us(50)},
                    {"p99_us", stats.latency.percentile_us(99)},
                    {"max_us", stats.latency.percentile_us(100)},
                    {"longest_outage_us", stats.longest_outage_us}};
    }
    return json;
  };
  Json anomalies = Json::array();
  for (const Anomaly& anomaly : result.anomalies.anomalies) {
    anomalies.push_back({{"kind", anomaly.kind},
                         {"key", anomaly.key},
                         {"count", anomaly.count},
                         {"event", anomaly.event},
                         {"at_ms", (anomaly.time_us - result.load_start_us) / 1000},
                         {"text", anomaly.text},
                         {"cause", describe_cause(anomaly, result.load_start_us)}});
  }
  return {{"clients", rows_to_json(result.redis_calls.clients)},
          {"sites", rows_to_json(result.redis_calls.sites)},
          {"anomalies", anomalies},
          {"checked", result.anomalies.checked_calls},
          {"unchecked", result.anomalies.unchecked_calls}};
}

}  // namespace

std::string format_report(const Scenario& scenario, const RunResult& result, uint64_t real_ms) {
  std::string out = absl::StrCat(verdict_line(scenario, result), "hash ", result.hash.hex(), "\n");
  // A served run has shown its steps already.
  for (const std::string& step :
       scenario.inputs ? std::vector<std::string>() : result.scripted_step_lines)
    absl::StrAppend(&out, server::printable(step), "\n");
  for (const Violation& violation : result.findings.violations())
    absl::StrAppend(&out, "violated ", to_string(violation.property), " at event ", violation.step,
                    ", ", violation.time_us, " us: ", violation.text, "\n");
  for (const std::string& reason : result.coverage_gaps)
    absl::StrAppend(&out, "under-tested: ", reason, "\n");
  if (result.is_node_lost)
    out +=
        "the run ended early because a single-node cluster cannot recover from disk corruption\n";
  absl::StrAppendFormat(
      &out, "%s, %u events (%s/s), %u decisions, %u ms simulated in %u ms, %s, %s\n",
      pluralize(result.nodes, "node"), result.events, format_rate(result.events, real_ms),
      result.random_draws, result.simulated_us / 1000, real_ms,
      pluralize(result.boots, "node start"), result.is_buffered ? "buffered" : "fsync");
  append_redis_tables(out, scenario, result);
  if (scenario.inputs || (!scenario.timeline.empty() && !has_random_clients(scenario))) return out;
  const ClientStats& clients = result.clients;
  absl::StrAppendFormat(
      &out, "calls %u: %u writes acknowledged, %u reads completed, %u rejected, %u unknown, ",
      clients.calls, clients.acknowledged_mutations, clients.reads, clients.rejected,
      clients.unknown);
  absl::StrAppendFormat(&out, "%u retries, %u abandoned, %u repeated, ", clients.retries,
                        clients.abandoned, clients.resends);
  absl::StrAppendFormat(&out, "%u pipelined (%u of them ordered after the previous call)\n",
                        clients.pipelined, clients.pipeline_waits);
  append_site_tables(out, scenario, result.sites);
  return out;
}

std::string format_statistics(const Scenario& scenario, const RunResult& result) {
  std::string out;
  std::vector<PropertyCount> counts;
  counts.reserve(kPropertyCount);
  for (int property = 0; property < kPropertyCount; ++property)
    counts.push_back(result.findings.count(Property(property)));
  append_property_table(out, counts);
  append_fault_header(out);
  for (int kind = 0; kind < kFaultKinds; ++kind) {
    if (result.faults.enabled[size_t(kind)])
      append_fault_row(
          out, scenario.faults, FaultKind(kind),
          {1, result.faults.injections[size_t(kind)], result.faults.rates[size_t(kind)]});
  }
  absl::StrAppendFormat(&out, "\n%-28s %12s %12s\n", "crash point", "reached", "crashes");
  for (int crash_point = 0; crash_point < kCrashPoints; ++crash_point)
    absl::StrAppendFormat(&out, "%-28s %12u %12u\n", to_string(CrashPoint(crash_point)),
                          result.faults.crash_points[size_t(crash_point)],
                          result.faults.crash_point_hits[size_t(crash_point)]);
  absl::StrAppendFormat(&out, "\n%-28s %12s %12s\n", "disk fault", "injected", "seen");
  for (int fault = 0; fault < kDiskFaults; ++fault) {
    const DiskFaultCount& count = result.disk[DiskFault(fault)];
    if (count.injected > 0)
      absl::StrAppendFormat(&out, "%-28s %12u %12u\n", to_string(DiskFault(fault)), count.injected,
                            count.observed);
  }
  append_fault_point_table(out, to_fault_point_totals(result.fault_points));
  if (result.nodes > 1) {
    append_cluster_table(out, result.network, result.operators);
    append_message_table(out, result.messages);
  }
  // The tables are longer than a terminal.
  return absl::StrCat(out, "\n", verdict_line(scenario, result));
}

std::string to_json(const Scenario& scenario, const RunResult& result, uint64_t real_ms) {
  Json json = {{"scenario", scenario.name},
               {"seed", result.seed},
               {"outcome", verdict_of(result)},
               {"hash", result.hash.hex()},
               {"events", result.events},
               {"decisions", result.random_draws},
               {"simulated_us", result.simulated_us},
               {"real_ms", real_ms},
               {"nodes", result.nodes},
               {"starts", result.boots},
               {"buffered", result.is_buffered},
               {"node_lost", result.is_node_lost},
               {"clients", to_json(result.clients)},
               {"properties", to_json(result.findings)},
               {"faults", faults_to_json(result)},
               {"fault_points", to_json(result.fault_points)},
               {"network", to_json(result.network)},
               {"operators", to_json(result.operators)},
               {"messages", to_json(result.messages)},
               {"timeline", result.scripted_step_lines},
               {"low_activity", result.is_low_activity},
               {"untested", result.coverage_gaps}};
  if (!scenario.sites.names.empty()) json["sites"] = sites_to_json(scenario, result.sites);
  if (!result.redis_calls.clients.empty()) json["redis"] = redis_to_json(result);
  json["marks"] = marks_to_json(result.marks);
  json["violations"] = Json::array();
  for (const Violation& violation : result.findings.violations())
    json["violations"].push_back(
        {{"property", to_string(violation.property)},
         {"event", violation.step},
         {"time_us", violation.time_us},
         {"text", violation.text},
         {"expected", describe_property(violation.property)},
         {"signature", violation_signature(violation.property, violation.text)}});
  return json.dump(-1, ' ', false, Json::error_handler_t::replace);
}

std::string format_scenario(const Scenario& scenario) {
  const Json json = Json::parse(scenario.text);
  std::string out;
  for (const auto& [name, value] : json.items())
    absl::StrAppend(&out, out.empty() ? "{" : ",", "\n  ", Json(name).dump(), ": ", value.dump());
  return out + "\n}\n";
}

std::string json_line(const Json& result) {
  return result.dump(-1, ' ', false, Json::error_handler_t::replace) + "\n";
}

void add_provenance(Json& result) {
  result["version"] = provenance().version;
  result["command"] = provenance().command;
}

std::string timeout_to_json(uint64_t seed, uint64_t timeout_seconds) {
  const std::string text =
      absl::StrCat("the run did not finish within ", timeout_seconds,
                   " s of CPU time; if it is only slow, raise --timeout-seconds");
  Json json = {{"seed", seed}, {"outcome", to_string(RunOutcome::kViolation)}, {"aborted", true}};
  json["violations"] =
      Json::array({{{"property", kRunTimeout}, {"text", text}, {"signature", kRunTimeout}}});
  return json.dump();
}

std::string abort_to_json(const Scenario& scenario, uint64_t seed,
                          const std::string& exit_description, const std::string& stderr_text) {
  const std::string reason = abort_reason(stderr_text);
  const std::string text =
      reason.empty() ? exit_description : absl::StrCat(exit_description, ": ", reason);
  Json json = {{"scenario", scenario.name},
               {"seed", seed},
               {"outcome", to_string(RunOutcome::kViolation)},
               {"aborted", true}};
  json["violations"] =
      Json::array({{{"property", "abort"},
                    {"text", text},
                    {"signature", abort_signature(stderr_text, exit_description)}}});
  return json.dump(-1, ' ', false, Json::error_handler_t::replace);
}

}  // namespace vordb::sim::cli
