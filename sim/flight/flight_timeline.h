// Merges the flight recordings of any number of shards, processes and nodes into one Timeline.
//
// Events are ordered by the wall clock of their node, except that no message arrives before it was
// sent. The clients of a node share one lane, and appear at the time at which the node saw them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "sim/flight/shard_replay.h"
#include "sim/replay/timeline.h"

namespace vordb::sim {

struct FlightTimelineOptions {
  // Unix times. By default the timeline ends with the process whose recording ends first, which is
  // normally the one that crashed, and covers the last `default_calls` calls before that. With only
  // `from_ms` it covers that many calls from there. With a key it covers all of the recordings.
  std::optional<uint64_t> from_ms;
  std::optional<uint64_t> to_ms;
  std::optional<std::string> key;  // show only the events that concern this key
  uint64_t default_calls = 2'000;
  uint64_t max_events = 1'000'000;
  bool include_values = false;  // of the fields that each call changed
  ShardReplayOptions replay;    // only `probe_last_call` is used
};

// Returns InvalidArgument, with a remedy, if the selection is empty or has too many events. Damage
// and divergence are described in Timeline::divergence.
absl::StatusOr<Timeline> build_flight_timeline(const std::vector<ShardRecording>& recordings,
                                               const FlightTimelineOptions& options);

}  // namespace vordb::sim
