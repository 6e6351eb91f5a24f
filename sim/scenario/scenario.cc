#include "sim/scenario/scenario.h"

#include <algorithm>
#include <charconv>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/str_cat.h"
#include "sim/scenario/scenario_check.h"
#include "sim/scenario/scenario_read.h"
#include "sim/scenario/scenario_schema.h"

namespace vordb::sim {

namespace {

using Json = nlohmann::json;

constexpr int kMaxDepth = 16;  // nesting depth of objects and arrays

// Tracks the parser's position as a JSON pointer.
class ParsePosition {
 public:
  void advance(Json::parse_event_t event, const Json& parsed) {
    using Event = Json::parse_event_t;
    if (event == Event::key) {
      names_.back() = parsed.get<std::string>();
    } else if (event == Event::object_start || event == Event::array_start) {
      names_.emplace_back();
      indices_.push_back(event == Event::array_start ? 0 : kNone);
    } else {
      if (event != Event::value) {
        names_.pop_back();
        indices_.pop_back();
      }
      if (!indices_.empty() && indices_.back() != kNone) ++indices_.back();
    }
  }

  std::string pointer() const {
    std::string text;
    for (size_t i = 0; i < names_.size(); ++i)
      absl::StrAppend(&text, "/", indices_[i] == kNone ? names_[i] : std::to_string(indices_[i]));
    return text;
  }

 private:
  static constexpr size_t kNone = SIZE_MAX;
  std::vector<std::string> names_;  // current key at each nesting level
  std::vector<size_t> indices_;     // current array index at each level, or kNone in an object
};

// Rejects deeply nested input, because later processing is recursive.
absl::StatusOr<Json> parse_json(std::string_view text) {
  bool too_deep = false;
  ParsePosition position;
  const auto on_event = [&](int depth, Json::parse_event_t event, Json& parsed) {
    if (depth > kMaxDepth) {
      too_deep = true;
      return false;
    }
    position.advance(event, parsed);
    return true;
  };
  try {
    Json json = Json::parse(text, on_event);
    if (!too_deep) return json;
  } catch (const Json::parse_error& error) {
    return absl::InvalidArgumentError(absl::StrCat("byte ", error.byte, ": invalid JSON"));
  } catch (const Json::out_of_range&) {
    return absl::InvalidArgumentError(absl::StrCat(position.pointer(), ": number out of range"));
  }
  return absl::InvalidArgumentError(
      absl::StrCat("JSON is nested more than ", kMaxDepth, " levels deep"));
}

// Replaces or adds the value at a JSON pointer, creating missing objects. An array can grow by only
// one element, so that a huge index cannot exhaust memory.
absl::Status apply_override(Json& json, const std::string& pointer, const std::string& value) {
  const auto invalid_path = [&] {
    return absl::InvalidArgumentError(absl::StrCat(pointer, ": no such path in the scenario"));
  };
  if (std::count(pointer.begin(), pointer.end(), '/') > kMaxDepth) return invalid_path();
  absl::StatusOr<Json> parsed = parse_json(value);
  try {
    Json::json_pointer rest(pointer);
    std::vector<std::string> names;
    for (; !rest.empty(); rest.pop_back()) names.push_back(rest.back());
    Json* position = &json;
    for (auto name = names.rbegin(); name != names.rend(); ++name) {
      if (!position->is_array()) {
        position = &(*position)[*name];
        continue;
      }
      size_t index = 0;
      const auto [end, error] = std::from_chars(name->data(), name->data() + name->size(), index);
      if (error != std::errc() || end != name->data() + name->size() || index > position->size())
        return invalid_path();
      if (index == position->size()) position->push_back(nullptr);
      position = &(*position)[index];
    }
    *position = parsed.ok() ? *std::move(parsed) : Json(value);
  } catch (const Json::exception&) {
    return invalid_path();
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<Scenario> parse_scenario(
    std::string_view text, const std::vector<std::pair<std::string, std::string>>& overrides) {
  absl::StatusOr<Json> parsed = parse_json(text);
  if (!parsed.ok()) return parsed.status();
  Json& json = *parsed;
  for (const auto& [pointer, value] : overrides) {
    if (absl::Status status = apply_override(json, pointer, value); !status.ok()) return status;
  }
  if (absl::Status status = check_against_schema(json); !status.ok()) return status;
  if (absl::Status status = check_site_names(json); !status.ok()) return status;
  Scenario scenario = read_scenario(json);
  if (absl::Status status = read_timeline(json, scenario); !status.ok()) return status;
  if (absl::Status status = check_scenario(scenario); !status.ok()) return status;
  // Only editors use this key.
  json.erase("$schema");
  scenario.text = json.dump();
  return scenario;
}

bool is_site_required(const Scenario& scenario, uint32_t site) {
  const std::vector<WorkloadBucket>& buckets = scenario.workload.buckets;
  return (scenario.redis.clients > 0 && scenario.redis.site == site) ||
         std::any_of(buckets.begin(), buckets.end(),
                     [&](const WorkloadBucket& bucket) { return bucket.site == site; });
}

bool has_random_clients(const Scenario& scenario) {
  return scenario.redis.clients > 0 || scenario.backup_keys > 0 ||
         std::ranges::any_of(scenario.workload.buckets,
                             [](const WorkloadBucket& bucket) { return !bucket.is_scripted; });
}

bool may_inject(const Scenario& scenario, FaultKind kind) {
  using Action = ScriptedStep::Action;
  const auto injects = [kind](const ScriptedStep& step) {
    if (step.action == Action::kLoseDisk) return kind == FaultKind::kWipe;
    if (step.action == Action::kSetClock) return kind == FaultKind::kWrongClock;
    return step.action >= Action::kJoin && step.fault == kind;
  };
  return scenario.faults.every_ms[size_t(kind)] > 0 ||
         std::ranges::any_of(scenario.timeline, injects);
}

const char* why_fault_impossible(const Scenario& scenario, FaultKind kind) {
  if (scenario.machine_count() == 1 && kind >= FaultKind::kCrashAll) return "needs several nodes";
  if (kind >= FaultKind::kIsolateSite && scenario.sites.names.size() < 2)
    return "needs several sites: set /sites/names";
  if (removes_site(kind) && scenario.sites.are_zones) return "needs sites that are not zones";
  const bool joins = kind == FaultKind::kJoin || kind == FaultKind::kReplace;
  if (joins && scenario.nodes.spare_count == 0 && !scenario.workload.can_lose_sites)
    return "needs spare nodes";
  if (kind == FaultKind::kPowerLoss && scenario.durability == Scenario::Durability::kBuffered)
    return "is not allowed with buffered durability, which may lose acknowledged writes on power "
           "loss";
  return nullptr;
}

bool has_only_planned_changes(const Scenario& scenario) {
  const FaultPlan& plan = scenario.faults;
  for (int kind = 0; kind < kFaultKinds; ++kind) {
    if (plan.every_ms[size_t(kind)] != 0 && !is_planned_change(FaultKind(kind))) return false;
  }
  return plan.targeted_crash_per_million == 0 && plan.max_random_knobs == 0 &&
         plan.fault_points_per_million == 0 && scenario.permanent_faults_ms == 0 &&
         scenario.open_loop.rate == 0 && scenario.timeline.empty() && !scenario.inputs &&
         scenario.disk_capacity_bytes == 0 && scenario.sites.throttled_kbit_per_s == 0 &&
         scenario.connections.attack_per_million == 0;
}

uint64_t round_trip_us(const Scenario& scenario) {
  uint64_t round_trip_ms = 0;
  for (const WanLink& link : scenario.sites.links)
    round_trip_ms = std::max(round_trip_ms, link.round_trip_ms);
  return round_trip_ms * 1000;
}

uint64_t recovery_time_us(const Scenario& scenario) {
  const NodeOptions& node = scenario.node;
  return 4 * round_trip_us(scenario) +
         std::max({uint64_t{5'000'000}, 5 * node.heartbeat_us(), 3'000 * node.sync_interval_ms,
                   1000 * node.write_quorum_timeout_ms, 1000 * node.read_quorum_timeout_ms});
}

const std::vector<std::string>& registered_scenarios() {
  static const std::vector<std::string> names = {"backups",
                                                 "bootstrap",
                                                 "bucket-changes",
                                                 "buckets",
                                                 "clocks-and-disks",
                                                 "combined",
                                                 "everything",
                                                 "fenced",
                                                 "growth",
                                                 "healthy",
                                                 "hot-key",
                                                 "job-queue",
                                                 "kill",
                                                 "large-set",
                                                 "large-values",
                                                 "lost-counters",
                                                 "lost-elements",
                                                 "lost-records",
                                                 "membership-churn",
                                                 "one-node-crashes",
                                                 "overload",
                                                 "partition-delay",
                                                 "partitions",
                                                 "permanent-faults",
                                                 "redis",
                                                 "sites-3x3",
                                                 "slow-link",
                                                 "stale-replicas",
                                                 "three-node-crashes",
                                                 "ttl-and-deletes",
                                                 "users"};
  return names;
}

}  // namespace vordb::sim
