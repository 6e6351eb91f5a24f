// A node of the state graph that the model checker searches: the system state, plus the consumed
// part of the exploration's bounds.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sim/explore/explorations.h"
#include "sim/explore/situation.h"

namespace vordb::sim::explore {

// The safety and liveness properties that the model checker verifies.
enum class Promise : uint8_t {
  kReadShowsAll,      // with overlapping quorums, reads see acknowledged or observed writes
  kEnds,              // the cluster quiesces, owners are identical, and all members return the data
  kOneConfiguration,  // each epoch has exactly one configuration
  kSettles,           // admin commands finish and take effect; members converge
};
inline constexpr size_t kPromises = size_t(Promise::kSettles) + 1;
const char* text_of(Promise promise);

// Describes the search mode and bounds in one line.
std::string kind_of(const Exploration& exploration);
// The step kinds that must occur for the search not to be vacuous.
std::vector<Step::Kind> expected_steps(const Exploration& exploration);
// The property that is checked in terminal states.
Promise promise_of_ends(const Exploration& exploration);
// All checked properties. With `check_termination`, every state must lead to a terminal state.
std::vector<Promise> promises_of(const Exploration& exploration, bool check_ends);

class SearchState {
 public:
  // `exploration` must outlive this object.
  explicit SearchState(const Exploration& exploration);
  explicit SearchState(Exploration&& exploration) = delete;

  // The enabled steps, in a deterministic order.
  struct Choices {
    std::vector<Step> steps;
    bool over = false;  // only client requests and deviations remain enabled
  };
  Choices choices() const;
  // The next step of the default schedule, or nullopt in a terminal state.
  std::optional<Step> plain_step() const;
  // A failed assertion is reported as a violation if assertions are set to throw
  // (sim/checkers/broken_assertion.h).
  void take(const Step& step, WalkReport& report);
  // Checks a terminal state; see SystemState::check_final_state().
  void check_end(WalkReport& report) const;

  // Switches to the default schedule and resets the counters of losses, ticks and deviations.
  void go_plain_way();
  bool goes_plain_way() const { return plain_; }
  // The 64-bit fingerprint that identifies this state in the visited set.
  uint64_t key() const;
  const Situation& now() const { return now_; }
  const Exploration& exploration() const { return *exploration_; }

 private:
  void add_crashes(size_t node, std::vector<Step>& steps) const;
  void add_any_order(std::vector<Step>& steps) const;
  void add_departures(std::vector<Step>& steps) const;
  void add_calls(std::vector<Step>& steps) const;
  std::optional<size_t> next_letter() const;

  const Exploration* exploration_;
  Situation now_;
  size_t first_writes_;  // writes completed before the search started
  bool plain_;           // follows the default schedule, except for deviations
  size_t losses_ = 0;
  size_t ticks_ = 0;
  size_t ticks_parted_ = 0;
  size_t departures_ = 0;
};

}  // namespace vordb::sim::explore
