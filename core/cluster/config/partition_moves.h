// Functions that change partition ownership in a configuration (C17 to C20). Ownership changes by a
// move: the pending owners copy the data from the current owners, and then replace them in the
// cutover. A move is identified by the epoch at which it began. The parameter `next` is the
// configuration being built.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "core/cluster/config/configuration.h"
#include "core/cluster/config/ring.h"

namespace vordb::cluster {

// Returns the members of a site that may own partitions: those that are up or down.
std::vector<RingMember> ring_members(const Configuration& configuration, SiteId site);

// The largest replication_n ever used. A partition has this many owners in each site with
// enough members.
size_t replication_in_use(const Configuration& configuration);

// Returns the owners that each partition will have in all sites once its current moves complete.
OwnerLists target_owners(const Configuration& configuration);

// Begins to move the site's replicas of the partition to the owners in `target`, or redirects the
// current move to them. Cancels the current move if `target` already owns the partition.
void move_partition(Configuration& next, uint16_t partition_index, SiteId site,
                    std::vector<NodeNumber> target);

// Moves every partition to the owners that assign_owners() selects among the site's members. Moves
// that already have this target continue. A partition does not move if its replica set is unchanged
// for every replication factor in use.
void rebalance(Configuration& next, SiteId site);

// Deletes the owner lists of the sites that have no ring members, so that their owners drain. A
// list with a remaining member stays until another site has a full set of owners (S5).
void delete_empty_sites(Configuration& next);

// Lists the node as a former owner that may have data to hand off.
void add_draining_owner(Partition& partition, NodeNumber node);

// Extends the owner lists after a bucket has raised the largest replication_n above `previous_n`.
// The new positions hold no data, so nothing moves. Lists shorter than `previous_n` are left
// unchanged until their move completes, because data already exists for their unfilled positions
// and must be copied.
void extend_owner_lists(Configuration& next, size_t previous_n);

// Promotes the pending owners to owners. Former owners start draining (handing off their data).
void cut_over(Configuration& next, uint16_t partition, SiteId site);

// Stops waiting for handoffs from a member whose disk is lost.
void stop_draining(Configuration& next, NodeNumber node);

// Whether the node is an owner, pending owner or draining owner of any partition.
bool has_role_in_ring(const Configuration& configuration, NodeNumber node);

// Returns those of `unresponsive_nodes` that have a role in a moving or draining partition.
std::vector<NodeNumber> blocking_members(const Configuration& configuration,
                                         const std::vector<NodeNumber>& unresponsive_nodes);

}  // namespace vordb::cluster
