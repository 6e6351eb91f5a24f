// Finds the random decisions that caused a recorded simulation failure. A fork of the run replays
// the first N decisions and draws the rest from a new seed. The fraction of forks that violate the
// same property, within twice the simulated time of the run, estimates the probability of the
// failure after N decisions. A decision at which this probability jumps is reported as a cause.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "sim/checkers/findings.h"
#include "sim/replay/recording.h"
#include "sim/scenario/scenario.h"

namespace vordb::sim {

struct BlameOptions {
  uint32_t forks = 40;  // per sample point
  // Returns false once the time budget is exhausted.
  std::function<bool()> has_time;
  // Optional. Runs `body` for each index below `count` and returns the number of true results. Each
  // call is isolated, so that an abort counts as false and does not affect the others.
  std::function<uint32_t(uint32_t count, const std::function<bool(uint32_t)>& body)> run_isolated;
  // Optional. Called after each sample point with the number of points so far.
  std::function<void(uint64_t points)> progress;
};

// One sample point: the result of the forks that replay the first `prefix_length` decisions.
struct BlamePoint {
  uint64_t prefix_length = 0;
  uint64_t event = 0;  // the event during which the next decision was made
  uint64_t time_us = 0;
  uint32_t failed_forks = 0;
  bool operator==(const BlamePoint&) const = default;
};

// An increase in failed forks between two adjacent points of the curve.
struct BlameJump {
  BlamePoint before;
  BlamePoint after;
  Draw last_decision;  // the last decision between the points; the only such decision if is_exact()
  bool is_exact() const { return before.prefix_length + 1 == after.prefix_length; }
  uint32_t rise() const { return after.failed_forks - before.failed_forks; }
};

struct BlameResult {
  Property property = Property::kCanary;
  uint32_t forks = 0;  // per sample point
  uint64_t decisions = 0;
  std::vector<BlamePoint> curve;  // sorted by prefix length
  std::vector<BlameJump> jumps;   // largest first; each is at least min_rise()
  bool is_complete = false;       // every jump is exact
};

// Formats a jump as "2% -> 97%: decision 412, " followed by a description of that decision.
std::string describe_jump(const BlameResult& blame, const BlameJump& jump);

// Returns the smallest increase in failed forks that counts as a jump: an eighth of `forks`.
uint32_t min_rise(uint32_t forks);

// Returns FailedPrecondition if the run has no violation or the replay diverges from the recording.
absl::StatusOr<BlameResult> blame(const Recording& recording, const Scenario& scenario,
                                  const BlameOptions& options);

}  // namespace vordb::sim
