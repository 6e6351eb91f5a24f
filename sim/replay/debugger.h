// A time-travel debugger for recorded runs. It moves forward or backward to any event and shows the
// state of each actor, the changes made by the event, and the pending events. It can also branch
// the run by dropping a message that is in flight. Going backward replays the run from its start.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "sim/replay/recording.h"
#include "sim/replay/timeline.h"
#include "sim/scenario/scenario.h"
#include "sim/world/world.h"

namespace vordb::sim {

class Debugger {
 public:
  // Starts before the first event. Both arguments must outlive the debugger.
  Debugger(const Recording& recording, const Scenario& scenario);
  ~Debugger();

  uint64_t event_count() const { return world_->event_count(); }
  // Whether the run has ended, with or without a violation.
  bool has_ended() const { return has_ended_; }
  // The last handled event; nullopt before the first.
  const std::optional<TimelineEvent>& last_event() const { return last_event_; }
  const World& world() const { return *world_; }
  // Whether a message is marked as dropped, so that the run differs from the recording.
  bool is_branched() const { return !dropped_ids_.empty(); }

  // Moves forward or backward until `event` events have been handled or the run ends.
  void go_to(uint64_t event);
  void go_to_end() { go_to(UINT64_MAX); }
  // Returns the details of these events, in the same order. They must have been handled.
  std::vector<TimelineEvent> event_details(const std::vector<uint64_t>& events) const;
  // Returns the number of the next event that satisfies `matches`, or nullopt if there is none.
  std::optional<uint64_t> find(const std::function<bool(const TimelineEvent&)>& matches) const;

  // Returns the numbers of the last event and its transitive causes, back to a client's request or
  // a timer, newest first. If the event concerns a client whose request is not among them, as after
  // a timeout, continues with that request and its effects. Each part has at most `max_events`.
  std::vector<uint64_t> causes(size_t max_events) const;

  struct Field {
    uint32_t node = 0;
    ActorId actor;
    std::string name;
    std::string value;      // as text
    std::string old_value;  // the previous value; only set by changes()
  };
  // Returns the current state of one node. Values are truncated to `max_bytes`.
  std::vector<Field> state(uint32_t node, size_t max_bytes) const;
  // Returns the fields that the last event changed, on all nodes.
  std::vector<Field> changes(size_t max_bytes) const;

  struct PendingEvent {
    uint64_t id = 0;  // for drop() and undrop()
    Event event;
    std::string payload;
    bool is_dropped = false;
  };
  std::vector<PendingEvent> pending_events() const;
  // Marks an in-flight message as dropped, or removes the mark. Returns NotFound if no message with
  // this id is in flight.
  absl::Status drop(uint64_t id) { return set_dropped(id, true); }
  absl::Status undrop(uint64_t id) { return set_dropped(id, false); }

  // The recording and result of running from the current event to the end.
  struct Branch {
    std::string recording;
    RunResult result;
  };
  Branch run_branch() const;

 private:
  absl::Status set_dropped(uint64_t id, bool is_dropped);
  void record_cause();
  std::optional<uint32_t> concerned_client() const;
  // Handles the next event. Returns false if there is none.
  bool advance(World& world) const;
  // Handles the next event, and returns its details; nullopt if there is none.
  std::optional<TimelineEvent> describe_next(World& world) const;
  // Replays the first `event` events, which must already have been handled.
  std::unique_ptr<World> world_at(uint64_t event, DecisionSink* sink = nullptr) const;

  const Recording& recording_;
  const Scenario& scenario_;
  std::unique_ptr<World> world_;
  // The process and the shards of each node before the last event; empty at the start.
  std::vector<std::pair<uint32_t, std::vector<Shard>>> previous_;
  std::optional<TimelineEvent> last_event_;
  struct Handled {
    uint64_t cause = 0;
    uint32_t actor = 0;
    EventKind kind = EventKind::kTick;
  };
  std::vector<Handled> causes_;     // of each handled event
  std::set<uint64_t> dropped_ids_;  // ids of the arrival events of dropped messages
  bool has_ended_ = false;
};

}  // namespace vordb::sim
