// The members whose majority decides on the next configuration.
#pragma once

#include <vector>

#include "core/api/peer_health.h"
#include "core/cluster/config/configuration.h"

namespace vordb::cluster {

// Returns the members that vote on the next configuration, in ascending order: all that are neither
// joining nor removed. If their number is even, the one admitted last is left out (C2).
std::vector<NodeNumber> acceptors(const Configuration& configuration);
// Whether `nodes` include a majority of those members.
bool has_acceptor_majority(const Configuration& configuration,
                           const std::vector<NodeNumber>& nodes);
// Whether the members that are available according to `health` include such a majority.
bool has_available_majority(const Configuration& configuration, const PeerHealth& health);

}  // namespace vordb::cluster
