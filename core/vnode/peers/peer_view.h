// An owner's announcement (D2), as the other owners keep it: its clock, its times and its fence.
#pragma once

#include <algorithm>
#include <cstdint>

#include "core/base/fields.h"
#include "core/crdt/hlc.h"
#include "core/crdt/version_vector.h"
#include "core/crdt/vnode_clock.h"
#include "core/vnode/peers/fence.h"

namespace vordb::vnode {

// The newest announcement of another owner.
struct PeerView {
  crdt::ReplicaId replica;
  crdt::VnodeClock clock;
  crdt::VersionVector sealed;
  Hlc hlc;
  Hlc stable;
  Fence fence;
  crdt::VersionVector contexts;
  uint64_t epoch = 0;  // of the configuration that it was made under
  uint64_t pv = 0;     // the placement's version in that configuration
  bool fenced = false;
  bool complete = false;
  uint32_t content = 0;  // hash of the announcement: announced_content()
  bool operator==(const PeerView&) const = default;

  // The dots that the owner need not be sent: those that it holds, and those that it counts as seen
  // though no owner holds them.
  crdt::VnodeClock seen() const;
  uint64_t seen_base(const crdt::ReplicaId& id) const {
    return std::max(clock.base_of(id), sealed.get(id));
  }
  bool has_seen(const crdt::Dot& dot) const { return clock.contains(dot) || sealed.covers(dot); }
  VORDB_FIELDS(PeerView, replica, clock, sealed, hlc, stable, fence, contexts, epoch, pv, fenced,
               complete, content)
};

// One vnode's line in a digest, which replaces an announcement when only times have changed.
struct IdleDigest {
  uint32_t content = 0;  // announced_content() of the last announcement
  Hlc hlc;
  Hlc stable;
  Hlc requested_stable_time;  // the owner waits until all have announced this time; 0: it does not
                              // wait
};

// A hash of everything in an announcement but its times; never 0.
uint32_t announced_content(const PeerView& view);

}  // namespace vordb::vnode
