// A node of the state graph that the model checker searches: the system state, plus the number of
// faults and ticks used so far. See explorations.h for the default schedule and deviations.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sim/explore/explorations.h"
#include "sim/explore/system_state.h"

namespace vordb::sim::explore {

// The safety and liveness properties that the model checker verifies.
enum class CheckedProperty : uint8_t {
  kReadYourWrites,  // with overlapping quorums, reads see acknowledged or observed writes
  kConvergence,     // the cluster quiesces, owners are identical, and all members return the data
  kConfigurationAgreement,  // each epoch has exactly one configuration
  kAdminCompletion,         // admin commands finish and take effect; members converge
};
inline constexpr size_t kCheckedProperties = size_t(CheckedProperty::kAdminCompletion) + 1;
const char* text_of(CheckedProperty property);

// Describes the search mode and bounds in one line.
std::string describe_search(const Exploration& exploration);
// The step kinds that must occur for the search not to be vacuous.
std::vector<Step::Kind> expected_steps(const Exploration& exploration);
// The property that is checked in terminal states.
CheckedProperty terminal_property(const Exploration& exploration);
// All checked properties. With `check_termination`, every state must lead to a terminal state.
std::vector<CheckedProperty> checked_properties(const Exploration& exploration,
                                                bool check_termination);

class SearchState {
 public:
  // `exploration` must outlive this object.
  explicit SearchState(const Exploration& exploration);
  explicit SearchState(Exploration&& exploration) = delete;

  // The enabled steps, in a deterministic order.
  struct EnabledSteps {
    std::vector<Step> steps;
    bool is_terminal = false;  // only client requests and deviations remain enabled
  };
  EnabledSteps enabled_steps() const;
  // The next step of the default schedule, or nullopt in a terminal state.
  std::optional<Step> default_step() const;
  // A failed assertion is reported as a violation if assertions are set to throw
  // (sim/checkers/assertion_failure.h).
  void take(const Step& step, PathReport& report);
  // Checks a terminal state; see SystemState::check_final_state().
  void check_final_state(PathReport& report) const;

  // Switches to the default schedule and resets the counters of losses, ticks and deviations.
  void use_default_schedule();
  bool on_default_schedule() const { return on_default_schedule_; }
  // The 64-bit fingerprint that identifies this state in the visited set.
  uint64_t key() const;
  const SystemState& system() const { return system_; }
  const Exploration& exploration() const { return *exploration_; }

 private:
  void add_crashes(size_t node, std::vector<Step>& steps) const;
  void add_enabled_steps(std::vector<Step>& steps) const;
  void add_deviations(std::vector<Step>& steps) const;
  void add_requests(std::vector<Step>& steps) const;
  std::optional<size_t> next_packet() const;

  const Exploration* exploration_;
  SystemState system_;
  size_t initial_writes_;     // writes completed before the search started
  bool on_default_schedule_;  // follows the default schedule, except for deviations
  size_t losses_ = 0;
  size_t ticks_ = 0;
  size_t fault_ticks_ = 0;  // ticks since the active isolation or withholding began
  size_t deviations_ = 0;
};

}  // namespace vordb::sim::explore
