#include "core/cluster/liveness/liveness.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/cluster/config/acceptors.h"
#include "core/cluster/liveness/clock_check.h"
#include "core/env/marks.h"
#include "core/env/membership_fault_points.h"
#include "core/env/membership_knobs.h"

namespace vordb::cluster {

namespace {

// A write may wait for several disk operations in a row, so a disk is slow if one takes this
// fraction of the request timeout.
constexpr uint64_t kSlowDiskDivisor = 4;
// A slow disk gets little traffic, so a moment without a backlog does not show that it has
// recovered.
constexpr uint64_t kSlowDiskPenaltyUs = 30'000'000;
// Free space can fluctuate around the reserve, and homes must not move with each fluctuation.
constexpr uint64_t kFullDiskPenaltyUs = 5'000'000;
// A heartbeat with a longer round trip may have been queued.
constexpr uint64_t kPromptRoundTripUs = 1'000'000;

pb::ClusterMessage config_request() {
  pb::ClusterMessage body;
  body.mutable_config_update()->set_is_request(true);
  return body;
}

}  // namespace

void Liveness::reset(uint64_t now_us) {
  detector_.reset(now_us);
  health_.unresponsive_nodes.clear();
  health_.offline_nodes.clear();
}

void Liveness::record_message(NodeNumber from, uint64_t epoch, bool is_verified, Context& ctx) {
  detector_.record_message(from, epoch, is_verified, ctx.now_us());
  if (epoch > ctx.config().epoch) {
    if (!ctx.node.is_installing() && try_acquire_update_permit(from, ctx))
      ctx.send(from, config_request());
  } else if (epoch < ctx.config().epoch) {
    if (try_acquire_update_permit(from, ctx)) ctx.send(from, ctx.config_update());
  } else if (!ctx.config().is_member(from) && try_acquire_update_permit(from, ctx)) {
    // The sender was removed, and is waiting for confirmation that the others have stored that
    // (C9).
    send_heartbeat(from, ctx);
  }
}

void Liveness::receive_heartbeat(NodeNumber from, const pb::Heartbeat& heartbeat, Context& ctx) {
  ctx.clock_check.record_heartbeat(from, heartbeat, ctx);
  const uint64_t now_us = ctx.now_us();
  const bool has_echo = heartbeat.echo_us() != 0 && heartbeat.echo_us() <= now_us;
  if (has_echo) detector_.record_round_trip(from, now_us - heartbeat.echo_us());
  if (ctx.config().member(from)->site != ctx.options().site) {
    detector_.record_clock_offset(from, heartbeat.start_id(), now_us - heartbeat.sent_us(),
                                  has_echo && now_us - heartbeat.echo_us() < kPromptRoundTripUs);
  }
  detector_.record_health(
      from, {.disk_stalled = heartbeat.disk_stalled(),
             .is_slow = heartbeat.slow(),
             .unresponsive_nodes = {heartbeat.silent().begin(), heartbeat.silent().end()},
             .is_quarantined = heartbeat.quarantined(),
             .is_stopping = heartbeat.stopping(),
             .offline_nodes = {heartbeat.offline().begin(), heartbeat.offline().end()},
             .epoch_in_use = heartbeat.epoch_in_use(),
             .lag_ms = heartbeat.lag_ms(),
             .is_disk_full = heartbeat.disk_full(),
             .is_known = true});
  if (heartbeat.wants_reply() && !has_no_vnodes(ctx.service())) send_heartbeat(from, ctx);
}

void Liveness::request_heartbeats(Context& ctx) const {
  for (const Member& m : ctx.config().members) {
    if (ctx.node.is_peer(m)) send_heartbeat(m.node, ctx, /*wants_reply=*/true);
  }
}

void Liveness::send_heartbeats(Context& ctx) {
  for (const Member& m : ctx.config().members) {
    if (!ctx.node.is_peer(m)) continue;
    // A silent member may have been down for so long that all members known to it are gone.
    const bool send_update = is_unresponsive(m.node, ctx) && try_acquire_update_permit(m.node, ctx);
    if (send_update || ctx.env.buggify(MembershipFaultPoint::kSendExtraConfigUpdate))
      ctx.send(m.node, ctx.config_update());
    if (ctx.env.buggify(MembershipFaultPoint::kRequestExtraConfigUpdate))
      ctx.send(m.node, config_request());
    if (!ctx.env.buggify(MembershipFaultPoint::kSkipHeartbeat)) send_heartbeat(m.node, ctx);
  }
}

void Liveness::send_heartbeat(NodeNumber to, Context& ctx, bool wants_reply) const {
  pb::ClusterMessage body;
  *body.mutable_heartbeat() = make_heartbeat(to, ctx);
  body.mutable_heartbeat()->set_wants_reply(wants_reply);
  ctx.send(to, std::move(body));
}

pb::Heartbeat Liveness::make_heartbeat(NodeNumber to, const Context& ctx) const {
  pb::Heartbeat heartbeat;
  heartbeat.set_boot(ctx.clone_detector.history().current.boot);
  heartbeat.set_start_id(ctx.clone_detector.history().current.id);
  heartbeat.set_position(ctx.env.disk.position());
  heartbeat.set_serving(ctx.clone_detector.is_serving());
  ctx.clock_check.add_clocks(to, &heartbeat, ctx);
  heartbeat.set_disk_stalled(health_.disk_stalled);
  heartbeat.set_disk_full(health_.is_disk_full);
  heartbeat.set_slow(health_.is_slow || is_waiting_to_serve(ctx.service()));
  heartbeat.mutable_silent()->Assign(health_.unresponsive_nodes.begin(),
                                     health_.unresponsive_nodes.end());
  heartbeat.set_starting(is_waiting_to_serve(ctx.service()));
  heartbeat.set_stopping(ctx.node.is_stopping());
  heartbeat.mutable_offline()->Assign(health_.offline_nodes.begin(), health_.offline_nodes.end());
  heartbeat.set_epoch_in_use(ctx.node.epoch_in_use());
  if (const auto lag = lags_ms_.find(to); lag != lags_ms_.end()) heartbeat.set_lag_ms(lag->second);
  return heartbeat;
}

bool Liveness::try_acquire_update_permit(NodeNumber to, const Context& ctx) {
  return detector_.try_acquire_update_permit(to, ctx.now_us(),
                                             ctx.env.knobs.membership.config_update_us);
}

void Liveness::update_own_health(std::vector<NodeNumber> offline_nodes, Context& ctx) {
  const uint64_t now_us = ctx.now_us();
  const DiskBacklog backlog = ctx.env.disk.backlog();
  const uint64_t timeout_us = ctx.options().min_quorum_timeout_us();
  if (backlog.is_stalled() || backlog.age_us >= timeout_us / kSlowDiskDivisor)
    slow_until_us_ = now_us + kSlowDiskPenaltyUs;
  HealthReport health{backlog.is_stalled(), now_us < slow_until_us_, {}};
  if (ctx.env.disk.free_space() != FreeSpace::kEnough) full_until_us_ = now_us + kFullDiskPenaltyUs;
  health.is_disk_full = now_us < full_until_us_;
  health.is_stopping = ctx.node.is_stopping();
  health.offline_nodes = std::move(offline_nodes);
  for (const Member& m : ctx.config().members) {
    if (ctx.node.is_peer(m) && is_unresponsive(m.node, ctx))
      health.unresponsive_nodes.push_back(m.node);
  }
  if (health == health_) return;
  if (health.disk_stalled && !health_.disk_stalled) {
    ctx.env.mark(Mark::kDiskStalled);
    ctx.log(LogLevel::kError,
            absl::StrCat("the disk is stalled: an operation has been pending for ",
                         backlog.age_us / 1000,
                         " ms. This node's replicas reject requests until the "
                         "operation completes; check the data_dir volume"));
  } else if (!health.disk_stalled && health_.disk_stalled) {
    ctx.log(LogLevel::kWarning, "the disk has recovered from its stall");
  }
  if (health.is_disk_full != health_.is_disk_full) {
    ctx.log(LogLevel::kWarning,
            health.is_disk_full
                ? "free disk space is below the reserve (see min_free_mb), so this node's replicas "
                  "reject writes that add data; free up space on the data_dir volume"
                : "free disk space is above the reserve again");
  }
  health_ = std::move(health);
  schedule_heartbeats_now();
}

void Liveness::publish_suspects(Context& ctx) {
  const bool is_starting = !detector_.is_past_grace_period(ctx.now_us(), ctx.timeouts());
  if (detector_.update_suspects(ctx.config(), ctx.self(), health_, is_starting))
    ctx.notify_shards(detector_.peer_health());
}

bool Liveness::has_majority(const Context& ctx) const {
  return has_available_majority(ctx.config(), detector_.peer_health());
}

bool Liveness::is_unresponsive(NodeNumber node, const Context& ctx) const {
  if (ctx.env.buggify(MembershipFaultPoint::kSuspectMember)) return true;
  return detector_.is_unresponsive(node, ctx.now_us(), ctx.timeouts());
}

}  // namespace vordb::cluster
