#include "core/cluster/change_queue.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/cluster/errors.h"

namespace vordb::cluster {

namespace {

constexpr uint64_t kClusterChangeUs = 25'000'000;
constexpr uint64_t kLeaveUs = 20 * kClusterChangeUs;

// How long a change may wait to be chosen.
uint64_t patience_us(Requester::Kind requester) {
  switch (requester) {
    case Requester::Kind::kNobody:
      return 10'000'000;
    case Requester::Kind::kClient:
      return 8'000'000;
    case Requester::Kind::kOperator:
      return kClusterChangeUs;
    case Requester::Kind::kJoiner:
      break;
  }
  return 12'000'000;
}

template <typename Waiting>
void refuse_all(Waiting& waiting, const ClientError& error, ChangeEffects& effects) {
  for (const auto& one : std::exchange(waiting, {})) {
    effects.answers.push_back({one.requester, error});
  }
}

}  // namespace

void ChangeQueue::add(ChainOperation operation, Requester requester, uint64_t now_us) {
  const uint64_t deadline_us = now_us + patience_us(requester.kind);
  queue_.push_back({std::move(operation), std::move(requester), deadline_us, 0});
}

void ChangeQueue::wait_for(uint64_t epoch, Requester requester) {
  done_.push_back({std::move(requester), std::nullopt, epoch, 0});
}

ChangeEffects ChangeQueue::advance(const Configuration& current, uint64_t now_us) {
  ChangeEffects effects;
  Change& first = queue_.front();
  if (current.applied(first.operation.id)) {
    conclude(absl::OkStatus(), current.epoch, now_us, effects);
    return effects;
  }
  if (first.proposed != 0 && first.proposed + kRecentOperations <= current.epoch) {
    // The operation may have been chosen and since dropped from recent_operations.
    effects.answers.push_back({std::move(first.requester), out_of_time(false)});
    queue_.pop_front();
    return effects;
  }
  absl::StatusOr<Configuration> next = apply(first.operation, current);
  if (!next.ok()) {
    conclude(next.status(), current.epoch, now_us, effects);
    return effects;
  }
  if (first.proposed == 0) first.proposed = next->epoch;
  effects.successor = std::make_shared<const Configuration>(*std::move(next));
  return effects;
}

ChangeEffects ChangeQueue::installed(const Configuration& current, uint64_t now_us) {
  ChangeEffects effects;
  if (!queue_.empty() && current.applied(queue_.front().operation.id))
    conclude(absl::OkStatus(), current.epoch, now_us, effects);
  return effects;
}

// A membership change that is already in effect counts as a success. A rejection is valid only for
// the configuration that caused it, so, like a success, it is sent once no shard uses an older one.
// No later request can then observe the earlier state.
void ChangeQueue::conclude(const absl::Status& status, uint64_t epoch, uint64_t now_us,
                           ChangeEffects& effects) {
  const Change over = std::move(queue_.front());
  queue_.pop_front();
  const ChainOperation::Kind kind = over.operation.kind;
  if (kind == ChainOperation::Kind::kRetreat) effects.retreats = status.ok();
  const bool stands = kind != ChainOperation::Kind::kCreateBucket && absl::IsAlreadyExists(status);
  Done done{over.requester, std::nullopt, epoch, 0};
  if (!status.ok() && !stands) {
    if (over.requester.kind == Requester::Kind::kNobody)
      effects.refusal = std::string(status.message());
    done.refusal = to_error(status, kind);
  }
  if (over.requester.kind == Requester::Kind::kJoiner)
    return effects.answers.push_back({over.requester, done.refusal});
  const bool asked = over.requester.kind == Requester::Kind::kOperator;
  if (kind == ChainOperation::Kind::kLeave && asked && !done.refusal)
    done.leaves = over.operation.node;
  done_.push_back(std::move(done));
  answer_in_use(now_us, effects);
}

uint64_t ChangeQueue::in_use() const { return *std::min_element(in_use_.begin(), in_use_.end()); }

ChangeEffects ChangeQueue::use(uint16_t shard, uint64_t epoch, uint64_t now_us) {
  VORDB_ASSERT(shard < in_use_.size(), "shard index out of range");
  in_use_[shard] = epoch;
  ChangeEffects effects;
  answer_in_use(now_us, effects);
  return effects;
}

void ChangeQueue::answer_in_use(uint64_t now_us, ChangeEffects& effects) {
  const uint64_t epoch = in_use();
  for (const Done& done : done_) {
    if (done.epoch > epoch) continue;
    if (done.leaves != 0) {
      leavers_.push_back({done.leaves, done.requester, now_us + kLeaveUs});
    } else {
      effects.answers.push_back({done.requester, done.refusal});
    }
  }
  std::erase_if(done_, [&](const Done& done) { return done.epoch <= epoch; });
}

ChangeEffects ChangeQueue::expire(uint64_t now_us) {
  const auto is_late = [&](const auto& waiting) { return now_us >= waiting.deadline_us; };
  ChangeEffects effects;
  effects.gives_up = !queue_.empty() && is_late(queue_.front());
  for (const Change& change : queue_) {
    if (is_late(change))
      effects.answers.push_back({change.requester, out_of_time(change.proposed == 0)});
  }
  std::erase_if(queue_, is_late);
  for (const Leaver& leaver : leavers_) {
    if (is_late(leaver)) effects.answers.push_back({leaver.requester, out_of_time(false)});
  }
  std::erase_if(leavers_, is_late);
  return effects;
}

ChangeEffects ChangeQueue::refuse(const ClientError& error) {
  ChangeEffects effects;
  refuse_all(queue_, error, effects);
  return effects;
}

ChangeEffects ChangeQueue::forget() {
  const std::string why = "the node has rejoined as a new member";
  const ClientError unknown{ErrorCode::kNotReady, Outcome::kUnknown, why, ""};
  ChangeEffects effects;
  refuse_all(queue_, unknown, effects);
  refuse_all(done_, unknown, effects);
  refuse_all(leavers_, {ErrorCode::kConflict, Outcome::kRejected, why, ""}, effects);
  return effects;
}

ChangeEffects ChangeQueue::finish_leaves(const Configuration& current) {
  ChangeEffects effects;
  if (in_use() < current.epoch) return effects;
  const auto has_left = [&](const Leaver& leaver) { return !current.is_member(leaver.node); };
  for (const Leaver& leaver : leavers_) {
    if (has_left(leaver)) effects.answers.push_back({leaver.requester, std::nullopt});
  }
  std::erase_if(leavers_, has_left);
  return effects;
}

ChangeEffects ChangeQueue::refuse_leaves(const ClientError& error) {
  ChangeEffects effects;
  refuse_all(leavers_, error, effects);
  return effects;
}

bool ChangeQueue::has_own(ChainOperation::Kind kind, NodeNumber node) const {
  return std::any_of(queue_.begin(), queue_.end(), [&](const Change& change) {
    return change.operation.kind == kind && change.operation.node == node &&
           change.requester.kind == Requester::Kind::kNobody;
  });
}

bool ChangeQueue::admits(uint64_t nonce) const {
  return std::any_of(queue_.begin(), queue_.end(), [&](const Change& change) {
    return change.requester.kind == Requester::Kind::kJoiner && change.requester.request == nonce;
  });
}

bool ChangeQueue::has_clients() const {
  const auto is_client = [](const auto& waiting) {
    return waiting.requester.kind == Requester::Kind::kClient;
  };
  return std::any_of(queue_.begin(), queue_.end(), is_client) ||
         std::any_of(done_.begin(), done_.end(), is_client);
}

void ChangeQueue::check() const {
  VORDB_ASSERT(queue_.size() < 2 || queue_[1].proposed == 0,
               "more than one change is being proposed");
  VORDB_ASSERT(done_.empty() || done_.front().epoch > in_use(),
               "a change that all shards use has no response");
  VORDB_ASSERT(leavers_.empty() || leavers_.front().requester.kind == Requester::Kind::kOperator,
               "a pending leave was not requested by an operator");
}

}  // namespace vordb::cluster
