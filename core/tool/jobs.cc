#include "core/tool/jobs.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

namespace vordb {
namespace {

constexpr uint64_t kJobPollIntervalMs = 200;
// The wait for other nodes to repair their copies ends after this long without progress. A
// partition is reported as running while such a node compares its ranges.
constexpr uint64_t kRepairStallMs = 60'000;

}  // namespace

Json await_job(ToolEnv& env, const char* target,
               const std::function<std::string(const Json&)>& progress) {
  for (;; env.sleep_ms(kJobPollIntervalMs)) {
    std::string no_response;
    Json json = env.call_admin("GET", target, "", env.timeout_ms(), &no_response);
    if (!no_response.empty()) {
      throw CommandError(kCliUnknown, "NO_ANSWER",
                         "the job has started, but the node no longer responds: " + no_response,
                         "Repeat the command when the node is available.");
    }
    const std::string text = progress(json);
    env.show_status(text);
    if (text.empty()) return json;
  }
}

size_t count_rows(const Json& rows, const char* field, const Json& value) {
  return size_t(std::count_if(rows.begin(), rows.end(),
                              [&](const Json& row) { return row.at(field) == value; }));
}

ScrubResult run_scrub(ToolEnv& env, const std::string& trusted_node, bool waits) {
  const Json body =
      trusted_node.empty() ? Json::object() : Json{{"trust", trusted_node}, {"accept_loss", true}};
  ScrubResult result;
  const Json before = env.call_admin("GET", "/admin/scrub", "", env.timeout_ms(), nullptr);
  result.start_ms = before.at("time_ms");
  result.status =
      env.call_admin("POST", "/admin/full-sync", body.dump(), env.timeout_ms(), nullptr);
  if (!waits) return result;
  uint64_t repair_deadline_ms = env.steady_ms() + kRepairStallMs;
  result.status = await_job(env, "/admin/scrub", [&](const Json& json) -> std::string {
    if (const size_t running = count_rows(json.at("partitions"), "running", true); running != 0) {
      repair_deadline_ms = env.steady_ms() + kRepairStallMs;
      return fmt::format("{} partitions remaining", running);
    }
    return env.steady_ms() < repair_deadline_ms &&
                   count_rows(json.at("differences"), "state", "repairing") != 0
               ? "waiting for other nodes to repair their copies"
               : "";
  });
  const auto placement = [](const Json& row) {
    return std::pair<int, int>(row.at("partition"), row.at("replication_n"));
  };
  std::map<std::pair<int, int>, Json> earlier_ms;
  for (const Json& row : before.at("partitions"))
    earlier_ms[placement(row)] = row.at("verified_ms");
  for (const Json& row : result.status.at("partitions")) {
    const Json& verified_ms = row.at("verified_ms");
    const auto earlier = earlier_ms.extract(placement(row));
    // If the node's clock is behind, an earlier verification appears to be recent.
    result.unverified_partitions += verified_ms.is_null() || verified_ms < result.start_ms ||
                                    (earlier && earlier.mapped() == verified_ms);
  }
  // The node has given up the remaining ones, as it does when the scrub finds a corrupt file.
  result.unverified_partitions += earlier_ms.size();
  return result;
}

}  // namespace vordb
