#include "sim/explore/counterexample_replay.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/str_format.h"
#include "core/base/assert.h"
#include "core/base/tick.h"
#include "sim/explore/small_cluster.h"
#include "sim/machine/node.h"
#include "sim/machine/state_change.h"

namespace vordb::sim::explore {

namespace {

constexpr const char* kExploration = "exploration";
constexpr Stream kStepStream{StreamKind::kWorld, 0};

struct Bound {
  const char* name;
  size_t& (*of)(Exploration& exploration);
};

constexpr Bound kBounds[] = {
    {"writes", [](Exploration& e) -> size_t& { return e.model.writes; }},
    {"reads", [](Exploration& e) -> size_t& { return e.model.reads; }},
    {"crashes", [](Exploration& e) -> size_t& { return e.model.restarts; }},
    {"losses", [](Exploration& e) -> size_t& { return e.losses; }},
    {"ticks", [](Exploration& e) -> size_t& { return e.ticks; }},
    {"deviations", [](Exploration& e) -> size_t& { return e.deviations; }},
};

EventKind event_kind(Step::Kind kind) {
  switch (kind) {
    case Step::Kind::kDeliver:
      return EventKind::kPeerMessage;
    case Step::Kind::kMakeDurable:
      return EventKind::kDisk;
    case Step::Kind::kCrash:
      return EventKind::kBoot;
    case Step::Kind::kTick:
      return EventKind::kTick;
    case Step::Kind::kSendConfig:
      return EventKind::kLocalMessage;
    case Step::Kind::kWrite:
    case Step::Kind::kRead:
    case Step::Kind::kAdmin:
      return EventKind::kRequest;
    case Step::Kind::kCommitEntry:
    case Step::Kind::kCommitHandoffs:
      return EventKind::kOperator;
    case Step::Kind::kLose:
    case Step::Kind::kDelay:
    case Step::Kind::kIsolate:
    case Step::Kind::kWithhold:
    case Step::Kind::kHeal:
      break;
  }
  return EventKind::kFault;
}

}  // namespace

CounterexampleReplay::CounterexampleReplay(const Exploration& exploration, Chooser chooser,
                                           TraceListener* listener)
    : chooser_(std::move(chooser)), state_(exploration) {
  trace_.set_listener(listener);
}

bool CounterexampleReplay::advance() {
  if (is_finished_) return false;
  step_log_.clear();
  if (const std::optional<Step> step = next_step()) {
    take(*step);
  } else if (!chooser_.divergence()) {
    PathReport end;
    state_.check_final_state(end);
    begin_event(EventKind::kCheck, std::nullopt);
    trace_report(end);
    is_finished_ = true;
  } else {
    is_finished_ = true;
  }
  is_finished_ = is_finished_ || !violation_.empty();
  return !is_finished_;
}

// The choice steps.size() means "follow the default schedule from here on".
std::optional<Step> CounterexampleReplay::next_step() {
  if (!on_default_schedule_) {
    const std::vector<Step> steps = state_.enabled_steps().steps;
    chooser_.set_event(trace_.event_count(), now_us_);
    const uint64_t choice =
        chooser_.draw(kStepStream, Decision::kModelCheckerStep, steps.size() + 1);
    if (chooser_.divergence()) return std::nullopt;
    if (choice < steps.size()) return steps[choice];
    on_default_schedule_ = true;
    step_log_.emplace_back("switching to the default schedule");
    state_.use_default_schedule();
  }
  return state_.default_step();
}

void CounterexampleReplay::take(const Step& step) {
  const SmallCluster before = state_.system().cluster();
  const std::string description = state_.system().describe(step);
  if (!description.empty()) step_log_.push_back(description);
  PathReport report;
  state_.take(step, report);
  now_us_ += step.kind == Step::Kind::kTick ? kTickMs * 1000 : 1;
  trace_step(step, description, before);
  for (const SmallCluster::Packet& packet : state_.system().cluster().packets())
    send_events_.emplace(packet.message, last_event_[packet.from]);
  trace_report(report);
}

void CounterexampleReplay::trace_step(const Step& step, const std::string& description,
                                      const SmallCluster& before) {
  const EventKind kind = event_kind(step.kind);
  if (step.kind == Step::Kind::kTick) {
    for (size_t node = 0; node < before.nodes(); ++node) {
      if (!before.is_up(node)) continue;
      begin_event(kind, node, last_event_[node]);
      trace_changes(node, before);
    }
    return;
  }
  if (kind == EventKind::kFault || kind == EventKind::kOperator) {
    begin_event(kind, std::nullopt, last_config_event_);
    if (step.kind == Step::Kind::kLose)
      trace_delivery(before.packets()[step.arg], DeliveryResult::kLost);
    if (kind == EventKind::kOperator) last_config_event_ = trace_.event_count();
    if (kind == EventKind::kFault)
      trace_.note(now_us_, {EventSource::Kind::kFault, 0, name_of(step.kind)}, description);
    return;
  }
  const bool is_delivery = step.kind == Step::Kind::kDeliver;
  const uint64_t cause = is_delivery ? send_events_[before.packets()[step.arg].message]
                         : step.kind == Step::Kind::kSendConfig ? last_config_event_
                                                                : last_event_[step.node];
  begin_event(kind, step.node, cause);
  if (is_delivery) trace_delivery(before.packets()[step.arg], DeliveryResult::kArrived);
  if (kind == EventKind::kDisk)
    trace_.report_input(now_us_, uint32_t(step.node), "a durable batch");
  if (step.kind == Step::Kind::kSendConfig)
    trace_.report_input(now_us_, uint32_t(step.node), "an ownership change");
  if (step.kind == Step::Kind::kCrash) {
    trace_.note(now_us_, {EventSource::Kind::kNode, uint32_t(step.node), kNodeStop}, "crashes");
    trace_.comment(now_us_, {EventSource::Kind::kNode, uint32_t(step.node), kNodeStart}, "is up");
  }
  trace_changes(step.node, before);
}

void CounterexampleReplay::begin_event(EventKind kind, std::optional<size_t> node, uint64_t cause) {
  Event event;
  event.time_us = now_us_;
  event.kind = kind;
  event.actor = uint32_t(node.value_or(0));
  event.cause = cause;
  event.digest = state_.key();
  trace_.record_event(event, chooser_.draws());
  if (node) last_event_[*node] = trace_.event_count();
}

void CounterexampleReplay::trace_delivery(const SmallCluster::Packet& packet,
                                          DeliveryResult result) {
  const std::string bytes = packet.message->SerializeAsString();
  trace_.report_delivery(now_us_, {uint32_t(packet.from), uint32_t(packet.to), result, bytes});
}

void CounterexampleReplay::trace_changes(size_t node, const SmallCluster& before) {
  const Shard* const old_shard = before.shard(node);
  const Shard* const new_shard = state_.system().cluster().shard(node);
  if (!old_shard || !new_shard || !trace_.has_observers()) return;
  for (auto& [actor, changes] : diff_shards(*old_shard, *new_shard))
    trace_.report_state_change(now_us_, uint32_t(node), sim::name_of(actor), std::move(changes));
}

void CounterexampleReplay::trace_report(const PathReport& report) {
  step_log_.insert(step_log_.end(), report.timeline.begin(), report.timeline.end());
  for (const std::string& line : report.timeline)
    trace_.note(now_us_, {EventSource::Kind::kOperator, 0, "model"}, line);
  if (report.violation.empty()) return;
  violation_ = report.violation;
  violated_property_ = report.property;
  trace_.note(now_us_, {EventSource::Kind::kProperty, 0, to_string(report.property)}, violation_);
}

void CounterexampleReplay::choose_default_schedule() {
  choose(state_.enabled_steps().steps.size());
}

CounterexampleReplay::Verdict CounterexampleReplay::verdict(const Recording& recording) const {
  if (const auto& divergence = chooser_.divergence())
    return {false, "diverges from the recording at " + text_of(*divergence)};
  if (!is_finished_) return {true, "matches the recording so far"};
  if (recording.end && recording.end->hash == trace_.hash())
    return {true, "identical to the recording"};
  return {false, "all decisions match the recording, but the events differ"};
}

RecordedCounterexample record_counterexample(const Exploration& exploration,
                                             const Counterexample& counterexample) {
  nlohmann::json run = {{kExploration, exploration.name}};
  Exploration bounded = exploration;
  for (const Bound& bound : kBounds) run[bound.name] = bound.of(bounded);
  RecordedCounterexample recorded;
  RecordingWriter writer({run.dump(), 0},
                         [&recorded](std::string_view frame) { recorded.bytes += frame; });
  Chooser chooser(0);
  chooser.record_to(&writer);
  CounterexampleReplay replay(exploration, std::move(chooser));
  bool more = true;
  for (size_t step = 0; more; ++step) {
    if (step < counterexample.choices.size()) replay.choose(counterexample.choices[step]);
    if (step == counterexample.choices.size()) replay.choose_default_schedule();
    more = replay.advance();
    for (const std::string& line : replay.step_log())
      recorded.timeline += absl::StrFormat("%4d  %s\n", step + 1, line);
  }
  VORDB_ASSERT(replay.violation() == counterexample.violation,
               "replaying the counterexample did not reproduce its violation");
  const Trace& trace = replay.trace();
  writer.finish(
      {trace.event_count(), replay.decisions().draws(), trace.hash(), RunOutcome::kViolation});
  return recorded;
}

absl::StatusOr<std::optional<Exploration>> parse_exploration(const Recording& recording) {
  const nlohmann::json run = nlohmann::json::parse(recording.run.scenario, nullptr, false);
  if (!run.is_object() || !run.contains(kExploration)) return std::nullopt;
  const auto& all = explorations();
  const auto found = std::find_if(all.begin(), all.end(), [&](const Exploration& each) {
    return run[kExploration] == each.name;
  });
  if (found == all.end())
    return absl::InvalidArgumentError("unknown model " + run[kExploration].dump() +
                                      "; run vordb-sim explore --list to see the available models");
  Exploration exploration = *found;
  for (const Bound& bound : kBounds) {
    const auto value = run.find(bound.name);
    if (value == run.end() || !value->is_number_unsigned())
      return absl::InvalidArgumentError(std::string("bound ") + bound.name +
                                        " is missing or not an unsigned integer");
    bound.of(exploration) = *value;
  }
  return exploration;
}

Timeline build_timeline(const Recording& recording, const Exploration& exploration,
                        const TimelineBounds& bounds) {
  Timeline timeline;
  timeline.scenario = exploration.name;
  timeline.nodes = uint32_t(exploration.model.nodes);
  timeline.shards = 1;
  TimelineWriter writer(timeline, bounds);
  Chooser chooser(0);
  chooser.replay_script(recording.script);
  CounterexampleReplay replay(exploration, std::move(chooser), &writer);
  bool more = true;
  while (more && replay.trace().event_count() < bounds.until) more = replay.advance();
  timeline.is_complete = !more;
  const CounterexampleReplay::Verdict verdict = replay.verdict(recording);
  if (!verdict.matches) timeline.divergence = verdict.text;
  if (replay.violation().empty()) return timeline;
  timeline.outcome = RunOutcome::kViolation;
  timeline.violations.push_back({replay.violated_property(), replay.trace().event_count(),
                                 replay.now_us(), replay.violation()});
  return timeline;
}

}  // namespace vordb::sim::explore
