// The timeline of a run: each event with its location, input, effects and cause, plus lost
// messages, faults and node downtime. Reports and exports are generated from it. Building a
// timeline does not affect the run.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "sim/machine/event_queue.h"
#include "sim/machine/trace.h"
#include "sim/world/run_result.h"

namespace vordb::sim {

struct Record;
struct Scenario;

// A sequence of events in one node, one client, or the simulator itself.
struct Lane {
  enum class Kind : uint8_t {
    kNode,
    kClient,
    kRun
  };  // kRun: faults, operators and the simulator itself
  Kind kind = Kind::kRun;
  uint32_t index = 0;
  bool operator==(const Lane&) const = default;
  std::string name() const;  // n0, c3, run
};
// Returns the lane in which `event` occurs.
Lane lane_of(const Event& event);

struct StoryNote {
  Voice who;
  std::string what;
  std::vector<StateChange> changes;  // only if TimelineBounds::values is set
};

// A peer message that reached the end of its link, or was lost when it was sent.
struct StoryMessage {
  uint32_t from = 0;
  uint32_t to = 0;
  Fate fate = Fate::kArrived;
  std::string name;  // from core/wire/message_table.h
  std::string body;  // in text form, truncated if long
  uint64_t bytes = 0;
};

struct StoryEvent {
  uint64_t number = 0;  // starts at 1, as in `replay --until`
  uint64_t cause = 0;   // number of the event that scheduled this one; 0: the start of the run
  uint64_t time_us = 0;
  uint64_t draws = 0;  // number of decisions made before this event
  uint64_t digest = 0;
  Lane lane;
  uint32_t life = 0;
  uint16_t shard = 0;
  EventKind kind = EventKind::kTick;
  std::string phase;                  // the phase of the run
  std::string brought;                // description of the node's input; may be empty
  std::vector<StoryMessage> arrived;  // at most one, and only for kPeerMessage
  std::vector<StoryMessage> lost;     // messages that this event sent and that were lost
  std::vector<StoryNote> notes;
};

struct StoryFault {
  const char* kind = "";
  std::string what;
  uint64_t event = 0;  // the event during which the fault began
  uint64_t begin_us = 0;
  uint64_t end_us = 0;  // equal to begin_us for an instantaneous fault
};

// A period during which a machine had no running node.
struct StoryDown {
  uint32_t node = 0;
  std::string why;     // empty: the node had not been started yet
  uint64_t event = 0;  // the event during which it stopped; 0: down from the start
  uint64_t begin_us = 0;
  uint64_t end_us = UINT64_MAX;  // UINT64_MAX: never restarted
};

struct Story {
  std::string scenario;
  uint64_t seed = 0;
  uint32_t nodes = 0;
  uint32_t clients = 0;
  uint16_t shards = 0;                     // per node
  std::vector<StoryNote> beginning;        // before the first event
  std::vector<StoryEvent> events;          // consecutive; the first may have any number
  std::vector<StoryFault> faults;          // sorted by begin time
  std::vector<StoryDown> downs;            // sorted by begin time
  bool over = false;                       // the run ended within the bounds
  RunOutcome outcome = RunOutcome::kPass;  // valid if `complete`
  std::vector<Violation> violations;
  std::string parting;  // how the replay differs from the recording; empty if it matches

  // Returns null if the event is not in the timeline.
  const StoryEvent* find(uint64_t number) const;
};

struct StoryBounds {
  uint64_t from = 1;  // the first event to include
  uint64_t until = UINT64_MAX;
  bool values = false;  // include the old and new values of changed fields, not only their names
};

// Builds a timeline from the trace of a run. It keeps the events within the bounds, and all faults.
class StoryWriter : public TraceListener {
 public:
  // `timeline` must outlive the writer.
  explicit StoryWriter(Story& story, const StoryBounds& bounds = {})
      : story_(story), bounds_(bounds) {}

  void event(const Event& event, uint64_t draws) override;
  void brought(std::string_view what) override;
  void passage(const Passage& passage) override;
  void note(const Voice& who, std::string_view what, uint64_t lasts_us) override;
  void changed(const Voice& who, std::string_view actor, std::vector<StateChange> changes) override;
  bool wants_values() const override { return bounds_.values && open_; }

  // Sets the starting point when the run continues from a world that has handled `events` events.
  void begin_at(uint64_t events, uint64_t now_us);

 private:
  void starts(uint32_t node);
  void enter(std::string_view phase);

  Story& story_;
  StoryBounds bounds_;
  bool open_ = false;  // the current event is within the bounds
  std::string phase_;
  uint64_t number_ = 0;
  uint64_t now_us_ = 0;
};

// Replays the recording up to the end of `bounds` and returns its timeline.
Story tell_story(const Record& record, const Scenario& scenario, const StoryBounds& bounds = {});

// The vector clock (Mattern 1989) of every event in a timeline. Component i counts the events of
// `lanes[i]` that happened before the event, including the event itself.
struct StoryClocks {
  std::vector<Lane> lanes;
  std::vector<size_t> lane_of;                // lane index of each event, in timeline order
  std::vector<std::vector<uint32_t>> clocks;  // clock of each event, in timeline order
};
StoryClocks clocks_of(const Story& story);

}  // namespace vordb::sim
