#include "core/wire/message_table.h"

#include <initializer_list>

#include "core/base/assert.h"
#include "proto/peer.pb.h"

namespace vordb {

namespace {

using Body = pb::PeerMessage::BodyCase;
using Inner = pb::ClusterMessage::BodyCase;
using S = ReceiverState;
using States = std::initializer_list<ReceiverState>;

// States that are not listed are impossible.
struct Cells {
  States taken;
  States refused;
  States ignored;
};

constexpr MessageRow with(MessageRow row, const Cells& cells) {
  const auto set = [&row](States states, Effect effect) {
    for (const ReceiverState state : states) row.effects[size_t(state)] = effect;
  };
  set(cells.taken, Effect::kTaken);
  set(cells.refused, Effect::kRefused);
  set(cells.ignored, Effect::kIgnored);
  return row;
}

constexpr MessageRow at_door(MessageRow row) {
  return with(row, {{},
                    {},
                    {S::kHeld, S::kNoCluster, S::kForeign, S::kMisaddressed, S::kNoMember,
                     S::kUnfollowedSender}});
}

// A request from a coordinator to a vnode. kFromSelf is possible because, after a node rejoins, its
// coordinator may still address the node's previous member number.
constexpr MessageRow asks_vnode(Body body, const Cells& cells) {
  const MessageRow row{false, int(body), ActorKind::kCoordinator, ActorKind::kVnode, {}};
  return with(with(at_door(row), {{}, {}, {S::kFromSelf}}), cells);
}

constexpr MessageRow answers(Body body, const Cells& cells) {
  const MessageRow row{false, int(body), ActorKind::kVnode, ActorKind::kCoordinator, {}};
  return with(with(at_door(row), {{}, {}, {S::kNoOperation}}), cells);
}

constexpr MessageRow between_vnodes(Body body, const Cells& cells) {
  const MessageRow row{false, int(body), ActorKind::kVnode, ActorKind::kVnode, {}};
  const Cells deaf = {{},
                      {},
                      {S::kUnrelatedSender, S::kRetiredSender, S::kNamesFuture, S::kAbsent,
                       S::kUnmade, S::kDropped, S::kDropping, S::kCorrupt}};
  return with(with(at_door(row), deaf), cells);
}

// Entries from other owners. They are accepted by current and pending owners that have learned the
// fence (D8).
constexpr MessageRow updates(Body body) {
  return between_vnodes(body, {{S::kReceiving, S::kCounting, S::kIncomplete, S::kOwner},
                               {},
                               {S::kSuperseded, S::kUnfenced, S::kDraining, S::kUncalled}});
}

// A message between members. `cells` adds the states that are specific to this body.
constexpr MessageRow among_members(Inner body, const Cells& cells) {
  const MessageRow row{true, int(body), ActorKind::kMembership, ActorKind::kMembership, {}};
  const Cells strangers = {
      {S::kMovingOver, S::kJoining, S::kUp, S::kLeaving, S::kDown, S::kRemoved},
      {},
      {S::kFromSelf, S::kNoCluster, S::kForeign, S::kMisaddressed, S::kUnknownSender,
       S::kUnfollowedSender}};
  return with(with(row, strangers), cells);
}

// A Paxos message. It is ignored while the node is storing the configuration that admits it, and by
// a stale clone, which may have lost its promises.
constexpr MessageRow votes(Inner body) {
  return among_members(body, {{}, {}, {S::kStoring, S::kRenewing}});
}

// A message whose sender or receiver may not be in a cluster.
constexpr MessageRow to_anybody(Inner body, const Cells& cells) {
  return with({true, int(body), ActorKind::kMembership, ActorKind::kMembership, {}}, cells);
}

// A bootstrap message. It is ignored once the receiver has a cluster.
constexpr MessageRow to_founders(Inner body) {
  return to_anybody(body, {{S::kSeeking, S::kFounding},
                           {},
                           {S::kStoring, S::kMovingOver, S::kRenewing, S::kJoining, S::kUp,
                            S::kLeaving, S::kDown, S::kRemoved}});
}

constexpr std::array<MessageRow, kMessageRows> kTable = {
    // ---- between the owners of a placement
    updates(Body::kDelta),
    updates(Body::kGossip),
    updates(Body::kPush),
    with(updates(Body::kSnapshotPart), {{S::kDraining}, {}, {}}),
    // An unfenced vnode handles announcements, because it learns the fence from them.
    between_vnodes(Body::kAnnouncement, {{S::kSuperseded, S::kUnfenced, S::kDraining, S::kUncalled,
                                          S::kReceiving, S::kCounting, S::kIncomplete, S::kOwner},
                                         {},
                                         {}}),
    between_vnodes(Body::kSnapshotPull, {{S::kDraining, S::kUncalled, S::kReceiving, S::kCounting,
                                          S::kIncomplete, S::kOwner},
                                         {S::kCorrupt},
                                         {S::kSuperseded, S::kUnfenced}}),
    between_vnodes(Body::kScrubAsk, {{S::kIncomplete, S::kOwner},
                                     {S::kSuperseded, S::kUnfenced, S::kDraining, S::kUncalled,
                                      S::kReceiving, S::kCounting},
                                     {}}),
    between_vnodes(Body::kScrubAnswer, {{S::kSuperseded, S::kUnfenced, S::kDraining, S::kUncalled,
                                         S::kReceiving, S::kCounting, S::kIncomplete, S::kOwner},
                                        {},
                                        {}}),
    with(at_door({false, int(Body::kDigest), ActorKind::kVnode, ActorKind::kVnode, {}}),
         {{S::kShard}, {}, {}}),

    // ---- coordinator to vnode
    asks_vnode(Body::kMutate,
               {{S::kUnmade, S::kIncomplete, S::kOwner},
                {S::kAbsent, S::kDropped, S::kDropping, S::kCorrupt, S::kSuperseded, S::kUnfenced,
                 S::kDraining, S::kUncalled, S::kReceiving, S::kCounting},
                {}}),
    // Pending owners serve reads too, because a read needs a quorum of both owner sets (C14).
    asks_vnode(Body::kRead, {{S::kUnmade, S::kReceiving, S::kCounting, S::kIncomplete, S::kOwner},
                             {S::kAbsent, S::kDropped, S::kDropping, S::kCorrupt, S::kSuperseded,
                              S::kUnfenced, S::kDraining, S::kUncalled},
                             {}}),
    // A listing is best effort: it returns the keys that the vnode has.
    asks_vnode(Body::kList,
               {{S::kUnmade, S::kDropped, S::kDropping, S::kSuperseded, S::kUnfenced, S::kDraining,
                 S::kUncalled, S::kReceiving, S::kCounting, S::kIncomplete, S::kOwner},
                {S::kAbsent, S::kCorrupt},
                {}}),
    asks_vnode(Body::kPushRequest,
               {{S::kUnmade, S::kDraining, S::kUncalled, S::kReceiving, S::kCounting,
                 S::kIncomplete, S::kOwner},
                {S::kAbsent, S::kDropped, S::kDropping, S::kCorrupt, S::kSuperseded, S::kUnfenced},
                {}}),

    // ---- vnode to coordinator. Each attempt has its own operation ID, so a reply finds either its
    // own attempt, possibly in a later stage, or no operation.
    answers(Body::kMutateReply,
            {{S::kMutating}, {}, {S::kWaiting, S::kCollecting, S::kWritingBack}}),
    answers(Body::kReadReply,
            {{S::kAsking, S::kGathering},
             {},
             {S::kRepairingOwner, S::kWaiting, S::kMutating, S::kCollecting, S::kWritingBack}}),
    answers(Body::kListReply, {{S::kListing}, {}, {}}),
    answers(
        Body::kAck,
        {{S::kRepairingOwner, S::kMutating, S::kCollecting, S::kWritingBack}, {}, {S::kWaiting}}),

    // ---- membership
    votes(Inner::kPrepare),
    votes(Inner::kPromise),
    votes(Inner::kAccept),
    votes(Inner::kAccepted),
    among_members(Inner::kHeartbeat, {{S::kStoring, S::kRenewing}, {}, {}}),
    // A chosen configuration is valid for any receiver, and may be the one that admits a sender
    // that is still unknown.
    among_members(Inner::kNews, {{S::kStoring, S::kRenewing, S::kUnknownSender, S::kMisaddressed,
                                  S::kUnfollowedSender},
                                 {},
                                 {}}),
    among_members(Inner::kMoves, {{S::kStoring, S::kRenewing}, {}, {}}),
    // Handshakes locate members, so they are valid whichever member receives them.
    to_anybody(Inner::kCall, {{S::kStoring, S::kMovingOver, S::kRenewing, S::kJoining, S::kUp,
                               S::kLeaving, S::kDown, S::kRemoved},
                              {},
                              {S::kNoCluster, S::kForeign}}),
    to_anybody(Inner::kJoin, {{S::kUp, S::kLeaving, S::kDown},
                              {S::kSeeking, S::kFounding, S::kStoring, S::kMovingOver, S::kRenewing,
                               S::kJoining, S::kRemoved},
                              {}}),
    to_anybody(Inner::kJoinReply, {{S::kSeeking, S::kMovingOver, S::kRenewing},
                                   {},
                                   {S::kFounding, S::kStoring, S::kJoining, S::kUp, S::kLeaving,
                                    S::kDown, S::kRemoved}}),
    to_anybody(Inner::kFoundingHello,
               {{S::kSeeking, S::kFounding, S::kJoining, S::kUp, S::kLeaving, S::kDown},
                {},
                {S::kStoring, S::kMovingOver, S::kRenewing, S::kRemoved}}),
    // A member acknowledges the bootstrap entry again.
    to_anybody(Inner::kFoundingEntry,
               {{S::kSeeking, S::kFounding, S::kJoining, S::kUp, S::kLeaving, S::kDown},
                {},
                {S::kStoring, S::kMovingOver, S::kRenewing, S::kRemoved}}),
    to_founders(Inner::kFoundingStored),
    to_founders(Inner::kFoundingRefusal),
    to_anybody(Inner::kSeedCall,
               {{S::kSeeking, S::kFounding, S::kJoining, S::kUp, S::kLeaving, S::kDown},
                {},
                {S::kStoring, S::kMovingOver, S::kRenewing, S::kRemoved}}),
};

constexpr std::array<const char*, kReceiverStates> kNames = {"ill-formed",
                                                             "from itself",
                                                             "misplaced",
                                                             "held",
                                                             "no cluster",
                                                             "foreign",
                                                             "misaddressed",
                                                             "no member",
                                                             "unknown sender",
                                                             "unfollowed sender",
                                                             "unrelated sender",
                                                             "retired sender",
                                                             "names future",
                                                             "absent",
                                                             "unmade",
                                                             "dropped",
                                                             "dropping",
                                                             "corrupt",
                                                             "superseded",
                                                             "unfenced",
                                                             "draining",
                                                             "uncalled",
                                                             "receiving",
                                                             "counting",
                                                             "incomplete",
                                                             "owner",
                                                             "shard",
                                                             "no operation",
                                                             "local",
                                                             "listing",
                                                             "asking",
                                                             "gathering",
                                                             "repairing an owner",
                                                             "waiting",
                                                             "mutating",
                                                             "collecting",
                                                             "writing back",
                                                             "seeking",
                                                             "founding",
                                                             "storing",
                                                             "moving over",
                                                             "renewing",
                                                             "joining",
                                                             "up",
                                                             "leaving",
                                                             "down",
                                                             "removed"};
static_assert(kNames.back() != nullptr, "kNames must have an entry for every state");

}  // namespace

const char* to_string(ReceiverState state) { return kNames[size_t(state)]; }

const std::string& MessageRow::name() const {
  const auto* type = of_cluster ? pb::ClusterMessage::descriptor() : pb::PeerMessage::descriptor();
  return type->FindFieldByNumber(body)->name();
}

std::span<const MessageRow, kMessageRows> message_table() { return kTable; }

size_t message_row(const pb::PeerMessage& message) {
  const bool of_cluster = message.has_cluster_message();
  const int body =
      of_cluster ? int(message.cluster_message().body_case()) : int(message.body_case());
  for (size_t row = 0; row < kMessageRows; ++row) {
    if (kTable[row].of_cluster == of_cluster && kTable[row].body == body) return row;
  }
  VORDB_ASSERT(false, "the message body has no row in the message table");
  return 0;
}

}  // namespace vordb
