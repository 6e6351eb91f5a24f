// The newest announcement of each other owner, and what follows from them: whether all owners hold
// a dot, and whether they agree on the retired lives. An announcement counts while it was made
// under the placement's present version by a life that is not retired: an earlier life may have
// lost what it announced.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <vector>

#include "core/base/fields.h"
#include "core/cluster/configuration.h"
#include "core/vnode/peers/fence.h"
#include "core/vnode/peers/peer_view.h"
#include "core/vnode/peers/roles.h"

namespace vordb::vnode {

// What decides whether an announcement counts.
struct PeerContext {
  const Roles& roles;
  const Fence& fence;  // the durable one
  const Configuration& configuration;
};

class Peers {
 public:
  bool empty() const { return views_.empty(); }
  // Null: the node has announced nothing.
  const PeerView* find(NodeNumber node) const;
  // Stores an announcement. Announcements may arrive out of order; of one life the later one has
  // the higher time. False: a later one is known.
  bool hear(const PeerView& view);
  // The last announcement of `node` still holds under the configuration `epoch`, with these times.
  void hear_times(NodeNumber node, Hlc hlc, Hlc stable, uint64_t epoch);
  void keep_only(const std::vector<NodeNumber>& nodes);

  // The node's announcement; null: there is none that counts.
  const PeerView* counting(NodeNumber node, const PeerContext& at) const;
  // Every receiver has announced that it has the dot.
  bool all_have(const crdt::Dot& dot, const PeerContext& at) const;
  // The part of `base` that each of `nodes` has announced without gaps (D15).
  crdt::VersionVector acknowledged(const crdt::VersionVector& base,
                                   std::span<const NodeNumber> nodes, const PeerContext& at) const;
  // The announcements of all other owners, if all of them take part and know the same lives and
  // removals: only then may anything be sealed or become stable (D9 and D10).
  std::optional<std::vector<const PeerView*>> agreeing(const PeerContext& at) const;

  bool operator==(const Peers&) const = default;

 private:
  std::map<NodeNumber, PeerView> views_;
  VORDB_FIELDS(Peers, views_)
};

}  // namespace vordb::vnode
