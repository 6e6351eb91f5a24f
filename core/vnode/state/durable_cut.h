// The durable cut: a vnode's state as of its last durable batch (D1, D2). Outgoing messages are
// built from it, so they never expose state that a crash could roll back.
// Rule numbers refer to docs/internals/replication.md.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "core/base/fields.h"
#include "core/crdt/hlc.h"
#include "core/crdt/version_vector.h"
#include "core/crdt/vnode_clock.h"
#include "core/storage/causal_token.h"
#include "core/vnode/peers/fence.h"
#include "core/vnode/peers/seal_tracker.h"

namespace vordb::pb {
class VnodeState;
}

namespace vordb::vnode {

struct CommitGroup;

// The rarely changing replication status of a vnode, persisted in its state record.
struct ReplicaStatus {
  Fence fence;        // each node's latest replica ID; earlier ones are retired
  SealTracker seals;  // the closed clock gaps of retired replicas
  // True once the vnode has learned the fence from its peers. Until then it is inactive: it accepts
  // no data and serves no requests (D8).
  bool has_fence = false;
  // Whether the vnode has a full copy of the partition: it existed before any data was written, has
  // merged a complete owner's snapshot, or has merged everything that a complete owner reported
  // after learning of this vnode's generation. Only a complete owner sends anti-entropy data and
  // snapshots (D16).
  bool is_complete = false;
  bool is_synced = false;         // has enough data to serve reads alone
  std::vector<BucketId> buckets;  // buckets that may have local data, ascending
  // The vnode has all results that other owners stored for idempotency keys before this epoch.
  // Compare Roles::idempotency_owner_since.
  uint64_t results_since_epoch = 0;
  bool operator==(const ReplicaStatus&) const = default;
  VORDB_FIELDS(ReplicaStatus, fence, seals, has_fence, is_complete, is_synced, buckets,
               results_since_epoch)
};
void encode_status(const ReplicaStatus& from, pb::VnodeState* to);
ReplicaStatus decode_status(const pb::VnodeState& from);

struct DurableCut {
  bool has_batch = false;  // a batch has become durable since the vnode started
  crdt::VnodeClock clock;
  ReplicaStatus status;
  crdt::VersionVector unstripped_contexts;  // UnstrippedEntries::highest_counters()
  Hlc hlc;                                  // upper bound on the timestamps of durable mutations

  // Applies a commit group that became durable. Groups must be passed in commit order.
  void advance(const CommitGroup& group);

  crdt::VnodeClock clock_without_voids() const { return status.seals.without_voids(clock); }

  uint64_t applied_groups() const { return read_state_.applied_groups; }
  // Returns the causal token for a read of the current durable state.
  const std::shared_ptr<const ReadToken>& token(PlacementId placement);

 private:
  // Used only by reads, and excluded from the simulator's state hashes.
  struct ReadState {
    uint64_t applied_groups = 0;
    std::shared_ptr<const ReadToken> token;  // built lazily
    void add_to(Fingerprint&) const {}
    VORDB_FIELDS(ReadState, applied_groups, token)
  };
  ReadState read_state_;
  VORDB_FIELDS(DurableCut, has_batch, clock, status, unstripped_contexts, hlc, read_state_)
};

// For each retired replica, the highest counter in any entry's stored causal context. Owners
// exchange this and sealed_counters() so that all of them seal up to the same counter.
crdt::VersionVector retired_contexts(const DurableCut& cut, const Configuration& configuration);
// For each sealed replica, the counter up to which the clock is sealed.
crdt::VersionVector sealed_counters(const DurableCut& cut);

}  // namespace vordb::vnode
