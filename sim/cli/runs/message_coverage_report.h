// Formats and aggregates message coverage, which counts the deliveries of each message type in each
// receiver state. Simulation worker processes send it to their parent as JSON.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "sim/machine/message_coverage.h"

namespace vordb::sim::cli {

// Returns the counts, keyed by message name and state name. Zero counts are omitted.
nlohmann::json to_json(const MessageCoverage& messages);
void merge_coverage_json(const nlohmann::json& json, MessageCoverage& messages);

// Appends a table with the possible, covered and uncovered receiver states of each message type.
void append_message_table(std::string& out, const MessageCoverage& messages);

}  // namespace vordb::sim::cli
