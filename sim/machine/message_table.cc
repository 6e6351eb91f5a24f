#include "sim/machine/message_table.h"

#include <initializer_list>

#include "core/base/assert.h"
#include "proto/peer.pb.h"

namespace vordb::sim {

namespace {

using Body = pb::PeerMessage::BodyCase;
using Inner = pb::ClusterMessage::BodyCase;
using S = ReceiverState;
using States = std::initializer_list<ReceiverState>;

// States that are not listed are impossible.
struct Cells {
  States handled;
  States rejected;
  States ignored;
};

constexpr MessageSpec with_cells(MessageSpec row, const Cells& cells) {
  const auto set = [&row](States states, Handling handling) {
    for (const ReceiverState state : states) row.handling_by_state[size_t(state)] = handling;
  };
  set(cells.handled, Handling::kHandled);
  set(cells.rejected, Handling::kRejected);
  set(cells.ignored, Handling::kIgnored);
  return row;
}

constexpr MessageSpec with_dispatch_checks(MessageSpec row) {
  return with_cells(row, {{},
                          {},
                          {S::kStarting, S::kNoCluster, S::kWrongCluster, S::kWrongMember,
                           S::kNonMember, S::kUnacceptedSender}});
}

// A request from a coordinator to a vnode. kFromSelf is possible because, after a node rejoins, its
// coordinator may still address the node's previous member number.
constexpr MessageSpec vnode_request(Body body, const Cells& cells) {
  const MessageSpec row{false, int(body), ActorKind::kCoordinator, ActorKind::kVnode, {}};
  return with_cells(with_cells(with_dispatch_checks(row), {{}, {}, {S::kFromSelf}}), cells);
}

constexpr MessageSpec vnode_reply(Body body, const Cells& cells) {
  const MessageSpec row{false, int(body), ActorKind::kVnode, ActorKind::kCoordinator, {}};
  return with_cells(with_cells(with_dispatch_checks(row), {{}, {}, {S::kNoOperation}}), cells);
}

constexpr MessageSpec between_coordinators(Body body) {
  const MessageSpec row{false, int(body), ActorKind::kCoordinator, ActorKind::kCoordinator, {}};
  return with_cells(with_dispatch_checks(row), {{S::kBroadcaster}, {}, {S::kFromSelf}});
}

constexpr MessageSpec between_vnodes(Body body, const Cells& cells) {
  const MessageSpec row{false, int(body), ActorKind::kVnode, ActorKind::kVnode, {}};
  const Cells unreachable = {{},
                             {},
                             {S::kUnrelatedSender, S::kRetiredSender, S::kFutureDots, S::kAbsent,
                              S::kNotCreated, S::kDropped, S::kDropping, S::kCorrupt}};
  return with_cells(with_cells(with_dispatch_checks(row), unreachable), cells);
}

// Entries from other owners. They are accepted by current and pending owners that have learned the
// fence (D8).
constexpr MessageSpec updates(Body body) {
  return between_vnodes(body, {{S::kReceiving, S::kCaughtUp, S::kIncomplete, S::kOwner},
                               {},
                               {S::kSuperseded, S::kUnfenced, S::kDraining, S::kFormerOwner}});
}

// A message of a home's barrier. It needs no fence, so any state may receive it.
constexpr MessageSpec home_message(Body body, const Cells& cells) {
  const MessageSpec row{false, int(body), ActorKind::kVnode, ActorKind::kVnode, {}};
  const Cells defaults = {
      {S::kNotCreated, S::kAbsent, S::kDropped, S::kDropping, S::kUnfenced, S::kDraining,
       S::kFormerOwner, S::kReceiving, S::kCaughtUp, S::kIncomplete, S::kOwner},
      {},
      {S::kCorrupt, S::kSuperseded, S::kFromSelf}};
  return with_cells(with_cells(with_dispatch_checks(row), defaults), cells);
}

// A message between members. `cells` adds the states that are specific to this body.
constexpr MessageSpec between_members(Inner body, const Cells& cells) {
  const MessageSpec row{true, int(body), ActorKind::kMembership, ActorKind::kMembership, {}};
  const Cells defaults = {
      {S::kSwitchingCluster, S::kJoining, S::kUp, S::kLeaving, S::kDown, S::kRemoved},
      {},
      {S::kFromSelf, S::kNoCluster, S::kWrongCluster, S::kWrongMember, S::kUnknownSender,
       S::kUnacceptedSender}};
  return with_cells(with_cells(row, defaults), cells);
}

// A Paxos message. It is ignored while the node is storing the configuration that admits it, and by
// a stale clone, which may have lost its promises.
constexpr MessageSpec paxos_message(Inner body) {
  return between_members(body, {{}, {}, {S::kStoring, S::kRejoining}});
}

// A message that a vnode handles in each of its roles.
constexpr MessageSpec between_any_vnodes(Body body) {
  return between_vnodes(body, {{S::kSuperseded, S::kUnfenced, S::kDraining, S::kFormerOwner,
                                S::kReceiving, S::kCaughtUp, S::kIncomplete, S::kOwner},
                               {},
                               {}});
}

// A message whose sender or receiver may not be in a cluster.
constexpr MessageSpec any_node_message(Inner body, const Cells& cells) {
  return with_cells({true, int(body), ActorKind::kMembership, ActorKind::kMembership, {}}, cells);
}

// A bootstrap message. It is ignored once the receiver has a cluster.
constexpr MessageSpec bootstrap_message(Inner body) {
  return any_node_message(body, {{S::kRequestingJoin, S::kBootstrapping},
                                 {},
                                 {S::kStoring, S::kSwitchingCluster, S::kRejoining, S::kJoining,
                                  S::kUp, S::kLeaving, S::kDown, S::kRemoved}});
}

// A message of a forced recovery, whose sender may have another cluster ID.
constexpr MessageSpec force_message(Inner body) {
  return any_node_message(
      body, {{S::kRequestingJoin, S::kBootstrapping, S::kStoring, S::kSwitchingCluster,
              S::kRejoining, S::kJoining, S::kUp, S::kLeaving, S::kDown, S::kRemoved},
             {},
             {S::kNoCluster}});
}

constexpr std::array<MessageSpec, kMessageTypeCount> kTable = {
    // ---- between the owners of a placement
    updates(Body::kDelta),
    updates(Body::kGossip),
    updates(Body::kPush),
    with_cells(updates(Body::kSnapshotPart), {{S::kDraining}, {}, {}}),
    // An unfenced vnode handles announcements, because it learns the fence from them.
    between_any_vnodes(Body::kAnnouncement),
    between_vnodes(Body::kSnapshotPull, {{S::kDraining, S::kFormerOwner, S::kReceiving,
                                          S::kCaughtUp, S::kIncomplete, S::kOwner},
                                         {S::kCorrupt},
                                         {S::kSuperseded, S::kUnfenced}}),
    between_vnodes(Body::kScrubRequest, {{S::kIncomplete, S::kOwner},
                                         {S::kSuperseded, S::kUnfenced, S::kDraining,
                                          S::kFormerOwner, S::kReceiving, S::kCaughtUp},
                                         {}}),
    between_any_vnodes(Body::kScrubResponse),
    between_any_vnodes(Body::kCompareRequest),
    between_any_vnodes(Body::kCompareResponse),
    with_cells(
        with_dispatch_checks({false, int(Body::kDigest), ActorKind::kVnode, ActorKind::kVnode, {}}),
        {{S::kShard}, {}, {}}),
    home_message(Body::kHomeProbe, {}),
    home_message(Body::kHomeStatus, {{}, {}, {S::kNotCreated, S::kAbsent}}),

    // ---- coordinator to vnode
    vnode_request(Body::kMutate,
                  {{S::kNotCreated, S::kIncomplete, S::kOwner},
                   {S::kAbsent, S::kDropped, S::kDropping, S::kCorrupt, S::kSuperseded,
                    S::kUnfenced, S::kDraining, S::kFormerOwner, S::kReceiving, S::kCaughtUp},
                   {}}),
    // Pending owners serve reads too, because a read needs a quorum of both owner sets (C14).
    vnode_request(Body::kRead,
                  {{S::kNotCreated, S::kReceiving, S::kCaughtUp, S::kIncomplete, S::kOwner},
                   {S::kAbsent, S::kDropped, S::kDropping, S::kCorrupt, S::kSuperseded,
                    S::kUnfenced, S::kDraining, S::kFormerOwner},
                   {}}),
    // A listing is best effort: it returns the keys that the vnode has.
    vnode_request(Body::kList, {{S::kNotCreated, S::kDropped, S::kDropping, S::kSuperseded,
                                 S::kUnfenced, S::kDraining, S::kFormerOwner, S::kReceiving,
                                 S::kCaughtUp, S::kIncomplete, S::kOwner},
                                {S::kAbsent, S::kCorrupt},
                                {}}),
    vnode_request(Body::kPushRequest, {{S::kNotCreated, S::kDraining, S::kFormerOwner,
                                        S::kReceiving, S::kCaughtUp, S::kIncomplete, S::kOwner},
                                       {S::kAbsent, S::kDropped, S::kDropping, S::kCorrupt,
                                        S::kSuperseded, S::kUnfenced},
                                       {}}),

    // ---- vnode to coordinator. Each attempt has its own operation ID, so a reply finds either its
    // own attempt, possibly in a later stage, or no operation.
    vnode_reply(Body::kMutateReply,
                {{S::kMutating}, {}, {S::kWaiting, S::kCollecting, S::kWritingBack}}),
    vnode_reply(Body::kReadReply,
                {{S::kReadingOne, S::kReadingQuorum},
                 {},
                 {S::kRepairingOwner, S::kWaiting, S::kMutating, S::kCollecting, S::kWritingBack}}),
    vnode_reply(Body::kListReply, {{S::kListing}, {}, {}}),
    vnode_reply(
        Body::kAck,
        {{S::kRepairingOwner, S::kMutating, S::kCollecting, S::kWritingBack}, {}, {S::kWaiting}}),

    // ---- between coordinators
    between_coordinators(Body::kBroadcast),
    between_coordinators(Body::kBroadcastReply),
    between_coordinators(Body::kWake),

    // ---- membership
    paxos_message(Inner::kPrepare),
    paxos_message(Inner::kPromise),
    paxos_message(Inner::kAccept),
    paxos_message(Inner::kAccepted),
    between_members(Inner::kHeartbeat, {{S::kStoring, S::kRejoining, S::kWrongCluster}, {}, {}}),
    // A chosen configuration is valid for any receiver, and may be the one that admits a sender
    // that is still unknown. One from another cluster may displace the receiver (C37).
    between_members(Inner::kConfigUpdate,
                    {{S::kStoring, S::kRejoining, S::kUnknownSender, S::kWrongMember,
                      S::kUnacceptedSender, S::kWrongCluster},
                     {},
                     {}}),
    between_members(Inner::kMoves, {{S::kStoring, S::kRejoining}, {}, {}}),
    // Handshakes locate members, so they are valid whichever member receives them.
    any_node_message(Inner::kHandshake,
                     {{S::kStoring, S::kSwitchingCluster, S::kRejoining, S::kJoining, S::kUp,
                       S::kLeaving, S::kDown, S::kRemoved, S::kWrongCluster},
                      {},
                      {S::kNoCluster}}),
    any_node_message(Inner::kJoin, {{S::kUp, S::kLeaving, S::kDown},
                                    {S::kRequestingJoin, S::kBootstrapping, S::kStoring,
                                     S::kSwitchingCluster, S::kRejoining, S::kJoining, S::kRemoved},
                                    {}}),
    any_node_message(Inner::kJoinReply, {{S::kRequestingJoin, S::kSwitchingCluster, S::kRejoining},
                                         {},
                                         {S::kBootstrapping, S::kStoring, S::kJoining, S::kUp,
                                          S::kLeaving, S::kDown, S::kRemoved}}),
    any_node_message(
        Inner::kBootstrapHello,
        {{S::kRequestingJoin, S::kBootstrapping, S::kJoining, S::kUp, S::kLeaving, S::kDown},
         {},
         {S::kStoring, S::kSwitchingCluster, S::kRejoining, S::kRemoved}}),
    // A member acknowledges the bootstrap entry again.
    any_node_message(
        Inner::kBootstrapEntry,
        {{S::kRequestingJoin, S::kBootstrapping, S::kJoining, S::kUp, S::kLeaving, S::kDown},
         {},
         {S::kStoring, S::kSwitchingCluster, S::kRejoining, S::kRemoved}}),
    bootstrap_message(Inner::kBootstrapStored),
    bootstrap_message(Inner::kBootstrapRejection),
    any_node_message(
        Inner::kDiscoveryProbe,
        {{S::kRequestingJoin, S::kBootstrapping, S::kJoining, S::kUp, S::kLeaving, S::kDown},
         {},
         {S::kStoring, S::kSwitchingCluster, S::kRejoining, S::kRemoved}}),
    force_message(Inner::kForceRequest),
    force_message(Inner::kForceReport),
    force_message(Inner::kForceNotice),
};

}  // namespace

const std::string& MessageSpec::name() const {
  const auto* type = is_cluster ? pb::ClusterMessage::descriptor() : pb::PeerMessage::descriptor();
  return type->FindFieldByNumber(body)->name();
}

std::span<const MessageSpec, kMessageTypeCount> message_table() { return kTable; }

size_t message_type_index(const pb::PeerMessage& message) {
  const bool is_cluster = message.has_cluster_message();
  const int body =
      is_cluster ? int(message.cluster_message().body_case()) : int(message.body_case());
  for (size_t row = 0; row < kMessageTypeCount; ++row) {
    if (kTable[row].is_cluster == is_cluster && kTable[row].body == body) return row;
  }
  VORDB_ASSERT(false, "the message body has no row in the message table");
  return 0;
}

}  // namespace vordb::sim
