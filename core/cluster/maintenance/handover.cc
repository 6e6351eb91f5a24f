#include "core/cluster/maintenance/handover.h"

#include <algorithm>
#include <utility>

#include "core/cluster/config/acceptors.h"
#include "core/cluster/config/homes.h"
#include "core/cluster/identity/handshakes.h"
#include "core/cluster/join/join_driver.h"
#include "core/cluster/liveness/liveness.h"
#include "core/env/marks.h"

namespace vordb::cluster {

namespace {

// A handover fails after this long without progress.
constexpr uint64_t kHandoverStallUs = 10'000'000;

// Whether the reports reflect the configuration, and whether the node is stopping.
bool are_current(std::span<const ShardReport> reports, const Context& ctx) {
  return std::all_of(reports.begin(), reports.end(), [&](const ShardReport& report) {
    return report.epoch == ctx.config().epoch && report.is_stopping == ctx.node.is_stopping();
  });
}

bool any_report(std::span<const ShardReport> reports, bool ShardReport::* flag) {
  return std::any_of(reports.begin(), reports.end(),
                     [&](const ShardReport& report) { return report.*flag; });
}

ConfigOperation home_operation(ConfigOperation::Kind kind, std::span<const ShardReport> reports,
                               const Context& ctx) {
  ConfigOperation operation;
  operation.kind = kind;
  operation.node = ctx.self();
  for (const ShardReport& report : reports) {
    operation.home_moves.insert(operation.home_moves.end(), report.home_moves.begin(),
                                report.home_moves.end());
  }
  return operation;
}

// Only the members of this node's site send it commands.
std::vector<NodeNumber> site_peers(const Context& ctx) {
  std::vector<NodeNumber> peers = ctx.config().site_members(ctx.config().site_of(ctx.self()));
  std::erase(peers, ctx.self());
  return peers;
}

// Whether `predicate` holds for the last health report of any available member of this site.
template <typename Predicate>
bool any_available_member(const Context& ctx, Predicate&& predicate) {
  const FailureDetector& detector = ctx.liveness.detector();
  const std::vector<NodeNumber> peers = site_peers(ctx);
  return std::any_of(peers.begin(), peers.end(), [&](NodeNumber peer) {
    return detector.peer_health().is_available(peer) && predicate(detector.health_of(peer));
  });
}

// Whether planned stops alone have cost the majority, as when all members are stopped one by one.
bool has_stopped_majority(const Context& ctx) {
  std::vector<NodeNumber> running = acceptors(ctx.config());
  std::erase_if(running, [&](NodeNumber node) { return ctx.config().is_stopping(node); });
  return !has_acceptor_majority(ctx.config(), running);
}

// Whether the home of the move is unusable for all owners that this node reaches. Otherwise only a
// link is broken, and an owner that reaches both ends moves the home without a failover.
bool is_failure_confirmed(const HomeMove& move, const Context& ctx) {
  const FailureDetector& detector = ctx.liveness.detector();
  const SiteId site = ctx.config().site_of(ctx.self());
  const NodeNumber home = ctx.config().home(move.placement, site).node;
  const HealthReport& own = detector.health_of(home);
  if (home == ctx.self() || !ctx.config().is_member(home) || own.disk_stalled ||
      own.is_quarantined || ctx.config().member(home)->status == MemberStatus::kDown)
    return true;
  return std::ranges::all_of(ctx.config().owners(move.placement, site), [&](NodeNumber owner) {
    const HealthReport& report = detector.health_of(owner);
    return owner == ctx.self() || !detector.peer_health().is_available(owner) ||
           contains(report.unresponsive_nodes, home) || contains(report.offline_nodes, home) ||
           contains(own.unresponsive_nodes, owner);
  });
}

}  // namespace

void Handover::begin_stop(const Requester& requester, Context& ctx) {
  if (stop_) finish_stop("a later request has taken over the handover", ctx);
  if (!ctx.node.is_member() || !ctx.config().has_database() || site_peers(ctx).empty() ||
      ctx.join.is_joining() || ctx.node.restricted(ctx.service()) != ServiceLevel::kNormal)
    return respond(requester, std::nullopt, ctx);
  stop_ = Stop{requester, ctx.now_us() + kHandoverStallUs};
  ctx.node.set_stopping(true);
  ctx.notify_shards(NodeStopping{});
}

void Handover::cancel_stop(const Requester& requester, Context& ctx) {
  if (stop_) finish_stop("the handover was cancelled", ctx);
  ctx.handshakes.store_handover(/*is_complete=*/false, ctx);
  ctx.node.set_stopping(false);
  ctx.notify_shards(NodeStopping{.is_stopping = false});
  respond(requester, std::nullopt, ctx);
}

void Handover::advance(std::span<const ShardReport> reports, Context& ctx) {
  replace_homes(reports, ctx);
  if (stop_) return advance_stop(reports, ctx);
  if (ctx.node.is_stopping() || !ctx.node.is_member() || ctx.join.is_joining() ||
      ctx.node.restricted(ctx.service()) != ServiceLevel::kNormal || !are_current(reports, ctx))
    return;
  // A node that suspects this one would fall back as soon as this one is a home.
  if (any_available_member(ctx, [&](const HealthReport& report) {
        return !report.is_known || contains(report.unresponsive_nodes, ctx.self()) ||
               contains(report.offline_nodes, ctx.self());
      }))
    return;
  using Kind = ConfigOperation::Kind;
  if (ctx.config().is_stopping(ctx.self())) {
    if (!any_report(reports, &ShardReport::is_catching_up))
      ctx.config_log.submit_internal(home_operation(Kind::kResume, {}, ctx), ctx);
    return;
  }
  ConfigOperation claims = home_operation(Kind::kClaimHomes, reports, ctx);
  if (!claims.home_moves.empty() && ctx.node.has_status(MemberStatus::kUp) &&
      !ctx.liveness.own_health().is_slow)
    ctx.config_log.submit_internal(std::move(claims), ctx);
}

// The members notice a failure up to one heartbeat apart, and until then it looks like a broken
// link.
void Handover::replace_homes(std::span<const ShardReport> reports, Context& ctx) {
  const bool has_broken_links = !ctx.liveness.detector().peer_health().broken_links.empty();
  if (!has_broken_links || broken_links_since_us_ == 0)
    broken_links_since_us_ = has_broken_links ? ctx.now_us() : 0;
  const bool are_links_settled =
      has_broken_links &&
      ctx.now_us() >= broken_links_since_us_ + 3 * ctx.timeouts().heartbeat_us / 2;
  ConfigOperation operation = home_operation(ConfigOperation::Kind::kClaimHomes, {}, ctx);
  for (const ShardReport& report : reports) {
    if (report.epoch != ctx.config().epoch) continue;
    for (const HomeMove& move : report.home_replacements) {
      if (move.is_failover ? is_failure_confirmed(move, ctx) : are_links_settled)
        operation.home_moves.push_back(move);
    }
  }
  if (!operation.home_moves.empty() && ctx.node.is_member() && !ctx.join.is_joining() &&
      ctx.node.restricted(ctx.service()) == ServiceLevel::kNormal && ctx.liveness.has_majority(ctx))
    ctx.config_log.submit_internal(std::move(operation), ctx);
}

// Only a new minimum is progress, so a backlog that grows or fluctuates cannot delay the exit.
void Handover::extend_deadline(std::span<const ShardReport> reports, uint64_t now_us) {
  std::map<NodeNumber, uint64_t> missing_dots;
  uint64_t snapshot_bytes = 0;
  for (const ShardReport& report : reports) {
    snapshot_bytes += report.snapshot_bytes;
    for (const auto& [peer, dots] : report.missing_dots) missing_dots[peer] += dots;
  }
  bool has_progressed = snapshot_bytes > std::exchange(stop_->snapshot_bytes, snapshot_bytes);
  for (const auto& [peer, dots] : missing_dots) {
    uint64_t& fewest = stop_->missing_dots.try_emplace(peer, dots).first->second;
    has_progressed |= dots < fewest;
    fewest = std::min(fewest, dots);
  }
  if (has_progressed) stop_->deadline_us = now_us + kHandoverStallUs;
}

void Handover::advance_stop(std::span<const ShardReport> reports, Context& ctx) {
  if (!ctx.node.is_member()) return finish_stop(nullptr, ctx);
  if (are_current(reports, ctx)) {
    extend_deadline(reports, ctx.now_us());
    ConfigOperation operation = home_operation(ConfigOperation::Kind::kStop, reports, ctx);
    if (!ctx.config().is_stopping(ctx.self()) || !operation.home_moves.empty()) {
      ctx.config_log.submit_internal(std::move(operation), ctx);
    } else if (!any_report(reports, &ShardReport::awaits_handover) &&
               !any_available_member(ctx, [&](const HealthReport& report) {
                 return report.epoch_in_use < ctx.config().epoch;
               })) {
      // No coordinator sends further commands to this node.
      return finish_stop(nullptr, ctx);
    }
  }
  if (!any_available_member(ctx, [](const HealthReport& report) { return !report.is_stopping; })) {
    finish_stop("no other member is ready for clients: all are unreachable, drained or stopping",
                ctx, ErrorCode::kNotReady);
  } else if (!ctx.config().is_stopping(ctx.self()) && !ctx.liveness.has_majority(ctx)) {
    finish_stop("no majority of the members is reachable", ctx,
                has_stopped_majority(ctx) ? ErrorCode::kNotReady : ErrorCode::kUnavailable);
  } else if (ctx.now_us() >= stop_->deadline_us) {
    finish_stop("the other members have not taken over, and have made no progress for 10 s", ctx);
  }
}

void Handover::finish_stop(const char* failure, Context& ctx, ErrorCode code) {
  ctx.handshakes.store_handover(/*is_complete=*/failure == nullptr, ctx);
  if (failure) ctx.env.mark(Mark::kHandoverFails);
  std::optional<ClientError> error;
  if (failure) error = ClientError{code, Outcome::kUnknown, failure, ""};
  respond(std::exchange(stop_, std::nullopt)->requester, std::move(error), ctx);
}

}  // namespace vordb::cluster
