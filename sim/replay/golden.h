// Golden scripts: simulation runs stored as reviewable text and replayed as regression tests. A
// script contains the scenario, the relevant random decisions, and the expected timeline summary.
// Replay skips decisions that no longer apply (see Script::is_approximate), so the file
// changes only if a code change affects the timeline.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "sim/replay/recording.h"
#include "sim/scenario/scenario.h"
#include "sim/world/run_result.h"

namespace vordb::sim {

struct GoldenScript {
  std::string description;  // optional; without comment markers
  Scenario scenario;
  uint64_t seed = 0;
  std::shared_ptr<Script> script = std::make_shared<Script>();  // `is_approximate` is set
  std::string expected_output;  // timeline summary and outcome; the "timeline" section of the file
};

// Limits that keep a script short enough to review.
inline constexpr uint64_t kMaxGoldenDecisions = 1000;
inline constexpr size_t kMaxGoldenLines = 150;

std::string write_golden(const GoldenScript& golden);
// Returns InvalidArgument, with the line number, if `text` is not a valid golden script.
absl::StatusOr<GoldenScript> read_golden(std::string_view text);

// Runs the script and returns the actual output, for comparison with `expected_output`.
std::string run_golden(const GoldenScript& golden);

// Converts a recording to a golden script. Removes decisions as long as the first violated property
// stays the same or, if there is no violation, the timeline summary stays the same apart from its
// numbers. Stops removing when `has_time` returns false.
//
// Returns FailedPrecondition if the recording is incomplete or does not reproduce (also with
// approximate matching), or if more than kMaxGoldenDecisions decisions remain.
absl::StatusOr<GoldenScript> promote(const Recording& recording, const Scenario& scenario,
                                     const std::function<bool()>& has_time);

}  // namespace vordb::sim
