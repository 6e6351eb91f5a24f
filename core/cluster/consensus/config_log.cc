#include "core/cluster/consensus/config_log.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/base/assert.h"
#include "core/cluster/consensus/change_errors.h"
#include "core/cluster/liveness/clock_check.h"
#include "core/cluster/liveness/liveness.h"
#include "core/env/marks.h"
#include "core/env/membership_fault_points.h"
#include "core/storage/codec.h"
#include "core/storage/record_keys.h"

namespace vordb::cluster {

namespace {

// Minimum interval between log messages about an outdated binary.
constexpr uint64_t kMissingFeaturesLogIntervalUs = 10'000'000;
// The longest time that a response waits for other members to use the configuration.
constexpr uint64_t kMaxMemberWaitUs = 1'000'000;
constexpr uint64_t kMaxFlushWaitUs = 3'000'000;

void respond_to_joiner(const Requester& joiner, const std::optional<ClientError>& error,
                       Context& ctx) {
  pb::ClusterMessage body;
  pb::JoinReply* reply = body.mutable_join_reply();
  reply->set_nonce(joiner.request);
  reply->set_wall_ms(ctx.clock_check.cluster_time_ms(ctx));
  if (error) {
    reply->set_failed(true);
    reply->mutable_error()->set_code(uint32_t(error->code));
    reply->mutable_error()->set_outcome(uint32_t(error->outcome));
    reply->mutable_error()->set_message(error->message);
  } else {
    to_pb(ctx.config(), reply->mutable_configuration());
  }
  ctx.send_to(joiner.address, std::move(body));
}

}  // namespace

void respond(const Requester& to, std::optional<ClientError> error, Context& ctx) {
  switch (to.kind) {
    case Requester::Kind::kInternal:
      return;
    case Requester::Kind::kClient:
      return ctx.outbox.push_back(Envelope{ActorId{ActorKind::kCoordinator, to.shard, {}},
                                           BucketChangeReply{to.request, std::move(error)}});
    case Requester::Kind::kOperator:
      return ctx.env.network.reply_to_operator(ClusterChangeReply{to.request, std::move(error)});
    case Requester::Kind::kJoiner:
      return respond_to_joiner(to, error, ctx);
  }
}

absl::StatusOr<Configuration> decode_update(const pb::ConfigurationUpdate& update,
                                            const Context& ctx) {
  absl::StatusOr<Configuration> received = vordb::from_pb(update.configuration());
  if (!received.ok()) ctx.log(LogLevel::kWarning, "rejected a malformed configuration update");
  return received;
}

ConfigLog::ConfigLog(const LocalNode& node, uint64_t boot, AcceptorState votes)
    : queue_(node.options().shards, node.configuration()->epoch) {
  if (node.has_cluster())
    paxos_.emplace(node.number(), boot, node.configuration(), std::move(votes));
}

void ConfigLog::reset(const Context& ctx) {
  queue_ = ChangeQueue(ctx.options().shards, 0);
  paxos_.emplace(ctx.self(), ctx.clone_detector.history().current.boot, ctx.node.configuration(),
                 AcceptorState{});
  messages_to_self_.clear();
  deferred_requests_.clear();
}

// ---- Changes

void ConfigLog::submit(ConfigOperation operation, Requester requester, Context& ctx) {
  VORDB_ASSERT(ctx.node.is_member(), "only a member may submit a change");
  operation.id = ctx.env.random.next();
  queue_.add(std::move(operation), std::move(requester), ctx.now_us());
  propose_next(ctx);
}

void ConfigLog::submit_internal(ConfigOperation operation, Context& ctx) {
  if (!queue_.has_internal_change(operation.kind, operation.node))
    submit(std::move(operation), {}, ctx);
}

// A home that has not learned of the completed handoff still waits for the leaving node (H5).
void ConfigLog::finish_leaves(Context& ctx) {
  const FailureDetector& detector = ctx.liveness.detector();
  const Configuration& current = ctx.config();
  if (!queue_.has_pending_leaves() || !detector.is_stored_by_majority(current, ctx.self())) return;
  for (const Member& m : current.members) {
    if (ctx.node.is_peer(m) && detector.peer_health().is_available(m.node) &&
        detector.epoch_of(m.node) < current.removed_epoch && current.has_database())
      return;
  }
  apply(queue_.finish_leaves(current), ctx);
}

void ConfigLog::send_waiting_responses(Context& ctx) {
  std::erase_if(waiting_responses_, [&](WaitingResponse& response) {
    const bool needs_all = response.to.awaited == Requester::Awaited::kAll && !response.error;
    std::string lagging;
    for (const Member& m : ctx.config().members) {
      const FailureDetector& detector = ctx.liveness.detector();
      if (ctx.node.is_peer(m) && (needs_all || detector.peer_health().is_available(m.node)) &&
          detector.health_of(m.node).epoch_in_use < response.epoch)
        lagging += (lagging.empty() ? "" : ", ") + m.node_id;
    }
    if (!lagging.empty() && ctx.now_us() < response.deadline_us) return false;
    if (!lagging.empty() && needs_all) {
      response.error = {ErrorCode::kUnavailable, Outcome::kUnknown,
                        "the bucket was emptied, but these members have not confirmed it, and "
                        "lose the writes that they accept until they do: " +
                            lagging,
                        "repeat the command when they respond"};
    }
    respond(response.to, response.error, ctx);
    return true;
  });
}

void ConfigLog::reject_leaves(const ClientError& error, Context& ctx) {
  apply(queue_.reject_leaves(error), ctx);
}

void ConfigLog::apply(ChangeEffects effects, Context& ctx) {
  if (effects.rebuild_approved) ctx.rebuild.record_result(*effects.rebuild_approved);
  if (!effects.internal_status.ok())
    ctx.log(LogLevel::kDebug, std::string(effects.internal_status.message()));
  if (effects.abandon_proposal) paxos_->abandon();
  for (ChangeEffects::Response& response : effects.responses) {
    const bool awaits_all = response.to.awaited == Requester::Awaited::kAll;
    if (awaits_all ||
        (response.to.awaited == Requester::Awaited::kAvailable && ctx.config().has_database())) {
      waiting_responses_.push_back(
          {response.to, std::move(response.error), ctx.config().epoch,
           ctx.now_us() + (awaits_all ? kMaxFlushWaitUs : kMaxMemberWaitUs)});
    } else {
      respond(response.to, std::move(response.error), ctx);
    }
  }
  send_waiting_responses(ctx);
  if (effects.successor) propose(std::move(effects.successor), ctx);
}

// ---- Consensus

bool ConfigLog::can_propose(const Context& ctx) const {
  return ctx.node.is_member() && ctx.clone_detector.can_vote() && !ctx.node.is_installing() &&
         !paxos_->is_proposing();
}

void ConfigLog::propose_next(Context& ctx) {
  while (can_propose(ctx) && queue_.has_next())
    apply(queue_.advance(ctx.config(), ctx.now_us()), ctx);
}

void ConfigLog::propose(std::shared_ptr<const Configuration> value, Context& ctx) {
  VORDB_ASSERT(can_propose(ctx), "a node that may not vote is proposing (C24)");
  PaxosEffects effects;
  paxos_->propose(std::move(value), {ctx.now_us(), ctx.env.random.next(), ctx.env.knobs.membership},
                  effects);
  apply(std::move(effects), ctx);
  deliver_to_self(ctx);
}

void ConfigLog::abandon_proposal() {
  if (paxos_) paxos_->abandon();
}

void ConfigLog::tick(Context& ctx) {
  const uint64_t now_us = ctx.now_us();
  if (ctx.env.buggify(MembershipFaultPoint::kAbandonBallot)) paxos_->abandon();
  if (paxos_->is_proposing()) {
    PaxosEffects effects;
    paxos_->tick({now_us, ctx.env.random.next(), ctx.env.knobs.membership}, effects);
    apply(std::move(effects), ctx);
  }
  if (queue_.has_pending_leaves() && ctx.liveness.has_majority(ctx)) queue_.extend_leaves(now_us);
  apply(queue_.expire(now_us), ctx);
}

void ConfigLog::make_progress(Context& ctx) {
  send_waiting_responses(ctx);
  propose_next(ctx);
  deliver_to_self(ctx);
}

// An acceptor that already has the chosen configuration responds with it. A lagging acceptor first
// fetches the preceding configuration, and votes once that is durable (C5).
void ConfigLog::receive_paxos(NodeNumber from, const pb::ClusterMessage& message, Context& ctx) {
  uint64_t epoch = 0;
  if (message.has_prepare()) epoch = message.prepare().epoch();
  if (message.has_accept()) epoch = message.accept().epoch();
  const bool is_request = epoch != 0;
  if (message.has_promise()) epoch = message.promise().epoch();
  if (message.has_accepted()) epoch = message.accepted().epoch();
  if (epoch == 0 || !ctx.clone_detector.can_vote()) return;
  // The votes would pile up behind the stalled commit.
  if (is_request && ctx.liveness.own_health().disk_stalled) return;
  const Configuration& current = ctx.config();
  if (is_request && epoch > (ctx.node.is_installing() ? current.epoch : current.epoch + 1)) {
    deferred_requests_[from] = message;
    return;
  }
  if (ctx.node.is_installing()) return;
  if (is_request && epoch <= current.epoch && ctx.liveness.try_acquire_update_permit(from, ctx))
    ctx.send(from, ctx.config_update());
  if (epoch != current.epoch + 1 || !current.is_member(from)) return;
  PaxosEffects effects;
  paxos_->step(from, message, effects);
  apply(std::move(effects), ctx);
}

void ConfigLog::receive_update(NodeNumber from, uint64_t epoch,
                               const pb::ConfigurationUpdate& update, Context& ctx) {
  const Configuration& current = ctx.config();
  if (update.is_request() && epoch < current.epoch) ctx.send(from, ctx.config_update());
  if (!update.has_configuration() || update.configuration().epoch() <= current.epoch) return;
  absl::StatusOr<Configuration> received = decode_update(update, ctx);
  if (!received.ok()) return;
  if (!can_follow(current, *received)) {
    ctx.env.mark(Mark::kRejectForkedConfiguration);
    return ctx.log(
        LogLevel::kError,
        absl::StrCat("rejected the configuration of ", current.member(from)->node_id,
                     ": it does not descend from this node's configuration; check whether only "
                     "some members were restored from a backup"));
  }
  install(std::make_shared<const Configuration>(*std::move(received)), ctx);
}

void ConfigLog::apply(PaxosEffects effects, Context& ctx) {
  for (OutgoingMessage& request : effects.requests) {
    if (ctx.env.buggify(MembershipFaultPoint::kDuplicatePaxosRequest)) send(request, ctx);
    send(std::move(request), ctx);
  }
  if (effects.votes_changed) {
    VORDB_ASSERT(!ctx.node.is_installing(), "a vote for an epoch that is already decided (C5)");
    pb::AcceptorRecord record;
    to_pb(paxos_->votes(), &record);
    const std::string key = vnode::acceptor_record_key();
    Batch batch;
    batch.put(kMetaFamily, key, encode_record(key, record));
    ctx.node.store(std::move(batch), WriteKind::kVotes, ctx.env.disk);
  }
  // A response may depend on any vote that is not durable yet (C4).
  for (OutgoingMessage& response : effects.responses) {
    if (ctx.node.is_writing()) {
      held_responses_[ctx.node.last_write()].push_back(std::move(response));
    } else {
      send(std::move(response), ctx);
    }
  }
  if (effects.chosen_configuration && !ctx.node.is_installing()) {
    install(std::move(effects.chosen_configuration), ctx);
    is_chosen_locally_ = ctx.node.is_installing();
  }
}

void ConfigLog::send(OutgoingMessage outgoing, Context& ctx) {
  if (outgoing.to == ctx.self()) return messages_to_self_.push_back(std::move(outgoing.message));
  ctx.send(outgoing.to, std::move(outgoing.message));
}

// Delivers the Paxos messages between this node's own proposer and acceptor.
void ConfigLog::deliver_to_self(Context& ctx) {
  while (!messages_to_self_.empty()) {
    const pb::ClusterMessage message = std::move(messages_to_self_.front());
    messages_to_self_.pop_front();
    if (ctx.node.is_installing() || !paxos_) continue;
    PaxosEffects effects;
    paxos_->step(ctx.self(), message, effects);
    apply(std::move(effects), ctx);
  }
}

// ---- Persistence

void ConfigLog::install(std::shared_ptr<const Configuration> chosen, Context& ctx) {
  if (ctx.node.is_installing() || chosen->epoch <= ctx.config().epoch) return;
  const Member* own = chosen->member(ctx.self());
  VORDB_ASSERT(paxos_ && own && chosen->ring_size == ctx.config().ring_size,
               "the configuration cannot replace this node's current one");
  // A downgraded binary may lack features that the cluster has enabled since this member last ran.
  // The node then keeps its current configuration, as if it had received no update.
  const Features missing = missing_features(chosen->enabled_features, ctx.options().features);
  const bool stays = own->status != MemberStatus::kLeaving && chosen->is_member(ctx.self());
  if (!missing.empty() && stays) return log_missing_features(missing, ctx);
  paxos_->abandon();
  ctx.node.begin_install(std::move(chosen), ctx.self(), {}, WriteKind::kInstall, ctx.env.disk);
}

void ConfigLog::log_missing_features(const Features& missing, Context& ctx) {
  const uint64_t now_us = ctx.now_us();
  if (missing_features_logged_us_ != 0 &&
      now_us < missing_features_logged_us_ + kMissingFeaturesLogIntervalUs)
    return;
  missing_features_logged_us_ = std::max<uint64_t>(now_us, 1);
  ctx.log(LogLevel::kError, missing_features_message(missing));
}

void ConfigLog::on_installed(Context& ctx) {
  paxos_->advance_to(ctx.node.configuration());
  ctx.notify_shards(ConfigurationChosen{ctx.node.configuration()});
  if (std::exchange(is_chosen_locally_, false)) {
    for (const Member& m : ctx.config().members) {
      if (ctx.node.is_peer(m)) ctx.send(m.node, ctx.config_update());
    }
  }
  apply(queue_.on_installed(ctx.config(), ctx.now_us()), ctx);
  for (const auto& [from, message] : std::exchange(deferred_requests_, {}))
    receive_paxos(from, message, ctx);
  if (!ctx.node.is_member()) apply(queue_.reject_queued(left_cluster_error()), ctx);
}

void ConfigLog::on_durable(OpId op, WriteKind kind, Context& ctx) {
  if (auto held = held_responses_.extract(op)) {
    for (OutgoingMessage& response : held.mapped()) {
      if (ctx.env.buggify(MembershipFaultPoint::kDuplicatePaxosResponse)) send(response, ctx);
      send(std::move(response), ctx);
    }
  }
  deliver_to_self(ctx);
  if (kind != WriteKind::kVotes) propose_next(ctx);
}

void ConfigLog::on_shard_epoch(const ConfigurationInUse& in_use, Context& ctx) {
  apply(queue_.on_shard_epoch(in_use.shard, in_use.epoch, ctx.now_us()), ctx);
}

void ConfigLog::check(const LocalNode& node) const {
  queue_.check();
  VORDB_ASSERT(node.has_cluster() == paxos_.has_value(),
               "Paxos must be active if and only if the node is in a cluster");
  VORDB_ASSERT(paxos_ || queue_.is_empty(), "a node that is not in a cluster has pending changes");
  VORDB_ASSERT(queue_.min_shard_epoch() <= node.configuration()->epoch,
               "the shards use a configuration that is not durable (C6)");
  if (!paxos_) return;
  paxos_->check();
  VORDB_ASSERT(paxos_->epoch() == node.configuration()->epoch + 1,
               "Paxos is not deciding the next epoch (C5)");
  VORDB_ASSERT(!node.is_installing() || !paxos_->is_proposing(),
               "a proposal is in progress for an epoch that is already decided");
}

}  // namespace vordb::cluster
