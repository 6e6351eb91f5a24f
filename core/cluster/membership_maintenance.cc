// Membership: periodic maintenance. Completes moves and leaves, and enables features. Each member
// reports its move progress to one proposer. Any member can be the proposer, and the reports fail
// over to the next one if they have no effect.
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "core/cluster/membership.h"
#include "core/cluster/membership/automatic_changes.h"
#include "core/env/membership_fault_points.h"
#include "core/env/membership_knobs.h"
#include "core/storage/codec.h"
#include "core/storage/record_keys.h"

namespace vordb::cluster {

void Membership::step(ShardReport report, Turn& turn) {
  check_shard_empty(report, turn);
  move_tracker_.record_shard_report(std::move(report));
}

// Picks the first member that is not silent, and fails over to the next one after every
// move_failover_us since `since_us`.
NodeNumber Membership::pick_proposer(uint64_t since_us, const Turn& turn) const {
  std::vector<NodeNumber> candidates;
  for (const Member& m : current_->members) {
    if (m.status != MemberStatus::kUp && m.status != MemberStatus::kLeaving) continue;
    if (m.node == self_ || !is_unresponsive(m.node, turn)) candidates.push_back(m.node);
  }
  if (candidates.empty()) return self_;
  const uint64_t waited_us = turn.env.clock.monotonic_us() - since_us;
  uint64_t index = waited_us / turn.env.knobs.membership.move_failover_us;
  if (turn.env.buggify(MembershipFaultPoint::kFailOverMoveReport)) ++index;
  return candidates[index % candidates.size()];
}

void Membership::send_move_report(Turn& turn) {
  const uint64_t now_us = turn.env.clock.monotonic_us();
  if (!move_tracker_.is_report_due({now_us, turn.env.knobs.membership}) &&
      !turn.env.buggify(MembershipFaultPoint::kSendMoveReportEarly))
    return;
  std::optional<pb::MoveReport> report = move_tracker_.make_report(now_us);
  if (!report) return;
  const NodeNumber to = pick_proposer(move_tracker_.last_progress_us(), turn);
  if (to == self_) return;
  pb::ClusterMessage body;
  *body.mutable_moves() = *std::move(report);
  send(to, std::move(body), turn);
}

void Membership::propose_progress(Turn& turn) {
  const MoveTracker::Inputs now{turn.env.clock.monotonic_us(), turn.env.knobs.membership};
  const bool too_soon = !move_tracker_.is_proposal_due(now) &&
                        !turn.env.buggify(MembershipFaultPoint::kProposeProgressEarly);
  if (too_soon || change_queue_.has_internal_change(ConfigOperation::Kind::kProgress, 0)) return;
  ConfigOperation operation =
      move_tracker_.propose(*current_, failure_detector_.suspected_nodes(), now);
  if (operation.completed_moves.empty() && operation.completed_handoffs.empty()) return;
  enqueue_internal(std::move(operation), turn);
}

// Runs the periodic tasks that no request triggers.
void Membership::run_maintenance(Turn& turn) {
  if (change_queue_.has_pending_leaves() &&
      failure_detector_.is_stored_by_majority(*current_, self_))
    apply_effects(change_queue_.finish_leaves(*current_), turn);
  report_blocked_moves(turn);
  if (!is_member() || turn.env.buggify(MembershipFaultPoint::kDelayMaintenance)) return;
  const bool confirmed = !has_status(MemberStatus::kJoining);
  if (confirmed) {
    send_move_report(turn);
    propose_progress(turn);
  }
  for (ConfigOperation& operation :
       automatic_changes(*current_, self_, options_, failure_detector_.suspected_nodes())) {
    enqueue_internal(std::move(operation), turn);
  }
  if (confirmed) propose_features(turn);
}

// As with moves, one member at a time proposes to enable features.
void Membership::propose_features(Turn& turn) {
  const uint64_t now_us = turn.env.clock.monotonic_us();
  ConfigOperation operation;
  operation.kind = ConfigOperation::Kind::kEnableFeatures;
  operation.features = features_to_enable(*current_);
  if (operation.features.empty()) {
    features_up_to_date_us_ = now_us;
  } else if (pick_proposer(features_up_to_date_us_, turn) == self_) {
    enqueue_internal(std::move(operation), turn);
  }
}

// Logs the silent members that block moves, and fails the leave requests that are waiting.
void Membership::report_blocked_moves(Turn& turn) {
  const std::vector<NodeNumber> unresponsive_nodes = move_tracker_.poll_blocking_members(
      *current_, failure_detector_.suspected_nodes(), turn.env.clock.monotonic_us());
  if (unresponsive_nodes.empty()) return;
  std::vector<std::string> names;
  names.reserve(unresponsive_nodes.size());
  for (const NodeNumber node : unresponsive_nodes) names.push_back(current_->member(node)->node_id);
  const std::string problem =
      "partition moves are blocked by unreachable members: " + absl::StrJoin(names, ", ");
  const std::string hint = "start them, or remove them with `vordb-cli cluster remove`";
  turn.env.telemetry.log(LogLevel::kWarning, absl::StrCat(problem, "; ", hint));
  apply_effects(change_queue_.reject_leaves({ErrorCode::kUnavailable, Outcome::kUnknown,
                                             "the node is leaving, but " + problem, hint}),
                turn);
}

// Rebuild after corruption (see RebuildController): the member records the corruption, leaves,
// discards its data and rejoins.

void Membership::tick_rebuild(Turn& turn) {
  if (join_ || !pending_writes_.empty()) return;
  const RebuildController::MemberState state{has_status(MemberStatus::kUp), is_member(),
                                             current_->has_other_members(self_)};
  switch (rebuild_.next_action(state, move_tracker_.has_corruption())) {
    case RebuildController::Action::kNone:
      return;
    case RebuildController::Action::kRecordCorruption:
      return store_corruption_flag(true, turn);
    case RebuildController::Action::kClearCorruption:
      return store_corruption_flag(false, turn);
    case RebuildController::Action::kLeave:
      return leave_for_rebuild(turn);
    case RebuildController::Action::kRejoin:
      return discard_disk("this disk contains corrupt data", turn);
  }
}

void Membership::leave_for_rebuild(Turn& turn) {
  ConfigOperation operation;
  operation.kind = ConfigOperation::Kind::kLeaveForRebuild;
  operation.node = self_;
  if (!failure_detector_.suspected_nodes().empty() ||
      change_queue_.has_internal_change(operation.kind, self_))
    return;
  operation.is_exclusive = rebuild_.request_leave(turn.env.clock.monotonic_us(),
                                                  turn.env.knobs.membership.rebuild_exclusive_us);
  enqueue_internal(std::move(operation), turn);
}

void Membership::store_corruption_flag(bool corrupt, Turn& turn) {
  rebuild_.set_corrupt(corrupt);
  const std::string key = vnode::corruption_record_key();
  Batch batch;
  if (corrupt) {
    turn.env.telemetry.log(LogLevel::kError,
                           "corrupt data detected: this node will leave the cluster and rejoin "
                           "empty as soon as the other members can take over");
    pb::CorruptionRecord record;
    record.set_node(self_);
    batch.put(kMetaFamily, key, encode_record(key, record));
  } else {
    batch.erase(kMetaFamily, key);
  }
  store(std::move(batch), {}, turn);
}

}  // namespace vordb::cluster
