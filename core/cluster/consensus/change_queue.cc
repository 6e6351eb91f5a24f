#include "core/cluster/consensus/change_queue.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/base/assert.h"
#include "core/cluster/consensus/change_errors.h"

namespace vordb::cluster {

namespace {

constexpr uint64_t kOperatorTimeoutUs = 25'000'000;
// How long a leave request waits without a majority.
constexpr uint64_t kLeaveStallUs = 60'000'000;
constexpr size_t kMaxPendingLeaves = 64;

// How long a change may wait to be chosen.
uint64_t change_timeout_us(Requester::Kind requester) {
  switch (requester) {
    case Requester::Kind::kInternal:
      return 10'000'000;
    case Requester::Kind::kClient:
      return 8'000'000;
    case Requester::Kind::kOperator:
      return kOperatorTimeoutUs;
    case Requester::Kind::kJoiner:
      break;
  }
  return 12'000'000;
}

std::vector<NodeNumber> leavers_of(const ConfigOperation& operation, const Configuration& current) {
  if (operation.kind == ConfigOperation::Kind::kLeave) return {operation.node};
  if (operation.kind != ConfigOperation::Kind::kLeaveSite) return {};
  return current.site_members(current.site_named(operation.site));
}

// Requires that none of the members is still leaving.
std::optional<ClientError> leave_error(const std::vector<NodeNumber>& leavers,
                                       const Configuration& current) {
  for (const Member& m : current.members) {
    if (!contains(leavers, m.node) || (m.status == MemberStatus::kRemoved && !m.is_lost)) continue;
    if (!m.is_lost)
      return ClientError{ErrorCode::kConflict, Outcome::kRejected,
                         "a forced recovery has cancelled the leave of " + m.node_id,
                         "repeat the command"};
    return ClientError{ErrorCode::kConflict, Outcome::kUnknown,
                       absl::StrCat(m.node_id,
                                    " was removed before it had handed off its data, so the writes "
                                    "that only it had are lost"),
                       "if its disk still exists, see docs/operations/sites.md to export them"};
  }
  return std::nullopt;
}

template <typename Waiting>
void reject_all(Waiting& waiting, const ClientError& error, ChangeEffects& effects) {
  for (const auto& waiter : std::exchange(waiting, {})) {
    effects.responses.push_back({waiter.requester, error});
  }
}

}  // namespace

void ChangeQueue::add(ConfigOperation operation, Requester requester, uint64_t now_us) {
  const uint64_t deadline_us = now_us + change_timeout_us(requester.kind);
  queue_.push_back({std::move(operation), std::move(requester), deadline_us, 0});
}

ChangeEffects ChangeQueue::advance(const Configuration& current, uint64_t now_us) {
  VORDB_ASSERT(has_next(), "no change is queued");
  ChangeEffects effects;
  Change& first = queue_.front();
  if (current.has_applied(first.operation.id)) {
    finish_first(absl::OkStatus(), current.epoch, now_us, effects);
    return effects;
  }
  if (first.proposed_epoch != 0 && first.proposed_epoch + kMaxRecentOperations <= current.epoch) {
    // The operation may have been chosen and since dropped from recent_operations.
    effects.responses.push_back({std::move(first.requester), timeout_error(false)});
    queue_.pop_front();
    return effects;
  }
  first.leavers = leavers_of(first.operation, current);
  absl::StatusOr<Configuration> next = apply(first.operation, current);
  if (!next.ok()) {
    finish_first(next.status(), current.epoch, now_us, effects);
    return effects;
  }
  if (first.proposed_epoch == 0) first.proposed_epoch = next->epoch;
  effects.successor = std::make_shared<const Configuration>(*std::move(next));
  return effects;
}

ChangeEffects ChangeQueue::on_installed(const Configuration& current, uint64_t now_us) {
  ChangeEffects effects;
  if (!queue_.empty() && current.has_applied(queue_.front().operation.id))
    finish_first(absl::OkStatus(), current.epoch, now_us, effects);
  return effects;
}

// A membership change that is already in effect counts as a success. A rejection is valid only for
// the configuration that caused it, so, like a success, it is sent once no shard uses an older one.
// No later request can then observe the earlier state.
void ChangeQueue::finish_first(const absl::Status& status, uint64_t epoch, uint64_t now_us,
                               ChangeEffects& effects) {
  const Change change = std::move(queue_.front());
  queue_.pop_front();
  const ConfigOperation::Kind kind = change.operation.kind;
  if (kind == ConfigOperation::Kind::kLeaveForRebuild) effects.rebuild_approved = status.ok();
  const bool already_applied =
      kind != ConfigOperation::Kind::kCreateBucket && absl::IsAlreadyExists(status);
  DecidedChange decided{change.requester, std::nullopt, epoch};
  if (!status.ok() && !already_applied) {
    if (change.requester.kind == Requester::Kind::kInternal) effects.internal_status = status;
    decided.rejection = to_client_error(status, kind);
  }
  if (change.requester.kind == Requester::Kind::kJoiner)
    return effects.responses.push_back({change.requester, decided.rejection});
  const bool by_operator = change.requester.kind == Requester::Kind::kOperator;
  if (by_operator && !decided.rejection) decided.leavers = change.leavers;
  decided_changes_.push_back(std::move(decided));
  respond_to_decided(now_us, effects);
}

uint64_t ChangeQueue::min_shard_epoch() const {
  return *std::min_element(shard_epochs_.begin(), shard_epochs_.end());
}

ChangeEffects ChangeQueue::on_shard_epoch(uint16_t shard, uint64_t epoch, uint64_t now_us) {
  VORDB_ASSERT(shard < shard_epochs_.size(), "shard index out of range");
  shard_epochs_[shard] = epoch;
  ChangeEffects effects;
  respond_to_decided(now_us, effects);
  return effects;
}

void ChangeQueue::respond_to_decided(uint64_t now_us, ChangeEffects& effects) {
  const uint64_t epoch = min_shard_epoch();
  for (const DecidedChange& decided : decided_changes_) {
    if (decided.epoch > epoch) continue;
    if (decided.leavers.empty()) {
      effects.responses.push_back({decided.requester, decided.rejection});
      continue;
    }
    pending_leaves_.push_back({decided.leavers, decided.requester, now_us + kLeaveStallUs});
    if (pending_leaves_.size() <= kMaxPendingLeaves) continue;
    effects.responses.push_back(
        {pending_leaves_.front().requester,
         ClientError{ErrorCode::kUnavailable, Outcome::kUnknown,
                     "the leave continues, but too many later requests wait for one",
                     "follow it with `vordb-cli cluster handoff --watch`"}});
    pending_leaves_.erase(pending_leaves_.begin());
  }
  std::erase_if(decided_changes_,
                [&](const DecidedChange& decided) { return decided.epoch <= epoch; });
}

ChangeEffects ChangeQueue::expire(uint64_t now_us) {
  const auto is_expired = [&](const auto& waiting) { return now_us >= waiting.deadline_us; };
  ChangeEffects effects;
  effects.abandon_proposal = !queue_.empty() && is_expired(queue_.front());
  for (const Change& change : queue_) {
    if (is_expired(change))
      effects.responses.push_back({change.requester, timeout_error(change.proposed_epoch == 0)});
  }
  std::erase_if(queue_, is_expired);
  for (const PendingLeave& leave : pending_leaves_) {
    if (is_expired(leave)) effects.responses.push_back({leave.requester, leave_timeout_error()});
  }
  std::erase_if(pending_leaves_, is_expired);
  return effects;
}

void ChangeQueue::extend_leaves(uint64_t now_us) {
  for (PendingLeave& leave : pending_leaves_) leave.deadline_us = now_us + kLeaveStallUs;
}

ChangeEffects ChangeQueue::reject_queued(const ClientError& error) {
  ChangeEffects effects;
  reject_all(queue_, error, effects);
  return effects;
}

ChangeEffects ChangeQueue::abort_all() {
  const std::string reason = "the node has rejoined as a new member";
  const ClientError unknown{ErrorCode::kNotReady, Outcome::kUnknown, reason, ""};
  ChangeEffects effects;
  reject_all(queue_, unknown, effects);
  reject_all(decided_changes_, unknown, effects);
  reject_all(pending_leaves_, {ErrorCode::kConflict, Outcome::kRejected, reason, ""}, effects);
  return effects;
}

ChangeEffects ChangeQueue::finish_leaves(const Configuration& current) {
  ChangeEffects effects;
  if (min_shard_epoch() < current.epoch) return effects;
  const auto has_left = [&](const PendingLeave& leave) {
    return std::none_of(current.members.begin(), current.members.end(), [&](const Member& m) {
      return contains(leave.leavers, m.node) && m.status == MemberStatus::kLeaving;
    });
  };
  for (const PendingLeave& leave : pending_leaves_) {
    if (has_left(leave))
      effects.responses.push_back({leave.requester, leave_error(leave.leavers, current)});
  }
  std::erase_if(pending_leaves_, has_left);
  return effects;
}

ChangeEffects ChangeQueue::reject_leaves(const ClientError& error) {
  ChangeEffects effects;
  reject_all(pending_leaves_, error, effects);
  return effects;
}

bool ChangeQueue::has_internal_change(ConfigOperation::Kind kind, NodeNumber node) const {
  return std::any_of(queue_.begin(), queue_.end(), [&](const Change& change) {
    return change.operation.kind == kind && change.operation.node == node &&
           change.requester.kind == Requester::Kind::kInternal;
  });
}

bool ChangeQueue::is_admitting(uint64_t nonce) const {
  return std::any_of(queue_.begin(), queue_.end(), [&](const Change& change) {
    return change.requester.kind == Requester::Kind::kJoiner && change.requester.request == nonce;
  });
}

bool ChangeQueue::has_client_changes() const {
  const auto is_client = [](const auto& waiting) {
    return waiting.requester.kind == Requester::Kind::kClient;
  };
  return std::any_of(queue_.begin(), queue_.end(), is_client) ||
         std::any_of(decided_changes_.begin(), decided_changes_.end(), is_client);
}

void ChangeQueue::check() const {
  VORDB_ASSERT(queue_.size() < 2 || queue_[1].proposed_epoch == 0,
               "more than one change is being proposed");
  VORDB_ASSERT(decided_changes_.empty() || decided_changes_.front().epoch > min_shard_epoch(),
               "a change was applied on all shards, but no response was sent");
  VORDB_ASSERT(pending_leaves_.empty() ||
                   pending_leaves_.front().requester.kind == Requester::Kind::kOperator,
               "a pending leave was not requested by an operator");
}

}  // namespace vordb::cluster
