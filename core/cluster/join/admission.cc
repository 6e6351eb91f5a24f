#include "core/cluster/join/admission.h"

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/cluster/consensus/config_log.h"
#include "core/cluster/identity/handshakes.h"
#include "core/cluster/join/join_driver.h"
#include "core/cluster/liveness/clock_check.h"
#include "core/cluster/liveness/liveness.h"

namespace vordb::cluster {

namespace {

// Makes the joiner repeat its request from its address. The request may have been delayed for so
// long that its sender is gone and a member has taken over the address.
void send_join_challenge(const pb::JoinRequest& request, NodeNumber replaces, Context& ctx) {
  pb::ClusterMessage body;
  pb::JoinReply* reply = body.mutable_join_reply();
  reply->set_nonce(request.nonce());
  reply->set_wall_ms(ctx.clock_check.cluster_time_ms(ctx));
  pb::JoinChallenge* challenge = reply->mutable_challenge();
  challenge->set_address(ctx.options().address);
  challenge->set_nonce(ctx.handshakes.nonce_for(request.address(), ctx));
  challenge->set_replaces(replaces);
  ctx.send_to(request.address(), std::move(body));
}

}  // namespace

void receive_join_request(const pb::JoinRequest& request, Context& ctx) {
  const Requester joiner{Requester::Kind::kJoiner, request.nonce(), 0, request.reply_address()};
  const auto reject = [&](ErrorCode code, std::string message) {
    respond(joiner, ClientError{code, Outcome::kRejected, std::move(message), ""}, ctx);
  };
  if (!ctx.node.is_member() || ctx.node.has_status(MemberStatus::kJoining) || ctx.join.attempt() ||
      ctx.node.is_displaced())
    return reject(ErrorCode::kNotReady, "the seed is not currently a member of a cluster");
  const std::string& name = ctx.options().node_id;
  if (!request.seed().empty() && request.seed() != name) {
    return reject(ErrorCode::kConflict,
                  absl::StrCat("the seed's name is ", name, ", not ", request.seed()));
  }
  if (request.rejoin_cluster() != 0 && request.rejoin_cluster() != ctx.config().cluster_hash())
    return reject(ErrorCode::kConflict, "the seed now belongs to a different cluster");

  // A member with the same name is either the joiner itself, or a lost disk that it replaces.
  const Member* duplicate = member_by_id(ctx.config(), request.node_id());
  if (duplicate) {
    if (duplicate->nonce == request.nonce()) return respond(joiner, std::nullopt, ctx);
    const FailureDetector& detector = ctx.liveness.detector();
    if (duplicate->address != request.address() &&
        (duplicate->node == ctx.self() || !ctx.liveness.is_unresponsive(duplicate->node, ctx) ||
         detector.is_reached_by_peer(ctx.config(), duplicate->node, ctx.now_us(),
                                     ctx.timeouts()))) {
      return reject(ErrorCode::kUnavailable,
                    absl::StrCat("a member with this name is running at ", duplicate->address));
    }
    if (request.rejoin_cluster() != 0 &&
        detector.was_seen_recently(duplicate->node, ctx.now_us(), ctx.timeouts()))
      return reject(ErrorCode::kUnavailable, "a member with this name was active recently");
  }

  if (ctx.config_log.queue().is_admitting(request.nonce())) return;
  const pb::JoinChallenge& challenge = request.challenge();
  if (!ctx.handshakes.is_valid_echo(request.address(), challenge.nonce(), ctx))
    return send_join_challenge(request, duplicate ? duplicate->node : 0, ctx);
  const Features features(request.features().begin(), request.features().end());
  ConfigOperation operation;
  operation.kind = ConfigOperation::Kind::kAdmit;
  operation.joiner = {request.node_id(),    request.address(), request.zone(),
                      request.ring_size(),  request.nonce(),   features,
                      challenge.replaces(), request.site()};
  ctx.config_log.submit(std::move(operation), joiner, ctx);
}

}  // namespace vordb::cluster
