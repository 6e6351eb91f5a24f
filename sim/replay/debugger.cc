#include "sim/replay/debugger.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/base/assert.h"

namespace vordb::sim {

// Collects all decisions of the run so far.
class Debugger::DecisionReplayer : public DecisionSink {
 public:
  void on_draw(const Draw& drawn) override {
    // After stepping backward, the later decisions are drawn again.
    decisions_.resize(std::min<size_t>(decisions_.size(), drawn.number));
    decisions_.push_back(drawn);
  }
  const std::vector<Draw>& all() const { return decisions_; }

 private:
  std::vector<Draw> decisions_;
};

Debugger::Debugger(const Recording& recording, const Scenario& scenario)
    : recording_(recording), decisions_(std::make_unique<DecisionReplayer>()) {
  Chooser chooser(recording.run.seed);
  chooser.replay_script(recording.script);
  chooser.record_to(decisions_.get());
  world_ = std::make_unique<World>(scenario, std::move(chooser));
  world_->start();
  checkpoints_.maybe_save(*world_);
}

Debugger::~Debugger() = default;

bool Debugger::advance(World& world) const {
  const Event* next = world.next_event();
  if (next != nullptr && dropped_ids_.contains(next->sequence))
    world.force_next(Decision::kDeliver, 0);
  return world.advance();
}

std::unique_ptr<World> Debugger::world_at(uint64_t event) const {
  VORDB_ASSERT(event <= causes_.size(), "the event must already have been handled");
  std::unique_ptr<World> world = checkpoints_.restore(event);
  while (world->event_count() < event) advance(*world);
  return world;
}

void Debugger::restore(uint64_t event) {
  world_ = world_at(event);
  world_->record_to(decisions_.get());
  causes_.resize(event);
  checkpoints_.discard_after(event);
  previous_world_.reset();
  last_event_.reset();
  has_ended_ = false;
}

void Debugger::go_to(uint64_t event) {
  // Going backward stops one event early, so that the loop saves the world before the target.
  if (event <= this->event_count()) restore(event == 0 ? 0 : event - 1);
  while (!has_ended_ && this->event_count() < event) {
    checkpoints_.maybe_save(*world_);
    if (this->event_count() + 1 == event) previous_world_ = std::make_unique<const World>(*world_);
    if (!advance(*world_)) {
      has_ended_ = true;
    } else {
      causes_.push_back(world_->last_event().cause);
    }
  }
  if (this->event_count() == 0) return;
  if (!previous_world_ || previous_world_->event_count() + 1 != this->event_count())
    previous_world_ = world_at(this->event_count() - 1);
  last_event_ = describe_next(*previous_world_);
}

std::optional<TimelineEvent> Debugger::event_details(uint64_t event) const {
  if (event == 0 || event > causes_.size()) return std::nullopt;
  return describe_next(*world_at(event - 1));
}

TimelineEvent Debugger::describe_next(const World& before) const {
  World world(before);
  Timeline timeline;
  TimelineWriter writer(timeline);
  writer.begin_at(world.event_count(), world.now_us());
  world.set_listener(&writer);
  advance(world);
  timeline.events.at(0).phase = world.phase();
  return std::move(timeline.events[0]);
}

std::optional<uint64_t> Debugger::find(
    const std::function<bool(const TimelineEvent&)>& matches) const {
  World world(*world_);
  Timeline timeline;
  TimelineWriter writer(timeline);
  writer.begin_at(world.event_count(), world.now_us());
  world.set_listener(&writer);
  while (advance(world)) {
    if (matches(timeline.events.back())) return timeline.events.back().number;
    timeline.events.clear();
  }
  return std::nullopt;
}

std::vector<uint64_t> Debugger::causes(size_t max_events) const {
  std::vector<uint64_t> chain;
  for (uint64_t number = event_count(); number != 0 && chain.size() < max_events;
       number = causes_[number - 1])
    chain.push_back(number);
  return chain;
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
  if (!previous_world_) return fields;
  for (uint32_t node = 0; node < world_->node_count(); ++node) {
    const std::vector<Shard>& old_shards = previous_world_->node(node).shards();
    const std::vector<Shard>& new_shards = world_->node(node).shards();
    // The state of a process that has started or stopped is not comparable.
    if (previous_world_->node(node).start_id() != world_->node(node).start_id()) continue;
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
        "no peer message with id ", id, " is in flight; use `pending` to list the pending events"));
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
  const uint64_t draws = world_->decisions().draws();
  for (const Draw& drawn : decisions_->all()) {
    if (drawn.number < draws) writer.on_draw(drawn);
  }
  World world(*world_);
  world.record_to(&writer);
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
