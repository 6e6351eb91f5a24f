#include "core/cluster/identity/handshakes.h"

#include <set>

#include "absl/strings/str_cat.h"
#include "core/base/assert.h"
#include "core/cluster/consensus/config_log.h"
#include "core/cluster/liveness/clock_check.h"
#include "core/cluster/liveness/liveness.h"
#include "core/cluster/node/records.h"
#include "core/env/marks.h"
#include "core/env/vnode_knobs.h"

namespace vordb::cluster {

namespace {

constexpr uint32_t kLastStep = 4;
constexpr size_t kMaxLinks = 4096;

ProcessRecord sender_process(const pb::Heartbeat& heartbeat) {
  return {heartbeat.start_id(), heartbeat.boot(), heartbeat.position()};
}

ProcessHistory sender_history(const pb::Handshake& handshake) {
  ProcessHistory history{sender_process(handshake.heartbeat()), from_pb(handshake.last_serving())};
  for (const pb::ProcessRecord& process : handshake.earlier_serving())
    history.earlier_serving.push_back(from_pb(process));
  return history;
}

// A removed member stays listed. Only a forced recovery from another history can omit a member.
bool lists_member(const Configuration& configuration, const Member& member) {
  const Member* listed = configuration.member(member.node);
  return listed && listed->nonce == member.nonce;
}

void mark_clone(const std::string& other_address, Context& ctx) {
  ctx.env.mark(Mark::kDetectClone);
  ctx.log(
      LogLevel::kError,
      absl::StrCat("this disk is a stale clone: member ", ctx.options().node_id, " has served at ",
                   other_address.empty() ? "another address" : other_address,
                   " from a newer copy of the data directory. This disk lacks the writes made to "
                   "that copy, so this process will not serve requests. If this disk is a backup "
                   "restored at the member's own address, and the other members have a majority, "
                   "the node will erase the restored data "
                   "and rejoin the cluster automatically. Otherwise, stop this process, and run "
                   "the member only from the newer copy, or see docs/operations/backup.md"));
  ctx.config_log.abandon_proposal();
  ctx.set_service(ServiceLevel::kClone);
}

}  // namespace

void put_initial_process_history(Batch* batch, Context& ctx) {
  ctx.clone_detector.mark_serving();
  put_process_history(ctx.clone_detector.history(), {}, batch);
}

void Handshakes::reset(const NodeOptions& options) {
  peer_processes_ = {};
  starting_members_.clear();
  prober_ = AddressProber(options);
}

OpId Handshakes::store_process_history(WriteKind kind, Context& ctx) const {
  Batch batch;
  put_process_history(ctx.clone_detector.history(), peer_processes_, &batch);
  return ctx.node.store(std::move(batch), kind, ctx.env.disk);
}

// ---- Other members

const std::string& Handshakes::address_of(const Member& member) const {
  const AcceptedProcess* accepted = peer_processes_.find(member.node);
  return accepted ? accepted->address : member.address;
}

std::set<std::string> Handshakes::candidate_addresses(const Context& ctx) const {
  std::set<std::string> addresses = prober_.hints();
  for (const Member& m : ctx.config().members) {
    if (m.status != MemberStatus::kRemoved) addresses.insert({m.address, address_of(m)});
  }
  addresses.erase(ctx.options().address);
  return addresses;
}

void Handshakes::add_candidates(const pb::Handshake& handshake) {
  prober_.add_hint(handshake.address());
  for (const std::string& address : handshake.member_addresses()) prober_.add_hint(address);
}

bool Handshakes::is_from_stale_disk(NodeNumber from, const pb::Handshake& handshake) const {
  const AcceptedProcess* accepted = peer_processes_.find(from);
  return accepted && accepted->id != handshake.heartbeat().start_id() &&
         !descends_from(sender_history(handshake), accepted->last_serving);
}

void Handshakes::record_heartbeat(NodeNumber from, const pb::Heartbeat& heartbeat, Context& ctx) {
  record_startup(from, heartbeat);
  if (peer_processes_.record_heartbeat(from, sender_process(heartbeat), heartbeat.serving()))
    store_process_history(WriteKind::kProcessHistory, ctx);
}

void Handshakes::record_startup(NodeNumber from, const pb::Heartbeat& heartbeat) {
  if (!peer_processes_.accepts(from, heartbeat.start_id())) return;
  if (heartbeat.starting()) {
    starting_members_.insert(from);
  } else {
    starting_members_.erase(from);
  }
}

void Handshakes::erase_unlisted_members(const Configuration& next, Context& ctx) {
  bool has_changed = false;
  for (const Member& m : ctx.config().members) {
    if (lists_member(next, m)) continue;
    starting_members_.erase(m.node);
    has_changed |= peer_processes_.erase(m.node);
  }
  if (!has_changed) return;
  store_process_history(WriteKind::kProcessHistory, ctx);
  ctx.notify_shards(MemberEndpoints{peer_processes_.endpoints()});
}

void Handshakes::record_lags(const std::map<NodeNumber, uint64_t>& lags_ms, Context& ctx) {
  if (!ctx.node.is_writing() &&
      peer_processes_.record_lags(lags_ms, ctx.clock_check.cluster_time_ms(ctx)))
    store_process_history(WriteKind::kOther, ctx);
}

// A link without a record counts as open, so forgetting them only delays the detection of a crash.
void Handshakes::record_link(LinkChanged link) {
  if (links_.size() == kMaxLinks) links_.clear();
  const std::string address = link.address;
  links_[address] = std::move(link);
}

// A connection to a new process is of no use until that process has been accepted and has started.
std::vector<NodeNumber> Handshakes::offline_members(const Context& ctx) const {
  std::vector<NodeNumber> offline;
  for (const Member& m : ctx.config().members) {
    if (!ctx.node.is_peer(m)) continue;
    const auto link = links_.find(address_of(m));
    const bool is_closed =
        link != links_.end() &&
        (!link->second.is_open || !peer_processes_.accepts(m.node, link->second.start_id));
    if (is_closed || starting_members_.contains(m.node)) offline.push_back(m.node);
  }
  return offline;
}

// ---- Handshakes

// Whether the member is unreachable, or a handshake with it is still needed.
bool Handshakes::is_missing(const Member& member, const Context& ctx) const {
  if (!ctx.liveness.is_reachable(member.node, ctx)) return true;
  const bool accepts = ctx.clone_detector.is_accepted_by(member.node, ctx.now_us(), ctx.timeouts());
  return !peer_processes_.find(member.node) || (!ctx.clone_detector.has_majority() && !accepts);
}

void Handshakes::probe_missing_members(Context& ctx) {
  std::set<std::string> reachable;
  // The first message already reports the member's last known process, so that a stale disk is
  // detected even if no response can get through.
  std::map<std::string, NodeNumber> expected;
  bool has_missing_member = false;
  for (const Member& m : ctx.config().members) {
    if (!ctx.node.is_peer(m)) continue;
    expected[address_of(m)] = m.node;
    if (is_missing(m, ctx)) {
      has_missing_member = true;
    } else {
      reachable.insert(address_of(m));
    }
  }
  if (!has_missing_member) return prober_.clear_hints();
  for (const std::string& address : candidate_addresses(ctx)) {
    if (!reachable.contains(address)) send({address, expected[address]}, ctx);
  }
}

void Handshakes::send(const Step& next, Context& ctx) {
  pb::ClusterMessage body;
  pb::Handshake* handshake = body.mutable_handshake();
  handshake->set_address(ctx.options().address);
  *handshake->mutable_heartbeat() = ctx.liveness.make_heartbeat(next.to, ctx);
  to_pb(ctx.clone_detector.history().last_serving, handshake->mutable_last_serving());
  for (const ProcessRecord& process : ctx.clone_detector.history().earlier_serving)
    to_pb(process, handshake->add_earlier_serving());
  // A removed node may have the only copy of its removal, so its process must be accepted (C23).
  handshake->set_is_clone(has_no_vnodes(ctx.service()) && ctx.node.is_member());
  handshake->set_member_nonce(ctx.node.member()->nonce);
  handshake->set_step(next.step);
  handshake->set_echo_nonce(next.echo_nonce);
  if (next.step < kLastStep) handshake->set_nonce(nonce_for(next.address, ctx));
  for (const Member& m : ctx.config().members) {
    if (m.node != ctx.self() && ctx.liveness.is_reachable(m.node, ctx))
      handshake->add_member_addresses(address_of(m));
  }
  // Report only durable records: otherwise this node could accept a different process after a
  // crash.
  const AcceptedProcess* accepted = peer_processes_.find(next.to);
  if (accepted && !ctx.node.is_writing(WriteKind::kProcessHistory)) {
    pb::KnownStart* known = handshake->mutable_receiver();
    known->set_node(next.to);
    if (const Member* member = ctx.config().member(next.to)) known->set_member_nonce(member->nonce);
    known->set_start_id(accepted->id);
    to_pb(accepted->last_serving, known->mutable_last_serving());
    known->set_serving_address(accepted->serving_address);
  }
  ctx.send_to(next.address, std::move(body));
}

std::optional<Handshakes::Step> Handshakes::response_to(const pb::Handshake& handshake,
                                                        NodeNumber from) {
  const uint32_t step = handshake.step() + 1;
  if (step > kLastStep) return std::nullopt;
  return Step{handshake.address(), from, step, handshake.nonce()};
}

void Handshakes::receive_from_member(const pb::PeerMessage& message, Context& ctx) {
  using Verdict = PeerProcessTracker::Verdict;
  const pb::Handshake& handshake = message.cluster_message().handshake();
  const NodeNumber from = message.from_node();
  // The handshake would undo erase_unlisted_members().
  if (ctx.node.is_writing(WriteKind::kInstall) &&
      !lists_member(ctx.node.installing_configuration(), *ctx.config().member(from)))
    return;
  const uint64_t now_us = ctx.now_us();
  for (const std::string& address : handshake.member_addresses()) prober_.add_hint(address);

  // Record the member's report on this process.
  const std::optional<uint64_t> nonce_sent_us =
      prober_.nonce_sent_us(handshake.address(), handshake.echo_nonce(), now_us);
  ctx.clone_detector.record_handshake(from, *ctx.node.member(), handshake, nonce_sent_us, now_us);
  if (!handshake.is_clone()) ctx.clock_check.record_heartbeat(from, handshake.heartbeat(), ctx);

  // Decide on the member's process, once an echo has verified its address.
  const ProcessHistory history = sender_history(handshake);
  bool has_changed = false;
  if (handshake.is_clone()) {
    has_changed = peer_processes_.record_clone(from, history.current.id);
  } else if (nonce_sent_us) {
    const Verdict verdict = peer_processes_.consider({from, history, handshake.address(),
                                                      handshake.heartbeat().serving(),
                                                      ctx.liveness.is_unresponsive(from, ctx)});
    if (verdict == Verdict::kRejected) ctx.liveness.record_rejected_process(from, now_us);
    has_changed = verdict == Verdict::kUpdated;
    record_startup(from, handshake.heartbeat());
  }

  // Respond when the decision is durable.
  const std::optional<Step> next = response_to(handshake, from);
  if (has_changed) {
    ctx.notify_shards(MemberEndpoints{peer_processes_.endpoints()});
    const OpId op = store_process_history(WriteKind::kProcessHistory, ctx);
    if (next) held_steps_[op] = *next;
  } else if (next) {
    send(*next, ctx);
  }
  if (message.epoch() < ctx.config().epoch && ctx.liveness.try_acquire_update_permit(from, ctx))
    ctx.send_to(handshake.address(), ctx.config_update());
}

void Handshakes::receive_from_outsider(const pb::PeerMessage& message, Context& ctx) {
  const pb::Handshake& handshake = message.cluster_message().handshake();
  for (const std::string& address : handshake.member_addresses()) prober_.add_hint(address);
  if (const auto next = response_to(handshake, message.from_node())) send(*next, ctx);
}

void Handshakes::receive_from_duplicate(const pb::Handshake& handshake, Context& ctx) {
  if (handshake.is_clone()) return;
  const std::optional<Step> next = response_to(handshake, ctx.self());
  if (ctx.clone_detector.is_serving() && next) {
    // This write advances the disk position, so every existing clone of the disk becomes stale.
    const OpId op = store_process_history(WriteKind::kProcessHistory, ctx);
    held_steps_[op] = *next;
    return;
  }
  if (handshake.step() == 1 || !handshake.heartbeat().serving() ||
      !is_waiting_to_serve(ctx.service()))
    return;
  prober_.add_hint(handshake.address());
  ctx.clone_detector.record_duplicate(ctx.now_us());
  if (!descends_from(ctx.clone_detector.history(), sender_process(handshake.heartbeat())))
    return mark_clone(handshake.address(), ctx);
  ctx.clone_detector.restart_wait(ctx.now_us());
}

void Handshakes::on_durable(OpId op, Context& ctx) {
  if (const auto held = held_steps_.extract(op)) send(held.mapped(), ctx);
}

// ---- This process

void Handshakes::check_for_pause(Context& ctx) {
  const uint64_t now_us = ctx.now_us();
  ctx.liveness.start(now_us);
  if (!ctx.clone_detector.detect_pause(now_us, ctx.timeouts())) return;
  prober_.invalidate_nonces();
  ctx.liveness.record_pause(now_us);
}

void Handshakes::run_clone_check(Context& ctx) {
  CloneDetector& detector = ctx.clone_detector;
  const bool is_listening = may_replace_member(ctx.config(), detector.history()) &&
                            ctx.now_us() < ctx.liveness.detector().started_us() +
                                               1000 * ctx.options().first_start_wait_ms;
  const CloneDetector::Inputs now{ctx.now_us(),
                                  ctx.env.clock.wall_ms(),
                                  ctx.liveness.detector().started_us(),
                                  ctx.env.knobs.vnode.hlc_bound_lead_ms,
                                  ctx.timeouts(),
                                  is_listening};
  switch (detector.evaluate(ctx.config(), ctx.self(), ctx.options().address, now)) {
    case CloneDetector::Action::kNone:
      return;
    case CloneDetector::Action::kServe:
      VORDB_ASSERT(is_waiting_to_serve(ctx.service()),
                   "only a process that is waiting for the clone check may begin to serve (C24)");
      if (ctx.node.is_writing(WriteKind::kServing)) return;
      detector.mark_serving();
      store_process_history(WriteKind::kServing, ctx);
      return;
    case CloneDetector::Action::kRejectRequests:
      return ctx.set_service(ServiceLevel::kUnconfirmed);
    case CloneDetector::Action::kMarkClone:
      const CloneDetector::PeerReport* conflict = detector.find_conflict(now.now_us, now.timeouts);
      return mark_clone(conflict ? conflict->serving_address : "", ctx);
  }
}

void Handshakes::store_handover(bool is_complete, Context& ctx) const {
  if (ctx.clone_detector.history().has_handed_over == is_complete) return;
  ctx.clone_detector.set_handed_over(is_complete);
  store_process_history(WriteKind::kOther, ctx);
}

}  // namespace vordb::cluster
