// Classifies the state of an actor that receives a message, as far as the state affects how the
// message is handled (sim/machine/message_table.h). Computing the state has no side effects.
//
// A vnode is one node's replica of a placement, which is a partition at one replication factor.
// Each time a vnode restarts or is recreated, it begins a new generation.
// Rules such as C24 are in docs/internals/membership.md, and those such as D7 in replication.md.
#pragma once

#include <cstddef>
#include <cstdint>

namespace vordb {

enum class ReceiverState : uint8_t {
  // ---- determined before dispatch: the message does not reach the actor
  kIllFormed,         // violates the schema, or its sender differs from the envelope's
  kFromSelf,          // the sender is this node, or is missing although one is required
  kInvalidTarget,     // for a placement or shard that does not exist in this cluster
  kStarting,          // this node has just started and is not serving yet
  kNoCluster,         // this node is not in a cluster yet
  kWrongCluster,      // from another cluster
  kWrongMember,       // for another member, which previously had this node's address
  kNonMember,         // the sender is not a member in this node's configuration
  kUnknownSender,     // membership: the sender is neither a current nor a removed member
  kUnacceptedSender,  // from a process that may run on a clone of the member's disk (C24)
  kUnrelatedSender,   // vnode: the sender is not a current, future or former owner
  kRetiredSender,     // vnode: a newer generation of the sender is known
  kFutureDots,        // vnode: refers to dots (mutation IDs) that the vnode has not issued yet (D7)

  // ---- vnode states
  kAbsent,       // no vnode, and this node does not serve the placement
  kNotCreated,   // the vnode has not been created yet
  kDropped,      // all data was handed off and erased
  kDropping,     // the batch that erases the data is in flight
  kCorrupt,      // has detected corruption
  kSuperseded,   // a newer generation of this vnode is known
  kUnfenced,     // has not yet learned the latest generation of each peer (D8)
  kDraining,     // a former owner that is handing off its data
  kFormerOwner,  // a former owner whose data no owner is waiting for
  kReceiving,    // a pending owner: the partition is moving to this node
  kCaughtUp,     // a pending owner that has received enough data to become an owner (C19)
  kIncomplete,   // an owner that lacks data and cannot yet be a source for others
  kOwner,        // an owner with a full copy of the data
  kShard,        // the message is for all vnodes of the shard

  // ---- coordinator states: the stage of the operation that the message refers to
  kNoOperation,     // the operation has ended, or belongs to an earlier process
  kLocalOperation,  // waits for a reply from a local actor
  kListing,         // waits for the keys of one partition
  kBroadcaster,     // a broadcast, its reply or a wake-up, which belongs to no operation
  kReadingOne,      // this and the following values mirror coordinator::Stage
  kReadingQuorum,
  kRepairingOwner,
  kWaiting,
  kMutating,
  kCollecting,
  kWritingBack,

  // ---- membership states
  kRequestingJoin,    // not in a cluster: requesting admission
  kBootstrapping,     // not in a cluster: bootstrapping one with the initial members
  kStoring,           // persisting the configuration that admits this node
  kSwitchingCluster,  // a single-node cluster that an operator has ordered to join another
  kRejoining,         // the disk is a stale clone: requesting admission as a new member
  kJoining,           // this and the following values mirror the node's MemberStatus
  kUp,
  kLeaving,
  kDown,
  kRemoved,
};
inline constexpr size_t kReceiverStateCount = size_t(ReceiverState::kRemoved) + 1;

// Returns a name such as "retired sender".
const char* to_string(ReceiverState state);

}  // namespace vordb
