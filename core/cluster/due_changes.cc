#include "core/cluster/due_changes.h"

#include "core/cluster/moves.h"

namespace vordb::cluster {

std::vector<ChainOperation> due_changes(const Configuration& current, NodeNumber self,
                                        const NodeOptions& options,
                                        const std::vector<NodeNumber>& silent) {
  std::vector<ChainOperation> due;
  const auto add = [&](ChainOperation::Kind kind, NodeNumber node) -> ChainOperation& {
    ChainOperation& operation = due.emplace_back();
    operation.kind = kind;
    operation.node = node;
    return operation;
  };
  const Member& own = *current.member(self);
  if (own.status == MemberStatus::kJoining) {
    add(ChainOperation::Kind::kConfirm, self).nonce = own.nonce;
    return due;
  }
  for (const Member& m : current.members) {
    const bool sees_to_it = m.node == self || contains(silent, m.node);
    if (m.status != MemberStatus::kLeaving || !sees_to_it) continue;
    if (!has_part_in_ring(current, m.node)) add(ChainOperation::Kind::kFinishLeave, m.node);
  }
  // This node is running, so correct its status and location if they are out of date.
  if (own.status == MemberStatus::kDown) add(ChainOperation::Kind::kUp, self);
  const bool moved = own.address != options.address || own.zone != options.zone;
  if (!options.address.empty() && moved) {
    ChainOperation& operation = add(ChainOperation::Kind::kSetPlace, self);
    operation.address = options.address;
    operation.zone = options.zone;
  }
  if (own.features != options.features)
    add(ChainOperation::Kind::kSetFeatures, self).features = options.features;
  return due;
}

}  // namespace vordb::cluster
