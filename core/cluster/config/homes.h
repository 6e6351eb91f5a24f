// Functions that change the home replicas in a configuration (H1, H5). The home of a placement is
// the owner that orders its Redis commands in one site. A member that is shutting down is marked as
// stopping until it has restarted, and does not become a home meanwhile.
#pragma once

#include <cstdint>
#include <span>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "core/api/home.h"
#include "core/cluster/config/configuration.h"

namespace vordb::cluster {

// Completes `next`, the successor of `current`, after any change of its owners, members or buckets.
// A home stays if it is still an owner. Otherwise the first owner replaces it that is not stopping
// and for which `is_lagging` is false, or, failing that, any owner.
void update_homes(const Configuration& current, Configuration& next,
                  absl::FunctionRef<bool(uint16_t partition, NodeNumber owner)> is_lagging);
void update_homes(const Configuration& current, Configuration& next);

// Whether the move's partition version is current, and its target is an owner that is not stopping.
// Only a failover may name the current home.
bool is_valid_move(const Configuration& current, const HomeMove& move);
// Whether no owner, pending owner or draining owner of the placement in the site is stopping.
bool allows_claim(const Configuration& current, PlacementId placement, SiteId site);

// The three functions below return the next configuration, NotFound for an unknown member, or
// AlreadyExists if nothing would change. They skip moves that are no longer valid.
//
// Marks `node` as stopping, and gives its homes to other owners.
absl::StatusOr<Configuration> stop_member(const Configuration& current, NodeNumber node,
                                          std::span<const HomeMove> moves);
// Clears the mark.
absl::StatusOr<Configuration> resume_member(const Configuration& current, NodeNumber node);
// Makes the targets of `moves` the homes. Except for a failover, allows_claim() must hold.
absl::StatusOr<Configuration> claim_homes(const Configuration& current,
                                          std::span<const HomeMove> moves);

}  // namespace vordb::cluster
