// Converts JSON that has passed schema validation into a Scenario.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "sim/scenario/scenario.h"

namespace vordb::sim {

// Fills in every field except `text`.
Scenario read_scenario(const nlohmann::json& json);

}  // namespace vordb::sim
