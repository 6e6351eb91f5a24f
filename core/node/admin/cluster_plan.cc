#include "core/node/admin/cluster_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "core/cluster/config/partition_moves.h"
#include "core/cluster/consensus/config_operations.h"
#include "core/cluster/consensus/paxos.h"

namespace vordb {
namespace {

using Kind = ClusterChange::Kind;

ClientError to_error(const absl::Status& status) {
  ErrorCode code = ErrorCode::kConflict;
  if (absl::IsInvalidArgument(status) || absl::IsNotFound(status)) code = ErrorCode::kBadRequest;
  return {code, Outcome::kRejected, std::string(status.message()), ""};
}

const char* change_name(Kind kind) {
  if (kind == Kind::kJoin) return "join";
  if (kind == Kind::kLeave) return "leave";
  if (kind == Kind::kReplace) return "replace";
  return kind == Kind::kRemove ? "remove" : "force";
}

// The members that the request names. For a force, these are the survivors.
std::vector<NodeNumber> named_members(const Configuration& configuration,
                                      const PlanRequest& request) {
  if (request.change != Kind::kJoin && !request.site.empty())
    return configuration.site_members(configuration.site_named(request.site));
  std::vector<NodeNumber> nodes;
  for (const std::string& name :
       request.survivors.empty() ? std::vector{request.node_id} : request.survivors) {
    const Member* member = cluster::member_by_id(configuration, name);
    if (!member) return {};
    nodes.push_back(member->node);
  }
  return nodes;
}

std::string subject_name(const PlanRequest& request) {
  if (!request.survivors.empty()) return fmt::format("{}", fmt::join(request.survivors, ", "));
  return request.node_id.empty() ? "site " + request.site : request.node_id;
}

absl::StatusOr<cluster::Plan> make_plan(const Configuration& configuration,
                                        const PlanRequest& request, const ShardStats& stats) {
  using cluster::PlannedChange;
  if (request.change == Kind::kForce) {
    const std::vector<NodeNumber> survivors = named_members(configuration, request);
    if (survivors.empty()) return absl::NotFoundError("no such member or site");
    return cluster::effects_of_change(
        configuration, cluster::force_members(configuration, survivors, configuration.cluster_id));
  }
  const Member* member = cluster::member_by_id(configuration, request.node_id);
  const auto seen = stats.peers.find(member ? member->node : 0);
  const bool has_replacement = member && seen != stats.peers.end() &&
                               cluster::has_replacement(configuration, *member, seen->second.epoch);
  const PlannedChange change = request.change == Kind::kJoin    ? PlannedChange::kJoin
                               : request.change == Kind::kLeave ? PlannedChange::kLeave
                               : request.change == Kind::kReplace && !has_replacement
                                   ? PlannedChange::kReplace
                                   : PlannedChange::kRemove;
  return cluster::plan(configuration, change, request.node_id, request.zone,
                       request.site.empty() ? kDefaultSite : request.site);
}

// Counts the partitions of which `nodes` lack the keys of at least one bucket.
uint32_t count_missing_partitions(const Configuration& configuration,
                                  const std::vector<NodeNumber>& nodes) {
  uint8_t fewest_replicas = kMaxReplication;
  for (const auto& [id, bucket] : configuration.buckets)
    fewest_replicas = std::min(fewest_replicas, bucket.config.replication_n);
  uint32_t missing = 0;
  for (uint32_t p = 0; p < configuration.ring_size; ++p) {
    missing += std::ranges::none_of(nodes, [&](NodeNumber node) {
      return contains(
          configuration.owners({fewest_replicas, uint16_t(p)}, configuration.site_of(node)), node);
    });
  }
  return missing;
}

std::vector<std::string> describe_losses(const Configuration& configuration,
                                         const PlanRequest& request, const cluster::Plan& plan) {
  const std::vector<NodeNumber> nodes = named_members(configuration, request);
  if (nodes.empty()) return {};
  const std::string name = subject_name(request);
  std::vector<std::string> losses;
  if (request.change == Kind::kForce) {
    if (configuration.has_other_members(nodes[0]))
      losses.push_back(fmt::format("Writes that have not reached {} are lost.", name));
    if (const uint32_t missing = count_missing_partitions(configuration, nodes))
      losses.push_back(fmt::format(
          "Keys in up to {} of {} partitions are lost, because they have no owner among {}.",
          missing, configuration.ring_size, name));
  } else if (request.change != Kind::kLeave) {
    losses.push_back(fmt::format(
        "Writes that have reached only {}{} are lost. With W=1, they may have been acknowledged.",
        request.change == Kind::kJoin ? "the existing member "
        : request.node_id.empty()     ? ""
                                      : "the member ",
        name));
    if (plan.needs_accept_loss && !request.node_id.empty())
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
  const std::vector<NodeNumber> nodes = named_members(configuration, request);
  if (nodes.empty()) return {};
  std::vector<NodeNumber> live;
  std::vector<std::string> missing, obstacles;
  for (const Member& other : configuration.members) {
    if (other.status == MemberStatus::kRemoved) continue;
    if (!std::ranges::contains(unresponsive_members, other.node)) {
      live.push_back(other.node);
    } else {
      missing.push_back(other.node_id);
    }
  }
  if (request.change == Kind::kForce) {
    if (live.size() > 1 && cluster::has_acceptor_majority(configuration, live))
      obstacles.emplace_back("The cluster has not lost its majority.");
  } else if (request.change == Kind::kLeave) {
    if (!missing.empty())
      obstacles.push_back(
          fmt::format("These members do not respond: {}.", fmt::join(missing, ", ")));
    if (cluster::leaves_only_incomplete_sites(configuration, nodes))
      obstacles.emplace_back("No other site has a copy of all partitions yet.");
  } else {
    for (const NodeNumber node : nodes) {
      if (contains(live, node))
        obstacles.push_back(
            fmt::format("{} is a running member.", configuration.member(node)->node_id));
    }
  }
  if (plan.needs_accept_loss)
    obstacles.emplace_back("The change needs accept_loss (--accept-loss).");
  return obstacles;
}

// Returns the number of nodes that become owners through this move.
uint32_t count_new_owners(const cluster::PlannedMove& move) {
  return uint32_t(std::count_if(move.to.begin(), move.to.end(), [&](NodeNumber node) {
    return !std::ranges::contains(move.from, node);
  }));
}

}  // namespace

PlanInfo plan_change(const Configuration& configuration, const PlanRequest& request,
                     const ShardStats& stats) {
  PlanInfo plan;
  plan.change = change_name(request.change);
  plan.node_id = subject_name(request);
  const auto planned = make_plan(configuration, request, stats);
  if (!planned.ok()) {
    plan.error = to_error(planned.status());
    return plan;
  }
  plan.warnings = describe_losses(configuration, request, *planned);
  plan.obstacles = describe_obstacles(configuration, request, *planned, stats.unresponsive_members);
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
    if (request.change != Kind::kForce) plan.replicas_moved += count_new_owners(move);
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

}  // namespace vordb
