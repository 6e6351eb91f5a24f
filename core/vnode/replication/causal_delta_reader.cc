#include "core/vnode/replication/causal_delta_reader.h"

#include <utility>

#include "core/env/vnode_fault_points.h"
#include "core/env/vnode_knobs.h"
#include "proto/peer.pb.h"

namespace vordb::vnode {

CausalDelta::Bounds CausalDeltaReader::begin(std::span<const NodeNumber> to) const {
  const BodyLimits body =
      turn.env.buggify(VnodeFaultPoint::kSingleKeyUpdateMessage)
          ? BodyLimits{.max_bytes = 1, .max_dots = 1, .max_requested = 1, .max_entry_dots = 1}
          : BodyLimits::of(turn.env.knobs.vnode);
  // The receivers need neither the dots that they have all confirmed, nor those that were trimmed
  // from the log, which every owner has.
  crdt::VersionVector known = vnode.peers.acknowledged_base(vnode.durable.clock.base(), to,
                                                            vnode.peer_context(turn.configuration));
  known.join(vnode.log.trimmed_through());
  return {vnode.id, /*disk_snapshot=*/0, turn.max_key_delta_bytes(), body, crdt::VnodeClock(known)};
}

// Every write can start a push or a causal delta for a stale replica, with a size that depends on
// earlier writes. Without these limits, they would starve the bulk transfer of the replica's
// backlog, which ends the need for them (I8).
bool CausalDeltaReader::exceeds_limits(const CollectTask& task) const {
  constexpr size_t kConcurrentLargeClosures = 4;
  const size_t large = turn.env.knobs.vnode.max_push_entries;
  const size_t entries = task.causal_delta.entry_count();
  const size_t others = state_.parked_tasks_.foreground_entries();
  const bool is_over_budget = entries + others > kConcurrentLargeClosures * large;
  if (std::holds_alternative<KeyPush>(task.purpose)) return entries > large || is_over_budget;
  // A write's own delta is normally small, and a step of a large deletion runs alone.
  return entries > large && others > 0 && is_over_budget;
}

std::optional<absl::Status> CausalDeltaReader::read(CollectTask& task, ReadResult* read_result) {
  absl::Status status;
  const auto* round = std::get_if<GossipRound>(&task.purpose);
  while (status.ok()) {
    // The peer needs a full copy of the vnode anyway, which will include the remaining dots.
    if (round && round->is_peer_incomplete && !read_result &&
        task.causal_delta.first_unlogged_dot())
      break;
    if (!round && !read_result && exceeds_limits(task)) {
      status = absl::ResourceExhaustedError("the repair is left to gossip");
      break;
    }
    std::optional<ReadRequest> request;
    if (!read_result) {
      request = task.causal_delta.next_read(column_family());
      if (!request) break;
    }
    // Takes `read_result` and clears it, or else issues the read. If that has to wait for the
    // disk, the task is parked and resumes here with the result.
    const std::optional<ReadResult> result =
        next_result(state_.parked_tasks_, task, read_result, [&] { return *std::move(request); });
    if (!result) return std::nullopt;
    status = task.causal_delta.consume(*result, turn.configuration);
  }
  // The vnode's first durable batch writes its state record.
  if (absl::IsNotFound(status) && vnode.durable.has_batch) {
    status = absl::DataLossError("vnode state record is missing");
  }
  check_corruption(status);
  turn.env.disk.close_snapshot(task.causal_delta.disk_snapshot());
  return status;
}

void CausalDeltaReader::add_updates(const CausalDelta& causal_delta, pb::Updates* updates) const {
  causal_delta.add_to(updates);
  updates->set_hlc(vnode.durable.hlc.word);
}

}  // namespace vordb::vnode
