// The node context: the writes that this node's clients have seen in the responses of other nodes'
// replicas. Together with the local replica, it acts as a causal context for mutations that have
// none (D19, docs/internals/replication.md). Each shard keeps the part for its own partitions.
//
// To bound its size, it has one timestamp for all registers, and the sets and counters of a
// placement share kSlots slots, each with a version vector per replica. Sharing can only make a
// context cover more writes.
#pragma once

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "core/api/messages.h"
#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/crdt/hlc.h"
#include "core/crdt/version_vector.h"
#include "core/vnode/vnode.h"

namespace vordb {

class NodeContext {
 public:
  void add(const Observation& observation);
  // Sets the mutation's `min_hlc` and `node_context`. `local` is this node's replica of the key, or
  // null. Its own state is included if another node executes the mutation (`is_remote`).
  void attach(KeyMutation& mutation, const vnode::Vnode* local, bool is_remote);

 private:
  static constexpr uint64_t kSlots = 64;
  // Every restart of an owner adds a source. Above this many, the least recently used ones merge
  // into an unknown source.
  static constexpr size_t kMaxSources = 16;
  struct Source {
    crdt::ReplicaId replica;
    crdt::VersionVector dots;
    VORDB_FIELDS(Source, replica, dots)
  };
  using Slot = std::pair<PlacementId, uint8_t>;
  static Slot slot_of(PlacementId placement, uint64_t key_hash) {
    return {placement, uint8_t((key_hash >> 32) % kSlots)};
  }

  Hlc hlc_;
  std::map<Slot, std::vector<Source>> sources_;  // least recently used first
  VORDB_FIELDS(NodeContext, hlc_, sources_)
};

}  // namespace vordb
