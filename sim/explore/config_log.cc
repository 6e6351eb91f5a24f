#include "sim/explore/config_log.h"

#include <algorithm>
#include <utility>

#include "core/cluster/config/homes.h"
#include "core/cluster/config/partition_moves.h"
#include "core/cluster/consensus/config_operations.h"

namespace vordb::sim::explore {

namespace {

constexpr uint16_t kPartition = 0;

}  // namespace

bool ConfigLog::can_cut_over(const SmallCluster& cluster) const {
  const uint64_t move = newest().partitions[kPartition].sites[0].move_epoch;
  const auto is_caught_up = [&](NodeNumber node, PlacementId placement) {
    const auto report = cluster.move_reports().find(node - 1);
    if (report == cluster.move_reports().end()) return false;
    const auto& counted = report->second.caught_up();
    return std::any_of(counted.begin(), counted.end(), [&](const pb::MoveReport::CaughtUp& c) {
      return c.replication_n() == placement.n && c.partition() == placement.partition &&
             c.move() == move;
    });
  };
  return cluster::has_cutover_quorum(newest(), kPartition, 0, is_caught_up);
}

std::optional<Configuration> ConfigLog::next_with(const ConfigEntry& entry,
                                                  const SmallCluster& cluster) const {
  Configuration next = successor(newest());
  const NodeNumber node = SmallCluster::number(entry.node);
  const auto move_home_to = [&](NodeNumber to) {
    return std::vector<HomeMove>{{{3, kPartition},
                                  newest().partitions[kPartition].partition_version,
                                  to,
                                  entry.kind == ConfigEntry::Kind::kFailover}};
  };
  switch (entry.kind) {
    case ConfigEntry::Kind::kMove: {
      std::vector<NodeNumber> owners;
      owners.reserve(entry.owners.size());
      for (const size_t owner : entry.owners) owners.push_back(SmallCluster::number(owner));
      cluster::move_partition(next, kPartition, 0, std::move(owners));
      break;
    }
    case ConfigEntry::Kind::kCutOver:
      if (!can_cut_over(cluster)) return std::nullopt;
      cluster::cut_over(next, kPartition, 0);
      break;
    case ConfigEntry::Kind::kLeave:
      if (cluster::has_role_in_ring(next, node)) return std::nullopt;
      cluster::remove_member(next, node);
      break;
    case ConfigEntry::Kind::kRemoveLost:
      cluster::remove_member(next, node);
      break;
    case ConfigEntry::Kind::kClaim:
    case ConfigEntry::Kind::kFailover:
      return cluster::claim_homes(newest(), move_home_to(node)).value_or(next);
    case ConfigEntry::Kind::kStop:
      return *cluster::stop_member(newest(), node,
                                   move_home_to(SmallCluster::number(entry.owners[0])));
    case ConfigEntry::Kind::kExit:
      // The stop is the only admin request of its model.
      if (!cluster.change_result(1)) return std::nullopt;
      cluster::remove_member(next, node);
      break;
  }
  cluster::update_homes(newest(), next);
  return next;
}

std::optional<Configuration> ConfigLog::next_with_handoffs(const SmallCluster& cluster) const {
  cluster::ConfigOperation operation;
  operation.kind = cluster::ConfigOperation::Kind::kProgress;
  for (const auto& [node, report] : cluster.move_reports()) {
    if (report.drained().empty()) continue;
    operation.completed_handoffs.push_back(
        {SmallCluster::number(node), kPartition, report.epoch()});
  }
  // Node 0 receives the move reports and sends none, so inspect it directly.
  if (cluster.config_of(0).epoch == newest().epoch && cluster.draining_vnodes(0) == 0) {
    operation.completed_handoffs.push_back({SmallCluster::number(0), kPartition, newest().epoch});
  }
  absl::StatusOr<Configuration> next = cluster::apply(operation, newest());
  if (!next.ok()) return std::nullopt;
  return *std::move(next);
}

bool ConfigLog::try_append(std::optional<Configuration> next) {
  if (!next) return false;
  append(*std::move(next));
  return true;
}

}  // namespace vordb::sim::explore
