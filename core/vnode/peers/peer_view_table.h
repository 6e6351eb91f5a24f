// Stores the latest announcement (vnode clock and status) of each other owner of a partition, and
// derives whether all owners have a dot (mutation ID) and agree on which replica IDs are retired.
//
// An announcement is current if all of these hold:
// - It was made under the current partition version (the last change of the owners).
// - Its sender was active, that is, had learned each node's latest replica ID (the fence).
// - Its sender's replica ID is not retired. An ID is retired once its node has a later one or has
//   left the cluster, and the data announced under it may then be lost.
// Labels such as D15 refer to rules in docs/internals/replication.md.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <vector>

#include "core/base/fields.h"
#include "core/cluster/config/configuration.h"
#include "core/vnode/peers/fence.h"
#include "core/vnode/peers/peer_view.h"
#include "core/vnode/peers/roles.h"

namespace vordb::vnode {

// The local state that determines whether an announcement is current.
struct PeerContext {
  const Roles& roles;
  const Fence& fence;  // the durable table of each node's latest replica ID
  const Configuration& configuration;
};

class PeerViewTable {
 public:
  bool empty() const { return views_.empty(); }
  // Returns the node's latest announcement, current or not; null if there is none.
  const PeerView* find(NodeNumber node) const;
  // Stores an announcement. Returns false and ignores it if it was reordered, that is, if the same
  // replica has already announced a higher timestamp.
  bool update(const PeerView& view);
  // Raises the timestamps and epoch of the stored announcement of `node`, which must exist.
  // `stable` is the time up to which that owner has merged all mutations.
  void update_times(NodeNumber node, Hlc hlc, Hlc stable, uint64_t epoch);
  // Forgets all other nodes.
  void retain_peers(const std::vector<NodeNumber>& nodes);

  // Returns the node's announcement if it is current, otherwise null.
  const PeerView* find_current(NodeNumber node, const PeerContext& context) const;
  // Whether every other current or future owner (Roles::receivers) has announced the dot.
  bool all_have_dot(const crdt::Dot& dot, const PeerContext& context) const;
  // Lowers each counter of `base`, the gap-free prefix of a clock, to the point up to which all
  // `nodes` have announced every dot (D15). The result is empty if one has no current announcement.
  crdt::VersionVector acknowledged_base(const crdt::VersionVector& base,
                                        std::span<const NodeNumber> nodes,
                                        const PeerContext& context) const;
  // Returns the announcements of all peers if all are current and agree with this vnode on the
  // fence and on the removed cluster members. Otherwise returns nullopt. Closing gaps in the vnode
  // clock and advancing the garbage collection watermark require this agreement (D9, D10).
  std::optional<std::vector<const PeerView*>> agreeing_views(const PeerContext& context) const;

  bool operator==(const PeerViewTable&) const = default;

 private:
  std::map<NodeNumber, PeerView> views_;
  VORDB_FIELDS(PeerViewTable, views_)
};

}  // namespace vordb::vnode
