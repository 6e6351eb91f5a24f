// Finds the placement of a key, and chooses among its owners by their health. A placement is a
// partition at one replication factor. While it moves, it has next owners too, and needs a quorum
// among both. Redis commands are sent as a *program* to one owner, normally the placement's *home*
// (home_route.h). A *site* is a data center, and quorums count within one. A member is *distant* if
// its round trip is much longer than on a local network. Any other round trip counts as 0.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string_view>

#include "core/cluster/config/quorum.h"
#include "core/coordinator/state/request_state.h"
#include "core/coordinator/state/turn.h"

namespace vordb::coordinator {

// Returns the bucket that the request names, or null. For a Redis request, that may be a database
// that is unopened: its ID is reserved, but no write has created it yet (H9).
inline const Bucket* named_bucket(const ClientRequest& request,
                                  const Configuration& configuration) {
  const Bucket* bucket = configuration.bucket(std::string_view(request.bucket));
  return bucket || !is_redis(request.operation) ? bucket
                                                : configuration.unopened_database(request.bucket);
}

// Whether the request must be executed by the home of its placement (H1).
inline bool needs_home(const ClientRequest& request) {
  return is_redis(request.operation) &&
         (mutates(request.operation) || (!request.allows_stale && !request.all_replicas));
}

// The quorums of a request that names `w` or `r`, or 0 for the bucket's.
inline Quorum write_quorum(const Bucket& bucket, uint32_t w) {
  return w == 0 ? bucket.quorums().write : Quorum(uint8_t(w));
}
inline Quorum read_quorum(const Bucket& bucket, uint32_t r) {
  return r == 0 ? bucket.quorums().read : Quorum(uint8_t(r));
}
// Whether a read gets the guarantees of overlapping quorums. An `r` below the bucket's R does not.
inline bool is_strict_read(const Bucket& bucket, uint32_t r) {
  return bucket.is_strict() && (r == 0 || r >= bucket.config.read_quorum);
}

// Returns the quorums that the executing owner obtains for a program or listing in `bucket` (H7).
// A quorum of 0 means none.
OwnerQuorums owner_quorums(const Bucket& bucket, uint32_t r);

// Returns the placement of a key, where `key_hash` is its ring_hash().
PlacementId placement_of(const Bucket& bucket, std::string_view key, uint64_t key_hash,
                         const Configuration& configuration);

// Whether this node is the only owner of the placement in the whole cluster.
inline bool is_sole_owner(PlacementId placement, const Turn& turn) {
  const auto owners = turn.configuration.owners(placement, turn.site.id);
  return turn.site.is_only_site && owners.size() == 1 && owners[0] == turn.node &&
         turn.configuration.next_owners(placement, turn.site.id).empty();
}

// Whether this node is the only owner, and `quorum` needs no other.
inline bool is_sole_quorum(Quorum quorum, PlacementId placement, const Turn& turn) {
  return quorum.count <= 1 && is_sole_owner(placement, turn);
}

// Whether the local vnode alone forms a quorum of 1.
inline bool is_local_quorum(PlacementId placement, const Turn& turn) {
  return turn.configuration.next_owners(placement, turn.site.id).empty() &&
         contains(turn.configuration.owners(placement, turn.site.id), turn.node);
}

// Returns the owners that the failure detector suspects: they are not expected to respond.
OwnerMask suspected_replicas(const OwnerSets& sets, const Turn& turn);

// Whether one of the nodes is available, and its disk is not full.
bool any_has_free_space(std::span<const NodeNumber> nodes, const Turn& turn);

// Returns the best replica that is in `candidates` and not in `excluded`, or 0 if there is none.
// The order of preference is this node, healthy nodes, partly connected nodes, slow nodes, and
// suspected or offline nodes (C34), which are thus returned if no other is left. With `self_last`,
// this node ranks with those. Ties go to this node's zone, then to the least distant node, and then
// to the node that comes first in `sets`.
NodeNumber choose_replica(const OwnerSets& sets, OwnerMask candidates, OwnerMask excluded,
                          bool self_last, const Turn& turn);

// Returns the replicas to query first for a read quorum. Offline, slow and partly connected ones
// (which cannot reach another replica) are omitted if the others suffice, because a responder may
// have to repair other replicas. Suspected ones are always included, but are not relied on.
OwnerMask preferred_quorum(const QuorumState& quorum, const Turn& turn);

// Estimates the time that the request spends on links to distant owners, however low the load is.
uint64_t network_time_us(const QuorumState& quorum, const Turn& turn);

// Tracks the placements whose local vnode has recently failed a mutation because it was not ready
// or corrupt. Other replicas are preferred for them.
class LocalReplicas {
 public:
  // Avoids the local vnode for the time in the knob `avoid_local_us`.
  void avoid(PlacementId placement, const Turn& turn);
  // Whether that time is still running, or the local disk is stalled, or it is full and that of
  // another owner is not.
  bool should_avoid(PlacementId placement, const Turn& turn) const;
  // Whether no vnode is avoided. Ignores a stalled disk, and lags until remove_expired() is called.
  bool are_all_usable() const { return avoid_until_us_.empty(); }
  void remove_expired(uint64_t now_us);

 private:
  std::map<PlacementId, uint64_t> avoid_until_us_;
  VORDB_FIELDS(LocalReplicas, avoid_until_us_)
};

}  // namespace vordb::coordinator
