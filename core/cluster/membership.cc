#include "core/cluster/membership.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/base/fingerprint.h"
#include "core/cluster/errors.h"
#include "core/cluster/shard_start.h"
#include "core/env/membership_sites.h"
#include "core/storage/codec.h"
#include "core/storage/record_keys.h"

namespace vordb::cluster {

namespace {

// Minimum interval between log messages about an outdated binary.
constexpr uint64_t kLackingAgainUs = 10'000'000;

const ClientError kNotAMember{ErrorCode::kNotReady, Outcome::kRejected,
                              "the node is not in a cluster yet", ""};
const ClientError kIsJoining{ErrorCode::kNotReady, Outcome::kRejected,
                             "the node is joining another cluster", ""};
const ClientError kHasLeft{ErrorCode::kLeft, Outcome::kRejected, "the node has left its cluster",
                           ""};

}  // namespace

Membership::Membership(const StartState& start, const NodeOptions& options)
    : options_(options),
      self_(start.node),
      healing_(start.damaged),
      nonce_(start.nonce),
      current_(start.configuration),
      changes_(options.shards, start.configuration->epoch),
      clocks_(start.hlc_upper_bound.ms(), start.service == Service::kFull
                                              ? ClockMonitor::Verdict::kConfirmed
                                              : ClockMonitor::Verdict::kUnconfirmed),
      lives_(start.lives),
      recognition_(start.life, start.service, start.hlc_upper_bound.ms()),
      contacts_(options),
      founder_(start.founding.founder),
      moves_(start.node, options.shards) {
  if (current_->epoch != 0) {
    chain_.emplace(self_, recognition_.life().now.boot, current_, start.votes);
  } else {
    founding_.emplace(options_, start.founding);
    if (options_.initial_members.empty()) join_ = JoinAttempt::by_seeds(options_, nonce_);
  }
}

void Membership::greet(Turn& turn) {
  clocks_.start(turn.env.clock.monotonic_us());
  notice_pause(turn);
  send_heartbeats(turn);
}

// ---- Requests

void Membership::step(BucketChange change, Turn& turn) {
  ChainOperation operation;
  operation.kind =
      change.create ? ChainOperation::Kind::kCreateBucket : ChainOperation::Kind::kDeleteBucket;
  operation.bucket = std::move(change.config);
  enqueue(std::move(operation), {Requester::Kind::kClient, change.op, change.shard}, turn);
}

void Membership::step(ClusterChange change, Turn& turn) {
  using Kind = ClusterChange::Kind;
  if (change.kind == Kind::kJoin) return begin_join(change, turn);
  if (current_->epoch == 0) return reply_operator(change.request, kNotAMember, turn);
  if (change.kind == Kind::kForce) return force(change, turn);
  ChainOperation operation;
  if (change.kind == Kind::kUser) {
    operation.kind = ChainOperation::Kind::kUser;
    operation.user = std::move(change.user);
    return enqueue(std::move(operation), {Requester::Kind::kOperator, change.request}, turn);
  }
  const Member* member = change.node.empty() && change.kind == Kind::kLeave
                             ? self()
                             : member_by_id(*current_, change.node);
  if (!member) {
    const ClientError unknown{ErrorCode::kBadRequest, Outcome::kRejected, "no such member", ""};
    return reply_operator(change.request, unknown, turn);
  }
  if (change.kind == Kind::kLeave && member->node == self_) healing_.decided(false);
  operation.kind = change.kind == Kind::kLeave    ? ChainOperation::Kind::kLeave
                   : change.kind == Kind::kDown   ? ChainOperation::Kind::kDown
                   : change.kind == Kind::kRemove ? ChainOperation::Kind::kRemove
                                                  : ChainOperation::Kind::kReplace;
  operation.node = member->node;
  operation.accept_loss = change.accept_loss;
  enqueue(std::move(operation), {Requester::Kind::kOperator, change.request}, turn);
}

void Membership::enqueue(ChainOperation operation, Requester requester, Turn& turn) {
  if (current_->epoch == 0) return answer(requester, kNotAMember, turn);
  if (!takes_part()) return answer(requester, kHasLeft, turn);
  if (joins()) return answer(requester, kIsJoining, turn);
  operation.id = turn.env.random.next();
  changes_.add(std::move(operation), std::move(requester), turn.env.clock.monotonic_us());
  pump(turn);
}

void Membership::enqueue_own(ChainOperation operation, Turn& turn) {
  if (!changes_.has_own(operation.kind, operation.node)) enqueue(std::move(operation), {}, turn);
}

// Proposes the next queued change, unless a proposal is in progress.
void Membership::pump(Turn& turn) {
  while (takes_part() && recognition_.votes() && !installing_ && !chain_->proposing() &&
         changes_.has_next()) {
    perform(changes_.advance(*current_, turn.env.clock.monotonic_us()), turn);
  }
}

void Membership::perform(ChangeEffects effects, Turn& turn) {
  if (effects.retreats) healing_.decided(*effects.retreats);
  if (!effects.refusal.empty()) turn.env.telemetry.log(LogLevel::kDebug, effects.refusal);
  if (effects.gives_up) chain_->abandon();
  for (ChangeEffects::Answer& a : effects.answers) answer(a.to, std::move(a.error), turn);
  if (!effects.successor) return;
  ChainEffects proposed;
  chain_->propose(
      std::move(effects.successor),
      {turn.env.clock.monotonic_us(), turn.env.random.next(), turn.env.knobs.membership}, proposed);
  perform(std::move(proposed), turn);
  deliver_to_self(turn);
}

void Membership::answer(const Requester& to, std::optional<ClientError> error, Turn& turn) {
  switch (to.kind) {
    case Requester::Kind::kNobody:
      return;
    case Requester::Kind::kClient:
      turn.outbox.push_back(Envelope{ActorId{ActorKind::kCoordinator, to.shard, {}},
                                     BucketChangeReply{to.request, std::move(error)}});
      return;
    case Requester::Kind::kOperator:
      return reply_operator(to.request, std::move(error), turn);
    case Requester::Kind::kJoiner:
      return reply_to_joiner(to.address, to.request, error, turn);
  }
}

void Membership::reply_operator(uint64_t request, std::optional<ClientError> error, Turn& turn) {
  turn.env.network.reply_to_operator(ClusterChangeReply{request, std::move(error)});
}

// ---- Consensus and persistence

void Membership::store(Batch batch, Pending then, Turn& turn) {
  then.op = ++last_op_;
  turn.env.disk.commit(ActorId{ActorKind::kMembership, 0, {}}, then.op, std::move(batch));
  pending_.push_back(std::move(then));
}

void Membership::perform(ChainEffects effects, Turn& turn) {
  for (ClusterLetter& letter : effects.requests) {
    if (turn.env.buggify(MembershipSite::kRequestsTwice))
      send(letter.to, pb::ClusterMessage(letter.message), turn);
    send(letter.to, std::move(letter.message), turn);
  }
  if (effects.votes_changed) {
    pb::AcceptorRecord record;
    to_pb(chain_->votes(), &record);
    const std::string key = vnode::acceptor_record_key();
    Batch batch;
    batch.put(kMetaFamily, key, seal_record(key, record));
    store(std::move(batch), {.kind = Pending::Kind::kVotes, .answers = std::move(effects.answers)},
          turn);
  } else if (!pending_.empty()) {
    auto& waiting = pending_.back().answers;
    std::move(effects.answers.begin(), effects.answers.end(), std::back_inserter(waiting));
  } else {
    for (ClusterLetter& letter : effects.answers) {
      send(letter.to, std::move(letter.message), turn);
    }
  }
  if (effects.chosen) install(std::move(effects.chosen), true, turn);
}

// Delivers the Paxos messages between this node's own proposer and acceptor.
void Membership::deliver_to_self(Turn& turn) {
  while (!to_self_.empty()) {
    const pb::ClusterMessage message = std::move(to_self_.front());
    to_self_.pop_front();
    if (installing_ || !chain_) continue;
    ChainEffects effects;
    chain_->step(self_, message, effects);
    perform(std::move(effects), turn);
  }
}

// Persists a chosen configuration. The shards are notified once it is durable; until then this node
// neither votes nor proposes.
void Membership::install(std::shared_ptr<const Configuration> chosen, bool chosen_here,
                         Turn& turn) {
  if (installing_ || chosen->epoch <= current_->epoch) return;
  if (lacks_features(*chosen, turn)) return;
  installing_ = std::move(chosen);
  chain_->abandon();
  Batch batch;
  put_configuration(*installing_, &batch);
  store(std::move(batch), {.kind = Pending::Kind::kInstall, .chosen_here = chosen_here}, turn);
}

// A downgraded binary may lack features that the cluster has enabled since this member last ran.
// The node then keeps its current configuration, as if it had received no update.
bool Membership::lacks_features(const Configuration& chosen, Turn& turn) {
  const Member* own = chosen.member(self_);
  const Features lacks = lacking(chosen.features_on, options_.features);
  const bool stays = own && own->status != MemberStatus::kLeaving && chosen.is_member(self_);
  if (lacks.empty() || !stays) return false;
  const uint64_t now_us = turn.env.clock.monotonic_us();
  if (lacking_told_us_ == 0 || now_us >= lacking_told_us_ + kLackingAgainUs) {
    lacking_told_us_ = std::max<uint64_t>(now_us, 1);
    turn.env.telemetry.log(LogLevel::kError, switched_on_text(lacks));
  }
  return true;
}

// Logged once, to explain to the operator why the node serves nothing.
void Membership::tell_removal(Turn& turn) {
  if (removal_told_ || takes_part() || join_ || healing_.retreats()) return;
  removal_told_ = true;
  const bool replaced = member_by_id(*current_, options_.node_id) != nullptr;
  turn.env.telemetry.log(LogLevel::kWarning,
                         replaced ? "this member was replaced by another disk with the same name; "
                                    "its data is kept but no longer served"
                                  : "this node is no longer a member of its cluster; its data is "
                                    "kept but no longer served");
}

void Membership::step(const DiskEvent& event, Turn& turn) {
  VORDB_ASSERT(event.kind == DiskEvent::Kind::kCommitted && !pending_.empty() &&
                   pending_.front().op == event.op,
               "commits completed out of order");
  Pending done = std::move(pending_.front());
  pending_.pop_front();
  if (done.kind == Pending::Kind::kInstall) installed(done.chosen_here, turn);
  if (done.kind == Pending::Kind::kRebirth) reborn(done.node, turn);
  if (done.kind == Pending::Kind::kFounding) founding_durable(turn);
  if (done.kind == Pending::Kind::kFounded) founded(done.node, turn);
  if (done.kind == Pending::Kind::kServes) serving_durable(turn);
  if (done.call) send_call(*done.call, turn);
  for (ClusterLetter& letter : done.answers) {
    if (turn.env.buggify(MembershipSite::kVotesTwice))
      send(letter.to, pb::ClusterMessage(letter.message), turn);
    send(letter.to, std::move(letter.message), turn);
  }
  deliver_to_self(turn);
  if (done.kind != Pending::Kind::kVotes) pump(turn);
}

void Membership::installed(bool chosen_here, Turn& turn) {
  current_ = std::exchange(installing_, nullptr);
  chain_->use(current_);
  tell_shards(ConfigurationChosen{current_}, turn);
  if (chosen_here) {
    for (const Member& m : current_->members) {
      if (m.node != self_ && m.status != MemberStatus::kRemoved) send(m.node, news(false), turn);
    }
  }
  perform(changes_.installed(*current_, turn.env.clock.monotonic_us()), turn);
  for (const auto& [from, message] : std::exchange(early_, {})) receive_vote(from, message, turn);
  if (!takes_part()) perform(changes_.refuse(kHasLeft), turn);
}

void Membership::tell_shards(const Message& message, Turn& turn) {
  for (uint16_t shard = 0; shard < options_.shards; ++shard) {
    turn.outbox.push_back(Envelope{ActorId{ActorKind::kCoordinator, shard, {}}, message});
  }
}

void Membership::change_service(Service service, Turn& turn) {
  recognition_.change(service);
  if (service == Service::kFull && is_quarantined()) service = Service::kQuarantined;
  tell_shards(ServiceChanged{service}, turn);
}

void Membership::step(ConfigurationInUse in_use, Turn& turn) {
  perform(changes_.use(in_use.shard, in_use.epoch, turn.env.clock.monotonic_us()), turn);
}

// Recovers from the permanent loss of a majority (C10). Creates a new cluster ID with this node as
// the only member. Data that only the other members hold is lost.
void Membership::force(const ClusterChange& change, Turn& turn) {
  if (!change.node.empty() && (!self() || self()->node_id != change.node)) {
    const ClientError other{ErrorCode::kBadRequest, Outcome::kRejected,
                            "force applies only to the node that receives the request",
                            "send the request to the named node"};
    return reply_operator(change.request, other, turn);
  }
  if (!change.accept_loss || installing_ || !takes_part()) {
    const ClientError refused{ErrorCode::kConflict, Outcome::kRejected,
                              "data that only other members hold would be lost", "accept_loss"};
    return reply_operator(change.request, refused, turn);
  }
  std::string cluster_id = current_->cluster_id;
  const uint64_t generation = turn.env.random.next();
  for (size_t i = 0; i < 8 && i < cluster_id.size(); ++i) {
    cluster_id[i] = char(uint8_t(generation >> (8 * i)));
  }
  changes_.wait_for(current_->epoch + 1, {Requester::Kind::kOperator, change.request});
  install(std::make_shared<const Configuration>(alone(*current_, self_, std::move(cluster_id))),
          false, turn);
}

void Membership::tick(Turn& turn) {
  const uint64_t now_us = turn.env.clock.monotonic_us();
  notice_pause(turn);
  if (recognition_.service() == Service::kNothing && !join_) renew(turn);
  if (recognition_.service() == Service::kCopy &&
      recognition_.is_in_place(options_.address, now_us, patience(turn)))
    give_up_disk("this disk is a stale backup that replaced the member's current disk", turn);
  if (join_) tick_join(turn);
  tick_founding(turn);
  check_own_health(turn);
  if (current_->epoch == 0) return;
  tell_removal(turn);
  heal(turn);
  send_heartbeats(turn);
  judge_start(turn);
  find_suspects(turn);
  if (!is_held(recognition_.service())) judge_clock(turn);
  if (turn.env.buggify(MembershipSite::kGivesUpBallot)) chain_->abandon();
  if (chain_->proposing()) {
    ChainEffects effects;
    chain_->tick({now_us, turn.env.random.next(), turn.env.knobs.membership}, effects);
    perform(std::move(effects), turn);
  }
  perform(changes_.expire(now_us), turn);
  keep_house(turn);
  pump(turn);
  deliver_to_self(turn);
}

bool Membership::idle() const { return pending_.empty() && !changes_.has_clients(); }

void Membership::check() const {
  changes_.check();
  heartbeats_.check();
  healing_.check();
  moves_.check();
  if (join_) join_->check();
  VORDB_ASSERT((current_->epoch == 0) == !chain_,
               "Paxos must be active exactly while the node is in a cluster");
  VORDB_ASSERT(!installing_ || !pending_.empty(),
               "a configuration is being installed without a pending write");
  const DiskLife& life = recognition_.life();
  VORDB_ASSERT(!chain_ || !recognition_.serves() || life.served.id == life.now.id,
               "a serving node has not recorded its start as the last serving one");
}

}  // namespace vordb::cluster
