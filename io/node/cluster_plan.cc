#include "io/node/cluster_plan.h"

#include <algorithm>
#include <map>

#include "core/cluster/consensus/config_operations.h"

namespace vordb::io {
namespace {

using Kind = ClusterChange::Kind;

ClientError to_error(const absl::Status& status) {
  ErrorCode code = ErrorCode::kConflict;
  if (absl::IsInvalidArgument(status) || absl::IsNotFound(status)) code = ErrorCode::kBadRequest;
  return {code, Outcome::kRejected, std::string(status.message()), ""};
}

const char* name_of(Kind kind) {
  if (kind == Kind::kJoin) return "join";
  if (kind == Kind::kLeave) return "leave";
  return kind == Kind::kReplace ? "replace" : "remove";
}

// Returns the number of nodes that become owners through this move.
uint32_t count_new_owners(const cluster::PlannedMove& move) {
  return uint32_t(std::count_if(move.to.begin(), move.to.end(), [&](NodeNumber node) {
    return std::find(move.from.begin(), move.from.end(), node) == move.from.end();
  }));
}

}  // namespace

PlanInfo plan_change(const Configuration& configuration, const PlanRequest& request) {
  using cluster::PlannedChange;
  PlanInfo plan;
  plan.change = name_of(request.change);
  plan.node_id = request.node_id;
  const PlannedChange change = request.change == Kind::kJoin    ? PlannedChange::kJoin
                               : request.change == Kind::kLeave ? PlannedChange::kLeave
                                                                : PlannedChange::kRemove;
  const auto moves = cluster::plan(configuration, change, request.node_id, request.zone);
  if (!moves.ok()) {
    plan.error = to_error(moves.status());
    return plan;
  }
  std::map<NodeNumber, PlanInfo::Load> loads;
  for (const Member& member : configuration.members) {
    if (member.status != MemberStatus::kRemoved) loads[member.node].node_id = member.node_id;
  }
  for (const Partition& partition : configuration.partitions) {
    for (const NodeNumber node : partition.owners) ++loads[node].partitions_before;
  }
  for (auto& [node, load] : loads) load.partitions_after = load.partitions_before;
  for (const cluster::PlannedMove& move : *moves) {
    plan.replicas_moved += count_new_owners(move);
    for (const NodeNumber node : move.from) --loads[node].partitions_after;
    for (const NodeNumber node : move.to) ++loads[node].partitions_after;
  }
  plan.partitions_moved = uint32_t(moves->size());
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
