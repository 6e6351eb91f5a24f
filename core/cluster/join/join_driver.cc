#include "core/cluster/join/join_driver.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "core/base/host_port.h"
#include "core/cluster/consensus/config_log.h"
#include "core/cluster/identity/handshakes.h"
#include "core/cluster/identity/outsiders.h"
#include "core/cluster/join/bootstrap_driver.h"
#include "core/cluster/node/records.h"
#include "core/env/membership_fault_points.h"
#include "core/env/membership_knobs.h"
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

JoinAttempt::NodeState node_state(const Context& ctx) {
  return {ctx.config(), ctx.bootstrap.protocol(), ctx.node.is_writing()};
}

// Whether the node may rejoin, that is, it was not removed by an operator. Its old member may also
// have been removed by its own join request, if the response was lost.
bool may_rejoin(const Context& ctx) {
  if (ctx.node.is_member() || ctx.rebuild.is_leaving()) return true;
  const Member* duplicate = member_by_id(ctx.config(), ctx.options().node_id);
  return duplicate && duplicate->node != ctx.self() && duplicate->nonce == ctx.node.nonce();
}

}  // namespace

JoinDriver::JoinDriver(const LocalNode& node) {
  if (!node.has_cluster() && node.options().initial_members.empty())
    attempt_ = JoinAttempt::for_first_start(node.options(), node.nonce());
}

void JoinDriver::begin(const ClusterChange& change, Context& ctx) {
  const auto reply = [&](std::optional<ClientError> error) {
    respond({Requester::Kind::kOperator, change.request}, std::move(error), ctx);
  };
  if (attempt_ && (attempt_->request() || !attempt_->is_awaiting_admission()))
    return reply(conflict("the node is already joining a cluster"));
  const std::optional<Seed> seed = parse_seed(change.node);
  if (!seed) {
    return reply(ClientError{ErrorCode::kBadRequest, Outcome::kRejected,
                             "invalid seed: expected host:port or name@host[:port]", ""});
  }
  if (seed->address == ctx.options().address)
    return reply(conflict("a node cannot be its own seed"));
  const LocalNode& node = ctx.node;
  if (!node.has_cluster()) {
    if (node.is_installing() || ctx.bootstrap.protocol()->record().entry)
      return reply(conflict("the node is bootstrapping a cluster"));
    attempt_.emplace(ctx.options(), *seed, node.nonce(), change.request, ctx.now_us());
    return;
  }
  // Joining erases the disk, and a clone may hold data that is still needed.
  if (has_no_vnodes(ctx.service()))
    return reply(not_empty("the node holds data that it is not serving"));
  if (node.is_displaced() && !can_be_displaced(ctx.config()))
    return reply(not_empty(ctx.outsiders.displacement_reason(node)));
  if (node.is_member()) {
    for (const Member& m : ctx.config().members) {
      if (!node.is_peer(m)) continue;
      if (m.address == seed->address) return reply(std::nullopt);
      return reply(not_empty("the node already belongs to a cluster with other members"));
    }
    const auto& names = ctx.config().bucket_names;
    if (std::any_of(names.begin(), names.end(),
                    [](const auto& row) { return !is_default_bucket(row.second); }))
      return reply(not_empty("the node has non-default buckets"));
    if (!ctx.config().users.empty()) return reply(not_empty("the node has users"));
  }
  if (is_waiting_to_serve(ctx.service())) {
    return reply(ClientError{ErrorCode::kNotReady, Outcome::kRejected, "the node is still starting",
                             "retry"});
  }
  // Until its leave has completed, this node may have the only copy of its removal (C9).
  const ChangeQueue& queue = ctx.config_log.queue();
  if (node.is_installing() || !queue.is_empty() || queue.has_pending_leaves())
    return reply(conflict("a configuration change is in progress"));
  attempt_.emplace(ctx.options(), *seed, ctx.env.random.next() | 1, change.request, ctx.now_us());
  attempt_->pause();
  ctx.set_service(ServiceLevel::kReadOnly);
}

// Other members have relied on data that this disk lacks. The node persists that fact before it
// rejoins: after a crash, the disk might have advanced too far to be detected as stale again.
void JoinDriver::discard_disk(std::string_view reason, Context& ctx) {
  if (attempt_ || !may_rejoin(ctx)) return;
  ctx.log(
      LogLevel::kError,
      std::string(reason) + "; discarding its data and fetching it again from the other members");
  ctx.config_log.abandon_proposal();
  // After a restart the node must repeat the same request, which may already have been granted.
  ctx.node.set_nonce(ctx.env.random.next() | 1);
  pb::NodeRecord record = ctx.node_record();
  record.set_outdated(true);
  Batch batch;
  put_node(record, &batch);
  ctx.node.store(std::move(batch), WriteKind::kOther, ctx.env.disk);
  begin_rejoin(ctx);
}

// The vnodes stop first, so that none of their commits can follow the batch that erases the disk.
void JoinDriver::begin_rejoin(Context& ctx) {
  if (attempt_ || !may_rejoin(ctx)) return;
  std::vector<std::string> others;
  for (const Member& m : ctx.config().members) {
    if (ctx.node.is_peer(m)) others.push_back(ctx.handshakes.address_of(m));
  }
  attempt_ = JoinAttempt::for_rejoin(ctx.options(), std::move(others), ctx.node.nonce());
  ctx.set_service(ServiceLevel::kNoData);
}

void JoinDriver::tick(Context& ctx) {
  const uint64_t now_us = ctx.now_us();
  if (ctx.service() == ServiceLevel::kNoData) begin_rejoin(ctx);
  // Without a majority, the operator must choose the side to keep, and may still need this data.
  if (ctx.service() == ServiceLevel::kClone &&
      ctx.clone_detector.detect_restored_backup(ctx.options().address, now_us, ctx.timeouts()) &&
      ctx.clone_detector.has_reports_of_majority(ctx.config(), now_us, ctx.timeouts()))
    discard_disk("this disk is a stale backup that replaced the member's current disk", ctx);
  if (!attempt_) return;
  if (attempt_->is_confirming()) {
    if (ctx.node.has_status(MemberStatus::kUp) &&
        ctx.config_log.queue().min_shard_epoch() == ctx.config().epoch)
      return finish(std::nullopt, ctx);
    if (!ctx.node.is_member())
      return finish(conflict("the node was removed before its join completed"), ctx);
  }
  apply(attempt_->tick({now_us, ctx.env.random, ctx.env.knobs.membership}, node_state(ctx)), ctx);
}

// A node may join only after every shard has repeatedly reported that it rejects mutations, has
// none in flight, and holds no data.
void JoinDriver::receive_shard_report(const ShardReport& report, Context& ctx) {
  if (!attempt_ || !attempt_->is_waiting_for(report)) return;
  if (report.has_data) return finish(not_empty("the node holds data"), ctx);
  if (ctx.env.buggify(MembershipFaultPoint::kRestartEmptyCheck))
    return attempt_->reset_empty_reports(report.shard);
  attempt_->record_empty_report(report.shard, ctx.env.knobs.membership.join_empty_reports);
}

void JoinDriver::receive_reply(const pb::JoinReply& reply, Context& ctx) {
  if (attempt_) apply(attempt_->receive(reply, node_state(ctx)), ctx);
}

void JoinDriver::apply(JoinEffects effects, Context& ctx) {
  if (effects.outgoing) ctx.send_to(effects.outgoing->first, std::move(effects.outgoing->second));
  if (!effects.warning.empty()) ctx.log(LogLevel::kWarning, effects.warning);
  if (effects.failure) finish(std::move(effects.failure), ctx);
  if (effects.admission) store_admission(std::move(effects.admission), effects.node, ctx);
}

// Erases the old state and stores the new identity and the admitting configuration in one batch.
void JoinDriver::store_admission(std::shared_ptr<const Configuration> admission, NodeNumber number,
                                 Context& ctx) {
  // Another configuration is being stored. The node will retry its request.
  if (ctx.node.is_installing()) return;
  VORDB_ASSERT(!ctx.node.has_cluster() || !ctx.clone_detector.is_serving() ||
                   ctx.service() == ServiceLevel::kReadOnly,
               "the store would be erased while the node accepts writes");
  VORDB_ASSERT(admission->is_member(number), "the admission does not contain this node");
  attempt_->begin_storing();
  ctx.config_log.abandon_proposal();
  Batch batch;
  for (Family family = 1; family <= ctx.options().column_families; ++family) {
    batch.erase_family(family);
  }
  batch.erase_range(kMetaFamily, vnode::vnode_states_begin(), vnode::vnode_states_end());
  batch.erase_range(kMetaFamily, vnode::hlc_upper_bounds_begin(), vnode::hlc_upper_bounds_end());
  batch.erase_range(kMetaFamily, vnode::journals_begin(), vnode::journals_end());
  batch.erase(kMetaFamily, vnode::acceptor_record_key());
  batch.erase(kMetaFamily, vnode::corruption_record_key());
  pb::NodeRecord record = ctx.node_record();
  record.set_node(number);
  record.set_nonce(attempt_->nonce());
  put_node(record, &batch);
  put_initial_process_history(&batch, ctx);
  ctx.node.begin_install(std::move(admission), number, std::move(batch), WriteKind::kAdmission,
                         ctx.env.disk);
}

void JoinDriver::on_admitted(LocalNode& node) {
  node.set_nonce(attempt_->nonce());
  attempt_->confirm();
}

void JoinDriver::finish(std::optional<ClientError> error, Context& ctx) {
  if (attempt_->is_awaiting_admission() && ctx.node.has_cluster())
    ctx.set_service(ServiceLevel::kNormal);
  if (attempt_->request())
    respond({Requester::Kind::kOperator, *attempt_->request()}, std::move(error), ctx);
  // A node that is still not in a cluster returns to its own seeds.
  *this = JoinDriver(ctx.node);
}

}  // namespace vordb::cluster
