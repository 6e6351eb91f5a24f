#include "core/cluster/identity/outsiders.h"

#include <algorithm>
#include <memory>

#include "absl/strings/str_cat.h"
#include "core/base/assert.h"
#include "core/cluster/config/acceptors.h"
#include "core/cluster/consensus/config_log.h"
#include "core/cluster/identity/handshakes.h"
#include "core/cluster/liveness/liveness.h"
#include "core/cluster/node/records.h"
#include "core/env/marks.h"

namespace vordb::cluster {

namespace {

// A new member is an outsider only briefly, so an outsider is rejected after this many heartbeats.
constexpr uint64_t kOutsiderGraceIntervals = 3;

// Returns null unless `node` is in the configuration.
const pb::MemberRecord* find_record(const pb::Configuration& configuration, NodeNumber node) {
  for (const pb::MemberRecord& member : configuration.members()) {
    if (member.node() == node) return &member;
  }
  return nullptr;
}

void report_problem(Outsider& outsider, std::string problem, const Context& ctx) {
  if (outsider.problem.empty()) ctx.log(LogLevel::kWarning, problem);
  outsider.problem = std::move(problem);
}

// Whether this node and the members that it receives messages from are a majority.
bool reaches_majority(const Context& ctx, bool counts_clones = false) {
  std::vector<NodeNumber> reachable = {ctx.self()};
  for (const Member& m : ctx.config().members) {
    if (ctx.liveness.is_reachable(m.node, ctx) ||
        (counts_clones && ctx.clone_detector.is_clone(m.node, ctx.now_us(), ctx.timeouts())))
      reachable.push_back(m.node);
  }
  return has_acceptor_majority(ctx.config(), reachable);
}

// Returns true if the sender is a member that a forced recovery has removed, and notifies it. It
// could otherwise go on acknowledging writes that never merge (F4).
bool notify_former_member(const pb::PeerMessage& message, Context& ctx) {
  const std::vector<uint64_t>& former = ctx.config().former_clusters;
  if (!std::ranges::contains(former, message.cluster())) return false;
  const pb::ClusterMessage& received = message.cluster_message();
  if (!received.has_handshake()) return true;  // these are sent to all unresponsive members
  // A survivor may have yet to install the result, unless it runs from an earlier backup. An
  // outsider was admitted by the lost members alone.
  if (!is_from_outsider(message, ctx.config()) && ctx.config().is_member(message.from_node()) &&
      !ctx.handshakes.is_from_stale_disk(message.from_node(), received.handshake()))
    return true;
  pb::ClusterMessage body;
  body.mutable_force_notice()->set_former_cluster(message.cluster());
  body.mutable_force_notice()->set_member_nonce(received.handshake().member_nonce());
  ctx.send_to(received.handshake().address(), std::move(body));
  return true;
}

}  // namespace

// ---- Another cluster (C37)

void Outsiders::receive_foreign(const pb::PeerMessage& message, NodeNumber addressee,
                                Context& ctx) {
  if (!ctx.node.is_member()) return;
  // The sender may be a survivor of an interrupted forced recovery, at a new address (F2).
  if (message.cluster_message().has_handshake())
    ctx.handshakes.add_candidates(message.cluster_message().handshake());
  if (notify_former_member(message, ctx)) return;
  if (message.cluster_message().has_heartbeat()) {
    tracker_.record(message.cluster(), message.from_node(), ctx.now_us());
    return update_displacement(ctx);
  }
  const pb::Configuration& foreign = message.cluster_message().config_update().configuration();
  const pb::MemberRecord* sender = find_record(foreign, message.from_node());
  const pb::MemberRecord* expected = find_record(foreign, addressee);
  if (!sender || !expected || MemberStatus(expected->status()) == MemberStatus::kRemoved) return;
  const std::string name = absl::StrCat(sender->node_id(), " at ", sender->address());
  Outsider& outsider = tracker_.record(message.cluster(), message.from_node(), ctx.now_us());
  outsider.has_configuration = true;
  report_problem(outsider,
                 absl::StrCat(name, " belongs to another cluster, which expects its member ",
                              expected->node_id(), " at this node's address"),
                 ctx);
  // An admission has its own node record, which must not be overwritten.
  if (!can_be_displaced(ctx.config()) || ctx.node.is_writing(WriteKind::kAdmission) ||
      !displaced_by_.empty())
    return;
  // The names need not match, because a node can lose its name together with its data directory.
  const std::string witness =
      absl::StrCat(name, ", which expects its member ", expected->node_id(), " at this address,");
  pb::NodeRecord record = ctx.node_record();
  record.set_displaced_by(witness);
  Batch batch;
  put_node(record, &batch);
  ctx.node.store(std::move(batch), WriteKind::kOther, ctx.env.disk);
  displace(witness, ctx);
}

void Outsiders::receive_notice(NodeNumber from, const pb::ForceNotice& notice, Context& ctx) {
  // An installation is the admission to another cluster, or the forced recovery of this node.
  if (is_superseded() || !ctx.node.is_member() || ctx.node.is_installing() ||
      notice.former_cluster() != ctx.config().cluster_hash() ||
      notice.member_nonce() != ctx.node.member()->nonce)
    return;
  const Member* sender = ctx.config().member(from);
  displaced_by_ = sender ? sender->node_id : "another node";
  superseded_cluster_ = notice.former_cluster();
  pb::NodeRecord record = ctx.node_record();
  record.set_displaced_by(displaced_by_);
  record.set_superseded_cluster(superseded_cluster_);
  Batch batch;
  put_node(record, &batch);
  ctx.node.store(std::move(batch), WriteKind::kOther, ctx.env.disk);
  publish_displacement(LogLevel::kError, ctx);
}

// ---- Another history of this cluster (C38)

bool is_from_outsider(const pb::PeerMessage& message, const Configuration& current) {
  const Member* known = current.member(message.from_node());
  if (!known) return true;
  // After a restore, a member number may have been assigned twice.
  const pb::ClusterMessage& body = message.cluster_message();
  const pb::MemberRecord* sender = find_record(body.config_update().configuration(), known->node);
  const uint64_t nonce = sender ? sender->nonce() : body.handshake().member_nonce();
  return nonce != 0 && nonce != known->nonce;
}

void Outsiders::record_handshake(const pb::PeerMessage& message, const Context& ctx) {
  const pb::Handshake& handshake = message.cluster_message().handshake();
  const pb::KnownStart& reported = handshake.receiver();
  Outsider& outsider = tracker_.record(message.cluster(), message.from_node(), ctx.now_us());
  outsider.address = handshake.address();
  outsider.has_handshake = true;
  outsider.saw_newer_disk |=
      is_report_on(reported, *ctx.node.member()) &&
      !descends_from(ctx.clone_detector.history(), from_pb(reported.last_serving()));
}

void Outsiders::receive(const pb::PeerMessage& message, Context& ctx) {
  const uint64_t now_us = ctx.now_us();
  const NodeNumber from = message.from_node();
  Outsider& outsider = tracker_.record(message.cluster(), from, now_us);
  const bool has_majority = reaches_majority(ctx);
  const bool is_disk_in_doubt = !has_majority && tracker_.doubts_disk(message.cluster());
  // A starting node keeps waiting, because all members that know its disk may have been replaced.
  if (is_disk_in_doubt && is_waiting_to_serve(ctx.service()) &&
      message.epoch() > ctx.config().epoch)
    ctx.clone_detector.restart_wait(now_us);
  const pb::ConfigurationUpdate& update = message.cluster_message().config_update();
  if (!update.has_configuration()) return;
  absl::StatusOr<Configuration> received = decode_update(update, ctx);
  const Member* sender = received.ok() ? received->member(from) : nullptr;
  if (!sender) return;
  outsider.has_configuration = true;
  if (outsider.address.empty()) outsider.address = sender->address;

  if (can_follow(ctx.config(), *received)) {
    // Either this node lags, or it was restored from a backup. It follows the outsiders if they are
    // a working cluster without it, or if they need its vote and nothing suggests a restore.
    std::vector<NodeNumber> voters = tracker_.configuration_senders(message.cluster());
    const bool is_cut_off = !has_majority && !is_disk_in_doubt &&
                            ctx.liveness.detector().is_past_grace_period(now_us, ctx.timeouts());
    if (is_cut_off) voters.push_back(ctx.self());
    if (has_acceptor_majority(*received, voters)) {
      auto chosen = std::make_shared<const Configuration>(*std::move(received));
      return ctx.config_log.install(std::move(chosen), ctx);
    }
    // Otherwise its own acceptors decide. If the outsider's admission was chosen, one member of
    // every majority has accepted a successor, and completes that round.
    if (ctx.config_log.can_resume_round(ctx)) return ctx.config_log.resume_round(ctx);
  }
  const uint64_t grace_us = kOutsiderGraceIntervals * ctx.timeouts().heartbeat_us;
  // A majority of clones may have admitted the outsider before they were detected (C24).
  if (!reaches_majority(ctx,
                        /*counts_clones=*/!is_disk_in_doubt && ctx.clone_detector.is_serving()) ||
      !ctx.node.is_member() || now_us < outsider.first_seen_us + grace_us)
    return;
  report_problem(outsider,
                 absl::StrCat(sender->node_id, " at ", outsider.address,
                              " is not a member, because it joined after the backup from which "
                              "this cluster was restored"),
                 ctx);
  pb::ClusterMessage body;
  body.mutable_config_update()->set_rejected_node(from);
  ctx.send_to(outsider.address, std::move(body));
}

void Outsiders::receive_rejection(NodeNumber from, Context& ctx) {
  if (is_displaced() || !ctx.node.is_member() || !ctx.config().is_member(from) ||
      reaches_majority(ctx))
    return;
  const Member& sender = *ctx.config().member(from);
  displace(absl::StrCat(sender.node_id, " at ", ctx.handshakes.address_of(sender)), ctx);
}

// ---- Displacement

void Outsiders::tick(Context& ctx) {
  tracker_.expire(ctx.now_us(), ctx.timeouts().wait_us);
  update_displacement(ctx);
}

void Outsiders::displace(std::string other_node, Context& ctx) {
  VORDB_ASSERT(displaced_by_.empty() && !other_node.empty(), "displaced twice, or by no node");
  displaced_by_ = std::move(other_node);
  ctx.env.mark(Mark::kDisplaceNode);
  publish_displacement(LogLevel::kError, ctx);
}

void Outsiders::update_displacement(Context& ctx) {
  const Configuration& current = ctx.config();
  is_contested_ =
      can_be_displaced(current) && tracker_.awaits_foreign_configuration(current.cluster_hash());
  if (is_superseded()
          ? superseded_cluster_ != current.cluster_hash()
          : !displaced_by_.empty() && !can_be_displaced(current) && reaches_majority(ctx)) {
    displaced_by_.clear();
    superseded_cluster_ = 0;
  }
  if (is_displaced() != ctx.node.is_displaced()) publish_displacement(LogLevel::kWarning, ctx);
}

void Outsiders::publish_displacement(LogLevel level, Context& ctx) const {
  ctx.log(level, is_displaced() ? "not serving requests: " + displacement_reason(ctx.node)
                                : "the node is no longer displaced");
  ctx.node.set_displaced(is_displaced());
  ctx.set_service(ctx.service());
}

std::string Outsiders::displacement_reason(const LocalNode& node) const {
  if (displaced_by_.empty()) {
    return "a node that belongs to another cluster expects a member at this address; waiting to "
           "learn whether this node has lost that member's data directory";
  }
  if (is_superseded()) {
    return absl::StrCat(
        displaced_by_,
        " has continued without this node, in a forced recovery. To add this node again, start it "
        "once with --fresh-start and seed_nodes, which deletes its data. To export that data "
        "first, run `vordb-cli cluster force` on it, which creates a separate cluster, and then "
        "`vordb-cli dump`");
  }
  if (!can_be_displaced(*node.configuration())) {
    return absl::StrCat(displaced_by_,
                        " does not know this node, because the cluster was restored from a backup "
                        "that predates this node's admission. To add this node again, start it "
                        "once with --fresh-start and seed_nodes, which deletes its data");
  }
  return absl::StrCat(
      displaced_by_,
      " belongs to another cluster. This node created a cluster of its own, because it started "
      "with an empty data directory and without seed_nodes. Restart it with that member's node_id "
      "and its original data directory or, if that is lost, once with --fresh-start and "
      "seed_nodes. To keep the new cluster instead, run `vordb-cli cluster force`");
}

void Outsiders::check(const LocalNode& node) const {
  tracker_.check();
  VORDB_ASSERT(is_displaced() == node.is_displaced(), "a displacement was not published");
}

}  // namespace vordb::cluster
