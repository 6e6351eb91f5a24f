#include "sim/explore/retracing.h"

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
    {"writes", [](Exploration& e) -> size_t& { return e.setup.writes; }},
    {"reads", [](Exploration& e) -> size_t& { return e.setup.reads; }},
    {"crashes", [](Exploration& e) -> size_t& { return e.setup.restarts; }},
    {"losses", [](Exploration& e) -> size_t& { return e.losses; }},
    {"ticks", [](Exploration& e) -> size_t& { return e.ticks; }},
    {"departures", [](Exploration& e) -> size_t& { return e.departures; }},
};

EventKind event_kind(Step::Kind kind) {
  switch (kind) {
    case Step::Kind::kDeliver:
      return EventKind::kPeerMessage;
    case Step::Kind::kDurable:
      return EventKind::kDisk;
    case Step::Kind::kCrash:
      return EventKind::kBoot;
    case Step::Kind::kTick:
      return EventKind::kTick;
    case Step::Kind::kTell:
      return EventKind::kLocalMessage;
    case Step::Kind::kWrite:
    case Step::Kind::kRead:
    case Step::Kind::kWish:
      return EventKind::kRequest;
    case Step::Kind::kEntry:
    case Step::Kind::kDrained:
      return EventKind::kOperator;
    case Step::Kind::kLose:
    case Step::Kind::kDelay:
    case Step::Kind::kPart:
    case Step::Kind::kMiss:
    case Step::Kind::kHeal:
      break;
  }
  return EventKind::kFault;
}

}  // namespace

Retracing::Retracing(const Exploration& exploration, Chooser chooser, TraceListener* listener)
    : chooser_(std::move(chooser)), state_(exploration) {
  trace_.set_listener(listener);
}

bool Retracing::advance() {
  if (over_) return false;
  said_.clear();
  if (const std::optional<Step> step = next_step()) {
    take(*step);
  } else if (!chooser_.parting()) {
    WalkReport end;
    state_.check_end(end);
    begin_event(EventKind::kCheck, std::nullopt);
    say(end);
    over_ = true;
  } else {
    over_ = true;
  }
  over_ = over_ || !violation_.empty();
  return !over_;
}

// The choice steps.size() means "follow the default schedule from here on".
std::optional<Step> Retracing::next_step() {
  if (!then_plain_) {
    const std::vector<Step> steps = state_.choices().steps;
    chooser_.at_event(trace_.events(), now_us_);
    const uint64_t choice = chooser_.draw(kStepStream, Decision::kNext, steps.size() + 1);
    if (chooser_.parting()) return std::nullopt;
    if (choice < steps.size()) return steps[choice];
    then_plain_ = true;
    said_.push_back("switching to the default schedule");
    state_.go_plain_way();
  }
  return state_.plain_step();
}

void Retracing::take(const Step& step) {
  const SmallCluster before = state_.now().cluster();
  const std::string what = state_.now().describe(step);
  if (!what.empty()) said_.push_back(what);
  WalkReport report;
  state_.take(step, report);
  now_us_ += step.kind == Step::Kind::kTick ? kTickMs * 1000 : 1;
  tell(step, what, before);
  for (const SmallCluster::Letter& letter : state_.now().cluster().letters())
    sent_by_.emplace(letter.message, last_of_node_[letter.from]);
  say(report);
}

void Retracing::tell(const Step& step, const std::string& what, const SmallCluster& before) {
  const EventKind kind = event_kind(step.kind);
  if (step.kind == Step::Kind::kTick) {
    for (size_t node = 0; node < before.nodes(); ++node) {
      if (!before.is_up(node)) continue;
      begin_event(kind, node, last_of_node_[node]);
      tell_changes(node, before);
    }
    return;
  }
  if (kind == EventKind::kFault || kind == EventKind::kOperator) {
    begin_event(kind, std::nullopt, last_entry_);
    if (step.kind == Step::Kind::kLose) tell_passage(before.letters()[step.what], Fate::kLost);
    if (kind == EventKind::kOperator) last_entry_ = trace_.events();
    if (kind == EventKind::kFault)
      trace_.note(now_us_, {Voice::Kind::kFault, 0, name_of(step.kind)}, what);
    return;
  }
  const bool arrives = step.kind == Step::Kind::kDeliver;
  const uint64_t cause = arrives ? sent_by_[before.letters()[step.what].message]
                         : step.kind == Step::Kind::kTell ? last_entry_
                                                          : last_of_node_[step.node];
  begin_event(kind, step.node, cause);
  if (arrives) tell_passage(before.letters()[step.what], Fate::kArrived);
  if (kind == EventKind::kDisk) trace_.brought(now_us_, uint32_t(step.node), "a durable batch");
  if (step.kind == Step::Kind::kTell)
    trace_.brought(now_us_, uint32_t(step.node), "an ownership change");
  if (step.kind == Step::Kind::kCrash) {
    trace_.note(now_us_, {Voice::Kind::kNode, uint32_t(step.node), kStops}, "crashes");
    trace_.comment(now_us_, {Voice::Kind::kNode, uint32_t(step.node), kStarts}, "is up");
  }
  tell_changes(step.node, before);
}

void Retracing::begin_event(EventKind kind, std::optional<size_t> node, uint64_t cause) {
  Event event;
  event.time_us = now_us_;
  event.kind = kind;
  event.actor = uint32_t(node.value_or(0));
  event.cause = cause;
  event.digest = state_.key();
  trace_.event(event, chooser_.draws());
  if (node) last_of_node_[*node] = trace_.events();
}

void Retracing::tell_passage(const SmallCluster::Letter& letter, Fate fate) {
  const std::string bytes = letter.message->SerializeAsString();
  trace_.passage(now_us_, {uint32_t(letter.from), uint32_t(letter.to), fate, bytes});
}

void Retracing::tell_changes(size_t node, const SmallCluster& before) {
  const Shard* const was = before.shard(node);
  const Shard* const is = state_.now().cluster().shard(node);
  if (!was || !is || !trace_.heard()) return;
  for (auto& [actor, changes] : changes_of(*was, *is))
    trace_.changed(now_us_, uint32_t(node), sim::name_of(actor), std::move(changes));
}

void Retracing::say(const WalkReport& report) {
  said_.insert(said_.end(), report.story.begin(), report.story.end());
  for (const std::string& line : report.story)
    trace_.note(now_us_, {Voice::Kind::kOperator, 0, "set-up"}, line);
  if (report.violation.empty()) return;
  violation_ = report.violation;
  violated_ = report.property;
  trace_.note(now_us_, {Voice::Kind::kProperty, 0, to_string(report.property)}, violation_);
}

void Retracing::choose_plain_way() { choose(state_.choices().steps.size()); }

Retracing::Verdict Retracing::verdict(const Record& record) const {
  if (const auto& parting = chooser_.parting())
    return {false, "diverges from the recording at " + text_of(*parting)};
  if (!over_) return {true, "matches the recording so far"};
  if (record.end && record.end->hash == trace_.hash()) return {true, "identical to the recording"};
  return {false, "all decisions match the recording, but the events differ"};
}

RecordedWay record_of(const Exploration& exploration, const Violation& violation) {
  nlohmann::json run = {{kExploration, exploration.name}};
  Exploration bounded = exploration;
  for (const Bound& bound : kBounds) run[bound.name] = bound.of(bounded);
  RecordedWay recorded;
  RecordWriter writer({run.dump(), 0},
                      [&recorded](std::string_view frame) { recorded.bytes += frame; });
  Chooser chooser(0);
  chooser.record_to(&writer);
  Retracing way(exploration, std::move(chooser));
  bool more = true;
  for (size_t step = 0; more; ++step) {
    if (step < violation.choices.size()) way.choose(violation.choices[step]);
    if (step == violation.choices.size()) way.choose_plain_way();
    more = way.advance();
    for (const std::string& line : way.said())
      recorded.story += absl::StrFormat("%4d  %s\n", step + 1, line);
  }
  VORDB_ASSERT(way.violation() == violation.what,
               "replaying the counterexample did not reproduce its violation");
  const Trace& trace = way.trace();
  writer.finish({trace.events(), way.decisions().draws(), trace.hash(), RunOutcome::kViolation});
  return recorded;
}

absl::StatusOr<std::optional<Exploration>> exploration_of(const Record& record) {
  const nlohmann::json run = nlohmann::json::parse(record.run.scenario, nullptr, false);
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

Story tell_story(const Record& record, const Exploration& exploration, const StoryBounds& bounds) {
  Story story;
  story.scenario = exploration.name;
  story.nodes = uint32_t(exploration.setup.nodes);
  story.shards = 1;
  StoryWriter writer(story, bounds);
  Chooser chooser(0);
  chooser.follow(record.script);
  Retracing way(exploration, std::move(chooser), &writer);
  bool more = true;
  while (more && way.trace().events() < bounds.until) more = way.advance();
  story.over = !more;
  const Retracing::Verdict verdict = way.verdict(record);
  if (!verdict.same) story.parting = verdict.text;
  if (way.violation().empty()) return story;
  story.outcome = RunOutcome::kViolation;
  story.violations.push_back({way.violated(), way.trace().events(), way.now_us(), way.violation()});
  return story;
}

}  // namespace vordb::sim::explore
