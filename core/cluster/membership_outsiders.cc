// Membership: outsiders (see OutsiderTracker). A member sends its configuration to every member
// that it finds unresponsive, so a node learns from these updates that another cluster (C37), or
// another history of its own cluster (C38), regards it as a member.
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "core/base/assert.h"
#include "core/cluster/membership.h"
#include "core/cluster/membership/node_startup.h"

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

void report_problem(Outsider& outsider, std::string problem, Turn& turn) {
  if (outsider.problem.empty()) turn.env.telemetry.log(LogLevel::kWarning, problem);
  outsider.problem = std::move(problem);
}

}  // namespace

bool Membership::reaches_majority(const Turn& turn) const {
  std::vector<NodeNumber> reachable = {self_};
  for (const Member& m : current_->members) {
    if (failure_detector_.is_reachable(m.node, turn.env.clock.monotonic_us(), timeouts(turn)))
      reachable.push_back(m.node);
  }
  return has_acceptor_majority(*current_, reachable);
}

// ---- Another cluster (C37)

void Membership::receive_foreign_message(const IncomingMessage& incoming, Turn& turn) {
  if (!is_member()) return;
  const pb::PeerMessage& message = incoming.message;
  const uint64_t now_us = turn.env.clock.monotonic_us();
  if (message.cluster_message().has_heartbeat()) {
    outsiders_.record(message.cluster(), message.from_node(), now_us);
    return update_displacement(turn);
  }
  const pb::Configuration& foreign = message.cluster_message().config_update().configuration();
  const pb::MemberRecord* sender = find_record(foreign, message.from_node());
  const pb::MemberRecord* addressee = find_record(foreign, incoming.addressing.to);
  if (!sender || !addressee || MemberStatus(addressee->status()) == MemberStatus::kRemoved) return;
  const std::string name = absl::StrCat(sender->node_id(), " at ", sender->address());
  Outsider& outsider = outsiders_.record(message.cluster(), message.from_node(), now_us);
  outsider.has_configuration = true;
  report_problem(outsider,
                 absl::StrCat(name, " belongs to another cluster, which expects its member ",
                              addressee->node_id(), " at this node's address"),
                 turn);
  // An admission has its own node record, which must not be overwritten.
  if (addressee->node_id() != options_.node_id || !can_be_displaced(*current_) ||
      is_in_flight(PendingWrite::Kind::kAdmission) || !displaced_by_.empty())
    return;
  pb::NodeRecord record = node_record(options_, clone_detector_.history().current.boot, nonce_);
  record.set_node(self_);
  record.set_displaced_by(name);
  Batch batch;
  put_node(record, &batch);
  store(std::move(batch), {}, turn);
  displace(name, turn);
}

// ---- Another history of this cluster (C38)

bool Membership::is_from_outsider(const pb::PeerMessage& message) const {
  const Member* known = current_->member(message.from_node());
  if (!known) return true;
  // After a restore, a member number may have been assigned twice.
  const pb::ClusterMessage& body = message.cluster_message();
  const pb::MemberRecord* sender = find_record(body.config_update().configuration(), known->node);
  const uint64_t nonce = sender ? sender->nonce() : body.handshake().member_nonce();
  return nonce != 0 && nonce != known->nonce;
}

void Membership::receive_from_outsider(const pb::PeerMessage& message, Turn& turn) {
  const uint64_t now_us = turn.env.clock.monotonic_us();
  const NodeNumber from = message.from_node();
  Outsider& outsider = outsiders_.record(message.cluster(), from, now_us);
  const bool has_majority = reaches_majority(turn);
  const bool is_disk_in_doubt = !has_majority && outsiders_.doubts_disk(message.cluster());
  // A starting node keeps waiting, because all members that know its disk may have been replaced.
  if (is_disk_in_doubt && is_waiting_to_serve(clone_detector_.service()) &&
      message.epoch() > current_->epoch)
    clone_detector_.restart_wait(now_us);
  const pb::ConfigurationUpdate& update = message.cluster_message().config_update();
  if (!update.has_configuration()) return;
  std::shared_ptr<const Configuration> received = decode_update(update, turn);
  const Member* sender = received ? received->member(from) : nullptr;
  if (!sender) return;
  outsider.has_configuration = true;
  if (outsider.address.empty()) outsider.address = sender->address;

  if (can_follow(*current_, *received)) {
    // Either this node lags, or it was restored from a backup. It follows the outsiders if they are
    // a working cluster without it, or if they need its vote and nothing suggests a restore.
    std::vector<NodeNumber> voters = outsiders_.configuration_senders(message.cluster());
    const bool is_cut_off = !has_majority && !is_disk_in_doubt &&
                            failure_detector_.is_past_grace_period(now_us, timeouts(turn));
    if (is_cut_off) voters.push_back(self_);
    if (has_acceptor_majority(*received, voters)) return install(std::move(received), false, turn);
    // Otherwise its own acceptors decide. If the outsider's admission was chosen, one member of
    // every majority has accepted a successor, and completes that round.
    if (paxos_->votes().value && can_propose()) return propose(paxos_->votes().value, turn);
  }
  const uint64_t grace_us = kOutsiderGraceIntervals * timeouts(turn).heartbeat_us;
  if (!has_majority || !is_member() || now_us < outsider.first_seen_us + grace_us) return;
  report_problem(outsider,
                 absl::StrCat(sender->node_id, " at ", outsider.address,
                              " is not a member, because it joined after the backup from which "
                              "this cluster was restored"),
                 turn);
  pb::ClusterMessage body;
  body.mutable_config_update()->set_rejected_node(from);
  send_to(outsider.address, std::move(body), turn);
}

void Membership::receive_rejection(NodeNumber from, Turn& turn) {
  if (is_displaced() || !is_member() || !current_->is_member(from) || reaches_majority(turn))
    return;
  const Member& sender = *current_->member(from);
  displace(absl::StrCat(sender.node_id, " at ", address_of(sender)), turn);
}

// ---- Displacement

void Membership::displace(std::string other_node, Turn& turn) {
  VORDB_ASSERT(displaced_by_.empty() && !other_node.empty(), "displaced twice, or by no node");
  displaced_by_ = std::move(other_node);
  turn.env.telemetry.log(LogLevel::kError, "not serving requests: " + displacement_reason());
  set_service_level(clone_detector_.service(), turn);
}

void Membership::update_displacement(Turn& turn) {
  const bool was_displaced = is_displaced();
  is_contested_ = can_be_displaced(*current_) &&
                  outsiders_.awaits_foreign_configuration(current_->cluster_hash());
  if (!displaced_by_.empty() && !can_be_displaced(*current_) && reaches_majority(turn))
    displaced_by_.clear();
  if (is_displaced() == was_displaced) return;
  turn.env.telemetry.log(LogLevel::kWarning,
                         was_displaced ? "the node is no longer displaced"
                                       : "not serving requests: " + displacement_reason());
  set_service_level(clone_detector_.service(), turn);
}

std::string Membership::displacement_reason() const {
  if (!is_displaced()) return "";
  if (displaced_by_.empty()) {
    return "a node that belongs to another cluster expects a member at this address; waiting to "
           "learn whether this node has lost that member's data directory";
  }
  if (!can_be_displaced(*current_)) {
    return absl::StrCat(displaced_by_,
                        " does not know this node, because the cluster was restored from a backup "
                        "that predates this node's admission. To add this node again, start it "
                        "once with --fresh-start and seed_nodes, which deletes its data");
  }
  return absl::StrCat(
      displaced_by_, " belongs to another cluster, in which ", options_.node_id,
      " is a member. This node created a cluster of its own, because it started with an empty data "
      "directory and without seed_nodes. Restart it with its original data directory or, if that "
      "is lost, once with --fresh-start and seed_nodes. To keep the new cluster instead, run "
      "`vordb-cli cluster force`");
}

}  // namespace vordb::cluster
