#include "core/coordinator/state/home_route.h"

#include <algorithm>
#include <climits>

#include "core/cluster/config/acceptors.h"
#include "core/env/marks.h"

namespace vordb::coordinator {

namespace {

// The penalties of an owner; the lowest total wins. A stale owner has reported that it lacks
// writes. A stopping one is shutting down, but keeps its rank if it is still the home. A full one
// could serve reads, but they would miss the writes that it has referred to another owner.
constexpr int kNotHomePenalty = 1;
constexpr int kStoppingPenalty = 2;
constexpr int kFullOwnerPenalty = 4;
constexpr int kStaleOwnerPenalty = 8;
constexpr int kSuspectedOwnerPenalty = 16;

}  // namespace

NodeNumber HomeRoute::choose(const OwnerSets& sets, PlacementId placement, BucketId bucket,
                             const Turn& turn) {
  const NodeNumber home = turn.configuration.home(placement, turn.site.id).node;
  executor_ = 0;
  if (turn.configuration.fenced_database(bucket)) {
    role_ = HomeRole::kHome;
    if (turn.peers.is_available(home)) executor_ = home;
    return executor_;
  }
  // After a pause of this node, the home is more likely to be disconnected than to have failed.
  if (!turn.peers.is_available(home) && turn.pause.is_reconnecting(turn.env.clock.monotonic_us()))
    return 0;
  int lowest = INT_MAX;
  for (const NodeNumber node : sets.nodes) {
    const OwnerMask bit = sets.bit(node) & sets.owners & sets.members & ~failed_ & ~late_;
    // A request to an offline node would be lost, and its outcome unknown.
    if (bit == 0 || turn.peers.is_offline(node)) continue;
    int penalty = 0;
    if (node != home)
      penalty = turn.configuration.is_stopping(node) ? kStoppingPenalty : kNotHomePenalty;
    if (turn.peers.is_full(node)) penalty += kFullOwnerPenalty;
    if ((bit & stale_) != 0) penalty += kStaleOwnerPenalty;
    if (turn.peers.is_suspected(node)) penalty += kSuspectedOwnerPenalty;
    if (penalty >= lowest) continue;  // ties go by ring order, which all coordinators share
    executor_ = node;
    lowest = penalty;
    if (penalty == 0) break;
  }
  if (executor_ == 0) {
    reset();
  } else if ((sets.bit(executor_) & stale_) != 0) {
    role_ = HomeRole::kLastResort;
    turn.env.mark(Mark::kLastResortExecutor);
  } else {
    role_ = executor_ == home ? HomeRole::kHome : HomeRole::kFallback;
  }
  return executor_;
}

bool HomeRoute::record_rejection(const OwnerSets& sets, NodeNumber node, const ClientError& error) {
  const OwnerMask bit = sets.bit(node);
  if (error.problem == ReplicaProblem::kNone || bit == 0) return false;
  OwnerMask& known = error.problem == ReplicaProblem::kFailed ? failed_ : stale_;
  const bool is_new = (known & bit) == 0;
  known |= bit;
  return is_new;
}

void HomeRoute::abandon_executor(const OwnerSets& sets, const Turn& turn) {
  if (late_ != 0) return;
  for (const NodeNumber node : sets.nodes) {
    if (node != executor_ && (sets.bit(node) & sets.owners & sets.members & ~failed_) != 0 &&
        turn.peers.is_available(node))
      late_ = sets.bit(executor_);
  }
}

// Another node that is the home may reach more owners than this one does.
std::optional<ClientError> check_fenced_home(BucketId bucket, PlacementId placement,
                                             const Turn& turn) {
  if (turn.peers.suspected_nodes.empty() && turn.peers.offline_nodes.empty()) return std::nullopt;
  const Configuration& configuration = turn.configuration;
  const Bucket* database = configuration.fenced_database(bucket);
  const NodeNumber home = configuration.home(placement, turn.site.id).node;
  if (!database || (home != turn.node && turn.peers.is_available(home)) ||
      turn.pause.is_reconnecting(turn.env.clock.monotonic_us()))
    return std::nullopt;
  const std::span<const NodeNumber> owners = configuration.owners(placement, turn.site.id);
  const auto available = std::ranges::count_if(owners, [&](NodeNumber owner) {
    return configuration.is_member(owner) && turn.peers.is_available(owner);
  });
  if (size_t(available) < database->quorums().read.of(owners.size())) {
    return rejected(ErrorCode::kUnavailable,
                    "this node reaches too few replicas of the key for its consistent database",
                    "retry on a node that reaches a majority");
  }
  if (home == turn.node || cluster::has_available_majority(configuration, turn.peers))
    return std::nullopt;
  return rejected(
      ErrorCode::kUnavailable,
      "the key's home replica is unreachable, and this node has no majority to replace it",
      "retry on a node that reaches a majority");
}

}  // namespace vordb::coordinator
