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
#include "core/base/assert.h"
#include "core/base/host_port.h"
#include "core/cluster/consensus/change_errors.h"
#include "core/cluster/membership.h"
#include "core/cluster/membership/node_startup.h"
#include "core/env/membership_fault_points.h"
#include "core/env/membership_knobs.h"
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
  const auto reject = [&](ClientError error) {
    reply_operator(change.request, std::move(error), turn);
  };
  if (join_ && (join_->request() || !join_->is_awaiting_admission())) {
    return reject(conflict("the node is already joining a cluster"));
  }
  const std::optional<Seed> seed = parse_seed(change.node);
  if (!seed) {
    return reject(ClientError{ErrorCode::kBadRequest, Outcome::kRejected,
                              "invalid seed: expected host:port or name@host[:port]", ""});
  }
  const std::string& address = seed->address;
  if (address == options_.address) return reject(conflict("a node cannot be its own seed"));
  const uint64_t now_us = turn.env.clock.monotonic_us();
  if (current_->epoch == 0) {
    if (installing_configuration_ || (bootstrap_ && bootstrap_->record().entry)) {
      return reject(conflict("the node is bootstrapping a cluster"));
    }
    join_.emplace(options_, *seed, nonce_, change.request, now_us);
    return;
  }
  // Joining erases the disk, and a clone may hold data that is still needed.
  if (has_no_vnodes(clone_detector_.service())) {
    return reject(not_empty("the node holds data that it is not serving"));
  }
  if (is_displaced() && !can_be_displaced(*current_))
    return reject(not_empty(displacement_reason()));
  for (const Member& m : current_->members) {
    if (m.node == self_ || m.status == MemberStatus::kRemoved || !is_member()) continue;
    if (m.address == address) return reply_operator(change.request, std::nullopt, turn);
    return reject(not_empty("the node already belongs to a cluster with other members"));
  }
  if (is_member() && current_->buckets.size() > 3) {
    return reject(not_empty("the node has non-default buckets"));
  }
  if (is_member() && !current_->users.empty()) {
    return reject(not_empty("the node has users"));
  }
  if (installing_configuration_ || !change_queue_.is_empty()) {
    return reject(conflict("a configuration change is in progress"));
  }
  join_.emplace(options_, *seed, turn.env.random.next() | 1, change.request, now_us);
  join_->pause();
  set_service_level(ServiceLevel::kReadOnly, turn);
}

// Other members have relied on data that this disk lacks. The node persists that fact before it
// rejoins: after a crash, the disk might have advanced too far to be detected as stale again.
void Membership::discard_disk(const char* reason, Turn& turn) {
  if (join_ || !may_rejoin()) return;
  turn.env.telemetry.log(
      LogLevel::kError,
      absl::StrCat(reason, "; discarding its data and fetching it again from the other members"));
  paxos_->abandon();
  // After a restart the node must repeat the same request, which may already have been granted.
  nonce_ = turn.env.random.next() | 1;
  pb::NodeRecord record = node_record(options_, clone_detector_.history().current.boot, nonce_);
  record.set_node(self_);
  record.set_outdated(true);
  Batch batch;
  put_node(record, &batch);
  store(std::move(batch), {}, turn);
  begin_rejoin(turn);
}

// Starts to rejoin as a new member. The vnodes stop first, so that none of their commits can follow
// the batch that erases the disk.
void Membership::begin_rejoin(Turn& turn) {
  if (join_ || !may_rejoin()) return;
  std::vector<std::string> others;
  for (const Member& m : current_->members) {
    if (m.node != self_ && m.status != MemberStatus::kRemoved) others.push_back(address_of(m));
  }
  join_ = JoinAttempt::for_rejoin(options_, std::move(others), nonce_);
  set_service_level(ServiceLevel::kNoData, turn);
}

// Whether the node may rejoin, that is, it was not removed by an operator. Its old member may also
// have been removed by its own join request, if the response was lost.
bool Membership::may_rejoin() const {
  if (is_member() || rebuild_.is_leaving()) return true;
  const Member* duplicate = member_by_id(*current_, options_.node_id);
  return duplicate && duplicate->node != self_ && duplicate->nonce == nonce_;
}

// A node may join only after every shard has repeatedly reported that it rejects mutations, has
// none in flight, and holds no data.
void Membership::check_shard_empty(const ShardReport& report, Turn& turn) {
  if (!join_ || !join_->is_waiting_for(report)) return;
  if (report.has_data) return end_join(not_empty("the node holds data"), turn);
  if (turn.env.buggify(MembershipFaultPoint::kRestartEmptyCheck))
    return join_->reset_empty_reports(report.shard);
  join_->record_empty_report(report.shard, turn.env.knobs.membership.join_empty_reports);
}

void Membership::tick_join(Turn& turn) {
  if (join_->is_confirming()) {
    if (has_status(MemberStatus::kUp) && change_queue_.min_shard_epoch() == current_->epoch) {
      return end_join(std::nullopt, turn);
    }
    if (!is_member())
      return end_join(conflict("the node was removed before its join completed"), turn);
  }
  const JoinAttempt::Inputs now{turn.env.clock.monotonic_us(), turn.env.random,
                                turn.env.knobs.membership};
  apply_effects(join_->tick(now, {*current_, bootstrap_, !pending_writes_.empty()}), turn);
}

void Membership::apply_effects(JoinEffects effects, Turn& turn) {
  if (effects.outgoing) send_to(effects.outgoing->first, std::move(effects.outgoing->second), turn);
  if (!effects.warning.empty()) turn.env.telemetry.log(LogLevel::kWarning, effects.warning);
  if (effects.failure) end_join(std::move(effects.failure), turn);
  if (effects.admission) store_admission(std::move(effects.admission), effects.node, turn);
}

// Erases the old state and stores the new identity and the admitting configuration in one batch.
void Membership::store_admission(std::shared_ptr<const Configuration> admission, NodeNumber node,
                                 Turn& turn) {
  // Another configuration is being stored. The node will retry its request.
  if (installing_configuration_) return;
  VORDB_ASSERT(!paxos_ || !clone_detector_.is_serving() ||
                   clone_detector_.service() == ServiceLevel::kReadOnly,
               "the store would be erased while the node accepts writes");
  VORDB_ASSERT(admission->is_member(node), "the admission does not contain this node");
  join_->begin_storing();
  if (paxos_) paxos_->abandon();
  Batch batch;
  for (Family family = 1; family <= options_.column_families; ++family) {
    batch.erase_family(family);
  }
  batch.erase_range(kMetaFamily, vnode::vnode_states_begin(), vnode::vnode_states_end());
  batch.erase_range(kMetaFamily, vnode::hlc_upper_bounds_begin(), vnode::hlc_upper_bounds_end());
  batch.erase(kMetaFamily, vnode::acceptor_record_key());
  batch.erase(kMetaFamily, vnode::corruption_record_key());
  pb::NodeRecord record =
      node_record(options_, clone_detector_.history().current.boot, join_->nonce());
  record.set_node(node);
  put_node(record, &batch);
  put_initial_process_history(&batch);
  put_configuration(*admission, &batch);
  installing_configuration_ = std::move(admission);
  store(std::move(batch), {.kind = PendingWrite::Kind::kAdmission, .node = node}, turn);
}

void Membership::on_admission_durable(NodeNumber node, Turn& turn) {
  apply_effects(change_queue_.abort_all(), turn);
  nonce_ = join_->nonce();
  bootstrap_.reset();
  bootstrap_leader_.clear();
  if (installing_configuration_->cluster_id != current_->cluster_id)
    clock_monitor_.defer_to_peers();
  become_member(node, turn);
  join_->confirm();
  rebuild_ = RebuildController(false);
}

// Assumes the identity `node`, once it is durable together with the configuration.
void Membership::become_member(NodeNumber node, Turn& turn) {
  VORDB_ASSERT(installing_configuration_, "no configuration was being installed");
  current_ = std::exchange(installing_configuration_, nullptr);
  self_ = node;
  paxos_.emplace(self_, clone_detector_.history().current.boot, current_, AcceptorState{});
  messages_to_self_.clear();
  deferred_paxos_requests_.clear();
  failure_detector_.reset(turn.env.clock.monotonic_us());
  health_.unresponsive_nodes.clear();
  peer_processes_ = {};
  clone_detector_ = CloneDetector(clone_detector_.history(), ServiceLevel::kNormal, 0);
  prober_ = AddressProber(options_);
  outsiders_ = {};
  displaced_by_.clear();
  is_contested_ = false;
  removal_logged_ = false;
  move_tracker_.reset(self_);
  change_queue_ = ChangeQueue(options_.shards, 0);
  clock_monitor_.reset_history();
  check_clock(turn);
  notify_shards(NodeRejoined{current_, node}, turn);
  notify_shards(PeerHealth{}, turn);
  set_service_level(ServiceLevel::kNormal, turn);
}

void Membership::end_join(std::optional<ClientError> error, Turn& turn) {
  const std::optional<JoinAttempt> attempt = std::exchange(join_, std::nullopt);
  if (attempt->is_awaiting_admission() && current_->epoch != 0)
    set_service_level(ServiceLevel::kNormal, turn);
  if (attempt->request()) reply_operator(*attempt->request(), std::move(error), turn);
  if (current_->epoch == 0 && options_.initial_members.empty())
    join_ = JoinAttempt::for_first_start(options_, nonce_);
}

// ---- Admitting member

void Membership::receive_join(const pb::JoinRequest& request, Turn& turn) {
  const uint64_t now_us = turn.env.clock.monotonic_us();
  const auto reject = [&](ErrorCode code, std::string message) {
    reply_to_joiner(request.reply_address(), request.nonce(),
                    ClientError{code, Outcome::kRejected, std::move(message), ""}, turn);
  };
  if (!is_member() || has_status(MemberStatus::kJoining) || join_ || is_displaced()) {
    return reject(ErrorCode::kNotReady, "the seed is not currently a member of a cluster");
  }
  if (!request.seed().empty() && request.seed() != options_.node_id) {
    return reject(ErrorCode::kConflict,
                  absl::StrCat("the seed's name is ", options_.node_id, ", not ", request.seed()));
  }
  if (request.rejoin_cluster() != 0 && request.rejoin_cluster() != current_->cluster_hash()) {
    return reject(ErrorCode::kConflict, "the seed now belongs to a different cluster");
  }
  const Member* duplicate = member_by_id(*current_, request.node_id());
  if (duplicate && duplicate->nonce == request.nonce()) {
    return reply_to_joiner(request.reply_address(), request.nonce(), std::nullopt, turn);
  }
  if (duplicate && duplicate->address != request.address() &&
      (duplicate->node == self_ || !is_unresponsive(duplicate->node, turn) ||
       failure_detector_.is_reached_by_peer(*current_, duplicate->node, now_us, timeouts(turn)))) {
    return reject(ErrorCode::kUnavailable,
                  absl::StrCat("a member with this name is running at ", duplicate->address));
  }
  if (duplicate && request.rejoin_cluster() != 0 &&
      failure_detector_.was_seen_recently(duplicate->node, now_us, timeouts(turn))) {
    return reject(ErrorCode::kUnavailable, "a member with this name was active recently");
  }
  if (change_queue_.is_admitting(request.nonce())) return;
  const pb::JoinChallenge& challenge = request.challenge();
  if (!prober_.nonce_sent_us(request.address(), challenge.nonce(), now_us))
    return send_join_challenge(request, duplicate ? duplicate->node : 0, turn);
  const Features features(request.features().begin(), request.features().end());
  ConfigOperation operation;
  operation.kind = ConfigOperation::Kind::kAdmit;
  operation.joiner = {request.node_id(),   request.address(), request.zone(),
                      request.ring_size(), request.nonce(),   features,
                      challenge.replaces()};
  enqueue(std::move(operation),
          {Requester::Kind::kJoiner, request.nonce(), 0, request.reply_address()}, turn);
  deliver_to_self(turn);
}

// Makes the joiner repeat its request from its address. The request may have been delayed for so
// long that its sender is gone and a member has taken over the address.
void Membership::send_join_challenge(const pb::JoinRequest& request, NodeNumber replaces,
                                     Turn& turn) {
  pb::ClusterMessage body;
  body.mutable_join_reply()->set_nonce(request.nonce());
  pb::JoinChallenge* challenge = body.mutable_join_reply()->mutable_challenge();
  challenge->set_address(options_.address);
  challenge->set_nonce(
      prober_.nonce_for(request.address(), turn.env.clock.monotonic_us(), turn.env.random));
  challenge->set_replaces(replaces);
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
