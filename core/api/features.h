// Feature gates for rolling upgrades. A feature is a named capability that the first version of
// VorDB lacks. A configuration log entry enables a feature once every member that is not leaving
// supports it (C29). Until then, nothing that requires it is sent or stored. Features are never
// disabled (docs/operations/upgrade.md).
// Labels such as C29 refer to rules in docs/internals/membership.md.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace vordb {

using Features = std::vector<std::string>;  // sorted

// The configuration holds users (core/cluster/access/user_changes.h).
inline constexpr std::string_view kUsersFeature = "users";
// Reads between nodes limit the size of their response (KeyRead::max_bytes).
inline constexpr std::string_view kSizedReadsFeature = "sized-reads";
// Mutations between nodes can carry an expiration time (KeyMutation::expires_at_ms).
inline constexpr std::string_view kExpiresAtFeature = "expires-at";
// Buckets of type `redis` can be created.
inline constexpr std::string_view kRedisBucketsFeature = "redis";

// The features of this binary.
Features supported_features();
// The supported features except the four above. Upgrade tests use this set for the old version.
Features previous_version_features();

bool has_feature(const Features& features, std::string_view name);
// Returns the features in `required` that are not in `available`.
Features missing_features(const Features& required, const Features& available);

// Returns the error message for a node that cannot be a member because it lacks enabled features.
std::string missing_features_message(const Features& missing);

}  // namespace vordb
