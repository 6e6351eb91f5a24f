#include "core/cluster/forced_recovery.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "core/base/big_endian.h"
#include "core/cluster/config/acceptors.h"
#include "core/cluster/consensus/config_log.h"
#include "core/cluster/consensus/config_operations.h"
#include "core/cluster/identity/handshakes.h"
#include "core/cluster/identity/outsiders.h"
#include "core/cluster/join/join_driver.h"
#include "core/cluster/liveness/liveness.h"
#include "core/env/marks.h"
#include "proto/cluster.pb.h"

namespace vordb::cluster {

namespace {

constexpr uint64_t kForceRoundTimeoutUs = 5'000'000;
constexpr uint64_t kForceRetryUs = 250'000;

ClientError force_conflict(std::string message, std::string hint) {
  return {ErrorCode::kConflict, Outcome::kRejected, std::move(message), std::move(hint)};
}

// Whether `latest` belongs to the cluster of `other`, or descends from it or from a common ancestor
// by forced recoveries.
bool has_same_origin(const Configuration& latest, const Configuration& other) {
  std::vector<uint64_t> known = latest.former_clusters;
  known.push_back(latest.cluster_hash());
  const auto is_known = [&](uint64_t hash) { return std::ranges::contains(known, hash); };
  return is_known(other.cluster_hash()) ||
         std::any_of(other.former_clusters.begin(), other.former_clusters.end(), is_known);
}

// Returns nullopt unless all shards use the node's configuration.
std::optional<pb::ForceReport> make_force_report(uint64_t id, std::span<const ShardReport> shards,
                                                 const Context& ctx) {
  pb::ForceReport report;
  report.set_id(id);
  for (const ShardReport& shard : shards) {
    if (shard.epoch != ctx.config().epoch) return std::nullopt;
    for (const PlacementId placement : shard.complete_placements)
      report.add_complete(uint32_t{placement.n} << 16 | placement.partition);
  }
  to_pb(ctx.config(), report.mutable_configuration());
  report.set_superseded(ctx.outsiders.is_superseded());
  return report;
}

// Executes the request on this node, and returns the report to send, if any.
std::optional<pb::ForceReport> execute_force_request(const pb::ForceRequest& request,
                                                     std::span<const ShardReport> shards,
                                                     Context& ctx) {
  if (ctx.node.member()->nonce != request.member_nonce() || has_no_vnodes(ctx.service()) ||
      ctx.join.is_joining() || ctx.node.is_installing())
    return std::nullopt;
  if (!request.has_configuration() || request.expected_checksum() != checksum(ctx.config()))
    return make_force_report(request.id(), shards, ctx);
  absl::StatusOr<Configuration> forced = vordb::from_pb(request.configuration());
  if (forced.ok() && forced->is_member(ctx.self()) && forced->ring_size == ctx.config().ring_size &&
      forced->member(ctx.self())->nonce == request.member_nonce()) {
    ctx.log(LogLevel::kWarning, "installing the configuration of a forced recovery");
    ctx.env.mark(Mark::kInstallForcedConfiguration);
    ctx.handshakes.erase_unlisted_members(*forced, ctx);
    ctx.config_log.install(std::make_shared<const Configuration>(*std::move(forced)), ctx);
  }
  return std::nullopt;
}

}  // namespace

void ForcedRecovery::begin(const ClusterChange& change, const std::vector<NodeNumber>& survivors,
                           Context& ctx) {
  if (command_) {
    const ClientError busy{ErrorCode::kUnavailable, Outcome::kRejected,
                           "another forced recovery is in progress", "wait for its result"};
    return respond({Requester::Kind::kOperator, change.request}, busy, ctx);
  }
  command_ = Command{change.request, change.accept_loss, ctx.env.random.next(),
                     ctx.now_us() + kForceRoundTimeoutUs};
  for (const NodeNumber node : survivors) command_->survivors.try_emplace(node);
}

void ForcedRecovery::tick(std::span<const ShardReport> shards, Context& ctx) {
  if (!command_ || ctx.now_us() < command_->retry_us) return;
  command_->retry_us = ctx.now_us() + kForceRetryUs;
  std::vector<std::string> awaited;
  std::optional<pb::ForceReport> own_report;
  for (const auto& [node, survivor] : command_->survivors) {
    const Member* member = ctx.config().member(node);
    if (!member || !is_awaited(survivor)) continue;
    awaited.push_back(member->node_id);
    pb::ClusterMessage body;
    pb::ForceRequest& request = *body.mutable_force_request();
    request.set_id(command_->id);
    request.set_member_nonce(member->nonce);
    request.set_reply_address(ctx.options().address);
    if (command_->forced) {
      to_pb(*command_->forced, request.mutable_configuration());
      request.set_expected_checksum(checksum(*survivor.configuration));
    }
    if (node == ctx.self()) {
      own_report = execute_force_request(request, shards, ctx);
    } else if (ctx.liveness.is_reachable(node, ctx)) {
      ctx.send_to(ctx.handshakes.address_of(*member), std::move(body));
    } else {
      // No handshake verifies an address across cluster IDs. Other nodes lack the member's nonce.
      for (const std::string& address : ctx.handshakes.candidate_addresses(ctx))
        ctx.send_to(address, pb::ClusterMessage(body));
    }
  }
  if (own_report) receive(ctx.self(), *own_report, ctx);
  if (!command_ || ctx.now_us() < command_->deadline_us) return;
  const std::string names = absl::StrJoin(awaited, ", ");
  finish(command_->forced
             ? ClientError{ErrorCode::kUnavailable, Outcome::kUnknown,
                           "these survivors have not installed the new configuration: " + names,
                           "make sure that they are running, and repeat the command"}
             : ClientError{ErrorCode::kUnavailable, Outcome::kRejected,
                           "these survivors do not respond: " + names,
                           "start them, or name only the others as survivors"},
         ctx);
}

void ForcedRecovery::receive(NodeNumber from, const pb::ForceRequest& request,
                             std::span<const ShardReport> shards, Context& ctx) {
  // Two commands would each install their own cluster ID. That of the lower member number wins.
  if (command_ && request.member_nonce() == ctx.node.member()->nonce) {
    if (from > ctx.self()) return;
    abort("another survivor is running a forced recovery", ctx);
  }
  if (std::optional<pb::ForceReport> report = execute_force_request(request, shards, ctx)) {
    pb::ClusterMessage body;
    *body.mutable_force_report() = *std::move(report);
    ctx.send_to(request.reply_address(), std::move(body));
  }
}

void ForcedRecovery::receive(NodeNumber from, const pb::ForceReport& report, Context& ctx) {
  if (!command_ || report.id() != command_->id || !command_->survivors.contains(from)) return;
  Survivor& survivor = command_->survivors.at(from);
  absl::StatusOr<Configuration> reported = vordb::from_pb(report.configuration());
  if (!reported.ok() || !is_awaited(survivor)) return;
  if (command_->forced) {
    survivor.has_installed = reported->cluster_id == command_->forced->cluster_id;
  } else {
    survivor.configuration = std::make_shared<const Configuration>(*std::move(reported));
    survivor.is_superseded = report.superseded();
    for (const uint32_t placement : report.complete())
      survivor.complete.push_back({uint8_t(placement >> 16), uint16_t(placement)});
  }
  if (std::any_of(command_->survivors.begin(), command_->survivors.end(),
                  [&](const auto& each) { return is_awaited(each.second); }))
    return;
  command_->forced ? finish(std::nullopt, ctx) : decide(ctx);
}

std::optional<ClientError> ForcedRecovery::check_reports(const Configuration& latest,
                                                         const Context& ctx) const {
  std::vector<NodeNumber> nodes;
  bool is_intact = true;
  for (const auto& [node, survivor] : command_->survivors) {
    const Member* own = survivor.configuration->member(node);
    const bool may_be_removed = command_->survivors.size() == 1;
    if (!own || !(may_be_removed || latest.is_member(node)) ||
        latest.member(node)->nonce != own->nonce ||
        !has_same_origin(latest, *survivor.configuration)) {
      return force_conflict(
          ctx.config().member(node)->node_id + " is no longer a member of the cluster",
          "stop it, and name only the others as survivors");
    }
    nodes.push_back(node);
    is_intact &= survivor.configuration->cluster_id == latest.cluster_id && !survivor.is_superseded;
  }
  if (!is_intact) ctx.env.mark(Mark::kRepeatForcedRecovery);
  // A single node may be forced to end its displacement (C37).
  if (!is_intact || nodes.size() == 1 || !has_acceptor_majority(latest, nodes)) return std::nullopt;
  return force_conflict("the cluster has not lost its majority, because the survivors form one",
                        "use `vordb-cli cluster remove` for the lost members or their site");
}

std::vector<PlacementId> ForcedRecovery::lost_placements(const Configuration& latest) const {
  std::set<PlacementId> complete;
  for (const auto& [node, survivor] : command_->survivors)
    complete.insert(survivor.complete.begin(), survivor.complete.end());
  std::vector<PlacementId> lost;
  for (uint8_t n = 1; n <= kMaxReplication; ++n) {
    for (uint32_t p = 0; p < latest.ring_size && latest.replication_since[n - 1] != 0; ++p) {
      const PlacementId placement{n, uint16_t(p)};
      // A sole owner creates its vnode only for the first write.
      const bool is_sole = std::any_of(
          command_->survivors.begin(), command_->survivors.end(),
          [&](const auto& each) { return !has_other_replicas(latest, placement, each.first); });
      if (!is_sole && !complete.contains(placement)) lost.push_back(placement);
    }
  }
  return lost;
}

void ForcedRecovery::decide(Context& ctx) {
  std::shared_ptr<const Configuration> latest;
  std::vector<NodeNumber> nodes;
  for (const auto& [node, survivor] : command_->survivors) {
    if (!latest || survivor.configuration->epoch > latest->epoch) latest = survivor.configuration;
    nodes.push_back(node);
  }
  if (auto error = check_reports(*latest, ctx)) return finish(std::move(error), ctx);
  if (!command_->accept_loss) {
    const std::vector<PlacementId> lost = lost_placements(*latest);
    std::vector<std::string> removed;
    for (const Member& m : latest->members) {
      if (latest->is_member(m.node) && !contains(nodes, m.node)) removed.push_back(m.node_id);
    }
    std::set<uint16_t> partitions;
    for (const PlacementId placement : lost) partitions.insert(placement.partition);
    std::string loss = absl::StrCat("data that only other members hold would be lost (",
                                    removed.empty() ? "none" : absl::StrJoin(removed, ", "), "); ");
    absl::StrAppend(
        &loss, lost.empty() ? "the survivors have a complete replica of every partition"
                            : absl::StrCat("in ", partitions.size(), " of ", latest->ring_size,
                                           " partitions, the survivors lack a complete replica "
                                           "of some buckets, and keep only what they have copied"));
    return finish(force_conflict(std::move(loss), kForceConfirmationHint), ctx);
  }
  std::string cluster_id;
  append_big_endian(cluster_id, ctx.env.random.next());
  append_big_endian(cluster_id, ctx.env.random.next());
  Configuration forced = force_members(*latest, nodes, std::move(cluster_id));
  std::vector<uint64_t>& former = forced.former_clusters;
  for (const auto& [node, survivor] : command_->survivors) {
    const uint64_t hash = survivor.configuration->cluster_hash();
    // The cluster that has removed this node continues, and must not be told to stop (F4).
    if (!latest->is_member(node)) {
      former.clear();
      continue;
    }
    if (!std::ranges::contains(former, hash)) former.push_back(hash);
    // The oldest ID stays, because it is the one that the lost members have.
    if (former.size() > kMaxFormerClusters) former.erase(former.begin() + 1);
  }
  command_->forced = std::make_shared<const Configuration>(std::move(forced));
  command_->deadline_us = ctx.now_us() + kForceRoundTimeoutUs;
  command_->retry_us = 0;
}

void ForcedRecovery::abort(std::string reason, Context& ctx) {
  if (!command_) return;
  finish(
      ClientError{ErrorCode::kConflict, command_->forced ? Outcome::kUnknown : Outcome::kRejected,
                  std::move(reason), ""},
      ctx);
}

void ForcedRecovery::finish(std::optional<ClientError> error, Context& ctx) {
  const Requester requester{Requester::Kind::kOperator, command_->request};
  command_.reset();
  respond(requester, std::move(error), ctx);
}

}  // namespace vordb::cluster
