#include "sim/scenario/scripted_step_check.h"

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace vordb::sim {

namespace {

using StepAction = ScriptedStep::Action;
using Names = std::vector<std::string>;

absl::Status step_error(size_t index, const std::string& setting, const std::string& reason) {
  return absl::InvalidArgumentError(absl::StrCat("/timeline/", index, "/", setting, ": ", reason));
}

bool has_name(const Names& names, const std::string& name) {
  return std::find(names.begin(), names.end(), name) != names.end();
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

absl::Status check_step_settings(const ScriptedStep& step, size_t index) {
  const StepSettings settings = settings_of(step);
  for (const std::string& name : settings.required) {
    if (!has_name(step.given_settings, name))
      return step_error(index, name, absl::StrCat("is required for ", step.name()));
  }
  Names allowed = {"at_ms", "do", "comment"};
  allowed.insert(allowed.end(), settings.required.begin(), settings.required.end());
  allowed.insert(allowed.end(), settings.optional.begin(), settings.optional.end());
  for (const std::string& name : step.given_settings) {
    if (!has_name(allowed, name)) {
      return step_error(index, name,
                        absl::StrCat("does not apply to ", step.name(), ", which takes ",
                                     absl::StrJoin(allowed, ", ")));
    }
    if (name.starts_with("expect_") && name != "expect_outcome" && step.expect_outcome == "error")
      return step_error(index, name, "cannot hold for a request that is expected to fail");
  }
  return absl::OkStatus();
}

absl::Status check_step_nodes(const Scenario& scenario, size_t index) {
  const ScriptedStep& step = scenario.timeline[index];
  const uint32_t count = scenario.nodes.count;
  const auto unknown = [&](const char* setting, const std::string& name) {
    return step_error(
        index, setting,
        absl::StrCat("must name a node from n0 to n", count - 1, ", not \"", name, "\""));
  };
  if (step.action != StepAction::kHeal && !parse_node_name(step.node, count))
    return unknown("node", step.node);
  for (const std::string& name : step.from) {
    if (!parse_node_name(name, count)) return unknown("from", name);
    if (name == step.node) return step_error(index, "from", "must not include " + name + " itself");
  }
  if (count == 1 && (step.action == StepAction::kPartition || step.action == StepAction::kLoseDisk))
    return step_error(index, "do", absl::StrCat(step.name(), " needs several nodes"));
  if (step.action != StepAction::kLoseDisk) return absl::OkStatus();
  for (int kind = 0; kind < kFaultKinds; ++kind) {
    const bool can_lose_replica =
        is_membership_fault(FaultKind(kind)) || FaultKind(kind) == FaultKind::kBitRot;
    if (can_lose_replica && scenario.faults.every_ms[size_t(kind)] > 0) {
      return step_error(index, "do",
                        absl::StrCat("lose_disk could coincide with the loss of another replica; "
                                     "remove /faults/",
                                     fault_setting_name(FaultKind(kind))));
    }
  }
  return absl::OkStatus();
}

absl::Status check_step_bucket(const Scenario& scenario, size_t index) {
  const ScriptedStep& step = scenario.timeline[index];
  if (step.action != StepAction::kRequest) return absl::OkStatus();
  for (const WorkloadBucket& bucket : scenario.workload.buckets) {
    const BucketConfig& config = bucket.config;
    if (config.name != step.bucket) continue;
    if (step.operation != Operation::kDelete && row_of(step.operation).type != config.type) {
      return step_error(index, "do",
                        absl::StrCat(step.name(), " does not apply to a bucket of type ",
                                     to_string(config.type)));
    }
    if (std::max(step.w, step.r) > config.replication_n) {
      return step_error(index, step.w > 0 ? "w" : "r",
                        absl::StrCat("must be at most the bucket's replication_n, which is ",
                                     config.replication_n));
    }
    return absl::OkStatus();
  }
  return step_error(index, "bucket",
                    absl::StrCat("\"", step.bucket, "\" is not listed in /buckets"));
}

// Checks that steps are chronological, and that each restart or heal follows a matching fault.
absl::Status check_step_order(const Scenario& scenario) {
  std::set<std::string> stopped;
  bool is_partitioned = false;
  for (size_t index = 0; index < scenario.timeline.size(); ++index) {
    const ScriptedStep& step = scenario.timeline[index];
    if (index > 0 && step.at_ms < scenario.timeline[index - 1].at_ms)
      return step_error(index, "at_ms", "must not be less than that of the preceding step");
    if (step.at_ms > scenario.duration_ms) {
      return step_error(
          index, "at_ms",
          absl::StrCat("must be at most /duration_ms, which is ", scenario.duration_ms));
    }
    if (step.action == StepAction::kHeal && !std::exchange(is_partitioned, false))
      return step_error(index, "do", "heal needs an earlier partition that has not been healed");
    is_partitioned |= step.action == StepAction::kPartition;
    if (step.action == StepAction::kRestart && stopped.erase(step.node) == 0)
      return step_error(index, "node",
                        step.node + " is running; restart needs an earlier crash or lose_disk");
    if (step.action == StepAction::kCrash && stopped.contains(step.node))
      return step_error(index, "node", step.node + " is already down; add a restart step");
    if (step.action == StepAction::kCrash || step.action == StepAction::kLoseDisk)
      stopped.insert(step.node);
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status check_scripted_steps(const Scenario& scenario) {
  if (!scenario.timeline.empty() && scenario.open_loop.rate > 0)
    return absl::InvalidArgumentError("/timeline: cannot be combined with /open_loop/rate");
  for (size_t index = 0; index < scenario.timeline.size(); ++index) {
    absl::Status status = check_step_settings(scenario.timeline[index], index);
    if (status.ok()) status = check_step_nodes(scenario, index);
    if (status.ok()) status = check_step_bucket(scenario, index);
    if (!status.ok()) return status;
  }
  return check_step_order(scenario);
}

}  // namespace vordb::sim
