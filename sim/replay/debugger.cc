#include "sim/replay/debugger.h"

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "core/base/assert.h"

namespace vordb::sim {

Debugger::Debugger(const Recording& recording, const Scenario& scenario)
    : recording_(recording), scenario_(scenario), world_(world_at(0)) {}

Debugger::~Debugger() = default;

bool Debugger::advance(World& world) const {
  const Event* next = world.next_event();
  if (next != nullptr && dropped_ids_.contains(next->sequence))
    world.force_next(Decision::kDeliver, 0);
  return world.advance();
}

std::unique_ptr<World> Debugger::world_at(uint64_t event, DecisionSink* sink) const {
  Chooser chooser(recording_.run.seed);
  chooser.replay_script(recording_.script);
  chooser.record_to(sink);
  auto world = std::make_unique<World>(scenario_, std::move(chooser));
  world->start();
  while (world->event_count() < event && advance(*world)) {
  }
  return world;
}

void Debugger::go_to(uint64_t event) {
  // Both directions stop one event early, to observe the last one.
  if (event <= event_count()) {
    world_ = world_at(event == 0 ? 0 : event - 1);
    causes_.resize(event_count());
    previous_.clear();
    last_event_.reset();
    has_ended_ = false;
  }
  if (event == 0 || world_->has_ended()) {
    has_ended_ = event != 0;
    return;
  }
  while (event_count() + 1 < event && advance(*world_)) record_cause();
  if (world_->has_ended()) {
    go_to(event_count());
    has_ended_ = true;
    return;
  }
  previous_.clear();
  for (uint32_t node = 0; node < world_->node_count(); ++node)
    previous_.emplace_back(world_->node(node).start_id(), world_->node(node).shards());
  last_event_ = describe_next(*world_);
  record_cause();
}

std::vector<TimelineEvent> Debugger::event_details(const std::vector<uint64_t>& events) const {
  std::map<uint64_t, TimelineEvent> details;
  const std::unique_ptr<World> world = world_at(0);
  for (const uint64_t event : std::set(events.begin(), events.end())) {
    VORDB_ASSERT(event != 0 && event <= causes_.size(), "the event must already have been handled");
    while (world->event_count() + 1 < event) advance(*world);
    details[event] = describe_next(*world).value();
  }
  std::vector<TimelineEvent> ordered;
  ordered.reserve(events.size());
  for (const uint64_t event : events) ordered.push_back(details[event]);
  return ordered;
}

std::optional<TimelineEvent> Debugger::describe_next(World& world) const {
  Timeline timeline;
  TimelineWriter writer(timeline);
  writer.begin_at(world.event_count(), world.now_us());
  world.set_listener(&writer);
  const bool has_advanced = advance(world);
  world.set_listener(nullptr);
  if (!has_advanced) return std::nullopt;
  timeline.events.at(0).phase = world.phase();
  return std::move(timeline.events[0]);
}

std::optional<uint64_t> Debugger::find(
    const std::function<bool(const TimelineEvent&)>& matches) const {
  const std::unique_ptr<World> world = world_at(event_count());
  while (const std::optional<TimelineEvent> event = describe_next(*world)) {
    if (matches(*event)) return event->number;
  }
  return std::nullopt;
}

void Debugger::record_cause() {
  const Event& event = world_->last_event();
  causes_.push_back({event.cause, event.actor, event.kind});
}

std::optional<uint32_t> Debugger::concerned_client() const {
  if (!last_event_) return std::nullopt;
  if (last_event_->lane.kind == Lane::Kind::kClient) return last_event_->lane.index;
  for (const Violation& violation : world_->violations()) {
    const size_t at = violation.text.find("client ");
    if (at != std::string::npos && absl::ascii_isdigit(violation.text[at + 7]))
      return uint32_t(std::stoul(violation.text.substr(at + 7, 9)));
  }
  for (const TimelineNote& note : last_event_->notes) {
    if (note.source.kind == EventSource::Kind::kClient) return note.source.index;
  }
  return std::nullopt;
}

std::vector<uint64_t> Debugger::causes(size_t max_events) const {
  const auto at = [this](uint64_t number) -> const Handled& { return causes_[number - 1]; };
  // These recur by themselves, so their causes explain nothing.
  const auto is_timer = [&](uint64_t number) {
    return std::ranges::contains(
        std::array{EventKind::kTick, EventKind::kCheck, EventKind::kThink, EventKind::kRedisLoad,
                   EventKind::kOpenLoop, EventKind::kBucketChange},
        at(number).kind);
  };
  std::set<uint64_t, std::greater<>> events;
  for (uint64_t number = event_count(); number != 0 && events.size() < max_events;
       number = at(number).cause) {
    events.insert(number);
    if (is_timer(number)) break;
  }
  const std::optional<uint32_t> client = concerned_client();
  const auto is_request = [&](uint64_t number) {
    const uint64_t sender = at(number).cause;
    return at(number).kind == EventKind::kRequest && sender != 0 &&
           is_client_event(at(sender).kind) && at(sender).actor == client;
  };
  uint64_t request = client && std::ranges::none_of(events, is_request) ? event_count() : 0;
  while (request != 0 && !is_request(request)) --request;
  std::set<uint64_t> effects;
  if (request != 0) effects = {request};
  for (uint64_t number = request + 1;
       request != 0 && number < event_count() && effects.size() < max_events; ++number) {
    if (effects.contains(at(number).cause) && !is_timer(number)) effects.insert(number);
  }
  if (request != 0) events.insert(at(request).cause);
  events.insert(effects.begin(), effects.end());
  return {events.begin(), events.end()};
}

std::vector<Debugger::Field> Debugger::state(uint32_t node, size_t max_bytes) const {
  std::vector<Field> fields;
  for (const Shard& shard : world_->node(node).shards()) {
    shard.describe(max_bytes, [&](ActorId actor, std::string_view name, const std::string& value) {
      fields.push_back({node, actor, std::string(name), value, ""});
    });
  }
  return fields;
}

std::vector<Debugger::Field> Debugger::changes(size_t max_bytes) const {
  std::vector<Field> fields;
  for (uint32_t node = 0; node < previous_.size(); ++node) {
    const auto& [old_start_id, old_shards] = previous_[node];
    const std::vector<Shard>& new_shards = world_->node(node).shards();
    // The state of a process that has started or stopped is not comparable.
    if (old_start_id != world_->node(node).start_id()) continue;
    for (size_t shard = 0; shard < std::min(old_shards.size(), new_shards.size()); ++shard) {
      new_shards[shard].diff_values(old_shards[shard], max_bytes,
                                    [&](ActorId actor, std::string_view name,
                                        const std::string& old, const std::string& now) {
                                      fields.push_back({node, actor, std::string(name), now, old});
                                    });
    }
  }
  return fields;
}

std::vector<Debugger::PendingEvent> Debugger::pending_events() const {
  std::vector<PendingEvent> pending;
  for (const Event& event : world_->pending_events())
    pending.push_back({event.sequence, event, world_->describe_payload(event),
                       dropped_ids_.contains(event.sequence)});
  return pending;
}

absl::Status Debugger::set_dropped(uint64_t id, bool is_dropped) {
  const std::vector<Event> pending = world_->pending_events();
  const bool found = std::any_of(pending.begin(), pending.end(), [&](const Event& event) {
    return event.sequence == id && event.kind == EventKind::kPeerMessage;
  });
  if (!found)
    return absl::NotFoundError(absl::StrCat(
        "no peer_message with id ", id,
        " is pending; a message is pending only from the arrival of its segment until its "
        "delivery, so use `find peer_message`, `back` and `pending` to get its id"));
  if (is_dropped) {
    dropped_ids_.insert(id);
  } else {
    // Later events may now get different ids, so their marks are removed too.
    dropped_ids_.erase(dropped_ids_.lower_bound(id), dropped_ids_.end());
  }
  return absl::OkStatus();
}

Debugger::Branch Debugger::run_branch() const {
  Branch branch;
  RecordingWriter writer(recording_.run,
                         [&](std::string_view frame) { branch.recording += frame; });
  const std::unique_ptr<World> replayed = world_at(0, &writer);
  World& world = *replayed;
  while (advance(world)) {
    if (world.event_count() % kMarkInterval == 0)
      writer.add_mark({world.event_count(), world.trace_hash()});
  }
  branch.result = world.result();
  branch.result.seed = recording_.run.seed;
  writer.finish({branch.result.events, branch.result.random_draws, branch.result.hash,
                 branch.result.outcome});
  return branch;
}

}  // namespace vordb::sim
