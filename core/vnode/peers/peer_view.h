// The replication state that an owner announces to the other owners of a placement (D2): its vnode
// clock, its timestamps and its fence.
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
  crdt::VnodeClock clock;      // durable, without void dots
  crdt::VersionVector sealed;  // see sealed_counters()
  Hlc hlc;                     // all mutations of the owner up to this time are in `clock`
  Hlc stable;                  // the owner's stable time
  Fence fence;
  crdt::VersionVector contexts;  // see retired_contexts()
  uint64_t epoch = 0;            // configuration epoch at the sender
  uint64_t pv = 0;               // placement version in that configuration
  bool fenced = false;
  bool complete = false;
  uint32_t content_hash = 0;  // announcement_hash()
  bool operator==(const PeerView&) const = default;

  // The dots that need not be sent to the owner: those it has, and those it has sealed.
  crdt::VnodeClock seen() const;
  uint64_t seen_base(const crdt::ReplicaId& id) const {
    return std::max(clock.base_of(id), sealed.get(id));
  }
  bool has_seen(const crdt::Dot& dot) const { return clock.contains(dot) || sealed.covers(dot); }
  VORDB_FIELDS(PeerView, replica, clock, sealed, hlc, stable, fence, contexts, epoch, pv, fenced,
               complete, content_hash)
};

// One vnode's item in a shard's digest (heartbeat), which replaces an announcement when only the
// timestamps have changed.
struct IdleDigest {
  uint32_t content_hash = 0;  // announcement_hash() of the last announcement
  Hlc hlc;
  Hlc stable;
  Hlc requested_stable_time;  // time that the owner needs all peers to announce; 0: none
};

// Hashes an announcement, excluding its timestamps and epoch. Never returns 0.
uint32_t announcement_hash(const PeerView& view);

}  // namespace vordb::vnode
