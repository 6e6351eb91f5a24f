#include "sim/world/scripted_step_runner.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "core/base/describe.h"
#include "core/wire/request_body.h"
#include "sim/workload/client_wire.h"

namespace vordb::sim {

namespace {

using StepAction = ScriptedStep::Action;

constexpr uint64_t kStepRetryUs = 100'000;

template <typename T>
std::string quoted_text(const T& value) {
  constexpr size_t kMaxBytes = 200;
  return debug_string(value, kMaxBytes);
}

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

std::string describe_reply(const ClientReply& reply) {
  switch (reply.kind) {
    case ClientReply::Kind::kError:
      return absl::StrCat(reply.error.outcome == Outcome::kUnknown ? "unknown" : "rejected", " (",
                          reply.error.message, ")");
    case ClientReply::Kind::kNotFound:
      return "not found";
    case ClientReply::Kind::kValue:
      return quoted_text(reply.value);
    case ClientReply::Kind::kMembers:
      return quoted_text(reply.items);
    case ClientReply::Kind::kCounter:
      return absl::StrCat(reply.counter);
    default:
      return "ok";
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
    return std::find(reply.items.begin(), reply.items.end(), element) != reply.items.end();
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

uint32_t ScriptedStepRunner::node_of(const std::string& name) const {
  return parse_node_name(name, scenario_.nodes.count).value();
}

void ScriptedStepRunner::start(ScriptedStepHost& host) {
  start_us_ = host.now_us();
  for (uint32_t index = 0; index < scenario_.timeline.size(); ++index)
    host.schedule_step(index, start_us_ + scenario_.timeline[index].at_ms * 1000);
}

void ScriptedStepRunner::stop(ScriptedStepHost& host) {
  for (const uint32_t machine : std::exchange(stopped_nodes_, {})) host.schedule_boot(machine, 0);
}

void ScriptedStepRunner::run_step(ScriptedStepHost& host, uint32_t index) {
  const ScriptedStep& step = scenario_.timeline[index];
  if (step.action == StepAction::kHeal) return inject_fault(host, index);
  const uint32_t node = node_of(step.node);
  if (!host.is_serving_member(node)) return postpone(host, index, step.node + " is not a member");
  const bool needs_process =
      step.action == StepAction::kRequest || step.action == StepAction::kPause;
  if (needs_process && !host.machine(node).is_up())
    return postpone(host, index, step.node + " is down");
  step.action == StepAction::kRequest ? send_request(host, index) : inject_fault(host, index);
}

void ScriptedStepRunner::inject_fault(ScriptedStepHost& host, uint32_t index) {
  const std::vector<ScriptedStep>& steps = scenario_.timeline;
  const ScriptedStep& step = steps[index];
  finish(host, index, "");
  if (step.action == StepAction::kHeal) return host.faults().heal_partitions(host.now_us());
  const uint32_t node = node_of(step.node);
  if (step.action == StepAction::kPartition) {
    const auto heal =
        std::find_if(steps.begin() + index, steps.end(),
                     [](const ScriptedStep& later) { return later.action == StepAction::kHeal; });
    std::vector<uint32_t> others;
    others.reserve(step.from.size());
    for (const std::string& name : step.from) others.push_back(node_of(name));
    const uint64_t end_ms = heal == steps.end() ? scenario_.duration_ms : heal->at_ms;
    host.faults().partition(node, others, describe_step(step), (end_ms - step.at_ms) * 1000);
  } else if (step.action == StepAction::kPause) {
    host.faults().pause(node, host.now_us(), step.duration_ms * 1000);
  } else if (step.action == StepAction::kRestart) {
    stopped_nodes_.erase(node);
    host.schedule_boot(node, 0);
  } else {
    stopped_nodes_.insert(node);
    host.crash(node, SimDiskImage::CrashKind::kKill, step.name());
    if (step.action == StepAction::kLoseDisk) host.replace_disk(node);
  }
}

void ScriptedStepRunner::send_request(ScriptedStepHost& host, uint32_t index) {
  const ScriptedStep& step = scenario_.timeline[index];
  if (!host.machine(node_of(step.node))
           .submit_request(
               {scenario_.workload.clients + index, index + 1, encode_step(step, index + 1)}))
    return postpone(host, index, step.node + " is stopping");
  pending_requests_[index] = host.now_us();
}

void ScriptedStepRunner::record_response(ScriptedStepHost& host, uint32_t client,
                                         std::string_view bytes) {
  const uint32_t index = client - scenario_.workload.clients;
  const std::optional<DecodedResponse> response = decode_client_response(bytes);
  if (!response || pending_requests_.erase(index) == 0)
    return host.findings().record_violation(Property::kExactlyOneResponse,
                                            "a response matches no timeline request");
  check_response(host, index, response->reply);
}

void ScriptedStepRunner::record_crash(ScriptedStepHost& host, uint32_t machine) {
  for (const auto& [index, sent_us] : std::map(pending_requests_)) {
    if (node_of(scenario_.timeline[index].node) != machine) continue;
    pending_requests_.erase(index);
    check_response(host, index,
                   ClientReply::from_error(
                       {ErrorCode::kUnavailable, Outcome::kUnknown, "the node crashed", ""}));
  }
}

void ScriptedStepRunner::check_deadlines(ScriptedStepHost& host) const {
  const uint64_t timeout_us = scenario_.workload.response_deadline_ms * 1000;
  for (const auto& [index, sent_us] : pending_requests_) {
    if (host.now_us() <= std::max(sent_us, host.faults().stalled_until_us()) + timeout_us) continue;
    host.findings().record_violation(
        Property::kResponseWithinDeadline,
        absl::StrCat("/timeline/", index, " has been waiting for a response since ", sent_us));
  }
}

void ScriptedStepRunner::check_response(ScriptedStepHost& host, uint32_t index,
                                        const ClientReply& reply) {
  const ScriptedStep& step = scenario_.timeline[index];
  const std::string expected = unmet_expectation(step, reply);
  // A write that may have been applied must not be repeated.
  const bool is_repeatable =
      !mutates(step.operation) ||
      (reply.kind == ClientReply::Kind::kError && reply.error.outcome == Outcome::kRejected);
  if (!expected.empty() && is_repeatable && schedule_retry(host, index)) return;
  finish(host, index, describe_reply(reply));
  host.findings().record_check(Property::kTimelineExpectations, true);
  if (expected.empty()) return;
  host.findings().record_violation(
      Property::kTimelineExpectations,
      absl::StrCat("/timeline/", index, ": ", describe_step(step), " returned ",
                   describe_reply(reply), "; expected ", expected));
}

bool ScriptedStepRunner::schedule_retry(ScriptedStepHost& host, uint32_t index) {
  const ScriptedStep& step = scenario_.timeline[index];
  const uint64_t deadline_us = start_us_ + (step.at_ms + step.within_ms) * 1000;
  if (host.now_us() >= deadline_us) return false;
  host.schedule_step(index, std::min(deadline_us, host.now_us() + kStepRetryUs));
  return true;
}

void ScriptedStepRunner::postpone(ScriptedStepHost& host, uint32_t index,
                                  const std::string& reason) {
  if (schedule_retry(host, index)) return;
  finish(host, index, "could not run");
  host.findings().record_violation(
      Property::kTimelineStepsRun,
      absl::StrCat("/timeline/", index, ": ", describe_step(scenario_.timeline[index]),
                   " could not run because ", reason, "; change at_ms, or raise within_ms"));
}

void ScriptedStepRunner::finish(ScriptedStepHost& host, uint32_t index, const std::string& result) {
  const std::string text =
      absl::StrCat(describe_step(scenario_.timeline[index]), result.empty() ? "" : ": ", result);
  host.findings().record_check(Property::kTimelineStepsRun, true);
  host.trace_step(text);
  results_.push_back(absl::StrFormat("%6u ms  %s", (host.now_us() - start_us_) / 1000, text));
}

}  // namespace vordb::sim
