#include "sim/world/scripted_step_runner.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "core/wire/request_body.h"
#include "sim/scenario/scripted_step_check.h"
#include "sim/scenario/step_text.h"
#include "sim/workload/client_wire.h"
#include "sim/world/sim_operator.h"

namespace vordb::sim {

namespace {

using StepAction = ScriptedStep::Action;

constexpr uint64_t kStepRetryUs = 100'000;
constexpr uint64_t kStepPollUs = 20'000;
constexpr uint64_t kMaxStepUs = 300'000'000;

std::string quoted_text(const std::string& value) { return format_redis_reply({'$', value}); }

std::string encode_step(const ScriptedStep& step, uint32_t request_id) {
  pb::Request request;
  request.set_request_id(request_id);
  with_body(step.operation, &request, [&](auto* body) {
    if constexpr (requires { body->set_bucket(""); }) body->set_bucket(step.bucket);
    if constexpr (requires { body->set_key(""); }) body->set_key(step.key);
    if constexpr (requires { body->set_value(""); }) body->set_value(step.value);
    if constexpr (requires { body->set_element(""); }) body->set_element(step.element);
    if constexpr (requires { body->set_amount(0); }) body->set_amount(int64_t(step.amount));
    if constexpr (requires { body->set_w(0); }) body->set_w(step.w);
    if constexpr (requires { body->set_r(0); }) body->set_r(step.r);
  });
  return request.SerializeAsString();
}

std::string describe_step(const ScriptedStep& step) {
  if (!step.text.empty()) return step.text;
  if (step.action == StepAction::kHeal) return step.name();
  std::string text = absl::StrCat(step.name(), " ");
  if (step.action == StepAction::kPartition) {
    return absl::StrCat(text, step.node, " from ",
                        step.from.empty() ? "all others" : absl::StrJoin(step.from, ", "));
  }
  if (step.action == StepAction::kPause)
    return absl::StrCat(text, step.node, " for ", step.duration_ms, " ms");
  if (step.action != StepAction::kRequest) return text + step.node;
  absl::StrAppend(&text, step.bucket, "/", step.key);
  if (step.operation == Operation::kPut) absl::StrAppend(&text, " ", quoted_text(step.value));
  if (step.operation == Operation::kSetAdd || step.operation == Operation::kSetRemove)
    absl::StrAppend(&text, " ", quoted_text(step.element));
  if (step.operation == Operation::kCounterIncrement ||
      step.operation == Operation::kCounterDecrement)
    absl::StrAppend(&text, " by ", step.amount);
  if (step.w != 0) absl::StrAppend(&text, " with w=", step.w);
  if (step.r != 0) absl::StrAppend(&text, " with r=", step.r);
  return absl::StrCat(text, " through ", step.node);
}

StepResult describe_reply(const ClientReply& reply) {
  switch (reply.kind) {
    case ClientReply::Kind::kError:
      return {reply.error.outcome == Outcome::kUnknown ? "unknown" : "rejected",
              "(" + reply.error.message + ")"};
    case ClientReply::Kind::kNotFound:
      return {"not found"};
    case ClientReply::Kind::kValue:
      return {format_redis_reply({'$', reply.value})};
    case ClientReply::Kind::kMembers: {
      RedisValue members{'*'};
      for (const std::string& item : reply.items) members.items.push_back({'$', item});
      return {format_redis_reply(members)};
    }
    case ClientReply::Kind::kCounter:
      return {absl::StrCat(reply.counter)};
    default:
      return {"ok"};
  }
}

// Returns the first expectation that the reply does not meet, or an empty string. A missing key
// counts as an empty set and as a counter of 0.
std::string unmet_expectation(const ScriptedStep& step, const ClientReply& reply) {
  const bool failed = reply.kind == ClientReply::Kind::kError;
  if (step.expect_outcome == "error") return failed ? "" : "an error";
  if (failed) return step.expect_outcome == "any" ? "" : "success";
  const bool found = reply.kind != ClientReply::Kind::kNotFound;
  if (step.expect_found && *step.expect_found != found)
    return found ? "not found" : "the key to exist";
  if (step.expect_value && (!found || reply.value != *step.expect_value))
    return quoted_text(*step.expect_value);
  if (step.expect_counter && reply.counter != *step.expect_counter)
    return absl::StrCat(*step.expect_counter);
  const auto has = [&](const std::string& element) {
    return std::ranges::contains(reply.items, element);
  };
  for (const std::string& element : step.expect_contains) {
    if (!has(element)) return "a set with " + quoted_text(element);
  }
  for (const std::string& element : step.expect_excludes) {
    if (has(element)) return "a set without " + quoted_text(element);
  }
  return "";
}

}  // namespace

ScriptedStepRunner::ScriptedStepRunner(const Scenario& scenario, ScriptedStepHost& host)
    : scenario_(scenario), host_(host) {
  for (const ScriptedStep& step : scenario.timeline) steps_.push_back({step});
}

void ScriptedStepRunner::start() {
  start_us_ = host_.now_us();
  for (uint32_t index = 0; index < steps_.size(); ++index) {
    if (index == 0 || !steps_[index].follows_previous)
      host_.schedule_step(index, start_us_ + steps_[index].at_ms * 1000);
  }
}

void ScriptedStepRunner::add_line(const std::string& line) {
  absl::StatusOr<ScriptedStep> step = parse_step(line, scenario_);
  std::string problem(step.ok() ? check_step(scenario_, *step).message() : step.status().message());
  if (!problem.empty()) {
    problem = step.ok() ? problem.substr(problem.find(':')) : ": " + problem;
    failed_lines_.push_back(line + problem);
    return host_.trace_step("error" + problem);
  }
  step->follows_previous &= steps_.size() > scenario_.timeline.size() && !steps_.back().is_finished;
  if (!step->follows_previous)
    host_.schedule_step(uint32_t(steps_.size()),
                        std::max(host_.now_us(), start_us_ + step->at_ms * 1000));
  steps_.push_back({*std::move(step)});
}

void ScriptedStepRunner::stop() {
  is_stopped_ = true;
  for (const uint32_t machine : std::exchange(stopped_nodes_, {})) host_.schedule_boot(machine, 0);
}

void ScriptedStepRunner::run_step(uint32_t index) {
  Step& step = steps_[index];
  if (is_stopped_ || (step.is_finished && step.every_ms == 0)) return;
  if (step.poll) {
    host_.schedule_step(index,
                        host_.now_us() + (step.every_ms == 0 ? kStepPollUs : 1000 * step.every_ms));
    return step.poll();
  }
  step.start_us = host_.now_us();
  begin(index);
  if (step.poll)
    host_.schedule_step(
        index, host_.now_us() + (step.action == StepAction::kWait ? 1000 * step.duration_ms : 0));
}

void ScriptedStepRunner::begin(uint32_t index) {
  Step& step = steps_[index];
  Application& application = host_.application();
  if (!step.client.empty() && step.machines.empty() && !application.is_known(step.client))
    return postpone(index, absl::StrCat("it needs a node, as in ", step.client, "@n0: COMMAND"));
  switch (step.action) {
    case StepAction::kRedis:
      return send_command(index);
    case StepAction::kReceive:
      return finish(index, application.take_messages(step.client));
    case StepAction::kHttp:
      return send_http(index);
    case StepAction::kWait:
      return await(index, [] { return ""; });
    case StepAction::kAwaitSettled:
      return await(index, [this] { return host_.why_not_stable(); });
    case StepAction::kHeal:
      finish(index);
      return host_.faults().heal_partitions(host_.now_us());
    case StepAction::kInject:
      host_.faults().request(step.fault);
      return await(index, [this, fault = step.fault] {
        return host_.faults().is_pending(fault)
                   ? "the fault has no target that the cluster can tolerate; it may need more "
                     "nodes, a spare node, a lower nodes.min_serving or more writes"
                   : "";
      });
    case StepAction::kJoin:
    case StepAction::kLeave:
    case StepAction::kDestroy:
      if (std::ranges::any_of(step.machines, [&](uint32_t machine) {
            return host_.change_member(step.fault, machine);
          }))
        return finish(index);
      return postpone(index, step.action == StepAction::kJoin
                                 ? "it is a member already, or its site is still being removed"
                                 : "it is not a running member, or too few members would remain");
    default:
      break;
  }
  std::vector<uint32_t> machines = step.machines;
  const bool needs_process = step.action == StepAction::kRequest ||
                             step.action == StepAction::kPause ||
                             step.action == StepAction::kStopAndStart;
  const std::string first = machine_name(machines[0]);
  std::erase_if(machines, [this](uint32_t machine) {
    return !std::ranges::contains(host_.machines_in_service(), machine) ||
           !host_.is_admitted(machine);
  });
  if (machines.empty()) return postpone(index, first + " is not a member");
  std::erase_if(machines,
                [&](uint32_t machine) { return needs_process && !host_.machine(machine).is_up(); });
  if (machines.empty()) return postpone(index, first + " is down");
  step.action == StepAction::kRequest ? send_request(index) : inject_fault(index, machines);
}

void ScriptedStepRunner::inject_fault(uint32_t index, const std::vector<uint32_t>& machines) {
  const Step& step = steps_[index];
  FaultInjector& faults = host_.faults();
  const uint64_t duration_us = step.duration_ms * 1000;
  switch (step.action) {
    case StepAction::kPartition:
      faults.partition(step.machines, step.others, step.is_one_way, describe_step(step));
      break;
    case StepAction::kPause:
      for (const uint32_t machine : machines) faults.pause(machine, host_.now_us(), duration_us);
      break;
    case StepAction::kStallDisk:
      for (const uint32_t machine : machines)
        faults.stall_disk(machine, host_.now_us(), duration_us);
      break;
    case StepAction::kFillDisk:
      for (const uint32_t machine : machines)
        faults.fill_disk(machine, SimDiskImage::SpaceLevel::kBelowHalfReserve, host_.now_us(),
                         duration_us);
      break;
    case StepAction::kSetClock:
      for (const uint32_t machine : machines) faults.set_clock(machine, step.clock_offset_ms);
      break;
    default:
      return change_processes(index, machines);
  }
  finish(index);
}

void ScriptedStepRunner::change_processes(uint32_t index, const std::vector<uint32_t>& machines) {
  const Step& step = steps_[index];
  if (step.action == StepAction::kLoseDisk && !host_.replace_disks(machines))
    return postpone(index, "no member would keep an intact disk");
  if (step.action == StepAction::kStopAndStart) {
    // One node at a time, as in a rolling restart.
    return await(index, [this, machines, next = size_t{0}]() mutable -> std::string {
      if (std::string obstacle = next == 0 ? "" : why_not_serving(machines[next - 1]);
          !obstacle.empty() || next == machines.size())
        return obstacle;
      host_.restart(machines[next]);
      return machine_name(machines[next++]) + " is stopping";
    });
  }
  for (const uint32_t machine : machines) {
    if (step.action == StepAction::kStart) {
      stopped_nodes_.erase(machine);
      host_.schedule_boot(machine, 0);
      continue;
    }
    stopped_nodes_.insert(machine);
    if (step.action == StepAction::kStop) host_.restart(machine);
    if (step.action == StepAction::kCrash)
      host_.crash(machine, SimDiskImage::CrashKind::kKill, "crash");
    if (step.action == StepAction::kPowerOff)
      host_.crash(machine, SimDiskImage::CrashKind::kPowerLoss, "power loss");
  }
  if (step.text.empty() || (step.action != StepAction::kStart && step.action != StepAction::kStop))
    return finish(index);
  await(index, [this, machines, stops = step.action == StepAction::kStop]() -> std::string {
    for (const uint32_t machine : machines) {
      const SimNode& node = host_.machine(machine);
      if (stops ? node.is_up()
                : !node.is_up() || !std::ranges::all_of(node.shards(), &Shard::is_ready))
        return machine_name(machine) + (stops ? " is still running" : " is not ready");
    }
    return "";
  });
}

std::string ScriptedStepRunner::why_not_serving(uint32_t machine) const {
  const SimNode& node = host_.machine(machine);
  const auto is_current = [](const Shard& shard) {
    return shard.is_ready() && shard.stats(0).catching_up_vnodes == 0 &&
           !shard.configuration()->is_stopping(shard.node());
  };
  return node.is_up() && !node.is_stopping() && std::ranges::all_of(node.shards(), is_current)
             ? ""
             : machine_name(machine) + " has not caught up";
}

void ScriptedStepRunner::await(uint32_t index, std::function<std::string()> obstacle) {
  steps_[index].poll = [this, index, obstacle = std::move(obstacle)] {
    const std::string reason = obstacle();
    if (reason.empty()) return finish(index);
    if (host_.now_us() > steps_[index].start_us + kMaxStepUs)
      postpone(index, absl::StrCat("after ", kMaxStepUs / 1'000'000, " s, ", reason,
                                   host_.faults().had_device_fault_since(host_.now_us())
                                       ? "; a cut lasts until `heal`, even for new machines"
                                       : ""));
  };
}

// A repeated command is skipped while the client waits for the previous reply.
void ScriptedStepRunner::send_command(uint32_t index) {
  Step& step = steps_[index];
  if (step.every_ms == 0) {
    return host_.application().send(
        step.client, step.machines, step.command,
        [this, index](const StepResult& result) { finish(index, result); });
  }
  step.poll = [this, &step] {
    if (!host_.application().is_waiting(step.client))
      host_.application().send(step.client, step.machines, step.command, [](const StepResult&) {});
  };
  finish(index);
}

void ScriptedStepRunner::send_http(uint32_t index) {
  Step& step = steps_[index];
  const auto machine = std::ranges::find_if(
      step.machines, [this](uint32_t each) { return host_.is_listening(each, Protocol::kHttp); });
  if (machine == step.machines.end()) return finish(index, {"(refused)"});
  SimNode& node = host_.machine(*machine);
  const auto done = [this, index, &step](const HttpResult& response) {
    if (step.is_finished) return;
    if (!step.text.starts_with("check") || response.status != 200)
      return finish(index, {std::to_string(response.status),
                            std::string(absl::StripAsciiWhitespace(response.body))});
    const auto health = nlohmann::json::parse(response.body);
    finish(index,
           {health["status"],
            health["problems"].empty() ? health["summary"] : health["problems"][0]["message"]});
  };
  host_.http().send(node, step.command[0], step.command[1], step.command[2], done);
  step.poll = [this, index, &step, &node, start_id = node.start_id()] {
    if (node.start_id() != start_id) return finish(index, {"(disconnected)"});
    if (host_.now_us() > step.start_us + kMaxStepUs) finish(index, {"(timeout)"});
  };
}

void ScriptedStepRunner::send_request(uint32_t index) {
  const Step& step = steps_[index];
  if (!host_.machine(step.machines[0])
           .submit_request(
               {scenario_.workload.clients + index, index + 1, encode_step(step, index + 1)}))
    return postpone(index, machine_name(step.machines[0]) + " is stopping");
  pending_requests_[index] = host_.now_us();
}

void ScriptedStepRunner::record_response(uint32_t client, std::string_view bytes) {
  const uint32_t index = client - scenario_.workload.clients;
  const std::optional<DecodedResponse> response = decode_client_response(bytes);
  if (!response || pending_requests_.erase(index) == 0)
    return host_.findings().record_violation(Property::kExactlyOneResponse,
                                             "a response matches no timeline request");
  check_response(index, response->reply);
}

void ScriptedStepRunner::record_crash(uint32_t machine) {
  for (const auto& [index, sent_us] : std::map(pending_requests_)) {
    if (steps_[index].machines[0] != machine) continue;
    pending_requests_.erase(index);
    check_response(index, ClientReply::from_error({ErrorCode::kUnavailable, Outcome::kUnknown,
                                                   "the node crashed", ""}));
  }
}

void ScriptedStepRunner::check_deadlines() const {
  const uint64_t timeout_us = scenario_.workload.response_deadline_ms * 1000;
  for (const auto& [index, sent_us] : pending_requests_) {
    if (host_.now_us() <= std::max(sent_us, host_.faults().stalled_until_us()) + timeout_us)
      continue;
    host_.findings().record_violation(
        Property::kResponseWithinDeadline,
        absl::StrCat("/timeline/", index, " has been waiting for a response since ", sent_us));
  }
}

void ScriptedStepRunner::check_response(uint32_t index, const ClientReply& reply) {
  const Step& step = steps_[index];
  const std::string expected = unmet_expectation(step, reply);
  // A write that may have been applied must not be repeated.
  const bool is_repeatable =
      !mutates(step.operation) ||
      (reply.kind == ClientReply::Kind::kError && reply.error.outcome == Outcome::kRejected);
  if (expected.empty() || !is_repeatable || !schedule_retry(index))
    finish(index, describe_reply(reply), expected);
}

bool ScriptedStepRunner::schedule_retry(uint32_t index) {
  const uint64_t deadline_us = start_us_ + (steps_[index].at_ms + steps_[index].within_ms) * 1000;
  if (host_.now_us() >= deadline_us) return false;
  host_.schedule_step(index, std::min(deadline_us, host_.now_us() + kStepRetryUs));
  return true;
}

void ScriptedStepRunner::postpone(uint32_t index, const std::string& reason) {
  const bool is_text = !steps_[index].text.empty();
  if (is_text && steps_[index].action == StepAction::kRequest)
    return finish(index, {"(refused)", reason});
  if (!is_text && schedule_retry(index)) return;
  steps_[index].expected.clear();
  finish(index, {"could not run:", reason});
  report(
      Property::kTimelineStepsRun, index,
      " could not run because " + reason + (is_text ? "" : "; change at_ms, or raise within_ms"));
}

void ScriptedStepRunner::finish(uint32_t index, const StepResult& result, std::string unmet) {
  Step& step = steps_[index];
  step.is_finished = true;
  if (!meets_expectation(step, result)) unmet = step.expected;
  std::string text = describe_step(step);
  if (!result.brief.empty()) text += (step.text.empty() ? ": " : " => ") + result.text();
  if (!unmet.empty() && index >= scenario_.timeline.size()) text += "; expected " + unmet;
  host_.findings().record_check(Property::kTimelineStepsRun, true);
  host_.trace_step(text);
  lines_.push_back(absl::StrFormat("%6u ms  %s", (host_.now_us() - start_us_) / 1000, text));
  if (index + 1 < steps_.size() && index + 1 != scenario_.timeline.size() &&
      steps_[index + 1].follows_previous)
    host_.schedule_step(index + 1, host_.now_us());
  if (!step.has_result()) return;
  results_[index] = result;
  host_.findings().record_check(Property::kTimelineExpectations, true);
  if (!unmet.empty())
    report(Property::kTimelineExpectations, index,
           " returned " + result.text() + "; expected " + unmet);
}

void ScriptedStepRunner::report(Property property, uint32_t index, const std::string& problem) {
  const std::string text = describe_step(steps_[index]) + problem;
  if (index >= scenario_.timeline.size()) return failed_lines_.push_back(text);
  host_.findings().record_violation(property, absl::StrCat("/timeline/", index, ": ", text));
}

std::vector<std::string> ScriptedStepRunner::unfinished_steps() const {
  std::vector<std::string> texts;
  for (const Step& step : steps_) {
    if (!step.is_finished && !step.text.starts_with('#')) texts.push_back(describe_step(step));
  }
  return texts;
}

}  // namespace vordb::sim
