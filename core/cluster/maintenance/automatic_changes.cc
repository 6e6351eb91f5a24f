#include "core/cluster/maintenance/automatic_changes.h"

#include "core/cluster/config/partition_moves.h"

namespace vordb::cluster {

std::vector<ConfigOperation> automatic_changes(const Configuration& current, NodeNumber self,
                                               const NodeOptions& options,
                                               const std::vector<NodeNumber>& unresponsive_nodes) {
  std::vector<ConfigOperation> changes;
  const auto add = [&](ConfigOperation::Kind kind, NodeNumber node) -> ConfigOperation& {
    ConfigOperation& operation = changes.emplace_back();
    operation.kind = kind;
    operation.node = node;
    return operation;
  };
  const Member& own = *current.member(self);
  if (own.status == MemberStatus::kJoining) {
    add(ConfigOperation::Kind::kConfirm, self).nonce = own.nonce;
    return changes;
  }
  for (const Member& m : current.members) {
    const bool is_responsible = m.node == self || contains(unresponsive_nodes, m.node);
    if (m.status != MemberStatus::kLeaving || !is_responsible) continue;
    if (!has_role_in_ring(current, m.node)) add(ConfigOperation::Kind::kFinishLeave, m.node);
  }
  // This node is running, so correct its status and location if they are out of date.
  if (own.status == MemberStatus::kDown) add(ConfigOperation::Kind::kMarkUp, self);
  const bool moved = own.address != options.address || own.zone != options.zone;
  if (!options.address.empty() && moved) {
    ConfigOperation& operation = add(ConfigOperation::Kind::kSetLocation, self);
    operation.address = options.address;
    operation.zone = options.zone;
  }
  if (own.features != options.features)
    add(ConfigOperation::Kind::kSetFeatures, self).features = options.features;
  return changes;
}

}  // namespace vordb::cluster
