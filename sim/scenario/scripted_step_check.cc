#include "sim/scenario/scripted_step_check.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace vordb::sim {

namespace {

using StepAction = ScriptedStep::Action;
using Names = std::vector<std::string>;

// check_scripted_steps() adds the position of the step.
absl::Status step_error(const std::string& setting, const std::string& reason) {
  return absl::InvalidArgumentError(setting + ": " + reason);
}

bool has_name(const Names& names, const std::string& name) {
  return std::ranges::contains(names, name);
}

// The settings of a kind of step, apart from `at_ms` and `do`.
struct StepSettings {
  Names required;
  Names optional;
};

StepSettings settings_of(const ScriptedStep& step) {
  if (step.action == StepAction::kHeal) return {};
  if (step.action == StepAction::kPartition) return {{"node"}, {"from"}};
  if (step.action == StepAction::kPause) return {{"node", "duration_ms"}, {"within_ms"}};
  if (step.action != StepAction::kRequest) return {{"node"}, {}};
  StepSettings settings{{"node", "bucket", "key"},
                        {"within_ms", "expect_outcome", mutates(step.operation) ? "w" : "r"}};
  const auto allow = [&](const Names& names) {
    settings.optional.insert(settings.optional.end(), names.begin(), names.end());
  };
  if (!mutates(step.operation)) allow({"expect_found"});
  switch (step.operation) {
    case Operation::kPut:
      settings.required.emplace_back("value");
      break;
    case Operation::kSetAdd:
    case Operation::kSetRemove:
      settings.required.emplace_back("element");
      break;
    case Operation::kCounterIncrement:
    case Operation::kCounterDecrement:
      allow({"amount"});
      break;
    case Operation::kGet:
      allow({"expect_value"});
      break;
    case Operation::kSetMembers:
      allow({"expect_contains", "expect_excludes"});
      break;
    case Operation::kCounterValue:
      allow({"expect_counter"});
      break;
    default:
      break;
  }
  return settings;
}

absl::Status check_step_settings(const ScriptedStep& step) {
  const StepSettings settings = settings_of(step);
  for (const std::string& name : settings.required) {
    if (!has_name(step.given_settings, name))
      return step_error(name, absl::StrCat("is required for ", step.name()));
  }
  Names allowed = {"at_ms", "do", "comment"};
  allowed.insert(allowed.end(), settings.required.begin(), settings.required.end());
  allowed.insert(allowed.end(), settings.optional.begin(), settings.optional.end());
  for (const std::string& name : step.given_settings) {
    if (!has_name(allowed, name)) {
      return step_error(name, absl::StrCat("does not apply to ", step.name(), ", which takes ",
                                           absl::StrJoin(allowed, ", ")));
    }
    if (name.starts_with("expect_") && name != "expect_outcome" && step.expect_outcome == "error")
      return step_error(name, "cannot hold for a request that is expected to fail");
  }
  return absl::OkStatus();
}

absl::Status check_step_nodes(const Scenario& scenario, const ScriptedStep& step) {
  const uint32_t count = scenario.nodes.count;
  const auto unknown = [&](const char* setting, const std::string& name) {
    return step_error(
        setting, absl::StrCat("must name a node from n0 to n", count - 1, ", not \"", name, "\""));
  };
  if (step.action != StepAction::kHeal && !parse_node_name(step.node, count))
    return unknown("node", step.node);
  for (const std::string& name : step.from) {
    if (!parse_node_name(name, count)) return unknown("from", name);
    if (name == step.node) return step_error("from", "must not include " + name + " itself");
  }
  return absl::OkStatus();
}

absl::Status check_step_bucket(const Scenario& scenario, const ScriptedStep& step) {
  if (step.action != StepAction::kRequest) return absl::OkStatus();
  for (const WorkloadBucket& bucket : scenario.workload.buckets) {
    const BucketConfig& config = bucket.config;
    if (config.name != step.bucket) continue;
    if (step.operation != Operation::kDelete && row_of(step.operation).type != config.type) {
      return step_error("do", absl::StrCat(step.name(), " does not apply to a bucket of type ",
                                           to_string(config.type)));
    }
    if (std::max(step.w, step.r) > config.replication_n) {
      return step_error(step.w > 0 ? "w" : "r",
                        absl::StrCat("must be at most the bucket's replication_n, which is ",
                                     config.replication_n));
    }
    return absl::OkStatus();
  }
  return step_error("bucket", absl::StrCat("\"", step.bucket, "\" is not listed in /buckets"));
}

// Checks that steps are chronological, and that each follows the steps that it depends on.
class StepOrder {
 public:
  explicit StepOrder(const Scenario& scenario) : scenario_(scenario) {}

  absl::Status add(const ScriptedStep& step) {
    if (!step.follows_previous && step.at_ms < std::exchange(last_ms_, step.at_ms))
      return step_error("at_ms", "the time must not be less than that of the preceding step");
    if (step.at_ms > scenario_.duration_ms)
      return step_error("at_ms", absl::StrCat("the time must be at most /duration_ms, which is ",
                                              scenario_.duration_ms));
    if (step.action == StepAction::kHeal && !std::exchange(is_partitioned_, false))
      return step_error("do", "heal needs an earlier partition that has not been healed");
    is_partitioned_ |= step.action == StepAction::kPartition;
    if (step.action == StepAction::kRedis && !step.machines.empty()) clients_.insert(step.client);
    if (!step.client.empty() && !clients_.contains(step.client))
      return step_error("node", absl::StrCat(step.client, " has no node yet; begin with ",
                                             step.client, "@n0: COMMAND"));
    const auto is_stopped = [this](uint32_t machine) { return stopped_.contains(machine); };
    const std::string node = step.machines.empty() ? "" : absl::StrCat("n", step.machines[0]);
    if (step.action == StepAction::kStart && std::ranges::none_of(step.machines, is_stopped))
      return step_error("node", node + " is running; it needs an earlier step that stops it");
    const bool stops = step.action == StepAction::kCrash || step.action == StepAction::kPowerOff ||
                       step.action == StepAction::kStop;
    if (stops && std::ranges::all_of(step.machines, is_stopped))
      return step_error("node", node + " is already down; start it first");
    if (step.action == StepAction::kJoin && !step.targets_site && !has_removal_ &&
        step.machines[0] < scenario_.nodes.count)
      return step_error("node",
                        absl::StrCat(node, " is already a member; set nodes.spare, and join n",
                                     scenario_.nodes.count));
    has_removal_ |= step.action > StepAction::kJoin;
    for (const uint32_t machine : step.machines) {
      if (step.action == StepAction::kStart) stopped_.erase(machine);
      if (stops || step.action == StepAction::kLoseDisk) stopped_.insert(machine);
    }
    return absl::OkStatus();
  }

 private:
  const Scenario& scenario_;
  uint64_t last_ms_ = 0;
  std::set<uint32_t> stopped_;
  std::set<std::string> clients_;
  bool is_partitioned_ = false;
  bool has_removal_ = false;
};

}  // namespace

absl::Status check_step(const Scenario& scenario, const ScriptedStep& step) {
  const bool needs_peer = step.action == StepAction::kPartition ||
                          step.action == StepAction::kLoseDisk ||
                          (step.action >= StepAction::kJoin && step.action <= StepAction::kDestroy);
  if (scenario.machine_count() == 1 && needs_peer)
    return step_error("do", "the step needs several nodes; set /nodes/count");
  // Their oracles would take the step's writes for their own.
  if (step.action == StepAction::kRedis && scenario.redis.clients > 0)
    return step_error("do", "Redis commands cannot be combined with /redis/clients; remove that");
  return check_step_bucket(scenario, step);
}

absl::Status check_scripted_steps(const Scenario& scenario) {
  if (!scenario.timeline.empty() && scenario.open_loop.rate > 0)
    return absl::InvalidArgumentError("/timeline: cannot be combined with /open_loop/rate");
  StepOrder order(scenario);
  for (size_t index = 0; index < scenario.timeline.size(); ++index) {
    const ScriptedStep& step = scenario.timeline[index];
    absl::Status status = step.text.empty() ? check_step_settings(step) : absl::OkStatus();
    if (status.ok() && step.text.empty()) status = check_step_nodes(scenario, step);
    if (status.ok()) status = check_step(scenario, step);
    if (status.ok()) status = order.add(step);
    if (status.ok()) continue;
    const std::string message(status.message());
    return absl::InvalidArgumentError(absl::StrCat(
        "/timeline/", index,
        step.text.empty() ? "/" + message
                          : " (\"" + step.text + "\")" + message.substr(message.find(':'))));
  }
  return absl::OkStatus();
}
}  // namespace vordb::sim
