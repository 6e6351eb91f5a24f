// The messages between the actors of a node. Messages between coordinators and vnodes may cross to
// another node: the dispatch layer then carries them as pb::PeerMessage (core/wire/peer_codec.h).
// Vnodes among themselves, and memberships among themselves, use pb::PeerMessage from the start.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "core/api/client_api.h"
#include "core/api/delivery.h"
#include "core/api/peer_health.h"
#include "core/api/service.h"
#include "core/api/users.h"
#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/crdt/dot.h"
#include "core/crdt/hlc.h"
#include "core/crdt/version_vector.h"

namespace vordb {

struct Configuration;
struct KeyState;
struct CausalToken;

// Coordinator -> vnode: change one key. The vnode answers once the change is durable here and the
// placement's version is still `pv`; the other owners that its delta reaches acknowledge to the
// coordinator directly (KeyAck).
struct KeyMutation {
  OpId op = 0;
  NodeNumber from = 0;  // the coordinator's node; 0: this one
  uint16_t shard = 0;   // and shard
  uint64_t pv = 0;
  bool wants_acks = false;  // the other owners are to acknowledge too
  PlacementId placement;
  BucketId bucket = 0;
  uint64_t key_hash = 0;  // ring_hash(bucket, key)
  Operation operation = Operation::kPut;
  std::string key;
  std::string value;
  std::vector<std::string> elements;
  uint64_t amount = 0;
  uint64_t now_ms = 0;  // for keys that expire: the vnode's own time does not stay behind it
  std::shared_ptr<const CausalToken> seen;  // null: no token was given
  std::string request_token;
  uint32_t timeout_ms =
      0;  // it is rejected unless applied this soon after its arrival; 0: no limit
  VORDB_FIELDS(KeyMutation, op, from, shard, pv, wants_acks, placement, bucket, key_hash, operation,
               key, value, elements, amount, now_ms, seen, request_token, timeout_ms)
};

struct KeyMutationReply {
  OpId op = 0;
  std::optional<ClientError> error;  // set: refused, and nothing was applied
  uint64_t timestamp_ms = 0;
  std::string context;
  NodeNumber node = 0;  // the node of the vnode; 0: this node
  crdt::Dot dot;        // of the mutation; counter 0: none, nothing had to change
  // Durable, but under another version of the placement: this is no acknowledgement (C12).
  bool moved = false;
  VORDB_FIELDS(KeyMutationReply, op, error, timestamp_ms, context, node, dot, moved)
};

// Coordinator -> vnode: read one key, or a page of a set.
struct KeyRead {
  OpId op = 0;
  NodeNumber from = 0;  // as in KeyMutation
  uint16_t shard = 0;
  uint64_t pv = 0;
  PlacementId placement;
  BucketId bucket = 0;
  uint64_t key_hash = 0;
  std::string key;
  std::vector<std::string> subkeys;  // these entries only, sorted; empty: all
  std::optional<std::string> after;  // elements of a set after this one
  uint32_t limit = 0;                // entries at most; 0: all
  uint64_t now_ms = 0;               // as in KeyMutation
  // No other owner is asked: an incomplete owner must refuse instead of answering.
  bool alone = false;
  std::shared_ptr<const CausalToken> seen;
  VORDB_FIELDS(KeyRead, op, from, shard, pv, placement, bucket, key_hash, key, subkeys, after,
               limit, now_ms, alone, seen)
};

struct KeyReadReply {
  OpId op = 0;
  std::optional<ClientError> error;
  std::shared_ptr<const KeyState> state;  // the entries asked for; null: none
  bool more = false;                      // a page ended before the set did
  std::string context;
  // The vnode's time: a key that had expired by then stays expired for every later read.
  uint64_t now_ms = 0;
  NodeNumber node = 0;       // the node of the vnode; 0: this node
  crdt::VersionVector base;  // fills the entries; only where several owners are asked
  bool moved = false;        // another version of the placement: the answer is void (C14)
  bool stale = false;        // the replica is catching up (D18)
  VORDB_FIELDS(KeyReadReply, op, error, state, more, context, now_ms, node, base, moved, stale)
};

// Coordinator -> vnode: live keys of one bucket after `after` (a raw key), in key order of the
// partition.
struct KeyList {
  OpId op = 0;
  NodeNumber from = 0;
  uint16_t shard = 0;
  PlacementId placement;
  BucketId bucket = 0;
  std::string after;
  uint32_t limit = 0;
  uint64_t now_ms = 0;  // keys that have expired by then are not listed
  VORDB_FIELDS(KeyList, op, from, shard, placement, bucket, after, limit, now_ms)
};

struct KeyListReply {
  OpId op = 0;
  std::optional<ClientError> error;
  std::vector<std::string> keys;
  bool more = false;
  VORDB_FIELDS(KeyListReply, op, error, keys, more)
};

// Coordinator -> vnode: send entries of one key, with their causal delta (D3), to these owners.
// Each acknowledges to the coordinator once it holds them durably.
struct KeyPush {
  OpId op = 0;
  NodeNumber from = 0;
  uint16_t shard = 0;
  uint64_t pv = 0;
  PlacementId placement;
  BucketId bucket = 0;
  std::string key;
  std::vector<std::string> subkeys;  // sorted; empty with a dot: the entries that the dot touched
  crdt::Dot dot;
  std::vector<NodeNumber> targets;  // may include this node: does it hold the dot?
  VORDB_FIELDS(KeyPush, op, from, shard, pv, placement, bucket, key, subkeys, dot, targets)
};

// Vnode -> coordinator: `node` holds durably what `source` sent to it for the operation, under the
// version of the placement that the request named.
struct KeyAck {
  OpId op = 0;
  NodeNumber node = 0;    // 0: this node
  NodeNumber source = 0;  // the sender of the delta or push that this answers
  bool refused = false;   // another version, or the node could not store the entries
  VORDB_FIELDS(KeyAck, op, node, source, refused)
};

// Coordinator -> membership: create or delete a bucket.
struct BucketChange {
  OpId op = 0;
  uint16_t shard = 0;
  bool create = true;
  BucketConfig config;  // of a deletion: the name only
  VORDB_FIELDS(BucketChange, op, shard, create, config)
};

struct BucketChangeReply {
  OpId op = 0;
  std::optional<ClientError> error;
  VORDB_FIELDS(BucketChangeReply, op, error)
};

// An operator's change of the cluster, and its result (Network::reply_to_operator).
struct ClusterChange {
  enum class Kind : uint8_t { kJoin, kLeave, kDown, kRemove, kReplace, kForce, kUser };
  Kind kind = Kind::kJoin;
  uint64_t request = 0;  // repeated in the reply
  std::string node;      // a node id; of a join: the seed's host:port or name@host[:port]
  bool accept_loss = false;
  UserChange user = {};  // of kUser, which names no node
  VORDB_FIELDS(ClusterChange, kind, request, node, accept_loss, user)
};
struct ClusterChangeReply {
  uint64_t request = 0;
  std::optional<ClientError> error;
  VORDB_FIELDS(ClusterChangeReply, request, error)
};

// Membership -> every shard: use this configuration from now on; acknowledged once it is in use.
struct ConfigurationChosen {
  std::shared_ptr<const Configuration> configuration;
  VORDB_FIELDS(ConfigurationChosen, configuration)
};
struct ConfigurationInUse {
  uint16_t shard = 0;
  uint64_t epoch = 0;
  VORDB_FIELDS(ConfigurationInUse, shard, epoch)
};

// Membership -> every shard: the life of each other member that counts, and its address.
struct MembersFound {
  std::map<NodeNumber, FoundMember> members;
  VORDB_FIELDS(MembersFound, members)
};

// Membership -> every shard: the result of comparing the wall clock with those of the peers (C33).
struct ClockJudged {
  bool ahead = false;  // by more than max_clock_drift_ms: mutations are rejected
  // The cluster time minus the local monotonic time; nullopt: there is only the local clock.
  std::optional<int64_t> cluster_offset_ms = std::nullopt;
  bool uncompared = false;  // the node started while no peer was reachable
  bool muted = false;       // no peer has confirmed the hybrid time: only membership may send (C35)
  VORDB_FIELDS(ClockJudged, ahead, cluster_offset_ms, uncompared, muted)
};

// Membership -> every shard: this node was admitted to another cluster and its store was emptied.
// Every vnode of the node's earlier identity ends.
struct NodeReborn {
  std::shared_ptr<const Configuration> configuration;
  NodeNumber node = 0;
  VORDB_FIELDS(NodeReborn, configuration, node)
};

// Membership -> every shard.
struct ServiceChanged {
  Service service = Service::kFull;
  VORDB_FIELDS(ServiceChanged, service)
};

// Every shard -> membership, each interval: the progress of its vnodes (C19, C22).
struct ShardReport {
  uint16_t shard = 0;
  uint16_t shards = 1;  // of the node
  uint64_t epoch = 0;   // of the configuration in use there
  bool paused = false;  // mutations are refused, and none is under way
  struct Counted {
    PlacementId placement;
    uint64_t move = 0;
    bool operator==(const Counted&) const = default;
    VORDB_FIELDS(Counted, placement, move)
  };
  std::vector<Counted> counted;  // owners-to-be that hold enough for this move
  std::vector<uint16_t>
      drained;            // partitions that name this node as draining and hold nothing here
  bool has_data = false;  // some vnode holds a live entry
  bool damaged = false;   // some vnode has met damage, or the disk knows of some
  VORDB_FIELDS(ShardReport, shard, shards, epoch, paused, counted, drained, has_data, damaged)
};

using Message = std::variant<KeyMutation, KeyMutationReply, KeyRead, KeyReadReply, KeyList,
                             KeyListReply, KeyPush, KeyAck, BucketChange, BucketChangeReply,
                             ConfigurationChosen, ConfigurationInUse, PeersSuspected, MembersFound,
                             ClockJudged, NodeReborn, ServiceChanged, ShardReport>;

// `node` 0 is this node. Only messages between coordinators and vnodes may name another.
struct Envelope {
  ActorId to;
  Message message;
  NodeNumber node = 0;
  VORDB_FIELDS(Envelope, to, message, node)
};

}  // namespace vordb
