#include "core/cluster/maintenance/maintenance.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "core/cluster/consensus/config_log.h"
#include "core/cluster/join/join_driver.h"
#include "core/cluster/liveness/liveness.h"
#include "core/cluster/maintenance/automatic_changes.h"
#include "core/env/marks.h"
#include "core/env/membership_fault_points.h"
#include "core/env/membership_knobs.h"
#include "core/storage/codec.h"
#include "core/storage/record_keys.h"

namespace vordb::cluster {

namespace {

const std::vector<NodeNumber>& suspected_nodes(const Context& ctx) {
  return ctx.liveness.detector().suspected_nodes();
}

// A node that is trying to join a cluster no longer changes the configuration that it has.
void submit_unless_joining(ConfigOperation operation, Context& ctx) {
  if (!ctx.join.is_joining()) ctx.config_log.submit_internal(std::move(operation), ctx);
}

// Picks the first member that is not silent, and fails over to the next one after every
// move_failover_us since `since_us`.
NodeNumber pick_proposer(uint64_t since_us, const Context& ctx) {
  std::vector<NodeNumber> candidates;
  for (const Member& m : ctx.config().members) {
    if (m.status != MemberStatus::kUp && m.status != MemberStatus::kLeaving) continue;
    if (m.node == ctx.self() || !ctx.liveness.is_unresponsive(m.node, ctx))
      candidates.push_back(m.node);
  }
  if (candidates.empty()) return ctx.self();
  uint64_t index = (ctx.now_us() - since_us) / ctx.env.knobs.membership.move_failover_us;
  if (ctx.env.buggify(MembershipFaultPoint::kFailOverMoveReport)) ++index;
  return candidates[index % candidates.size()];
}

void store_corruption_flag(bool is_corrupt, Context& ctx) {
  ctx.rebuild.set_corrupt(is_corrupt);
  const std::string key = vnode::corruption_record_key();
  Batch batch;
  if (is_corrupt) {
    ctx.log(LogLevel::kError,
            "corrupt data detected: this node will leave the cluster and rejoin "
            "empty as soon as the other members can take over");
    pb::CorruptionRecord record;
    record.set_node(ctx.self());
    batch.put(kMetaFamily, key, encode_record(key, record));
  } else {
    batch.erase(kMetaFamily, key);
  }
  ctx.node.store(std::move(batch), WriteKind::kOther, ctx.env.disk);
}

void leave_for_rebuild(std::span<const ShardReport> reports, Context& ctx) {
  ConfigOperation operation;
  operation.kind = ConfigOperation::Kind::kLeaveForRebuild;
  operation.node = ctx.self();
  // A node that is alone in its site can only be rebuilt from the other sites.
  const std::vector<NodeNumber> site = ctx.config().site_members(ctx.config().site_of(ctx.self()));
  const auto is_needed = [&](NodeNumber node) { return site.size() == 1 || contains(site, node); };
  if (std::any_of(suspected_nodes(ctx).begin(), suspected_nodes(ctx).end(), is_needed) ||
      ctx.config_log.queue().has_internal_change(operation.kind, operation.node))
    return;
  operation.is_exclusive =
      ctx.rebuild.request_leave(ctx.now_us(), ctx.env.knobs.membership.rebuild_exclusive_us);
  operation.blocks_move = std::ranges::any_of(reports, &ShardReport::has_corrupt_move);
  ctx.config_log.submit_internal(std::move(operation), ctx);
}

}  // namespace

void Maintenance::reset(NodeNumber self) {
  moves_.reset(self);
  removal_logged_ = false;
}

void Maintenance::receive_move_report(NodeNumber from, const pb::MoveReport& report,
                                      const Context& ctx) {
  if (ctx.config().is_member(from)) moves_.receive(from, report, ctx.config().ring_size);
}

void Maintenance::log_removal(Context& ctx) {
  if (removal_logged_ || ctx.node.is_member() || ctx.join.attempt() || ctx.rebuild.is_leaving())
    return;
  removal_logged_ = true;
  const bool replaced = member_by_id(ctx.config(), ctx.options().node_id) != nullptr;
  ctx.log(LogLevel::kWarning,
          replaced
              ? "this member was replaced by another disk with the same name; "
                "its data is kept but no longer served"
              : "this node is no longer a member of its cluster; keep it running until the members "
                "no longer list it. Data that it has not handed off is kept but no longer served. "
                "To export it, run "
                "`vordb-cli cluster force` on this "
                "node, which creates a separate cluster, and then `vordb-cli dump --r 1`");
}

void Maintenance::tick_rebuild(Context& ctx) {
  if (ctx.join.attempt() || ctx.node.is_writing()) return;
  const RebuildController::MemberState state{ctx.node.has_status(MemberStatus::kUp),
                                             ctx.node.is_member(),
                                             ctx.config().has_other_members(ctx.self())};
  switch (ctx.rebuild.next_action(state, moves_.has_corruption())) {
    case RebuildController::Action::kNone:
      return;
    case RebuildController::Action::kRecordCorruption:
      return store_corruption_flag(true, ctx);
    case RebuildController::Action::kClearCorruption:
      return store_corruption_flag(false, ctx);
    case RebuildController::Action::kLeave:
      return leave_for_rebuild(moves_.shard_reports(), ctx);
    case RebuildController::Action::kRejoin:
      return ctx.join.discard_disk("this disk contains corrupt data", ctx);
  }
}

void Maintenance::tick(Context& ctx) {
  ctx.config_log.finish_leaves(ctx);
  report_blocked_moves(ctx);
  handover_.advance(moves_.shard_reports(), ctx);
  if (!ctx.node.is_member() || ctx.env.buggify(MembershipFaultPoint::kDelayMaintenance)) return;
  const bool is_confirmed = !ctx.node.has_status(MemberStatus::kJoining);
  if (is_confirmed) {
    send_move_report(ctx);
    propose_progress(ctx);
  }
  for (ConfigOperation& operation :
       automatic_changes(ctx.config(), ctx.self(), ctx.options(), suspected_nodes(ctx))) {
    submit_unless_joining(std::move(operation), ctx);
  }
  if (is_confirmed) propose_features(ctx);
  open_written_databases(ctx);
}

// An unchecked database that has data keeps the quorums with which that was written (H9).
void Maintenance::open_written_databases(Context& ctx) const {
  for (const ShardReport& report : moves_.shard_reports()) {
    for (const BucketId id : report.written_databases) {
      const auto database = ctx.config().unopened_databases.find(id);
      if (database == ctx.config().unopened_databases.end()) continue;
      ConfigOperation operation;
      operation.kind = ConfigOperation::Kind::kCreateBucket;
      operation.bucket = database->second.config;
      return submit_unless_joining(std::move(operation), ctx);
    }
  }
}

// Logs the silent members that block moves, and fails the leave requests that are waiting.
void Maintenance::report_blocked_moves(Context& ctx) {
  const std::vector<NodeNumber> blocking =
      moves_.poll_blocking_members(ctx.config(), suspected_nodes(ctx), ctx.now_us());
  if (blocking.empty()) return;
  std::vector<std::string> names;
  names.reserve(blocking.size());
  for (const NodeNumber node : blocking) names.push_back(ctx.config().member(node)->node_id);
  const std::string problem =
      "partition moves are blocked by unreachable members: " + absl::StrJoin(names, ", ");
  ctx.env.mark(Mark::kMovesBlocked);
  const std::string hint = "start them, or remove them with `vordb-cli cluster remove`";
  ctx.log(LogLevel::kWarning, absl::StrCat(problem, "; ", hint));
  ctx.config_log.reject_leaves(
      {ErrorCode::kUnavailable, Outcome::kUnknown, "the node is leaving, but " + problem, hint},
      ctx);
}

void Maintenance::send_move_report(Context& ctx) {
  const uint64_t now_us = ctx.now_us();
  if (!moves_.is_report_due({now_us, ctx.env.knobs.membership}) &&
      !ctx.env.buggify(MembershipFaultPoint::kSendMoveReportEarly))
    return;
  std::optional<pb::MoveReport> report = moves_.make_report(now_us);
  if (!report) return;
  const NodeNumber to = pick_proposer(moves_.last_progress_us(), ctx);
  if (to == ctx.self()) return;
  pb::ClusterMessage body;
  *body.mutable_moves() = *std::move(report);
  ctx.send(to, std::move(body));
}

void Maintenance::propose_progress(Context& ctx) {
  const MoveTracker::Inputs now{ctx.now_us(), ctx.env.knobs.membership};
  const bool too_soon =
      !moves_.is_proposal_due(now) && !ctx.env.buggify(MembershipFaultPoint::kProposeProgressEarly);
  if (too_soon || ctx.config_log.queue().has_internal_change(ConfigOperation::Kind::kProgress, 0))
    return;
  ConfigOperation operation = moves_.propose(ctx.config(), suspected_nodes(ctx), now);
  if (operation.completed_moves.empty() && operation.completed_handoffs.empty() &&
      operation.barrier_epoch == 0)
    return;
  operation.default_quorums = ctx.options().default_quorums;
  submit_unless_joining(std::move(operation), ctx);
}

// As with moves, one member at a time proposes to enable features.
void Maintenance::propose_features(Context& ctx) {
  ConfigOperation operation;
  operation.kind = ConfigOperation::Kind::kEnableFeatures;
  operation.features = features_to_enable(ctx.config());
  if (operation.features.empty()) {
    features_up_to_date_us_ = ctx.now_us();
  } else if (pick_proposer(features_up_to_date_us_, ctx) == ctx.self()) {
    submit_unless_joining(std::move(operation), ctx);
  }
}

}  // namespace vordb::cluster
