// A test helper that runs a scenario and returns its result and recording.
#pragma once

#include <doctest/doctest.h>

#include <string>
#include <string_view>
#include <utility>

#include "sim/replay/replay.h"

namespace vordb::sim {

struct RecordedResult {
  RunResult result;
  Recording recording;
};

inline RecordedResult run_and_record(const Scenario& scenario, uint64_t seed) {
  std::string bytes;
  RunResult result =
      record_run(scenario, seed, nullptr, [&bytes](std::string_view frame) { bytes += frame; });
  auto recording = read_recording(bytes);
  REQUIRE_MESSAGE(recording.ok(), recording.status().ToString());
  return {std::move(result), *std::move(recording)};
}

}  // namespace vordb::sim
