// Replays a counterexample found by the model checker, step by step. Each step is a decision of a
// Chooser (the simulator's recordable source of choices), so a counterexample can be recorded,
// replayed and rendered as a timeline just like a simulation run.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "sim/checkers/assertion_failure.h"
#include "sim/explore/explorations.h"
#include "sim/explore/search.h"
#include "sim/explore/search_state.h"
#include "sim/machine/trace.h"
#include "sim/random/chooser.h"
#include "sim/replay/recording.h"
#include "sim/replay/timeline.h"

namespace vordb::sim::explore {

class CounterexampleReplay {
 public:
  // `exploration` and `listener` (if not null) must outlive this object.
  CounterexampleReplay(const Exploration& exploration, Chooser chooser,
                       TraceListener* listener = nullptr);

  // The sink receives one line per event, followed by the event's payload.
  void set_sink(Trace::Sink sink) { trace_.set_sink(std::move(sink)); }
  // Takes one step. Returns false after a violation, in a terminal state, or if the chooser's
  // recording does not match the enabled steps.
  bool advance();
  // Overrides the chooser's next decision to take the enabled step with index `choice`.
  void choose(uint64_t choice) { chooser_.force_next(Decision::kModelCheckerStep, choice); }
  // Overrides the chooser's next decision to follow the default schedule from now on.
  void choose_default_schedule();

  // A human-readable description of the last step.
  const std::vector<std::string>& step_log() const { return step_log_; }
  const Chooser& decisions() const { return chooser_; }
  const Trace& trace() const { return trace_; }
  // Empty if no violation has occurred.
  const std::string& violation() const { return violation_; }
  Property violated_property() const { return violated_property_; }
  uint64_t now_us() const { return now_us_; }
  // The result of comparing the replay with the recording that the chooser follows.
  struct Verdict {
    bool matches = false;
    std::string text;
  };
  Verdict verdict(const Recording& recording) const;

 private:
  // Returns nullopt at the end of the path.
  std::optional<Step> next_step();
  void take(const Step& step);
  // Starts the next trace event. `node` is nullopt for a cluster-wide event.
  void begin_event(EventKind kind, std::optional<size_t> node, uint64_t cause = 0);
  void trace_step(const Step& step, const std::string& description, const SmallCluster& before);
  void trace_changes(size_t node, const SmallCluster& before);
  void trace_delivery(const SmallCluster::Packet& packet, DeliveryResult result);
  void trace_report(const PathReport& report);

  const ScopedThrowOnAssert throw_on_assert_;
  Chooser chooser_;
  Trace trace_;
  SearchState state_;
  bool on_default_schedule_ = false;
  bool is_finished_ = false;
  std::vector<std::string> step_log_;
  std::string violation_;
  Property violated_property_ = Property::kClusterConvergence;
  uint64_t now_us_ = 0;
  std::map<size_t, uint64_t> last_event_;  // per node: its last event
  uint64_t last_config_event_ = 0;         // the event that last changed the configuration
  // The event that sent each message. The map key keeps the message alive to prevent address reuse.
  std::map<std::shared_ptr<const pb::PeerMessage>, uint64_t> send_events_;
};

struct RecordedCounterexample {
  std::string bytes;     // the encoded recording
  std::string timeline;  // human-readable, with numbered steps
};
RecordedCounterexample record_counterexample(const Exploration& exploration,
                                             const Counterexample& counterexample);
// Returns the exploration that a recording belongs to, or nullopt if it is a recording of a
// scenario run. Returns InvalidArgument if the model is unknown or a bound is missing or invalid.
absl::StatusOr<std::optional<Exploration>> parse_exploration(const Recording& recording);
// Replays the recording up to `bounds.until` and returns its timeline.
Timeline build_timeline(const Recording& recording, const Exploration& exploration,
                        const TimelineBounds& bounds);

}  // namespace vordb::sim::explore
