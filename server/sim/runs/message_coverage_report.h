// Formats and aggregates message coverage, which counts the deliveries of each message type in each
// receiver state. Simulation worker processes send it to their parent as JSON.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "sim/machine/message_coverage.h"

namespace vordb::server {

// Returns the counts, keyed by message name and state name. Zero counts are omitted.
nlohmann::json to_json(const sim::MessageCoverage& messages);
void merge_coverage_json(const nlohmann::json& json, sim::MessageCoverage& messages);

// Appends a table with the possible, covered and uncovered receiver states of each message type.
void append_message_table(std::string& out, const sim::MessageCoverage& messages);

}  // namespace vordb::server
