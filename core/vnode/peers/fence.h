// The fence is a table of the latest known replica ID of each node, which works like a set of
// fencing tokens (D8). A vnode gets a higher replica ID, a new *generation*, whenever it starts.
// Its earlier IDs are then *retired*, and their messages are rejected, however late they arrive.
#pragma once

#include <map>

#include "core/base/fields.h"
#include "core/cluster/config/configuration.h"
#include "core/crdt/dot.h"

namespace vordb::vnode {

class Fence {
 public:
  // Returns the node's latest known replica ID, or null if there is none.
  const crdt::ReplicaId* latest(NodeNumber node) const;
  // Whether a newer generation of the same node is known.
  bool is_retired(const crdt::ReplicaId& id) const;
  // raise() records `id` unless a later ID of its node is known. join() does so for every ID in
  // `other`. Both return true if the table changed.
  bool raise(const crdt::ReplicaId& id);
  bool join(const Fence& other);

  // Whether both fences have the same row for every cluster member that appears in either.
  bool agrees_with(const Fence& other, const Configuration& configuration) const;

  const std::map<NodeNumber, crdt::ReplicaId>& rows() const { return rows_; }

  bool operator==(const Fence&) const = default;

 private:
  // Whether this fence has the same row as `other` for every cluster member that `other` lists.
  bool covers_members(const Fence& other, const Configuration& configuration) const;

  std::map<NodeNumber, crdt::ReplicaId> rows_;
  VORDB_FIELDS(Fence, rows_)
};

// Whether the replica's node is no longer a cluster member. False for a node that a later
// configuration has admitted, whose dots can arrive before that configuration does.
bool is_removed(const crdt::ReplicaId& id, const Configuration& configuration);

// Whether the replica issues no more dots, because its node has a newer generation or was removed.
bool is_retired(const crdt::ReplicaId& id, const Fence& fence, const Configuration& configuration);

}  // namespace vordb::vnode
