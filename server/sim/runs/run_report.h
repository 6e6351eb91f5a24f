// Formats the result of one run, as text or as a JSON document.
#pragma once

#include <cstdint>
#include <string>

#include "sim/scenario/scenario.h"
#include "sim/world/run_result.h"

namespace vordb::server {

std::string text_of(const sim::Scenario& scenario, const sim::RunResult& result, uint64_t real_ms);
// Returns one line, without a newline.
std::string json_of(const sim::Scenario& scenario, const sim::RunResult& result, uint64_t real_ms);

// Describes a run whose process aborted. `end` is a description of how the process ended.
std::string json_of_abort(const sim::Scenario& scenario, uint64_t seed, const std::string& end,
                          const std::string& stderr_text);

// The name that a run which exceeded its time limit reports as its violated property.
inline constexpr char kRunTimeout[] = "timeout";
std::string json_of_timeout(uint64_t seed, uint64_t timeout_seconds);

}  // namespace vordb::server
