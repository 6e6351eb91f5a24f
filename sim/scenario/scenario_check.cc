#include "sim/scenario/scenario_check.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "core/cluster/config/configuration.h"
#include "core/cluster/join/bootstrap.h"
#include "sim/scenario/scripted_step_check.h"
#include "sim/workload/redis_commands.h"

namespace vordb::sim {

namespace {

// Limits on the memory of one run. The final audit reads every key through every node, and every
// node may hold a value of maximum size for each key.
constexpr uint64_t kMaxAudited = 1'000'000;
constexpr uint64_t kMaxStoredBytes = 1ull << 30;

absl::Status setting_error(const std::string& pointer, const std::string& reason) {
  return absl::InvalidArgumentError(absl::StrCat(pointer, ": ", reason));
}

bool is_default_name(const std::string& name) {
  return std::any_of(std::begin(kNativeBucketTypes), std::end(kNativeBucketTypes),
                     [&](const BucketTypeRow& row) { return name == row.default_bucket; });
}

absl::Status check_nodes(const Scenario::ClusterPlan& nodes) {
  if (nodes.min_serving > nodes.count)
    return setting_error("/nodes/min_serving", "must be at most /nodes/count");
  if (nodes.bootstrap != Scenario::Bootstrap::kJoin && nodes.count > cluster::kMaxInitialMembers)
    return setting_error("/nodes/count",
                         absl::StrCat("must be at most ", cluster::kMaxInitialMembers,
                                      " when all nodes bootstrap together"));
  return absl::OkStatus();
}

absl::Status check_sites(const Scenario& scenario) {
  const std::vector<std::string>& names = scenario.sites.names;
  const uint32_t sites = scenario.workload.sites;
  if (std::set(names.begin(), names.end()).size() != names.size())
    return setting_error("/sites/names", "has a duplicate: give each site its own name");
  if (names.size() > scenario.nodes.count)
    return setting_error("/sites/names", "has more sites than /nodes/count has nodes");
  if (scenario.sites.are_zones && scenario.nodes.zones > 0)
    return setting_error("/nodes/zones", "must be 0 if the sites are zones");
  if (scenario.nodes.min_serving > scenario.nodes.count / sites)
    return setting_error("/nodes/min_serving",
                         absl::StrCat("counts the nodes of one site, and must be at most ",
                                      scenario.nodes.count / sites));
  // A write with W + R > N takes up to four round trips.
  const uint64_t min_timeout_ms = 5 * round_trip_us(scenario) / 1000;
  if (scenario.sites.are_zones && std::min(scenario.node.write_quorum_timeout_ms,
                                           scenario.node.read_quorum_timeout_ms) < min_timeout_ms)
    return setting_error(
        "/sites/round_trip_ms",
        absl::StrCat("quorums that span zones would time out: raise "
                     "/node/write_quorum_timeout_ms and /node/read_quorum_timeout_ms to at least ",
                     min_timeout_ms));
  return absl::OkStatus();
}

absl::Status check_node(const NodeOptions& node) {
  if (node.default_quorums.write.count > node.replication_n)
    return setting_error("/node/default_write_quorum", "must be at most replication_n");
  if (node.default_quorums.read.count > node.replication_n)
    return setting_error("/node/default_read_quorum", "must be at most replication_n");
  return absl::OkStatus();
}

absl::Status check_bucket(const Scenario& scenario, size_t index) {
  const std::vector<WorkloadBucket>& buckets = scenario.workload.buckets;
  const WorkloadBucket& plan = buckets[index];
  const BucketConfig& config = plan.config;
  const auto bucket_error = [&](const std::string& name, const std::string& reason) {
    return setting_error(absl::StrCat("/buckets/", index, "/", name), reason);
  };
  const BucketTypeRow& type = row_of(config.type);
  if (!plan.is_default && is_default_name(config.name))
    return bucket_error(
        "name", "is reserved for a default bucket: set \"default\": true or choose another name");
  if (plan.is_default && config.name != type.default_bucket)
    return bucket_error(
        "name", absl::StrCat("must be ", type.default_bucket, ", the default bucket of this type"));
  if (plan.is_default && config.ttl_seconds > 0)
    return bucket_error("ttl_seconds", "must be 0: default buckets have no TTL");
  if (plan.change_quorums &&
      (config.type != BucketType::kOrswot || config.ttl_seconds > 0 || plan.recreate_during_run ||
       (scenario.workload.sites > 1 && !plan.site)))
    return bucket_error("change_quorums",
                        "needs a set bucket without a TTL that is not recreated, and with several "
                        "sites its `site`");
  if (plan.recreate_during_run && (plan.is_default || config.ttl_seconds > 0))
    return bucket_error("recreate_during_run",
                        "must be false for default buckets and buckets with a TTL");
  if (std::max(config.write_quorum, config.read_quorum) > config.replication_n)
    return bucket_error("write_quorum",
                        "write_quorum and read_quorum must be at most replication_n");
  if (const absl::Status valid = check_bucket_config(config); !valid.ok())
    return bucket_error("name", std::string(valid.message()));
  for (size_t other = 0; other < index; ++other) {
    if (buckets[other].config.name == config.name)
      return bucket_error("name", "duplicates the name of an earlier bucket");
  }
  // The final audit would wait indefinitely for an unreachable read quorum.
  if (config.quorums().read.count > scenario.nodes.min_serving)
    return setting_error(
        plan.is_default ? "/node/default_read_quorum"
                        : absl::StrCat("/buckets/", index, "/read_quorum"),
        absl::StrCat("must be at most the minimum number of serving nodes per site, which is ",
                     scenario.nodes.min_serving));
  return absl::OkStatus();
}

// Rejects faults that can never fire or that the scenario cannot tolerate.
absl::Status check_faults(const Scenario& scenario) {
  for (int number = 0; number < kFaultKinds; ++number) {
    const char* const problem = why_fault_impossible(scenario, FaultKind(number));
    if (problem && scenario.faults.every_ms[size_t(number)] != 0)
      return setting_error("/faults/" + fault_setting_name(FaultKind(number)), problem);
  }
  return absl::OkStatus();
}

absl::Status check_open_loop(const Scenario& scenario) {
  const std::vector<WorkloadBucket>& buckets = scenario.workload.buckets;
  const size_t reserved = size_t(std::count_if(
      buckets.begin(), buckets.end(), [](const WorkloadBucket& plan) { return plan.open_loop; }));
  if (reserved != 0 && reserved == buckets.size())
    return setting_error("/buckets", "clients need a bucket without \"open_loop\": add one");
  const OpenLoopPlan& plan = scenario.open_loop;
  if (plan.rate == 0) return absl::OkStatus();
  if (reserved == 0)
    return setting_error("/open_loop/rate", "needs a bucket with \"open_loop\": true");
  if (plan.triggers.empty())
    return setting_error("/open_loop/triggers", "is empty: list pause, spike or outage");
  if (scenario.nodes.count < 3)
    return setting_error("/open_loop/rate", "needs replicas: set /nodes/count to at least 3");
  if (scenario.node.sync_interval_ms > 1000)
    return setting_error(
        "/node/sync_interval_ms",
        "must be at most 1000 with an open-loop load, whose logs must shrink within seconds");
  // Goodput is measured in whole seconds.
  const uint64_t min_duration_ms =
      OpenLoopPlan::kWarmUpMs + plan.trigger_ms + plan.recovery_ms + 2000;
  if (scenario.duration_ms < min_duration_ms)
    return setting_error(
        "/duration_ms",
        absl::StrCat("ends before the recovery from overload is checked: raise it to ",
                     min_duration_ms,
                     ", or lower /open_loop/trigger_ms or /open_loop/recovery_ms"));
  const auto& periods = scenario.faults.every_ms;
  if (scenario.permanent_faults_ms > 0 || scenario.faults.targeted_crash_per_million > 0 ||
      std::any_of(periods.begin(), periods.end(), [](uint64_t period) { return period > 0; }))
    return setting_error(
        "/open_loop/rate",
        "goodput cannot be checked under other faults: remove them, or set the rate to 0");
  return absl::OkStatus();
}

// Checks that a run fits in memory in the worst case.
absl::Status check_size(const Scenario& scenario) {
  const uint64_t machines = scenario.nodes.count + scenario.nodes.spare_count;
  uint64_t audited = 0;
  uint64_t stored_bytes = 0;
  uint64_t longest = 0;
  for (const WorkloadBucket& plan : scenario.workload.buckets) {
    audited += plan.keys * machines;
    const bool is_set = plan.config.type == BucketType::kOrswot;
    stored_bytes += plan.keys * (is_set ? plan.elements * 100ull : plan.max_value_bytes) * machines;
    longest = std::max<uint64_t>(longest, plan.max_value_bytes);
  }
  if (audited > kMaxAudited)
    return setting_error(
        "/buckets",
        absl::StrCat("the total number of keys times the number of nodes must be at most ",
                     kMaxAudited));
  if (stored_bytes > kMaxStoredBytes)
    return setting_error(
        "/buckets",
        absl::StrCat(
            "must hold at most ", kMaxStoredBytes,
            " bytes: nodes x keys x max_value_bytes, or nodes x keys x elements x 100 for sets"));
  const uint64_t min_capacity = std::max<uint64_t>(100'000, 16 * longest);
  if (scenario.disk_capacity_bytes != 0 && scenario.disk_capacity_bytes < min_capacity)
    return setting_error("/node/disk_capacity_bytes",
                         absl::StrCat("leaves no reserve for the node's metadata and the largest "
                                      "value: set it to 0, or to at least ",
                                      min_capacity));
  if (longest * scenario.cost.byte_ns > 20'000'000)
    return setting_error(
        "/cost/byte_ns",
        "makes one value take over 20 ms, which saturates the CPU: lower it, or max_value_bytes");
  if (longest * scenario.workload.clients > kMaxStoredBytes)
    return setting_error(
        "/clients/count",
        absl::StrCat("count multiplied by the largest max_value_bytes must be at most ",
                     kMaxStoredBytes));
  return absl::OkStatus();
}

}  // namespace

absl::Status check_scenario(const Scenario& scenario) {
  if (absl::Status status = check_nodes(scenario.nodes); !status.ok()) return status;
  if (absl::Status status = check_sites(scenario); !status.ok()) return status;
  if (absl::Status status = check_node(scenario.node); !status.ok()) return status;
  for (size_t i = 0; i < scenario.workload.buckets.size(); ++i) {
    if (absl::Status status = check_bucket(scenario, i); !status.ok()) return status;
  }
  if (absl::Status status = check_faults(scenario); !status.ok()) return status;
  if (absl::Status status = check_open_loop(scenario); !status.ok()) return status;
  if (absl::Status status = check_scripted_steps(scenario); !status.ok()) return status;
  for (const std::string& name : scenario.redis.commands) {
    if (!std::ranges::contains(redis_data_commands(), name))
      return setting_error("/redis/commands",
                           absl::StrCat("\"", name, "\" is not a data command: use one of ",
                                        absl::StrJoin(redis_data_commands(), ", ")));
  }
  if (scenario.workload.buckets.empty() &&
      (scenario.workload.users != 0 ||
       std::ranges::any_of(scenario.workload.weights, [](auto weight) { return weight != 0; })))
    return setting_error("/buckets", "is required with /operations or /clients/users");
  if (scenario.workload.malicious_clients > scenario.workload.clients)
    return setting_error("/clients/malicious_clients", "must be at most /clients/count");
  if (scenario.permanent_faults_ms > 0 && scenario.nodes.count < 3)
    return setting_error("/permanent_faults_ms",
                         "needs a healthy majority: set /nodes/count to at least 3");
  return check_size(scenario);
}

}  // namespace vordb::sim
