// Merges the flight recordings of production nodes (shard_recording.h) into one Timeline.
//
// Events are ordered by the wall clock of their node, except that no message arrives before it was
// sent. All clients of a node share one row, and their events carry the node's timestamps.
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
  // The time range, in Unix time. By default it covers the last `default_calls` calls (recorded
  // inputs to a shard) before the first recording ends, which is normally at a crash.
  // With only one bound, it covers that many calls from that bound. If `key` is set, a missing
  // bound means no limit.
  std::optional<uint64_t> from_ms;
  std::optional<uint64_t> to_ms;
  std::optional<std::string> key;  // show only the events that concern this key
  uint64_t default_calls = 2'000;
  uint64_t max_events = 1'000'000;
  bool include_values = false;  // show the fields that each call changed, with their values
  ShardReplayOptions replay;    // only `probe_last_call` is used
};

// Returns InvalidArgument if the options select no events or more than `max_events`. A corrupt
// recording or a diverging replay is not an error, and is reported in Timeline::divergence.
absl::StatusOr<Timeline> build_flight_timeline(const std::vector<ShardRecording>& recordings,
                                               const FlightTimelineOptions& options);

}  // namespace vordb::sim
