#include "core/wire/peer_check.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "core/base/host_port.h"
#include "core/schema/compiled_rules.h"
#include "core/schema/constraints.h"
#include "core/wire/peer_codec.h"
#include "proto/peer.pb.h"

namespace vordb {

namespace {

const Constraints& constraints() {
  static const Constraints made({pb::PeerMessage::descriptor()}, Constraints::Unknown::kRefuse);
  return made;
}

absl::Status broken(const char* field, const char* rule) {
  return absl::InvalidArgumentError(absl::StrCat(field, ": ", rule));
}

template <typename Reply>
absl::Status check_error(const Reply& reply, const char* field) {
  if (reply.failed() && !reply.has_error()) return broken(field, "is required");
  return absl::OkStatus();
}

absl::Status check_invitation(const pb::Invitation& invitation) {
  if (!parse_address(invitation.address()))
    return broken("Invitation.address", "must be host:port");
  return absl::OkStatus();
}

absl::Status check_join(const pb::JoinRequest& join) {
  if (!is_node_id(join.node_id())) return broken("JoinRequest.node_id", "must be a valid node ID");
  if (!parse_address(join.address())) return broken("JoinRequest.address", "must be host:port");
  if (!parse_address(join.reply_address()))
    return broken("JoinRequest.reply_address", "must be host:port");
  return join.has_invitation() ? check_invitation(join.invitation()) : absl::OkStatus();
}

absl::Status check_join_reply(const pb::JoinReply& reply) {
  if (reply.has_invitation()) return check_invitation(reply.invitation());
  return check_error(reply, "JoinReply.error");
}

absl::Status check_call(const pb::Call& call) {
  if (!parse_address(call.address())) return broken("Call.address", "must be host:port");
  const auto& addresses = call.member_addresses();
  if (!std::all_of(addresses.begin(), addresses.end(),
                   [](const std::string& address) { return parse_address(address).has_value(); }))
    return broken("Call.member_addresses", "must each be host:port");
  if (!call.has_heartbeat()) return broken("Call.heartbeat", "is required");
  return absl::OkStatus();
}

absl::Status check_founding(const pb::ClusterMessage& body) {
  if (body.has_founding_hello()) {
    const pb::FoundingHello& hello = body.founding_hello();
    if (!is_node_id(hello.node_id()))
      return broken("FoundingHello.node_id", "must be a valid node ID");
    if (!parse_address(hello.reply_address()))
      return broken("FoundingHello.reply_address", "must be host:port");
  }
  if (body.has_seed_call()) {
    const pb::SeedCall& call = body.seed_call();
    if (!parse_address(call.seed_address()))
      return broken("SeedCall.seed_address", "must be host:port");
    if (!is_node_id(call.node_id())) return broken("SeedCall.node_id", "must be a valid node ID");
    if (!parse_address(call.address())) return broken("SeedCall.address", "must be host:port");
  }
  if (body.has_founding_entry() && !parse_address(body.founding_entry().reply_address()))
    return broken("FoundingEntry.reply_address", "must be host:port");
  return absl::OkStatus();
}

// A message between vnodes must carry the sender's replica ID.
absl::Status check_between_vnodes(const pb::PeerMessage& message) {
  if (!message.has_from_replica()) return broken("PeerMessage.from_replica", "is required");
  if (message.from_replica().node() != message.from_node())
    return broken("PeerMessage.from_replica", "must belong to the sending node");
  return absl::OkStatus();
}

}  // namespace

absl::Status check_peer_message(const pb::PeerMessage& message) {
  if (!keeps_rules(message)) {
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
      if (body.has_call()) return check_call(body.call());
      if (body.has_join_reply()) return check_join_reply(body.join_reply());
      return check_founding(body);
    }
    default:
      return absl::OkStatus();
  }
}

}  // namespace vordb
