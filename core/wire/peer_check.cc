#include "core/wire/peer_check.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "core/base/host_port.h"
#include "core/schema/compiled_rules.h"
#include "core/schema/constraint_checker.h"
#include "core/wire/peer_codec.h"
#include "proto/peer.pb.h"

namespace vordb {

namespace {

const ConstraintChecker& constraints() {
  static const ConstraintChecker instance({pb::PeerMessage::descriptor()},
                                          ConstraintChecker::UnknownFieldPolicy::kReject);
  return instance;
}

absl::Status field_error(const char* field, const char* rule) {
  return absl::InvalidArgumentError(absl::StrCat(field, ": ", rule));
}

template <typename Reply>
absl::Status check_error(const Reply& reply, const char* field) {
  if (reply.failed() && !reply.has_error()) return field_error(field, "is required");
  return absl::OkStatus();
}

absl::Status check_challenge(const pb::JoinChallenge& challenge) {
  if (!parse_address(challenge.address()))
    return field_error("JoinChallenge.address", "must be host:port");
  return absl::OkStatus();
}

absl::Status check_join(const pb::JoinRequest& join) {
  if (!is_node_id(join.node_id()))
    return field_error("JoinRequest.node_id", "must be a valid node ID");
  if (!is_node_id(join.site())) return field_error("JoinRequest.site", "must be a valid name");
  if (!parse_address(join.address()))
    return field_error("JoinRequest.address", "must be host:port");
  if (!parse_address(join.reply_address()))
    return field_error("JoinRequest.reply_address", "must be host:port");
  return join.has_challenge() ? check_challenge(join.challenge()) : absl::OkStatus();
}

absl::Status check_join_reply(const pb::JoinReply& reply) {
  if (reply.has_challenge()) return check_challenge(reply.challenge());
  return check_error(reply, "JoinReply.error");
}

absl::Status check_handshake(const pb::Handshake& handshake) {
  if (!parse_address(handshake.address()))
    return field_error("Handshake.address", "must be host:port");
  const auto& addresses = handshake.member_addresses();
  if (!std::all_of(addresses.begin(), addresses.end(),
                   [](const std::string& address) { return parse_address(address).has_value(); }))
    return field_error("Handshake.member_addresses", "must each be host:port");
  if (!handshake.has_heartbeat()) return field_error("Handshake.heartbeat", "is required");
  return absl::OkStatus();
}

absl::Status check_bootstrap(const pb::ClusterMessage& body) {
  if (body.has_bootstrap_hello()) {
    const pb::BootstrapHello& hello = body.bootstrap_hello();
    if (!is_node_id(hello.node_id()))
      return field_error("BootstrapHello.node_id", "must be a valid node ID");
    if (!is_node_id(hello.site()))
      return field_error("BootstrapHello.site", "must be a valid name");
    if (!parse_address(hello.reply_address()))
      return field_error("BootstrapHello.reply_address", "must be host:port");
  }
  if (body.has_discovery_probe()) {
    const pb::DiscoveryProbe& probe = body.discovery_probe();
    if (!parse_address(probe.seed_address()))
      return field_error("DiscoveryProbe.seed_address", "must be host:port");
    if (!is_node_id(probe.node_id()))
      return field_error("DiscoveryProbe.node_id", "must be a valid node ID");
    if (!parse_address(probe.address()))
      return field_error("DiscoveryProbe.address", "must be host:port");
  }
  if (body.has_bootstrap_entry() && !parse_address(body.bootstrap_entry().reply_address()))
    return field_error("BootstrapEntry.reply_address", "must be host:port");
  return absl::OkStatus();
}

// A message between vnodes must carry the sender's replica ID.
absl::Status check_between_vnodes(const pb::PeerMessage& message) {
  if (!message.has_from_replica()) return field_error("PeerMessage.from_replica", "is required");
  if (message.from_replica().node() != message.from_node())
    return field_error("PeerMessage.from_replica", "must belong to the sending node");
  return absl::OkStatus();
}

}  // namespace

absl::Status check_peer_message(const pb::PeerMessage& message) {
  if (!satisfies_rules(message)) {
    if (absl::Status status = constraints().check(message); !status.ok()) return status;
  }
  if (is_between_vnodes(message)) return check_between_vnodes(message);
  switch (message.body_case()) {
    case pb::PeerMessage::kMutateReply:
      return check_error(message.mutate_reply(), "MutateReply.error");
    case pb::PeerMessage::kReadReply:
      return check_error(message.read_reply(), "ReadReply.error");
    case pb::PeerMessage::kListReply:
      return check_error(message.list_reply(), "ListReply.error");
    case pb::PeerMessage::kClusterMessage: {
      const pb::ClusterMessage& body = message.cluster_message();
      if (body.has_join()) return check_join(body.join());
      if (body.has_handshake()) return check_handshake(body.handshake());
      if (body.has_join_reply()) return check_join_reply(body.join_reply());
      if (body.has_force_request() && !parse_address(body.force_request().reply_address()))
        return field_error("ForceRequest.reply_address", "must be host:port");
      return check_bootstrap(body);
    }
    default:
      return absl::OkStatus();
  }
}

}  // namespace vordb
