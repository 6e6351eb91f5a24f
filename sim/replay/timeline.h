// The timeline is a readable history of a simulation run, or of flight recordings (the logged
// inputs of production nodes). It lists each event's location, input, effects and cause, plus lost
// messages, faults and node downtime, and is the source of reports and exports. Building it does
// not affect the run. It is unrelated to the scenario key `timeline` (see ScriptedStep).
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "sim/machine/event_queue.h"
#include "sim/machine/trace.h"
#include "sim/world/run_result.h"

namespace vordb::sim {

struct Recording;
struct Scenario;

// One row of a space-time diagram: a node, a client, or the simulator itself.
struct Lane {
  // kRun holds faults, admin actions and the events of the simulator itself.
  enum class Kind : uint8_t { kNode, kClient, kRun };
  Kind kind = Kind::kRun;
  uint32_t index = 0;
  bool operator==(const Lane&) const = default;
  std::string id() const;  // such as "n0", "c3" or "run"
};
// Returns the lane in which `event` occurs.
Lane lane_of(const Event& event);

struct TimelineNote {
  EventSource source;
  std::string text;
  std::vector<StateChange> changes;  // only if TimelineBounds::include_values is set
};

// A peer message that reached the end of its link, or was lost when it was sent.
struct TimelineMessage {
  uint32_t from = 0;
  uint32_t to = 0;
  DeliveryResult result = DeliveryResult::kArrived;
  std::string name;  // from sim/machine/message_table.h
  std::string body;  // in text form, truncated if long
  uint64_t bytes = 0;
};

TimelineMessage make_timeline_message(const PeerDelivery& delivery);

struct TimelineEvent {
  uint64_t number = 0;  // starts at 1, as in `replay --until`
  uint64_t cause = 0;   // number of the event that scheduled this one; 0: the start of the run
  uint64_t time_us = 0;
  uint64_t draws = 0;   // number of random decisions made before this event
  uint64_t digest = 0;  // hash of the event's payload
  uint64_t call = 0;    // in a flight recording: the per-shard call number
  Lane lane;
  uint32_t start_id = 0;  // identifies the node's process; changes with each restart
  uint16_t shard = 0;
  EventKind kind = EventKind::kTick;
  std::string phase;                               // such as "load"
  std::string input;                               // description of the node's input; may be empty
  std::vector<TimelineMessage> received_messages;  // at most one, and only for kPeerMessage
  std::vector<TimelineMessage> lost_messages;      // messages dropped when this event sent them
  std::vector<TimelineNote> notes;
};

struct TimelineFault {
  const char* kind = "";
  std::string text;
  uint64_t event = 0;  // the event during which the fault began
  uint64_t begin_us = 0;
  uint64_t end_us = 0;  // equal to begin_us for an instantaneous fault
};

// A period during which a machine had no running node.
struct TimelineDowntime {
  uint32_t node = 0;
  std::string reason;  // empty: the node had not been started yet
  uint64_t event = 0;  // the event during which the node stopped; 0: down from the start
  uint64_t begin_us = 0;
  uint64_t end_us = UINT64_MAX;  // UINT64_MAX: never restarted
};

struct Timeline {
  std::string scenario;
  uint64_t seed = 0;
  uint32_t nodes = 0;
  uint32_t clients = 0;
  std::map<uint32_t, std::string> client_names;  // of the user's clients
  uint16_t shards = 0;                           // per node
  std::vector<TimelineNote> initial_notes;       // before the first event
  std::vector<TimelineEvent> events;             // consecutive; the first may have any number
  std::vector<TimelineFault> faults;             // sorted by begin time
  std::vector<TimelineDowntime> downtimes;       // sorted by begin time
  bool is_complete = false;                      // the run ended within the bounds
  RunOutcome outcome = RunOutcome::kPass;        // valid if `is_complete`
  std::vector<Violation> violations;
  uint64_t focus = 0;      // the event of the first anomaly, if that is known
  std::string divergence;  // how the replay differs from the recording; empty if it matches

  // For flight recordings only:
  std::vector<std::string> node_ids;     // by lane index
  std::vector<std::string> directories;  // by TimelineEvent::start_id
  uint64_t origin_us = 0;                // the Unix time at which `time_us` is 0

  bool is_flight_recording() const { return !directories.empty(); }
  // Returns a title such as "partitions seed 5".
  std::string title() const;
  std::string name_of(const Lane& lane) const;
  std::string name_of(const EventSource& source) const;
  // Returns null if the event is not in the timeline.
  const TimelineEvent* find(uint64_t number) const;
};

struct TimelineBounds {
  uint64_t from = 1;  // the first event to include
  uint64_t until = UINT64_MAX;
  bool include_values = false;  // include the old and new values of changed fields
};

// Builds a timeline from the trace of a run. It keeps the events within the bounds, and all faults.
class TimelineWriter : public TraceListener {
 public:
  // `timeline` must outlive the writer.
  explicit TimelineWriter(Timeline& timeline, const TimelineBounds& bounds = {})
      : timeline_(timeline), bounds_(bounds) {}

  void on_event(const Event& event, uint64_t draws) override;
  void on_input(std::string_view text) override;
  void on_delivery(const PeerDelivery& delivery) override;
  void on_note(const EventSource& source, std::string_view text, uint64_t duration_us) override;
  void on_state_change(const EventSource& source, std::string_view actor,
                       std::vector<StateChange> changes) override;
  bool wants_details() const override { return in_bounds_ || number_ == 0; }
  bool wants_field_values() const override { return bounds_.include_values && in_bounds_; }

  // Sets the starting position for a run that resumes from a checkpoint after `events` events.
  void begin_at(uint64_t events, uint64_t now_us);

 private:
  void end_downtime(uint32_t node);
  void enter_phase(std::string_view phase);

  Timeline& timeline_;
  TimelineBounds bounds_;
  bool in_bounds_ = false;  // the current event is within the bounds
  std::string phase_;
  uint64_t number_ = 0;
  uint64_t now_us_ = 0;
};

// Replays the recording up to the end of `bounds` and returns its timeline.
Timeline build_timeline(const Recording& recording, const Scenario& scenario,
                        const TimelineBounds& bounds = {});

}  // namespace vordb::sim
