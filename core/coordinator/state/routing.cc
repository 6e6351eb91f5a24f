#include "core/coordinator/state/routing.h"

#include <algorithm>
#include <climits>
#include <tuple>

namespace vordb::coordinator {

namespace {

// Routing penalties; the lowest total wins. A single replica that serves a request can do without
// one of its links, so a broken link counts less than slowness. Within a read quorum, it counts
// more, because it prevents the replicas from repairing each other before the reply (C15).
constexpr int kBrokenLinkPenalty = 1;
constexpr int kSlowPenalty = 100;
constexpr int kBrokenQuorumLinkPenalty = kSlowPenalty + 1;
constexpr int kSuspectedPenalty = 1000;

// Returns 0 for a healthy node that is connected to all replicas in `candidates`.
int routing_penalty(NodeNumber node, const OwnerSets& sets, OwnerMask candidates, int link_penalty,
                    const Turn& turn) {
  if (!turn.peers.is_available(node)) return kSuspectedPenalty;
  int penalty = turn.peers.is_slow(node) || turn.peers.is_full(node) ? kSlowPenalty : 0;
  for (const NodeNumber other : sets.nodes) {
    if (turn.peers.is_link_broken(node, other) && (sets.bit(other) & candidates) != 0)
      penalty += link_penalty;
  }
  return penalty;
}

}  // namespace

PlacementId placement_of(const Bucket& bucket, std::string_view key, uint64_t key_hash,
                         const Configuration& configuration) {
  return {bucket.config.replication_n,
          types::data_type(bucket).partition_of(key, key_hash, configuration.ring_size)};
}

OwnerMask suspected_replicas(const OwnerSets& sets, const Turn& turn) {
  OwnerMask suspected = 0;
  for (const NodeNumber node : turn.peers.suspected_nodes) suspected |= sets.bit(node);
  return suspected;
}

bool any_has_free_space(std::span<const NodeNumber> nodes, const Turn& turn) {
  return std::ranges::any_of(nodes, [&](NodeNumber node) {
    return turn.peers.is_available(node) && !turn.peers.is_full(node);
  });
}

NodeNumber choose_replica(const OwnerSets& sets, OwnerMask candidates, OwnerMask excluded,
                          bool self_last, const Turn& turn) {
  const OwnerMask remaining = candidates & sets.members & ~excluded;
  NodeNumber best = 0;
  std::tuple<int, bool, uint64_t> best_rank{INT_MAX, false, 0};
  for (const NodeNumber node : sets.nodes) {
    if ((sets.bit(node) & remaining) == 0) continue;
    const int own_rank = self_last ? kSuspectedPenalty : -1;
    const std::tuple rank(
        node == turn.node ? own_rank
                          : routing_penalty(node, sets, sets.members, kBrokenLinkPenalty, turn),
        contains(turn.peers.other_zone_nodes, node), round_trip_us(turn.peers.round_trips, node));
    if (rank < best_rank) {
      best = node;
      best_rank = rank;
    }
  }
  return best;
}

OwnerMask preferred_quorum(const QuorumState& quorum, const Turn& turn) {
  const OwnerSets& sets = quorum.sets;
  const OwnerMask suspected = suspected_replicas(sets, turn);
  OwnerMask preferred = sets.members & ~suspected;
  // Drop the replica with the highest penalty above 0 for as long as the rest form a quorum.
  for (;;) {
    OwnerMask worst = 0;
    int worst_penalty = 0;
    for (const NodeNumber node : sets.nodes) {
      if (node == quorum.mutator()) continue;  // it executes the mutation, so it always stays
      const int penalty = routing_penalty(node, sets, preferred, kBrokenQuorumLinkPenalty, turn);
      if (penalty <= worst_penalty || (sets.bit(node) & preferred) == 0) continue;
      worst = sets.bit(node);
      worst_penalty = penalty;
    }
    // Querying suspected members is harmless: one that responds has recovered.
    if (worst == 0 || !sets.has_quorum(preferred & ~worst, quorum.responses_needed))
      return preferred | suspected;
    preferred &= ~worst;
  }
}

OwnerQuorums owner_quorums(const Bucket& bucket, uint32_t r) {
  const Quorum read = read_quorum(bucket, r);
  if (is_strict_read(bucket, r)) return {read, bucket.quorums().write};
  // The executing owner's own replica suffices for a non-strict R of 1, so it obtains no quorum.
  return {.read = read.exceeds_one() ? read : Quorum()};
}

uint64_t network_time_us(const QuorumState& quorum, const Turn& turn) {
  if (turn.peers.site_round_trip_us == 0) return 0;  // no member of this site is distant
  const auto time_us = [&](NodeNumber node) { return round_trip_us(turn.peers.round_trips, node); };
  absl::InlinedVector<uint64_t, 6> times_us = {0};  // element k is the time for k responses
  for (const NodeNumber node : quorum.sets.nodes) {
    if (turn.peers.is_available(node)) times_us.push_back(time_us(node));
  }
  std::sort(times_us.begin(), times_us.end());
  const auto quorum_us = [&](Quorum needed) {
    return times_us[std::min(needed.of(quorum.sets.nodes.size()), times_us.size() - 1)];
  };
  const uint64_t read_us =
      std::max(quorum_us(quorum.responses_needed), time_us(quorum.home.executor()));
  // The owner that executes a program needs a round trip for each quorum above 1. Its distances to
  // the other owners are unknown, so the longest one is assumed.
  const OwnerQuorums& obtained = quorum.owner_quorums();
  const uint64_t owner_us = times_us.back() * (uint64_t{obtained.read.exceeds_one()} +
                                               uint64_t{obtained.write.exceeds_one()});
  if (!quorum.write) return owner_us + read_us;
  return owner_us + (quorum.write->needs_read ? read_us : 0) +
         std::max(quorum_us(quorum.w), time_us(quorum.write->mutator));
}

void LocalReplicas::avoid(PlacementId placement, const Turn& turn) {
  avoid_until_us_[placement] =
      turn.env.clock.monotonic_us() + turn.env.knobs.coordinator.avoid_local_us;
}

bool LocalReplicas::should_avoid(PlacementId placement, const Turn& turn) const {
  if (turn.disk_stalled || turn.env.buggify(CoordinatorFaultPoint::kAvoidLocalReplica)) return true;
  if (turn.peers.is_full(turn.node) &&
      any_has_free_space(turn.configuration.owners(placement, turn.site.id), turn))
    return true;
  if (avoid_until_us_.empty()) return false;
  const auto at = avoid_until_us_.find(placement);
  return at != avoid_until_us_.end() && turn.env.clock.monotonic_us() < at->second;
}

void LocalReplicas::remove_expired(uint64_t now_us) {
  std::erase_if(avoid_until_us_, [&](const auto& row) { return row.second <= now_us; });
}

}  // namespace vordb::coordinator
