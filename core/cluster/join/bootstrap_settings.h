// The settings on which all initial members of a cluster must agree.
#pragma once

#include <string>

#include "core/api/node_options.h"

namespace vordb::cluster {

// Returns one line per setting. Node lists are sorted, so their configured order does not matter.
std::string bootstrap_settings(const NodeOptions& options);

// Describes the first differing line, for the log. `name` and `other_name` are node IDs.
std::string settings_difference(const std::string& name, const std::string& settings,
                                const std::string& other_name, const std::string& other_settings);

}  // namespace vordb::cluster
