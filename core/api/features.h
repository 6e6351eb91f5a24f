// Feature gates for rolling upgrades. A feature is a named capability that the first version of
// VorDB lacks. A configuration log entry enables a feature once every member that is not leaving
// supports it (C29). Until then, nothing that requires it is sent or stored. Features are never
// disabled (docs/operations/upgrade.md).
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace vordb {

using Features = std::vector<std::string>;  // sorted

// The features of this binary. To add one, add its name to the result, and check it with
// has_feature() in the configuration's enabled_features before sending or storing the new format.
Features supported_features();

bool has_feature(const Features& features, std::string_view name);
// Returns the features in `required` that are not in `available`.
Features missing_features(const Features& required, const Features& available);

// Returns the error message for a node that cannot be a member because it lacks enabled features.
std::string missing_features_message(const Features& missing);

}  // namespace vordb
