// A time-travel debugger for recorded runs. It moves forward or backward to any event and shows the
// state of each actor, the changes made by the event, and the pending events. It can also branch
// the run by dropping a message that is in flight. Checkpoints make stepping backward cheap.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "sim/replay/checkpoints.h"
#include "sim/replay/record.h"
#include "sim/replay/story.h"
#include "sim/scenario/scenario.h"
#include "sim/world/world.h"

namespace vordb::sim {

class Debugger {
 public:
  // Starts before the first event. Both arguments must outlive the debugger.
  Debugger(const Record& record, const Scenario& scenario);
  ~Debugger();

  // The number of events handled so far.
  uint64_t event() const { return world_->events(); }
  // Whether the run has ended, with or without a violation.
  bool over() const { return over_; }
  // The last handled event; nullopt before the first.
  const std::optional<StoryEvent>& last() const { return last_; }
  const World& world() const { return *world_; }
  // Whether a message is marked as dropped, so that the run differs from the recording.
  bool branched() const { return !lost_.empty(); }

  // Moves forward or backward until `event` events have been handled or the run ends.
  void go_to(uint64_t event);
  void go_to_end() { go_to(UINT64_MAX); }
  // Returns the details of a handled event, or nullopt if it has not been handled.
  std::optional<StoryEvent> tell(uint64_t event) const;

  // Returns the number of the next event that satisfies `matches`, or nullopt if there is none.
  std::optional<uint64_t> find(const std::function<bool(const StoryEvent&)>& is_it) const;

  // Returns the causal chain of the last event, starting with that event; at most `max` entries.
  std::vector<uint64_t> causes(size_t max) const;

  struct Field {
    uint32_t node = 0;
    ActorId actor;
    std::string name;
    std::string value;   // as text
    std::string before;  // the previous value; only set by changes()
  };
  // Returns the current state of one node. Values are truncated to `max` bytes.
  std::vector<Field> state(uint32_t node, size_t max) const;
  // Returns the fields that the last event changed, on all nodes.
  std::vector<Field> changes(size_t max) const;

  struct Planned {
    uint64_t id = 0;  // for drop() and undrop()
    Event event;
    std::string carries;
    bool is_lost = false;
  };
  std::vector<Planned> planned() const;
  // Marks an in-flight message as dropped, or removes the mark. Returns NotFound if no message with
  // this id is in flight.
  absl::Status lose(uint64_t id) { return mark(id, true); }
  absl::Status keep(uint64_t id) { return mark(id, false); }

  // The recording and result of running from the current event to the end.
  struct Branch {
    std::string bytes;
    RunResult result;
  };
  Branch branch() const;

 private:
  class Decisions;

  absl::Status mark(uint64_t id, bool lost);
  // Handles the next event. Returns false if there is none.
  bool advance(World& world) const;
  // Describes the next event of `before` by running it on a copy.
  StoryEvent tell_next(const World& before) const;
  // Reconstructs the world after `event` events, which must already have been handled.
  std::unique_ptr<World> at(uint64_t event) const;
  void restore(uint64_t event);

  const Record& record_;
  std::unique_ptr<World> world_;
  std::unique_ptr<const World> before_;  // before the last event; null at the start
  std::unique_ptr<Decisions> decisions_;
  std::optional<StoryEvent> last_;
  Checkpoints checkpoints_;
  std::vector<uint64_t> causes_;  // the cause of each handled event
  std::set<uint64_t> lost_;       // ids of the arrival events of dropped messages
  bool over_ = false;
};

}  // namespace vordb::sim
