// Feature flags for rolling upgrades: what a program can do beyond the first version of VorDB, by
// name. An entry of the configuration chain switches a feature on once every member that stays has
// it (C29). Until then nothing is sent or stored that needs it, and no feature is switched off
// again (docs/operations.md).
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace vordb {

using Features = std::vector<std::string>;  // ascending

// The configuration holds users (core/cluster/user_changes.h).
inline constexpr std::string_view kUsers = "users";

// The features of this program, and the subset without kUsers with which upgrade tests begin.
Features program_features();
Features former_features();

bool has(const Features& features, std::string_view name);
// The features in `wanted` that are not in `there`.
Features lacking(const Features& wanted, const Features& there);

// The error text for a program that lacks these features: why it cannot be a member, and what to
// do.
std::string switched_on_text(const Features& lacks);

}  // namespace vordb
