// Membership: periodic maintenance. Completes moves and leaves, and enables features. Each member
// reports its move progress to one proposer. Any member can be the proposer, and the reports fail
// over to the next one if they have no effect.
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "core/cluster/due_changes.h"
#include "core/cluster/membership.h"
#include "core/env/membership_knobs.h"
#include "core/env/membership_sites.h"

namespace vordb::cluster {

void Membership::step(ShardReport report, Turn& turn) {
  see_whether_empty(report, turn);
  moves_.report(std::move(report));
}

// Picks the first member that is not silent, and fails over to the next one after every
// move_failover_us since `since_us`.
NodeNumber Membership::one_of_all(uint64_t since_us, const Turn& turn) const {
  std::vector<NodeNumber> candidates;
  for (const Member& m : current_->members) {
    if (m.status != MemberStatus::kUp && m.status != MemberStatus::kLeaving) continue;
    if (m.node == self_ || !silent(m.node, turn)) candidates.push_back(m.node);
  }
  if (candidates.empty()) return self_;
  const uint64_t waited_us = turn.env.clock.monotonic_us() - since_us;
  uint64_t place = waited_us / turn.env.knobs.membership.move_next_one_us;
  if (turn.env.buggify(MembershipSite::kMovesToNext)) ++place;
  return candidates[place % candidates.size()];
}

void Membership::send_moves(Turn& turn) {
  const uint64_t now_us = turn.env.clock.monotonic_us();
  if (!moves_.is_report_due({now_us, turn.env.knobs.membership}) &&
      !turn.env.buggify(MembershipSite::kReportsMoves))
    return;
  std::optional<pb::MoveReport> report = moves_.make_report(now_us);
  if (!report) return;
  const NodeNumber to = one_of_all(moves_.progress_seen_us(), turn);
  if (to == self_) return;
  pb::ClusterMessage body;
  *body.mutable_moves() = *std::move(report);
  send(to, std::move(body), turn);
}

void Membership::propose_progress(Turn& turn) {
  const MoveTracker::Now now{turn.env.clock.monotonic_us(), turn.env.knobs.membership};
  const bool soon =
      !moves_.is_proposal_due(now) && !turn.env.buggify(MembershipSite::kProposesAtOnce);
  if (soon || changes_.has_own(ChainOperation::Kind::kProgress, 0)) return;
  ChainOperation operation = moves_.propose(*current_, heartbeats_.suspected(), now);
  if (operation.ended.empty() && operation.drained.empty()) return;
  enqueue_own(std::move(operation), turn);
}

// Runs the periodic tasks that no request triggers.
void Membership::keep_house(Turn& turn) {
  if (changes_.has_leavers() && heartbeats_.majority_holds(*current_, self_))
    perform(changes_.finish_leaves(*current_), turn);
  tell_who_holds_up(turn);
  if (!takes_part() || turn.env.buggify(MembershipSite::kHousekeepsLater)) return;
  const bool confirmed = !has_status(MemberStatus::kJoining);
  if (confirmed) {
    send_moves(turn);
    propose_progress(turn);
  }
  for (ChainOperation& operation :
       due_changes(*current_, self_, options_, heartbeats_.suspected())) {
    enqueue_own(std::move(operation), turn);
  }
  if (confirmed) propose_features(turn);
}

// As with moves, one member at a time proposes to enable features.
void Membership::propose_features(Turn& turn) {
  const uint64_t now_us = turn.env.clock.monotonic_us();
  ChainOperation operation;
  operation.kind = ChainOperation::Kind::kSwitchOn;
  operation.features = to_switch_on(*current_);
  if (operation.features.empty()) {
    features_seen_us_ = now_us;
  } else if (one_of_all(features_seen_us_, turn) == self_) {
    enqueue_own(std::move(operation), turn);
  }
}

// Logs the silent members that block moves, and fails the leave requests that are waiting.
void Membership::tell_who_holds_up(Turn& turn) {
  const std::vector<NodeNumber> silent =
      moves_.held_up_by(*current_, heartbeats_.suspected(), turn.env.clock.monotonic_us());
  if (silent.empty()) return;
  std::vector<std::string> names;
  for (const NodeNumber node : silent) names.push_back(current_->member(node)->node_id);
  const std::string what =
      "partition moves are blocked by unreachable members: " + absl::StrJoin(names, ", ");
  const std::string advice = "start them, or remove them with `vordb-cli cluster remove`";
  turn.env.telemetry.log(LogLevel::kWarning, absl::StrCat(what, "; ", advice));
  perform(changes_.refuse_leaves({ErrorCode::kUnavailable, Outcome::kUnknown,
                                  "the node is leaving, but " + what, advice}),
          turn);
}

}  // namespace vordb::cluster
