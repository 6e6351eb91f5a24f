// Identifier types for nodes, buckets, units of replication, actors and operations.
#pragma once

#include <algorithm>
#include <compare>
#include <cstdint>
#include <span>

#include "core/base/fields.h"

namespace vordb {

// A cluster member's number, assigned by the configuration entry that admitted it and never reused.
using NodeNumber = uint32_t;

inline bool contains(std::span<const NodeNumber> nodes, NodeNumber node) {
  return std::ranges::contains(nodes, node);
}

// The index of a site in Configuration::sites. A site is a group of members with its own replicas
// and quorums.
using SiteId = uint8_t;
inline constexpr SiteId kMaxSites = 16;
inline constexpr char kDefaultSite[] = "default";  // the site of nodes that do not name one

// The epoch (sequence number) of the configuration entry that created a bucket.
using BucketId = uint64_t;

// A placement, the unit of replication: the data of one partition in all buckets with replication
// factor n. It is stored on the first n owners of the partition, and each copy is called a vnode.
struct PlacementId {
  uint8_t n = 0;
  uint16_t partition = 0;
  auto operator<=>(const PlacementId&) const = default;
  VORDB_FIELDS(PlacementId, n, partition)
};

enum class ActorKind : uint8_t { kMembership, kCoordinator, kVnode };
inline constexpr int kActorKindCount = 3;

// Identifies an actor within a node. A coordinator is identified by `shard`, and a vnode by
// `placement`, whose partition determines its shard.
struct ActorId {
  ActorKind kind = ActorKind::kMembership;
  uint16_t shard = 0;
  PlacementId placement;
  auto operator<=>(const ActorId&) const = default;
  VORDB_FIELDS(ActorId, kind, shard, placement)
};

// Identifies a pending operation of an actor. Never reused within a process; 0 means none.
using OpId = uint64_t;

// Identifies a client request, so that its reply can be routed to the right connection.
using ClientId = uint64_t;

}  // namespace vordb
