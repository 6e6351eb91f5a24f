#include "core/vnode/causal_delta_reader.h"

#include <utility>

#include "core/env/vnode_fault_points.h"

namespace vordb::vnode {

CausalDelta::Bounds CausalDeltaReader::begin(std::span<const NodeNumber> to) const {
  const BodyLimits body = turn.env.buggify(VnodeFaultPoint::kSingleKeyUpdateMessage)
                              ? BodyLimits{1, 1, 1, 1}
                              : BodyLimits::of(turn.env.knobs.vnode);
  crdt::VersionVector known = vnode.peers.acknowledged_base(vnode.durable.clock.base(), to,
                                                            vnode.peer_context(turn.configuration));
  known.join(vnode.log.trimmed_through());
  return {vnode.id, turn.env.disk.open_snapshot(), turn.options.max_reply_bytes, body,
          crdt::VnodeClock(known)};
}

std::optional<absl::Status> CausalDeltaReader::read(CollectTask& task, ReadResult* read_result) {
  absl::Status status;
  const auto* round = std::get_if<GossipRound>(&task.purpose);
  while (status.ok()) {
    // The peer needs a snapshot, which will include the remaining dots.
    if (round && round->is_peer_incomplete && !read_result &&
        task.causal_delta.first_unlogged_dot())
      break;
    std::optional<ReadRequest> request;
    if (!read_result && !(request = task.causal_delta.next_read(column_family()))) break;
    const std::optional<ReadResult> result =
        next_result(task, read_result, [&] { return *std::move(request); });
    if (!result) return std::nullopt;
    status = task.causal_delta.consume(*result, turn.configuration);
  }
  if (absl::IsNotFound(status) && vnode.durable.has_batch) {
    status = absl::DataLossError("vnode state record is missing");
  }
  check_corruption(status);
  turn.env.disk.close_snapshot(task.causal_delta.disk_snapshot());
  return status;
}

}  // namespace vordb::vnode
