// Membership: joining a cluster and admitting other nodes. A node joins at its first start if it
// has seeds, at an operator's request, and after it has discarded a stale or corrupt disk.
//
// A node erases its store only in the batch that persists the configuration that admits it. Nothing
// changes before that batch. After it, the node confirms its join, and only then votes and owns
// partitions (C8).
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "core/base/host_port.h"
#include "core/cluster/errors.h"
#include "core/cluster/membership.h"
#include "core/cluster/shard_start.h"
#include "core/env/membership_knobs.h"
#include "core/env/membership_sites.h"
#include "core/storage/codec.h"
#include "core/storage/record_keys.h"

namespace vordb::cluster {

namespace {

ClientError conflict(std::string message) {
  return ClientError{ErrorCode::kConflict, Outcome::kRejected, std::move(message), ""};
}

ClientError not_empty(std::string message) {
  return ClientError{ErrorCode::kNotEmpty, Outcome::kRejected, std::move(message),
                     "only an empty node can join a cluster"};
}

}  // namespace

// ---- Joining node

void Membership::begin_join(const ClusterChange& change, Turn& turn) {
  const auto refuse = [&](ClientError error) {
    reply_operator(change.request, std::move(error), turn);
  };
  if (join_ && (join_->request() || !join_->is_undecided())) {
    return refuse(conflict("the node is already joining a cluster"));
  }
  const std::optional<Seed> seed = parse_seed(change.node);
  if (!seed) {
    return refuse(ClientError{ErrorCode::kBadRequest, Outcome::kRejected,
                              "invalid seed: expected host:port or name@host[:port]", ""});
  }
  const std::string& address = seed->address;
  if (address == options_.address) return refuse(conflict("a node cannot be its own seed"));
  const uint64_t now_us = turn.env.clock.monotonic_us();
  if (current_->epoch == 0) {
    if (installing_ || (founding_ && founding_->record().entry)) {
      return refuse(conflict("the node is bootstrapping a cluster"));
    }
    join_.emplace(options_, *seed, nonce_, change.request, now_us);
    return;
  }
  // Joining erases the disk, and a clone may hold data that is still needed.
  if (is_without_vnodes(recognition_.service())) {
    return refuse(not_empty("the node holds data that it is not serving"));
  }
  for (const Member& m : current_->members) {
    if (m.node == self_ || m.status == MemberStatus::kRemoved || !takes_part()) continue;
    if (m.address == address) return reply_operator(change.request, std::nullopt, turn);
    return refuse(not_empty("the node already belongs to a cluster with other members"));
  }
  if (takes_part() && current_->buckets.size() > 3) {
    return refuse(not_empty("the node has non-default buckets"));
  }
  if (takes_part() && !current_->users.empty()) {
    return refuse(not_empty("the node has users"));
  }
  if (installing_ || !changes_.is_empty()) {
    return refuse(conflict("a configuration change is in progress"));
  }
  join_.emplace(options_, *seed, turn.env.random.next() | 1, change.request, now_us);
  join_->pause();
  change_service(Service::kReading, turn);
}

// Other members have relied on data that this disk lacks. The node persists that fact before it
// rejoins: after a crash, the disk might have advanced too far to be detected as stale again.
void Membership::give_up_disk(const char* why, Turn& turn) {
  if (join_ || !may_return()) return;
  turn.env.telemetry.log(
      LogLevel::kError,
      absl::StrCat(why, "; discarding its data and fetching it again from the other members"));
  chain_->abandon();
  // After a restart the node must repeat the same request, which may already have been granted.
  nonce_ = turn.env.random.next() | 1;
  pb::NodeRecord record = node_record(options_, recognition_.life().now.boot, nonce_);
  record.set_node(self_);
  record.set_outdated(true);
  Batch batch;
  put_node(record, &batch);
  store(std::move(batch), {}, turn);
  renew(turn);
}

// Starts to rejoin as a new member. The vnodes stop first, so that none of their commits can follow
// the batch that erases the disk.
void Membership::renew(Turn& turn) {
  if (join_ || !may_return()) return;
  std::vector<std::string> others;
  for (const Member& m : current_->members) {
    if (m.node != self_ && m.status != MemberStatus::kRemoved) others.push_back(address_of(m));
  }
  join_ = JoinAttempt::without_data(options_, std::move(others), nonce_);
  change_service(Service::kNothing, turn);
}

// Whether the node may rejoin, that is, it was not removed by an operator. Its old member may also
// have been removed by its own join request, if the response was lost.
bool Membership::may_return() const {
  if (takes_part() || healing_.retreats()) return true;
  const Member* namesake = member_by_id(*current_, options_.node_id);
  return namesake && namesake->node != self_ && namesake->nonce == nonce_;
}

// A node may join only after every shard has repeatedly reported that it rejects mutations, has
// none in flight, and holds no data.
void Membership::see_whether_empty(const ShardReport& report, Turn& turn) {
  if (!join_ || !join_->waits_for(report)) return;
  if (report.has_data) return end_join(not_empty("the node holds data"), turn);
  if (turn.env.buggify(MembershipSite::kForgetsCleanReports))
    return join_->forget_empty(report.shard);
  join_->count_empty(report.shard, turn.env.knobs.membership.join_clean_reports);
}

void Membership::tick_join(Turn& turn) {
  if (join_->is_confirming()) {
    if (has_status(MemberStatus::kUp) && changes_.in_use() == current_->epoch) {
      return end_join(std::nullopt, turn);
    }
    if (!takes_part())
      return end_join(conflict("the node was removed before its join completed"), turn);
  }
  const JoinAttempt::Now now{turn.env.clock.monotonic_us(), turn.env.random,
                             turn.env.knobs.membership};
  perform(join_->tick(now, {*current_, founding_, !pending_.empty()}), turn);
}

void Membership::perform(JoinEffects effects, Turn& turn) {
  if (effects.letter) send_to(effects.letter->first, std::move(effects.letter->second), turn);
  if (!effects.warning.empty()) turn.env.telemetry.log(LogLevel::kWarning, effects.warning);
  if (effects.failure) end_join(std::move(effects.failure), turn);
  if (effects.admission) store_rebirth(std::move(effects.admission), effects.node, turn);
}

// Erases the old state and stores the new identity and the admitting configuration in one batch.
void Membership::store_rebirth(std::shared_ptr<const Configuration> admission, NodeNumber node,
                               Turn& turn) {
  // Another configuration is being stored. The node will retry its request.
  if (installing_) return;
  join_->store();
  if (chain_) chain_->abandon();
  Batch batch;
  for (Family family = 1; family <= options_.column_families; ++family) {
    batch.erase_family(family);
  }
  batch.erase_range(kMetaFamily, vnode::vnode_states_begin(), vnode::vnode_states_end());
  batch.erase_range(kMetaFamily, vnode::hlc_upper_bounds_begin(), vnode::hlc_upper_bounds_end());
  batch.erase(kMetaFamily, vnode::acceptor_record_key());
  batch.erase(kMetaFamily, vnode::damage_record_key());
  pb::NodeRecord record = node_record(options_, recognition_.life().now.boot, join_->nonce());
  record.set_node(node);
  put_node(record, &batch);
  put_first_lives(&batch);
  put_configuration(*admission, &batch);
  installing_ = std::move(admission);
  store(std::move(batch), {.kind = Pending::Kind::kRebirth, .node = node}, turn);
}

void Membership::reborn(NodeNumber node, Turn& turn) {
  perform(changes_.forget(), turn);
  nonce_ = join_->nonce();
  founding_.reset();
  founder_.clear();
  if (installing_->cluster_id != current_->cluster_id) clocks_.defer_to_peers();
  become(node, turn);
  join_->confirm();
  healing_ = Healing(false);
}

// Assumes the identity `node`, once it is durable together with the configuration.
void Membership::become(NodeNumber node, Turn& turn) {
  current_ = std::exchange(installing_, nullptr);
  self_ = node;
  chain_.emplace(self_, recognition_.life().now.boot, current_, Votes{});
  to_self_.clear();
  early_.clear();
  heartbeats_.begin_anew(turn.env.clock.monotonic_us());
  health_.silent.clear();
  lives_ = {};
  recognition_ = Recognition(recognition_.life(), Service::kFull, 0);
  contacts_ = Contacts(options_);
  removal_told_ = false;
  moves_.become(self_);
  changes_ = ChangeQueue(options_.shards, 0);
  clocks_.forget_history();
  judge_clock(turn);
  tell_shards(NodeReborn{current_, node}, turn);
  tell_shards(PeersSuspected{}, turn);
  change_service(Service::kFull, turn);
}

void Membership::end_join(std::optional<ClientError> error, Turn& turn) {
  const std::optional<JoinAttempt> over = std::exchange(join_, std::nullopt);
  if (over->is_undecided() && current_->epoch != 0) change_service(Service::kFull, turn);
  if (over->request()) reply_operator(*over->request(), std::move(error), turn);
  if (current_->epoch == 0 && options_.initial_members.empty())
    join_ = JoinAttempt::by_seeds(options_, nonce_);
}

// ---- Admitting member

void Membership::receive_join(const pb::JoinRequest& request, Turn& turn) {
  const uint64_t now_us = turn.env.clock.monotonic_us();
  const auto refuse = [&](ErrorCode code, std::string message) {
    reply_to_joiner(request.reply_address(), request.nonce(),
                    ClientError{code, Outcome::kRejected, std::move(message), ""}, turn);
  };
  if (!takes_part() || has_status(MemberStatus::kJoining) || join_) {
    return refuse(ErrorCode::kNotReady, "the seed is not currently a member of a cluster");
  }
  if (!request.seed().empty() && request.seed() != options_.node_id) {
    return refuse(ErrorCode::kConflict,
                  absl::StrCat("the seed's name is ", options_.node_id, ", not ", request.seed()));
  }
  if (request.returns_to() != 0 && request.returns_to() != current_->cluster_hash()) {
    return refuse(ErrorCode::kConflict, "the seed now belongs to a different cluster");
  }
  const Member* namesake = member_by_id(*current_, request.node_id());
  if (namesake && namesake->nonce == request.nonce()) {
    return reply_to_joiner(request.reply_address(), request.nonce(), std::nullopt, turn);
  }
  if (namesake && namesake->address != request.address() &&
      (namesake->node == self_ || !silent(namesake->node, turn))) {
    return refuse(ErrorCode::kUnavailable,
                  absl::StrCat("a member with this name is running at ", namesake->address));
  }
  if (namesake && request.returns_to() != 0 &&
      heartbeats_.was_there_lately(namesake->node, now_us, patience(turn))) {
    return refuse(ErrorCode::kUnavailable, "a member with this name was active recently");
  }
  if (changes_.admits(request.nonce())) return;
  const pb::Invitation& invitation = request.invitation();
  if (!contacts_.asked_us(request.address(), invitation.question(), now_us))
    return invite(request, namesake ? namesake->node : 0, turn);
  const Features features(request.features().begin(), request.features().end());
  ChainOperation operation;
  operation.kind = ChainOperation::Kind::kAdmit;
  operation.joiner = {request.node_id(),    request.address(), request.zone(),
                      request.ring_size(),  request.nonce(),   features,
                      invitation.replaces()};
  enqueue(std::move(operation),
          {Requester::Kind::kJoiner, request.nonce(), 0, request.reply_address()}, turn);
  deliver_to_self(turn);
}

// Makes the joiner repeat its request from its address. The request may have been delayed for so
// long that its sender is gone and a member has taken over the address.
void Membership::invite(const pb::JoinRequest& request, NodeNumber replaces, Turn& turn) {
  pb::ClusterMessage body;
  body.mutable_join_reply()->set_nonce(request.nonce());
  pb::Invitation* invitation = body.mutable_join_reply()->mutable_invitation();
  invitation->set_address(options_.address);
  invitation->set_question(
      contacts_.question(request.address(), turn.env.clock.monotonic_us(), turn.env.random));
  invitation->set_replaces(replaces);
  send_to(request.address(), std::move(body), turn);
}

void Membership::reply_to_joiner(const std::string& address, uint64_t nonce,
                                 const std::optional<ClientError>& error, Turn& turn) {
  pb::ClusterMessage body;
  pb::JoinReply* reply = body.mutable_join_reply();
  reply->set_nonce(nonce);
  if (error) {
    reply->set_failed(true);
    reply->mutable_error()->set_code(uint32_t(error->code));
    reply->mutable_error()->set_outcome(uint32_t(error->outcome));
    reply->mutable_error()->set_message(error->message);
  } else {
    to_pb(*current_, reply->mutable_configuration());
  }
  send_to(address, std::move(body), turn);
}

}  // namespace vordb::cluster
