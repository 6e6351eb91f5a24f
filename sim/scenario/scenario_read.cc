#include "sim/scenario/scenario_read.h"

#include <algorithm>
#include <functional>
#include <limits>
#include <map>
#include <nlohmann/json.hpp>
#include <set>

#include "absl/strings/str_cat.h"
#include "core/base/assert.h"
#include "sim/scenario/step_text.h"

namespace vordb::sim {

namespace {

using Json = nlohmann::json;

// Leaves `out` unchanged if the object has no member `name`.
template <typename Number>
void read_number(const Json& object, const char* name, Number& out) {
  const auto found = object.find(name);
  if (found == object.end()) return;
  const uint64_t value = found->get<uint64_t>();
  VORDB_ASSERT(value <= std::numeric_limits<Number>::max(),
               "the schema's maximum overflows the field");
  out = Number(value);
}

template <typename T>
void read_value(const Json& object, const char* name, T& out) {
  if (const auto found = object.find(name); found != object.end()) found->get_to(out);
}

template <typename T>
void read_value(const Json& object, const char* name, std::optional<T>& out) {
  if (const auto found = object.find(name); found != object.end()) out = found->get<T>();
}

std::string string_member(const Json& object, const char* name) {
  const auto found = object.find(name);
  return found == object.end() ? "" : found->get<std::string>();
}

const Json& child_of(const Json& object, const char* name) {
  static const Json kEmpty = Json::object();
  const auto found = object.find(name);
  return found == object.end() ? kEmpty : *found;
}

void read_quorums(const Json& json, const std::string& prefix, BucketQuorums& quorums) {
  for (const auto& [name, quorum] :
       {std::pair("write_quorum", &quorums.write), std::pair("read_quorum", &quorums.read)}) {
    uint8_t count = 0;
    read_number(json, (prefix + name).c_str(), count);
    if (count != 0) *quorum = count;
  }
}

BucketQuorums read_level(const Json& json, const char* name, BucketQuorums omitted) {
  const Consistency* named = find_consistency(string_member(json, name));
  return named ? named->quorums : omitted;
}

void read_bucket(const Json& json, const NodeOptions& node, BucketQuorums quorums,
                 WorkloadBucket& plan) {
  plan.config.name = string_member(json, "name");
  if (const BucketTypeRow* row = find_bucket_type(string_member(json, "type")))
    plan.config.type = row->type;
  read_number(json, "ttl_seconds", plan.config.ttl_seconds);
  read_number(json, "replication_n", plan.config.replication_n);
  read_quorums(json, "", quorums);
  plan.config.set_quorums(read_level(json, "consistency", quorums));
  read_number(json, "keys", plan.keys);
  read_number(json, "elements", plan.elements);
  read_number(json, "max_value_bytes", plan.max_value_bytes);
  read_value(json, "default", plan.is_default);
  read_value(json, "recreate_during_run", plan.recreate_during_run);
  read_value(json, "large_set", plan.large_set);
  read_value(json, "open_loop", plan.open_loop);
  read_value(json, "change_quorums", plan.change_quorums);
  if (!plan.is_default) return;
  plan.config.replication_n = node.replication_n;
  plan.config.set_quorums(node.default_quorums);
}

void read_clients(const Json& json, WorkloadPlan& workload) {
  read_number(json, "count", workload.clients);
  read_number(json, "max_think_us", workload.max_think_us);
  read_number(json, "hot_keys", workload.hot_keys);
  read_number(json, "hot_key_per_million", workload.hot_key_per_million);
  read_number(json, "idempotency_key_per_million", workload.idempotency_key_per_million);
  read_number(json, "causal_context_per_million", workload.causal_context_per_million);
  read_number(json, "quorum_per_million", workload.quorum_per_million);
  read_number(json, "all_replicas_per_million", workload.all_replicas_per_million);
  read_number(json, "expires_at_per_million", workload.expires_at_per_million);
  read_number(json, "disconnect_per_million", workload.disconnect_per_million);
  read_number(json, "pipeline_per_million", workload.pipeline_per_million);
  read_number(json, "resend_per_million", workload.resend_per_million);
  read_number(json, "sticky_per_million", workload.sticky_per_million);
  read_number(json, "switch_node_per_million", workload.switch_node_per_million);
  read_number(json, "timeout_per_million", workload.timeout_per_million);
  read_number(json, "users", workload.users);
  read_number(json, "malicious_clients", workload.malicious_clients);
  read_number(json, "timeout_ms", workload.timeout_ms);
  // A request's timeout begins after those of the abandoned requests before it on the same key.
  if (workload.disconnect_per_million > 200'000) workload.response_deadline_ms *= 8;
  read_number(json, "response_deadline_ms", workload.response_deadline_ms);
}

void read_open_loop(const Json& json, OpenLoopPlan& plan) {
  read_number(json, "rate", plan.rate);
  read_number(json, "connections", plan.connections);
  read_number(json, "hot_key_per_million", plan.hot_key_per_million);
  read_number(json, "trigger_ms", plan.trigger_ms);
  read_number(json, "spike_factor", plan.spike_factor);
  read_number(json, "recovery_ms", plan.recovery_ms);
  for (const Json& name : child_of(json, "triggers")) {
    for (size_t i = 0; i < std::size(OpenLoopPlan::kTriggerNames); ++i) {
      if (name == OpenLoopPlan::kTriggerNames[i]) plan.triggers.push_back(OpenLoopPlan::Trigger(i));
    }
  }
}

void read_connections(const Json& json, ConnectionPlan& plan) {
  read_number(json, "max_connections", plan.max_connections);
  read_number(json, "max_held_bytes", plan.max_held_bytes);
  read_number(json, "idle_timeout_ms", plan.idle_timeout_ms);
  read_number(json, "shutdown_delay_ms", plan.shutdown_delay_ms);
  read_number(json, "attack_per_million", plan.attack_per_million);
}

void read_cost(const Json& json, CpuCost& cost) {
  read_number(json, "event_us", cost.event_us);
  read_number(json, "record_us", cost.record_us);
  read_number(json, "byte_ns", cost.byte_ns);
  read_number(json, "message_us", cost.message_us);
  read_number(json, "match_step_ns", cost.match_step_ns);
  read_number(json, "preemption_per_million", cost.preemption_per_million);
  read_number(json, "script_step_us", cost.script_step_us);
}

void read_node(const Json& json, NodeOptions& node, Scenario::Durability& durability) {
  node.ring_size = 8;
  node.column_families = 2;
  node.shards = 2;
  read_number(json, "shards", node.shards);
  read_number(json, "ring_size", node.ring_size);
  read_number(json, "column_families", node.column_families);
  read_number(json, "cache_bytes", node.cache_bytes);
  read_number(json, "sync_interval_ms", node.sync_interval_ms);
  read_number(json, "scrub_interval_ms", node.scrub_interval_ms);
  read_number(json, "ttl_sweep_interval_ms", node.ttl_sweep_interval_ms);
  read_number(json, "ring_gossip_interval_ms", node.ring_gossip_interval_ms);
  read_number(json, "write_quorum_timeout_ms", node.write_quorum_timeout_ms);
  read_number(json, "read_quorum_timeout_ms", node.read_quorum_timeout_ms);
  read_number(json, "max_requests_in_flight", node.max_requests_in_flight);
  read_number(json, "max_bytes_in_flight", node.max_bytes_in_flight);
  read_number(json, "max_clock_drift_ms", node.max_clock_drift_ms);
  read_number(json, "handoff_bytes_per_s", node.handoff_bytes_per_s);
  read_number(json, "replication_n", node.replication_n);
  node.default_quorums = read_level(json, "default_consistency", node.default_quorums);
  read_quorums(json, "default_", node.default_quorums);
  const std::string named = string_member(json, "durability");
  if (named == "buffered") durability = Scenario::Durability::kBuffered;
  if (named == "either") durability = Scenario::Durability::kEither;
}

void read_nodes(const Json& json, Scenario::ClusterPlan& nodes) {
  read_number(json, "count", nodes.count);
  read_number(json, "spare", nodes.spare_count);
  nodes.min_serving = nodes.count;
  read_number(json, "min_serving", nodes.min_serving);
  read_number(json, "zones", nodes.zones);
  const std::string bootstrap = string_member(json, "bootstrap");
  if (bootstrap == "members") nodes.bootstrap = Scenario::Bootstrap::kMembers;
  if (bootstrap == "seeds") nodes.bootstrap = Scenario::Bootstrap::kSeeds;
}

void read_wan_link(const Json& json, WanLink& link) {
  read_number(json, "round_trip_ms", link.round_trip_ms);
  read_number(json, "kbit_per_s", link.kbit_per_s);
  read_number(json, "loss_per_million", link.loss_per_million);
  read_number(json, "proxy_buffer_bytes", link.proxy_buffer_bytes);
}

// Returns the number of sites for an unknown name, which check_site_names() reports.
uint32_t site_index(const SitePlan& sites, const Json& name) {
  return uint32_t(std::find(sites.names.begin(), sites.names.end(), name.get<std::string>()) -
                  sites.names.begin());
}

// Also adapts the defaults of other settings to the sites.
void read_sites(const Json& root, Scenario& scenario) {
  const Json& json = child_of(root, "sites");
  SitePlan& sites = scenario.sites;
  read_value(json, "names", sites.names);
  read_value(json, "as_zones", sites.are_zones);
  read_number(json, "throttled_kbit_per_s", sites.throttled_kbit_per_s);
  const size_t count = sites.names.size();
  if (count == 0) return;
  WanLink defaults;
  read_wan_link(json, defaults);
  sites.links.assign(count * count, defaults);
  for (const Json& link : child_of(json, "links")) {
    const uint32_t from = site_index(sites, link["from"]);
    const uint32_t to = site_index(sites, link["to"]);
    if (std::max(from, to) == count) continue;
    read_wan_link(link, sites.links[from * count + to]);
    read_wan_link(link, sites.links[to * count + from]);
  }
  if (sites.are_zones) return;
  WorkloadPlan& workload = scenario.workload;
  workload.sites = uint32_t(count);
  workload.can_lose_sites = scenario.faults.every_ms[size_t(FaultKind::kLoseSite)] > 0 ||
                            scenario.faults.every_ms[size_t(FaultKind::kLeaveSite)] > 0;
  if (!child_of(root, "nodes").contains("min_serving"))
    scenario.nodes.min_serving /= workload.sites;
  for (size_t i = 0; i < workload.buckets.size(); ++i) {
    const Json& bucket = root["buckets"][i];
    if (bucket.contains("site")) workload.buckets[i].site = site_index(sites, bucket["site"]);
  }
  if (const Json& redis = child_of(root, "redis"); redis.contains("site"))
    scenario.redis.site = site_index(sites, redis["site"]);
}

void read_faults(const Json& json, FaultPlan& faults) {
  read_value(json, "swarm", faults.swarm);
  read_number(json, "long_fault_per_million", faults.long_fault_per_million);
  read_number(json, "long_fault_ms", faults.long_fault_ms);
  read_number(json, "targeted_crash_per_million", faults.targeted_crash_per_million);
  read_number(json, "max_random_knobs", faults.max_random_knobs);
  read_number(json, "fault_points_per_million", faults.fault_points_per_million);
  for (int kind = 0; kind < kFaultKinds; ++kind) {
    if (FaultKind(kind) == FaultKind::kTargetedCrash) continue;
    read_number(json, fault_setting_name(FaultKind(kind)).c_str(), faults.every_ms[size_t(kind)]);
  }
}

ScriptedStep read_step(const Json& json, uint32_t node_count) {
  ScriptedStep step;
  const std::string action = string_member(json, "do");
  for (size_t i = 0; i < std::size(ScriptedStep::kFaultNames); ++i) {
    if (action == ScriptedStep::kFaultNames[i]) step.action = ScriptedStep::Action(i);
  }
  for (const OperationRow& row : kNativeOperations) {
    if (action == row.name) step.operation = row.operation;
  }
  read_number(json, "at_ms", step.at_ms);
  read_number(json, "within_ms", step.within_ms);
  read_value(json, "node", step.node);
  read_value(json, "from", step.from);
  // check_scripted_steps() reports an unknown name.
  if (!step.node.empty()) step.machines = {parse_node_name(step.node, node_count).value_or(0)};
  for (const std::string& name : step.from)
    step.others.push_back(parse_node_name(name, node_count).value_or(0));
  read_number(json, "duration_ms", step.duration_ms);
  read_value(json, "bucket", step.bucket);
  read_value(json, "key", step.key);
  read_value(json, "value", step.value);
  read_value(json, "element", step.element);
  read_number(json, "amount", step.amount);
  read_number(json, "w", step.w);
  read_number(json, "r", step.r);
  read_value(json, "expect_outcome", step.expect_outcome);
  read_value(json, "expect_found", step.expect_found);
  read_value(json, "expect_value", step.expect_value);
  read_value(json, "expect_counter", step.expect_counter);
  read_value(json, "expect_contains", step.expect_contains);
  read_value(json, "expect_excludes", step.expect_excludes);
  for (const auto& [name, value] : json.items()) step.given_settings.push_back(name);
  return step;
}

void read_minimum(const Json& json, Scenario::CoverageThresholds& minimum) {
  read_number(json, "acknowledged", minimum.acknowledged_mutations);
  read_number(json, "crashes", minimum.crashes);
  read_number(json, "full_run_ms", minimum.full_run_ms);
  for (const Json& name : child_of(json, "required_properties")) {
    if (const auto property = find_property(name.get<std::string>()))
      minimum.required_properties.push_back(*property);
  }
}

}  // namespace

absl::Status check_site_names(const Json& json) {
  const Json& names = child_of(child_of(json, "sites"), "names");
  for (const auto& [pointer, name] : Json(json.flatten()).get<std::map<std::string, Json>>()) {
    const bool is_link_end = pointer.starts_with("/sites/links/") && name.is_string();
    if (!is_link_end && !pointer.ends_with("/site")) continue;
    if (!std::ranges::contains(names, name))
      return absl::InvalidArgumentError(pointer + ": " + name.dump() + " is not in /sites/names");
  }
  std::set<std::set<std::string>> pairs;
  for (const Json& link : child_of(child_of(json, "sites"), "links")) {
    if (link["from"] == link["to"] ||
        !pairs.insert({link["from"].get<std::string>(), link["to"].get<std::string>()}).second)
      return absl::InvalidArgumentError(
          "/sites/links: " + link.dump() +
          " must join two different sites that no earlier link joins");
  }
  return absl::OkStatus();
}

absl::Status read_timeline(const Json& json, Scenario& scenario) {
  WorkloadPlan& workload = scenario.workload;
  uint64_t end_ms = 0;
  for (const Json& item : child_of(json, "timeline")) {
    absl::StatusOr<ScriptedStep> step = item.is_object()
                                            ? read_step(item, scenario.nodes.count)
                                            : parse_step(item.get<std::string>(), scenario);
    if (!step.ok()) {
      return absl::InvalidArgumentError(absl::StrCat("/timeline/", scenario.timeline.size(), " (",
                                                     item.dump(), "): ", step.status().message()));
    }
    for (WorkloadBucket& bucket : workload.buckets)
      bucket.is_scripted |= !json.contains("operations") || bucket.config.name == step->bucket;
    end_ms = std::max(end_ms, step->at_ms) +
             (step->action == ScriptedStep::Action::kWait ? step->duration_ms : 0);
    scenario.timeline.push_back(*std::move(step));
    workload.can_lose_sites |= removes_site(scenario.timeline.back().fault);
  }
  const bool ends_with_steps = !scenario.timeline.empty() &&
                               !scenario.timeline.back().text.empty() && !json.contains("faults") &&
                               !has_random_clients(scenario);
  if (!json.contains("duration_ms"))
    scenario.duration_ms = std::max(ends_with_steps ? 1 : scenario.duration_ms, end_ms);
  if (!child_of(json, "minimum").contains("acknowledged") &&
      (json.contains("timeline") || workload.buckets.empty()) &&
      std::ranges::none_of(workload.buckets, &WorkloadBucket::has_random_clients))
    scenario.minimum.acknowledged_mutations = 0;
  return absl::OkStatus();
}

Scenario read_scenario(const Json& json) {
  Scenario scenario;
  scenario.name = string_member(json, "name");
  read_number(json, "seed", scenario.seed);
  read_number(json, "duration_ms", scenario.duration_ms);
  read_number(json, "permanent_faults_ms", scenario.permanent_faults_ms);
  read_number(json, "settle_ms", scenario.settle_ms);
  read_number(json, "converge_ms", scenario.converge_ms);
  read_number(json, "start_time_ms", scenario.start_time_ms);
  read_value(json, "canary", scenario.enable_canary);
  read_nodes(child_of(json, "nodes"), scenario.nodes);
  read_node(child_of(json, "node"), scenario.node, scenario.durability);
  read_number(child_of(json, "node"), "disk_capacity_bytes", scenario.disk_capacity_bytes);
  WorkloadPlan& workload = scenario.workload;
  workload.response_deadline_ms =
      std::max(workload.response_deadline_ms, 5'000 + scenario.node.write_quorum_timeout_ms +
                                                  scenario.node.read_quorum_timeout_ms);
  const BucketQuorums level =
      read_level(child_of(json, "node"), "default_consistency", kDefaultConsistency.quorums);
  for (const Json& bucket : child_of(json, "buckets"))
    read_bucket(bucket, scenario.node, level, workload.buckets.emplace_back());
  read_clients(child_of(json, "clients"), workload);
  for (const OperationRow& row : kNativeOperations)
    read_number(child_of(json, "operations"), row.name, workload.weights[size_t(row.operation)]);
  read_open_loop(child_of(json, "open_loop"), scenario.open_loop);
  read_number(child_of(json, "redis"), "clients", scenario.redis.clients);
  read_number(child_of(json, "redis"), "activity_per_million", scenario.redis.activity_per_million);
  read_number(child_of(json, "redis"), "large_key_per_million",
              scenario.redis.large_key_per_million);
  read_number(child_of(json, "redis"), "job_workers", scenario.redis.job_workers);
  read_number(child_of(json, "redis"), "flush_every_ms", scenario.redis.flush_every_ms);
  read_value(child_of(json, "redis"), "commands", scenario.redis.commands);
  read_number(json, "backup_keys", scenario.backup_keys);
  read_connections(child_of(json, "connections"), scenario.connections);
  read_cost(child_of(json, "cost"), scenario.cost);
  read_faults(child_of(json, "faults"), scenario.faults);
  read_sites(json, scenario);
  read_minimum(child_of(json, "minimum"), scenario.minimum);
  return scenario;
}

}  // namespace vordb::sim
