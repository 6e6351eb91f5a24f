// Converts JSON that has passed schema validation into a Scenario.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "sim/scenario/scenario.h"

namespace vordb::sim {

// Fills in every field except `text`.
Scenario read_scenario(const nlohmann::json& json);

// Returns InvalidArgument if a setting of that document refers to a site that it does not define,
// or if a link is repeated.
absl::Status check_site_names(const nlohmann::json& json);
// Adds the timeline to the result of read_scenario(), and adapts the defaults of other settings.
absl::Status read_timeline(const nlohmann::json& json, Scenario& scenario);

}  // namespace vordb::sim
