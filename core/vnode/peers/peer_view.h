// The replication state that an owner periodically announces to a partition's other owners (D2).
// Its main part is the vnode clock, the set of all dots (mutation IDs) that the owner has merged. A
// dot consists of a replica ID and a counter.
//
// A replica ID is retired once its node has a later ID or has left the cluster. The owners then
// seal it: all its dots up to an agreed counter count as merged, even those that were lost with a
// disk (D9).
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
  Fence fence;      // the latest replica ID of each node that the owner knows
  // For each retired replica, the highest counter that the owner's entries still refer to in their
  // causal contexts. The counter of a seal must not be lower.
  crdt::VersionVector retired_contexts;
  uint64_t epoch = 0;              // sequence number of the sender's configuration
  uint64_t partition_version = 0;  // epoch of the last change of owners that it knows
  bool is_activated = false;       // the owner has learned `fence` from its peers and is active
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
               epoch, partition_version, is_activated, is_complete, content_hash)
};

// The short form of an announcement, used when only the timestamps have changed. A shard sends
// those of all its vnodes in one heartbeat message.
struct VnodeHeartbeat {
  uint32_t content_hash = 0;  // announcement_hash() of the last announcement
  Hlc hlc;
  Hlc stable_time;
  // The stable time that the owner's garbage collection or scrub is waiting for; 0 if none.
  Hlc requested_stable_time;
  uint64_t delay_us = 0;  // set by the receiver: how long the message was queued
};

// Hashes an announcement, excluding its timestamps and epoch. Never returns 0.
uint32_t announcement_hash(const PeerView& view);

}  // namespace vordb::vnode
