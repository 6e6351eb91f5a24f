// The operations on a configuration: pure functions from one configuration to the next. Each
// operation has a precondition (C7): if another one was chosen meanwhile, it is applied to the
// result, or found void.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "core/base/fields.h"
#include "core/cluster/configuration.h"

namespace vordb::cluster {

// q(O) of C18, over the quorums of the buckets of this placement: how many of its owners an owner
// to be must cover before it counts. Lost owners do not count. If an operator has accepted that
// more are lost than the rule allows, all that are left must be covered.
size_t owners_to_hold(const Configuration& configuration, PlacementId placement);
// The same if no owner were lost.
size_t owners_needed(const Configuration& configuration, PlacementId placement);

// C20: how many owners to be must count before the move may end.
size_t owners_to_count(const Configuration& configuration, PlacementId placement);
// Whether so many owners to be count, in every placement of the partition that is in use. `counts`
// tells it of one member.
using Counts = std::function<bool(NodeNumber node, PlacementId placement)>;
bool enough_count(const Configuration& configuration, uint16_t partition, const Counts& counts);

struct Joiner {
  std::string node_id;
  std::string address;
  std::string zone;
  uint32_t ring_size = 0;
  uint64_t nonce = 0;  // names the disk
  Features features;
  NodeNumber replaces = 0;  // the lost member with the same name; 0: none
  VORDB_FIELDS(Joiner, node_id, address, zone, ring_size, nonce, features, replaces)
};

// A move that may end, since enough of its owners to be count.
struct EndedMove {
  uint16_t partition = 0;
  uint64_t move = 0;
  bool operator==(const EndedMove&) const = default;
  VORDB_FIELDS(EndedMove, partition, move)
};

// `node` holds nothing more of a partition that it had to hand over, as of this epoch.
struct Drained {
  NodeNumber node = 0;
  uint16_t partition = 0;
  uint64_t epoch = 0;
  bool operator==(const Drained&) const = default;
  VORDB_FIELDS(Drained, node, partition, epoch)
};

struct ChainOperation {
  enum class Kind : uint8_t {
    kCreateBucket,  // bucket
    kDeleteBucket,  // bucket.name
    kAdmit,         // joiner: a member that takes no part yet
    kConfirm,       // node, nonce: it holds the configuration durably and takes its share
    kLeave,         // node: it gives away what it owns
    kRetreat,       // node, alone: the same, to come back; not while partitions move
    kFinishLeave,   // node: it has given everything away
    kDown,          // node: known to be away
    kUp,            // node: it is back
    kRemove,        // node, accept_loss: its disk is lost
    kReplace,       // the same, and others must be able to take its place
    kProgress,      // ended, drained: what moves have reached
    kSetPlace,      // node, address, zone: where it runs now
    kSetFeatures,   // node, features: of the program that it runs now
    kSwitchOn,      // features: all members that stay have them
    kUser,          // user
  };
  Kind kind = Kind::kProgress;
  uint64_t id = 0;  // drawn at random by the requester: the same for all attempts
  BucketConfig bucket;
  Joiner joiner;
  NodeNumber node = 0;
  uint64_t nonce = 0;
  bool accept_loss = false;
  bool alone = false;  // no other member comes or goes
  std::string address;
  std::string zone;
  Features features;
  std::vector<EndedMove> ended;
  std::vector<Drained> drained;
  UserChange user;
  VORDB_FIELDS(ChainOperation, kind, id, bucket, joiner, node, nonce, accept_loss, alone, address,
               zone, features, ended, drained, user)
};

// The next configuration. AlreadyExists: the operation is done already, or there is nothing to do
// (a bucket of the name exists); NotFound: its subject is unknown; InvalidArgument,
// PermissionDenied and FailedPrecondition: it is not allowed, and why; Unavailable: not now.
absl::StatusOr<Configuration> apply(const ChainOperation& operation, const Configuration& current);

// The member's disk no longer counts, and nothing waits any more for what it would hand over.
void remove_member(Configuration& next, NodeNumber node);

// The others may go on choosing epochs that this member never hears of. The new generation skips
// that many epochs, so that no epoch of theirs, and so no bucket's id, is used again here (C26).
inline constexpr uint64_t kForcedEpochs = 1 << 20;
// A new generation of the cluster with this member alone: all others are removed, and what only
// they hold is lost (C10). Not part of apply(), since no other member votes on it.
Configuration alone(const Configuration& current, NodeNumber node, std::string cluster_id);

// The member with this id that was not removed.
const Member* member_by_id(const Configuration& configuration, std::string_view node_id);

// A dry run: the moves that a change of the members would cause.
struct PlannedMove {
  uint16_t partition = 0;
  std::vector<NodeNumber> from;
  std::vector<NodeNumber> to;
  VORDB_FIELDS(PlannedMove, partition, from, to)
};
enum class PlannedChange : uint8_t { kJoin, kLeave, kRemove };
absl::StatusOr<std::vector<PlannedMove>> plan(const Configuration& configuration,
                                              PlannedChange change, std::string_view node_id,
                                              std::string_view zone);

}  // namespace vordb::cluster
