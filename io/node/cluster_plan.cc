#include "io/node/cluster_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "core/cluster/config/partition_moves.h"
#include "core/cluster/consensus/config_operations.h"
#include "core/cluster/consensus/paxos.h"

namespace vordb::io {
namespace {

using Kind = ClusterChange::Kind;

ClientError to_error(const absl::Status& status) {
  ErrorCode code = ErrorCode::kConflict;
  if (absl::IsInvalidArgument(status) || absl::IsNotFound(status)) code = ErrorCode::kBadRequest;
  return {code, Outcome::kRejected, std::string(status.message()), ""};
}

std::pair<const char*, cluster::PlannedChange> planned_change(Kind kind) {
  using cluster::PlannedChange;
  if (kind == Kind::kJoin) return {"join", PlannedChange::kJoin};
  if (kind == Kind::kLeave) return {"leave", PlannedChange::kLeave};
  if (kind == Kind::kReplace) return {"replace", PlannedChange::kReplace};
  if (kind == Kind::kRemove) return {"remove", PlannedChange::kRemove};
  return {"force", PlannedChange::kForce};
}

// Counts the partitions of which `node` lacks the keys of at least one bucket.
uint32_t count_missing_partitions(const Configuration& configuration, NodeNumber node) {
  uint8_t fewest_replicas = kMaxReplication;
  for (const auto& [id, bucket] : configuration.buckets)
    fewest_replicas = std::min(fewest_replicas, bucket.config.replication_n);
  uint32_t missing = 0;
  for (uint32_t p = 0; p < configuration.ring_size; ++p)
    missing += std::ranges::count(configuration.owners({fewest_replicas, uint16_t(p)}), node) == 0;
  return missing;
}

std::vector<std::string> describe_losses(const Configuration& configuration,
                                         const PlanRequest& request, const cluster::Plan& plan) {
  const Member* member = cluster::member_by_id(configuration, request.node_id);
  if (!member) return {};
  const std::string& name = member->node_id;
  std::vector<std::string> losses;
  if (request.change == Kind::kForceSingleNode) {
    if (configuration.has_other_members(member->node))
      losses.push_back(fmt::format("Writes that have not reached {} are lost.", name));
    if (const uint32_t missing = count_missing_partitions(configuration, member->node))
      losses.push_back(
          fmt::format("Keys in {} of {} partitions are lost, because they have no replica on {}.",
                      missing, configuration.ring_size, name));
  } else if (request.change != Kind::kLeave) {
    losses.push_back(fmt::format(
        "Writes that have reached only the {}member {} are lost, even if they were acknowledged.",
        request.change == Kind::kJoin ? "existing " : "", name));
    if (plan.needs_accept_loss)
      losses.emplace_back(
          "So few replicas remain that writes acknowledged by a quorum may be lost too.");
  }
  if (!plan.unusable_buckets.empty())
    losses.push_back(fmt::format(
        "Requests to these buckets fail until a member is added, because too few remain for their "
        "read or write quorum: {}.",
        fmt::join(plan.unusable_buckets, ", ")));
  return losses;
}

// The membership actor decides, with more recent information (C36 in
// docs/internals/membership.md).
std::vector<std::string> describe_obstacles(const Configuration& configuration,
                                            const PlanRequest& request, const cluster::Plan& plan,
                                            const std::vector<NodeNumber>& unresponsive_members) {
  const Member* member = cluster::member_by_id(configuration, request.node_id);
  if (!member) return {};
  std::vector<NodeNumber> live;
  std::vector<std::string> missing, obstacles;
  for (const Member& other : configuration.members) {
    if (other.status == MemberStatus::kRemoved) continue;
    if (std::ranges::count(unresponsive_members, other.node) == 0) {
      live.push_back(other.node);
    } else {
      missing.push_back(other.node_id);
    }
  }
  if (request.change == Kind::kForceSingleNode) {
    if (live.size() > 1 && cluster::has_acceptor_majority(configuration, live))
      obstacles.emplace_back("The cluster has not lost its majority.");
  } else if (request.change == Kind::kLeave) {
    if (!missing.empty())
      obstacles.push_back(
          fmt::format("These members do not respond: {}.", fmt::join(missing, ", ")));
  } else if (std::ranges::count(live, member->node) != 0) {
    obstacles.push_back(fmt::format("{} is a running member.", member->node_id));
  }
  if (plan.needs_accept_loss)
    obstacles.emplace_back("The change needs accept_loss (--accept-loss).");
  return obstacles;
}

// Returns the number of nodes that become owners through this move.
uint32_t count_new_owners(const cluster::PlannedMove& move) {
  return uint32_t(std::count_if(move.to.begin(), move.to.end(), [&](NodeNumber node) {
    return std::find(move.from.begin(), move.from.end(), node) == move.from.end();
  }));
}

}  // namespace

PlanInfo plan_change(const Configuration& configuration, const PlanRequest& request,
                     const std::vector<NodeNumber>& unresponsive_members) {
  const auto [name, change] = planned_change(request.change);
  PlanInfo plan;
  plan.change = name;
  plan.node_id = request.node_id;
  const auto planned = cluster::plan(configuration, change, request.node_id, request.zone);
  if (!planned.ok()) {
    plan.error = to_error(planned.status());
    return plan;
  }
  plan.warnings = describe_losses(configuration, request, *planned);
  plan.obstacles = describe_obstacles(configuration, request, *planned, unresponsive_members);
  std::map<NodeNumber, PlanInfo::Load> loads;
  for (const Member& member : configuration.members) {
    if (member.status != MemberStatus::kRemoved) loads[member.node].node_id = member.node_id;
  }
  // The plan starts from the result of the moves that are in progress.
  for (const std::vector<NodeNumber>& owners : cluster::target_owners(configuration)) {
    for (const NodeNumber node : owners) ++loads[node].partitions_before;
  }
  for (auto& [node, load] : loads) load.partitions_after = load.partitions_before;
  for (const cluster::PlannedMove& move : planned->moves) {
    if (request.change != Kind::kForceSingleNode) plan.replicas_moved += count_new_owners(move);
    for (const NodeNumber node : move.from) --loads[node].partitions_after;
    for (const NodeNumber node : move.to) ++loads[node].partitions_after;
  }
  plan.partitions_moved = uint32_t(planned->moves.size());
  for (auto& [node, load] : loads) {
    // A node number that is not in the configuration belongs to the joining node.
    if (load.node_id.empty()) {
      load.node_id =
          configuration.member(node) ? configuration.member(node)->node_id : plan.node_id;
    }
    plan.loads.push_back(std::move(load));
  }
  return plan;
}

}  // namespace vordb::io
