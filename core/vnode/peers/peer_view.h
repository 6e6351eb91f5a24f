// The replication state that an owner periodically announces to a partition's other owners (D2):
// its vnode clock (the set of merged dots, or mutation IDs), its timestamps and its fence (latest
// replica ID per node).
//
// A replica ID is retired once its node has a later ID or has left the cluster. The owners then
// seal it: all its dots up to an agreed counter count as merged, even those that were lost with a
// disk (D9).
// Rule numbers refer to docs/internals/replication.md.
#pragma once

#include <algorithm>
#include <cstdint>

#include "core/base/fields.h"
#include "core/crdt/hlc.h"
#include "core/crdt/version_vector.h"
#include "core/crdt/vnode_clock.h"
#include "core/vnode/peers/fence.h"

namespace vordb::vnode {

// The latest announcement of one owner.
struct PeerView {
  crdt::ReplicaId replica;
  crdt::VnodeClock clock;  // the durable dots, excluding lost dots that were added by a seal
  // For each sealed replica, the counter up to which all its dots count as merged.
  crdt::VersionVector sealed_counters;
  Hlc hlc;          // all mutations of the owner up to this time are in `clock`
  Hlc stable_time;  // the owner has all owners' mutations up to this time
  Fence fence;
  // For each retired replica, the highest counter in any entry's stored causal context.
  crdt::VersionVector retired_contexts;
  uint64_t epoch = 0;              // configuration epoch at the sender
  uint64_t partition_version = 0;  // partition version at the sender
  bool has_fence = false;          // the owner has learned the fence and is active
  bool is_complete = false;        // the owner has a full copy of the partition (D16)
  uint32_t content_hash = 0;       // announcement_hash()
  bool operator==(const PeerView&) const = default;

  // The dots that need not be sent to the owner: those it has, and those it has sealed.
  crdt::VnodeClock covered_dots() const;
  // The counter up to which covered_dots() has every dot of `id`.
  uint64_t covered_base(const crdt::ReplicaId& id) const {
    return std::max(clock.base_of(id), sealed_counters.get(id));
  }
  bool covers(const crdt::Dot& dot) const {
    return clock.contains(dot) || sealed_counters.covers(dot);
  }
  VORDB_FIELDS(PeerView, replica, clock, sealed_counters, hlc, stable_time, fence, retired_contexts,
               epoch, partition_version, has_fence, is_complete, content_hash)
};

// One vnode's item in a shard's digest (heartbeat), which replaces an announcement when only the
// timestamps have changed.
struct IdleDigest {
  uint32_t content_hash = 0;  // announcement_hash() of the last announcement
  Hlc hlc;
  Hlc stable_time;
  Hlc requested_stable_time;  // time that the owner needs all peers to announce; 0: none
};

// Hashes an announcement, excluding its timestamps and epoch. Never returns 0.
uint32_t announcement_hash(const PeerView& view);

}  // namespace vordb::vnode
