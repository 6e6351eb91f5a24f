// The durable state: a vnode's state as of its last durable batch (D1, D2). Outgoing messages are
// built from it, so they never expose state that a crash could roll back.
//
// A vnode takes a new replica ID whenever it starts, which retires its earlier IDs. Mutations of a
// retired ID that were lost with a disk leave gaps in the vnode clock, the set of merged mutation
// IDs. The owners close these gaps by sealing the retired ID: all its mutation IDs up to an agreed
// counter then count as merged (D9).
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
  SealTracker seals;  // the sealed replica IDs, and their clocks before sealing
  // True once the vnode has learned the fence from its peers. Until then it is inactive: it accepts
  // no data and serves no requests (D8).
  bool is_activated = false;
  // Whether the vnode has a full copy of the partition, and may therefore send anti-entropy data
  // and snapshots (D16). It becomes complete in one of four ways:
  // - It existed before any data was written.
  // - It has merged a snapshot from a complete owner.
  // - It has durably merged all mutations that a complete owner reported after learning this
  //   vnode's current replica ID.
  // - No complete vnode remains, and it has merged the partial copies of all peers (D23).
  bool is_complete = false;
  // Until then, its entries may have dots that its clock lacks. This is an upper bound of them.
  crdt::VersionVector copied_dots;
  void mark_complete() {
    is_complete = true;
    copied_dots = {};
  }
  // Whether the vnode has received enough data from the other owners to serve single-replica reads.
  bool can_serve_reads = false;
  std::vector<BucketId> buckets;  // buckets that may have local data, ascending
  // Those of them in which a Redis key has ever had a summary entry (R7), ascending. The others
  // hold only plain strings, so loading a key takes one read less.
  std::vector<BucketId> buckets_with_summaries;
  // Equals Roles::idempotency_owner_since once this vnode, having taken over the deduplication of
  // retries, has all request results that earlier owners stored. While it is lower, results may be
  // missing (D17).
  uint64_t results_since_epoch = 0;
  uint64_t created_epoch = 0;  // of the configuration under which the vnode was created
  uint64_t verified_ms = 0;    // see ScrubReport
  NodeNumber copied_from = 0;  // the source of its snapshot, until a scrub has verified it (D25)
  bool operator==(const ReplicaStatus&) const = default;
  VORDB_FIELDS(ReplicaStatus, fence, seals, is_activated, is_complete, copied_dots, can_serve_reads,
               buckets, buckets_with_summaries, results_since_epoch, created_epoch, verified_ms,
               copied_from)
};
void encode_status(const ReplicaStatus& from, pb::VnodeState* to);
ReplicaStatus decode_status(const pb::VnodeState& from);

struct DurableState {
  bool has_batch = false;  // a batch has become durable since the vnode started
  crdt::VnodeClock clock;
  ReplicaStatus status;
  // Per replica, the highest counter in any entry's stored causal context: the dots that the entry
  // has seen beyond the clock's gap-free prefix. They are stripped once the prefix covers them.
  crdt::VersionVector unstripped_contexts;
  Hlc hlc;  // upper bound on the timestamps of durable mutations

  // Applies a commit group that became durable. Groups must be passed in commit order.
  void advance(const CommitGroup& group);

  // The vnode clock without the IDs of lost mutations ("voids"), which only a seal has added. No
  // owner has those mutations, so peers must not wait for them.
  crdt::VnodeClock clock_without_voids() const { return status.seals.without_voids(clock); }

  // Records that a read returned a dot of a set or counter that is not in `clock`. A later removal
  // through this node must cancel everything that the node has shown (D19).
  void record_exposed(const crdt::Dot& dot) { read_state_.exposed_dots.raise(dot); }
  // Returns at least the dots of all set and counter entries that responses have shown (D19).
  crdt::VnodeClock exposed_dots() const;

  // The number of batches that have become durable since the vnode started.
  uint64_t durable_commit_count() const { return read_state_.durable_commit_count; }
  // Returns the causal token for a read of the current durable state: a summary of the merged
  // mutations, which the client can pass to later requests.
  const std::shared_ptr<const ReadToken>& token(PlacementId placement);

 private:
  // Bookkeeping for reads, which is excluded from the simulator's state hashes.
  struct ReadState {
    uint64_t durable_commit_count = 0;
    std::shared_ptr<const ReadToken> token;  // built lazily
    crdt::VersionVector exposed_dots;
    void add_to(Fingerprint&) const {}
    VORDB_FIELDS(ReadState, durable_commit_count, token, exposed_dots)
  };
  ReadState read_state_;
  VORDB_FIELDS(DurableState, has_batch, clock, status, unstripped_contexts, hlc, read_state_)
};

// For each retired replica, the highest counter in any entry's stored causal context, joined with
// ReplicaStatus::copied_dots. Owners exchange this and sealed_counters() so that all of them seal
// up to the same counter.
crdt::VersionVector retired_contexts(const DurableState& durable,
                                     const Configuration& configuration);
// For each sealed replica, the counter up to which all its mutation IDs count as merged.
crdt::VersionVector sealed_counters(const DurableState& durable);

}  // namespace vordb::vnode
