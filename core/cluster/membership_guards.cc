// Membership: the guards of leave, remove, replace and force (C36). These commands cannot be
// undone, and are safe only if the operator knows which members are running. The failure detector's
// view may be seconds old, so each command waits until every other member has either sent a new
// message or become unresponsive.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "core/base/assert.h"
#include "core/cluster/config/partition_moves.h"
#include "core/cluster/membership.h"
#include "core/env/membership_knobs.h"

namespace vordb::cluster {

namespace {

constexpr size_t kMaxGuardedChanges = 16;
// Leaves time for the proposal within the timeout of an operator's request.
constexpr uint64_t kMaxGuardWaitUs = 9'000'000;

ClientError unsafe_change(std::string message, std::string hint) {
  return {ErrorCode::kConflict, Outcome::kRejected, std::move(message), std::move(hint)};
}

// The names of the members that are, or are not, in `live`.
std::string member_names(const Configuration& current, const std::vector<NodeNumber>& live,
                         bool is_live) {
  std::vector<std::string_view> names;
  for (const Member& m : current.members) {
    if (m.status != MemberStatus::kRemoved && contains(live, m.node) == is_live)
      names.push_back(m.node_id);
  }
  return absl::StrJoin(names, ", ", [](std::string* out, std::string_view name) { *out += name; });
}

std::optional<ClientError> check_leave(const Configuration& current, const Member& member,
                                       const std::vector<NodeNumber>& live, bool accept_loss) {
  if (!contains(live, member.node)) {
    return unsafe_change(member.node_id + " does not respond, so it cannot hand off its data",
                         "start it, or use `vordb-cli cluster remove` if its disk is lost");
  }
  const std::string missing = member_names(current, live, false);
  if (missing.empty()) return std::nullopt;
  const std::string remedy = "first start or remove the members that do not respond";
  Configuration after = current;
  remove_member(after, member.node);
  if (!has_acceptor_majority(after, live)) {
    return unsafe_change(absl::StrCat("without ", member.node_id,
                                      ", the cluster would lose its majority, because these "
                                      "members do not respond: ",
                                      missing),
                         remedy);
  }
  if (accept_loss) return std::nullopt;
  return unsafe_change(
      "the handoff may not finish, and requests may fail, because these members do not respond: " +
          missing,
      remedy + ", or set accept_loss (--accept-loss) to proceed");
}

// `live`: the members that are not known to be down, including `self`.
std::optional<ClientError> check_change(const Configuration& current, NodeNumber self,
                                        const ClusterChange& change, const Member& member,
                                        const std::vector<NodeNumber>& live) {
  using Kind = ClusterChange::Kind;
  VORDB_ASSERT(contains(live, self), "a node does not count itself as live");
  const bool has_majority = has_acceptor_majority(current, live);
  if (change.kind == Kind::kForceSingleNode) {
    if (!has_majority || live.size() == 1) return std::nullopt;
    return unsafe_change(
        "the cluster has not lost its majority; these members respond: " +
            member_names(current, live, true),
        "use `vordb-cli cluster remove` for a lost member, or `vordb-cli cluster leave` on a "
        "running one");
  }
  // A leaving member whose handoff is stuck can only be removed.
  const bool abandons_handoff = member.status == MemberStatus::kLeaving && change.accept_loss;
  if (change.kind != Kind::kLeave && contains(live, member.node) && !abandons_handoff) {
    return unsafe_change(
        member.node_id +
            " responds to this node or to another member, and removing it would lose the writes "
            "that only it holds",
        member.status == MemberStatus::kLeaving
            ? "wait for it to leave, or set accept_loss (--accept-loss) if its handoff is stuck"
            : "run `vordb-cli cluster leave` on it, which hands off its data; if it is faulty, "
              "stop it first");
  }
  if (!has_majority) {
    return ClientError{ErrorCode::kUnavailable, Outcome::kRejected,
                       "the change needs a majority, but these members do not respond: " +
                           member_names(current, live, false),
                       "start them, or see `vordb-cli cluster force` if their disks are lost"};
  }
  if (change.kind != Kind::kLeave) return std::nullopt;
  return check_leave(current, member, live, change.accept_loss);
}

}  // namespace

void Membership::guard_change(ClusterChange change, Turn& turn) {
  if (guarded_changes_.size() >= kMaxGuardedChanges) {
    const ClientError busy{ErrorCode::kUnavailable, Outcome::kRejected,
                           "too many membership changes are waiting", "try again"};
    return reply_operator(change.request, busy, turn);
  }
  guarded_changes_.push_back({std::move(change), turn.env.clock.monotonic_us()});
  run_guards(turn);
}

void Membership::run_guards(Turn& turn) {
  for (GuardedChange& guarded : std::exchange(guarded_changes_, {})) {
    if (!try_decide(guarded, turn)) guarded_changes_.push_back(std::move(guarded));
  }
}

bool Membership::try_decide(const GuardedChange& guarded, Turn& turn) {
  const ClusterChange& change = guarded.change;
  std::optional<ClientError> error = check_request(change);
  const Member* member = change.node.empty() ? self() : member_by_id(*current_, change.node);
  const bool is_repeated_leave = !error && change.kind == ClusterChange::Kind::kLeave &&
                                 member->status == MemberStatus::kLeaving;
  if (!error && !is_repeated_leave && turn.env.knobs.membership.start_wait_intervals != 0) {
    const uint64_t now_us = turn.env.clock.monotonic_us();
    const Timeouts limits = timeouts(turn);
    const FailureDetector::Liveness liveness =
        failure_detector_.liveness(*current_, self_, guarded.since_us, now_us, limits);
    const uint64_t deadline_us = guarded.since_us + std::min(limits.wait_us, kMaxGuardWaitUs);
    if (!liveness.is_conclusive && now_us < deadline_us) return false;
    error = check_change(*current_, self_, change, *member, liveness.live_nodes);
  }
  if (error) {
    reply_operator(change.request, std::move(error), turn);
  } else if (change.kind == ClusterChange::Kind::kForceSingleNode) {
    force(change, turn);
  } else {
    change_member(change, member->node, turn);
  }
  return true;
}

}  // namespace vordb::cluster
