#include "core/cluster/liveness/clock_check.h"

#include <cstdlib>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "core/cluster/liveness/liveness.h"
#include "core/env/marks.h"

namespace vordb::cluster {

namespace {

std::string describe_clock_error(ClockMonitor::State state, int64_t error_ms, uint64_t drift_ms) {
  const char* effect = "the node uses the cluster time instead";
  if (state == ClockMonitor::State::kAhead) effect = "the node rejects writes";
  if (state == ClockMonitor::State::kUnverified)
    effect =
        "the clock has jumped and no peer is reachable to confirm the new time, so the node "
        "ignores the jump";
  return absl::StrCat("the local clock is ", std::abs(error_ms), " ms ",
                      error_ms > 0 ? "ahead of" : "behind",
                      " the cluster time (max_clock_drift_ms is ", drift_ms, "): ", effect,
                      "; check the time synchronization of the hosts");
}

}  // namespace

ClockCheck::ClockCheck(uint64_t stored_ms, bool is_confirmed)
    : monitor_(stored_ms, is_confirmed ? ClockMonitor::Verdict::kConfirmed
                                       : ClockMonitor::Verdict::kUnconfirmed) {}

void ClockCheck::reset(bool defers_to_peers, Context& ctx) {
  if (defers_to_peers) monitor_.defer_to_peers();
  monitor_.reset_history();
  ctx.node.set_quarantined(false);
}

void ClockCheck::add_clocks(NodeNumber to, pb::Heartbeat* heartbeat, const Context& ctx) const {
  const Instant now = ctx.env.clock.now();
  heartbeat->set_wall_ms(now.wall_ms);
  heartbeat->set_sent_us(now.monotonic_us);
  if (const Member* receiver = ctx.config().member(to))
    heartbeat->set_echo_us(monitor_.echo_us(receiver->node_id, now.monotonic_us));
  heartbeat->set_hlc_ms(monitor_.hlc_ms(now.monotonic_us));
  heartbeat->set_hlc_confirmed(is_confirmed());
  heartbeat->set_quarantined(ctx.node.is_quarantined());
}

void ClockCheck::record_heartbeat(NodeNumber from, const pb::Heartbeat& heartbeat,
                                  const Context& ctx) {
  if (!ctx.config().is_member(from)) return;
  monitor_.record(
      ctx.config().member(from)->node_id,
      {heartbeat.wall_ms(), heartbeat.sent_us(), heartbeat.echo_us(), heartbeat.hlc_ms(),
       heartbeat.hlc_confirmed(), ctx.config().member(from)->site != ctx.options().site},
      ctx.env.clock.now());
}

void ClockCheck::record_before_joining(const pb::PeerMessage& message, const Context& ctx) {
  const pb::BootstrapHello& hello = message.cluster_message().bootstrap_hello();
  if (hello.wall_ms() != 0)
    monitor_.record(hello.node_id(), {hello.wall_ms()}, ctx.env.clock.now());
  const pb::JoinReply& reply = message.cluster_message().join_reply();
  for (const pb::MemberRecord& member : reply.configuration().members()) {
    if (member.node() == message.from_node() && reply.wall_ms() != 0)
      monitor_.record(
          member.node_id(),
          {.wall_ms = reply.wall_ms(), .is_remote = member.site() != ctx.options().site},
          ctx.env.clock.now());
  }
}

void ClockCheck::update(Context& ctx) {
  using State = ClockMonitor::State;
  // A starting node takes its first time from its own site, whichever site responds first (S12).
  const auto is_local = [&](const Member& m) { return m.site == ctx.options().site; };
  const bool awaits_site =
      !monitor_.has_time() && std::ranges::any_of(ctx.config().members, [&](const Member& m) {
        return ctx.node.is_peer(m) && is_local(m) &&
               ctx.liveness.detector().peer_health().is_available(m.node);
      });
  std::vector<std::string_view> peers;
  for (const Member& m : ctx.config().members) {
    if (ctx.node.is_peer(m) && (!awaits_site || is_local(m))) peers.push_back(m.node_id);
  }
  const Instant now = ctx.env.clock.now();
  const uint64_t drift_ms = ctx.options().max_clock_drift_ms;
  const State before = monitor_.state();
  if (!monitor_.update(peers, drift_ms, now)) return;
  const State state = monitor_.state();
  ctx.notify_shards(ClockStatus{state == State::kAhead, monitor_.cluster_offset_ms(),
                                state == State::kAwaitingPeer, !is_confirmed()});
  const bool is_quarantined = monitor_.verdict() == ClockMonitor::Verdict::kQuarantined;
  if (is_quarantined != ctx.node.is_quarantined()) set_quarantined(is_quarantined, ctx);
  if (state == before || state == State::kAwaitingPeer) return;
  if (state == State::kInSync)
    return ctx.log(LogLevel::kInfo, "the local clock agrees with the cluster time");
  const int64_t error_ms = clock_offset_ms(now) - *monitor_.cluster_offset_ms();
  ctx.log(LogLevel::kError, describe_clock_error(state, error_ms, drift_ms));
}

uint64_t ClockCheck::cluster_time_ms(const Context& ctx) const {
  const Instant now = ctx.env.clock.now();
  const int64_t own_ms = clock_offset_ms(now);
  const int64_t error_ms = own_ms - monitor_.cluster_offset_ms().value_or(own_ms);
  return now.wall_ms - uint64_t(error_ms);
}

std::vector<std::pair<NodeNumber, int64_t>> ClockCheck::skews_ms(const LocalNode& node) const {
  std::vector<std::pair<NodeNumber, int64_t>> leads;
  for (const Member& m : node.configuration()->members) {
    if (!node.is_peer(m)) continue;
    if (const auto lead_ms = monitor_.lead_ms(m.node_id)) leads.emplace_back(m.node, *lead_ms);
  }
  return leads;
}

void ClockCheck::set_quarantined(bool is_quarantined, Context& ctx) const {
  ctx.node.set_quarantined(is_quarantined);
  if (has_no_vnodes(ctx.service())) return;
  if (ctx.service() == ServiceLevel::kNormal) ctx.set_service(ServiceLevel::kNormal);
  ctx.liveness.schedule_heartbeats_now();
  if (!is_quarantined) {
    return ctx.log(LogLevel::kWarning,
                   is_confirmed()
                       ? "the quarantine has ended: a member has confirmed the node's timestamps"
                       : "the quarantine is suspended: no member is reachable, so the node serves "
                         "requests on its own");
  }
  const uint64_t now_us = ctx.now_us();
  ctx.env.mark(Mark::kQuarantineNode);
  const int64_t lead_ms =
      clock_offset_ms({monitor_.hlc_ms(now_us), now_us}) - *monitor_.cluster_offset_ms();
  ctx.log(
      LogLevel::kError,
      absl::StrCat(
          "the node is quarantined: its timestamps are too far ahead of all reachable members and "
          "could make keys expire early. Its logical clock (HLC) is at Unix time ",
          monitor_.hlc_ms(now_us), " ms, which is ", lead_ms,
          " ms ahead of the cluster time. The node rejects data requests and replicates nothing "
          "until the cluster time catches up. Correct the system clock and restart the node. If "
          "the error remains, start the node once with --fresh-start and seed_nodes. Warning: "
          "--fresh-start deletes this node's data, so writes stored only on this node are lost"));
}

}  // namespace vordb::cluster
