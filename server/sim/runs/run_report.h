// What vordb-sim prints of one run: text for people, one JSON document for programs.
#pragma once

#include <cstdint>
#include <string>

#include "sim/scenario/scenario.h"
#include "sim/world/run_result.h"

namespace vordb::server {

std::string text_of(const sim::Scenario& scenario, const sim::RunResult& result, uint64_t real_ms);
// One line, without the line's end.
std::string json_of(const sim::Scenario& scenario, const sim::RunResult& result, uint64_t real_ms);

// Of a run whose process ended by itself: how, and what it wrote to standard error.
std::string json_of_abort(const sim::Scenario& scenario, uint64_t seed, const std::string& end,
                          const std::string& said);

// The name that a run which exceeded its time limit reports as its violated property.
inline constexpr char kRunTimeout[] = "timeout";
std::string json_of_timeout(uint64_t seed, uint64_t timeout_seconds);

}  // namespace vordb::server
