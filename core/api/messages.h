// The messages between the actors of a node: coordinators, vnodes and membership. Those between
// coordinators and vnodes may go to another node, encoded as pb::PeerMessage
// (core/wire/peer_codec.h). Vnode-to-vnode and membership traffic uses pb::PeerMessage directly.
//
// A placement is a partition combined with a replication factor, and a vnode is one node's replica
// of a placement. An entry is the unit of storage within a key, and is identified by a subkey. A
// dot is the unique ID of a mutation. `partition_version` is the version of the partition's owner
// sets that the coordinator used for the request (C11).
// Rules such as C11 are in docs/internals/membership.md, those such as D14 in replication.md, and
// those such as H2 in homes.md.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "core/api/addressing.h"
#include "core/api/client_api.h"
#include "core/api/home.h"
#include "core/api/peer_health.h"
#include "core/api/service_level.h"
#include "core/api/users.h"
#include "core/base/box.h"
#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/base/parse_memo.h"
#include "core/crdt/dot.h"
#include "core/crdt/hlc.h"
#include "core/crdt/number.h"
#include "core/crdt/version_vector.h"
#include "core/crdt/vnode_clock.h"

namespace vordb {

struct Configuration;
struct KeyState;
struct CausalToken;

// The message of the rejection at the end of KeyMutation::timeout_ms.
inline constexpr char kNotAppliedInTimeMessage[] = "the request timed out before it was applied";

// The quorums that a vnode obtains itself for a program or listing that it executes alone (H7).
struct OwnerQuorums {
  Quorum read = 0;         // it first gets the writes of this many owners; 0: none
  Quorum write = 0;        // it replies once this many owners have what the reply shows; 0: at once
  bool wants_all = false;  // it also waits for the writes of the other reachable owners
  bool is_covered = false;   // set by the vnode once it has the writes of the read quorum
  bool is_disputed = false;  // set by the vnode if the other owners' entries differ (H12)
  VORDB_FIELDS(OwnerQuorums, read, write, wants_all, is_covered, is_disputed)
};

// Writes that a node has shown to clients on behalf of one replica (D19). As long as that replica
// keeps its ID, it has these writes or their successors, even if its clock does not cover them.
struct ShownWrites {
  crdt::ReplicaId replica;  // all zero: unknown
  std::shared_ptr<const CausalToken> token;
  VORDB_FIELDS(ShownWrites, replica, token)
};

// Coordinator -> vnode: mutate one key. The vnode replies once the mutation is durable, and sends
// the changed entries to the other owners, which acknowledge directly to the coordinator (KeyAck).
struct KeyMutation {
  OpId op = 0;
  NodeNumber from = 0;  // the coordinator's node; 0: this node
  uint16_t shard = 0;   // the coordinator's shard
  uint64_t partition_version = 0;
  bool wants_acks = false;  // the other owners must send a KeyAck
  bool is_resp3 = false;    // see ClientRequest
  // Whether the mutation must supersede what clients have seen through the coordinator's node
  // (D19). It then passes through that node's shard for the key, which sets `min_hlc`.
  bool uses_node_context = false;
  // Whether that also requires the owner to have the writes in `node_context`, as for a removal.
  bool checks_node_context = false;
  // Whether the coordinator has planned the read that KeyMutationReply::needs_read requests. That
  // read may be unfinished or abandoned. The quorum read of C16 does not set this.
  bool has_read_first = false;
  HomeRole home_role = HomeRole::kNone;
  PlacementId placement;
  BucketId bucket = 0;
  uint64_t key_hash = 0;  // ring_hash(bucket, key)
  Operation operation = Operation::kPut;
  std::string key;
  std::string value;
  std::vector<std::string> elements;
  uint64_t amount = 0;
  uint64_t now_ms = 0;  // for keys with a TTL: the vnode advances its HLC to at least this time
  // The updates that the client has seen, or null.
  std::shared_ptr<const CausalToken> causal_context;
  std::string request_token;  // idempotency key, or empty
  // The mutation is rejected unless it begins within this time after arrival, and is applied by
  // then or within a sixth of this time after it has begun, whichever is later. 0: no limit.
  uint32_t timeout_ms = 0;
  uint64_t expires_at_ms = 0;  // see ClientRequest
  Hlc min_hlc;                 // the mutation gets a higher timestamp
  // DataType::weigh_inputs() of the quorum read. An owner that finds less asks for another (D24).
  crdt::CounterTotal min_input_weight = 0;
  std::vector<ShownWrites> node_context;
  OwnerQuorums quorums = {};
  ParseMemo parsed = {};  // of a program in `value`
  VORDB_FIELDS(KeyMutation, op, from, shard, partition_version, wants_acks, is_resp3,
               uses_node_context, checks_node_context, has_read_first, home_role, placement, bucket,
               key_hash, operation, key, value, elements, amount, now_ms, causal_context,
               request_token, timeout_ms, expires_at_ms, min_hlc, min_input_weight, node_context,
               quorums, parsed)
};

// Vnode -> coordinator: the result of a KeyMutation.
struct KeyMutationReply {
  OpId op = 0;
  std::optional<ClientError> error;  // if set, the mutation was rejected and not applied
  uint64_t timestamp_ms = 0;
  std::string context;  // the encoded causal context for the client
  NodeNumber node = 0;  // the vnode's node; 0: this node
  crdt::Dot dot;        // the mutation's ID; its counter is 0 if the mutation was a no-op
  // The mutation is durable, but the partition version has changed, so this reply does not count
  // toward the write quorum (C12).
  bool has_version_changed = false;
  // The owner rejected the mutation because it may lack writes of the key (D19, D24). If the
  // outcome is unknown, it has applied the earlier steps of a deletion.
  bool needs_read = false;
  std::string result;  // for a Redis write: the RESP-encoded replies to its commands
  // Not a result: the mutation needs further steps, and the coordinator should keep waiting.
  bool is_in_progress = false;
  // This is the stored result of an earlier attempt (D17), so no owner sends a KeyAck unasked.
  bool is_repeated = false;
  // With `needs_read` or a HomeRole, a vnode returns a rejected mutation to a coordinator on its
  // own node, which may have kept no copy.
  Box<KeyMutation> mutation;
  std::vector<ShownWrites> required_writes;  // with `needs_read`: what the mutation must observe
  VORDB_FIELDS(KeyMutationReply, op, error, timestamp_ms, context, node, dot, has_version_changed,
               needs_read, result, is_in_progress, is_repeated, mutation, required_writes)
};

// Coordinator -> vnode: return the entries of one key or of a page of a set, or run a program that
// reads the key.
struct KeyRead {
  OpId op = 0;
  NodeNumber from = 0;  // as in KeyMutation
  uint16_t shard = 0;
  uint64_t partition_version = 0;
  PlacementId placement;
  BucketId bucket = 0;
  uint64_t key_hash = 0;
  std::string key;
  std::vector<std::string> subkeys;  // the entries to read, sorted; empty: all
  std::optional<std::string> after;  // ClientReply::next of the previous page
  uint32_t limit = 0;   // maximum number of entries; 0: all. For a program, those that it selects.
  uint64_t now_ms = 0;  // as in KeyMutation
  // Only this replica is read, so it must reject the read if its data is incomplete.
  bool single_replica = false;
  std::shared_ptr<const CausalToken> causal_context;
  uint64_t max_bytes = 0;  // if the result is larger, only its size is returned; 0: no limit
  HomeRole home_role = HomeRole::kNone;
  Operation operation = Operation::kGet;
  std::string program = {};  // empty unless the bucket's type runs programs
  bool is_resp3 = false;     // see ClientRequest
  OwnerQuorums quorums = {};
  std::vector<NodeNumber> missing_owners = {};  // set by the vnode, for its reply
  ParseMemo parsed = {};                        // of `program`
  // Set by the vnode once it has registered the program's KeyInterest: the ID of a watch, or 0.
  std::optional<uint64_t> watch_id = {};

  // For a program, the "whole key" is only its header.
  bool is_whole_key() const { return subkeys.empty() && limit == 0 && !after; }
  VORDB_FIELDS(KeyRead, op, from, shard, partition_version, placement, bucket, key_hash, key,
               subkeys, after, limit, now_ms, single_replica, causal_context, max_bytes, home_role,
               operation, program, is_resp3, quorums, missing_owners, parsed, watch_id)
};

// Vnode -> coordinator: the result of a KeyRead.
struct KeyReadReply {
  OpId op = 0;
  std::optional<ClientError> error;
  std::shared_ptr<const KeyState> state;  // the requested entries; null: none
  bool more = false;                      // the set continues after this page
  std::string context;                    // the encoded causal context for the client
  // The time at which the vnode evaluated expiry. A key that had expired by then stays expired for
  // every later read (D14).
  uint64_t now_ms = 0;
  NodeNumber node = 0;  // the vnode's node; 0: this node
  // For each writer, the sequence number up to which the vnode has merged all mutations (D6). The
  // coordinator needs it to merge the replies of several vnodes.
  crdt::VersionVector base;
  bool has_version_changed = false;  // the partition version differs: ignore this reply (C14)
  bool is_stale = false;             // the replica is still fetching missed writes (D18)
  uint64_t required_bytes = 0;       // the size of a result that exceeded max_bytes; otherwise 0

  // ---- for a program, instead of `state`
  std::string result = {};
  std::string next = {};                        // see ClientReply; empty: last page
  std::vector<NodeNumber> missing_owners = {};  // with OwnerQuorums::wants_all

  bool is_unverified = false;    // `state` is from an unverified copy of another owner (D25)
  uint64_t loaded_bytes = 0;     // of the members read from disk, which max_bytes limits too
  crdt::ReplicaId replica = {};  // the source of `state`
  VORDB_FIELDS(KeyReadReply, op, error, state, more, context, now_ms, node, base,
               has_version_changed, is_stale, required_bytes, result, next, missing_owners,
               is_unverified, loaded_bytes, replica)
};

// Coordinator -> vnode: list one page of a bucket's keys in this partition, in storage order.
// Deleted and expired keys are omitted.
struct KeyList {
  OpId op = 0;
  NodeNumber from = 0;
  uint16_t shard = 0;
  PlacementId placement;
  BucketId bucket = 0;
  std::string after;    // the last key of the previous page (not a cursor); empty: first page
  uint32_t limit = 0;   // maximum number of keys
  uint64_t now_ms = 0;  // the time at which expiry is evaluated
  HomeRole home_role = HomeRole::kNone;
  uint64_t partition_version = 0;  // checked only for a fallback
  OwnerQuorums quorums = {};
  VORDB_FIELDS(KeyList, op, from, shard, placement, bucket, after, limit, now_ms, home_role,
               partition_version, quorums)
};

struct KeyListReply {
  OpId op = 0;
  std::optional<ClientError> error;
  std::vector<std::string> keys;
  bool more = false;
  NodeNumber node = 0;  // the vnode's node; 0: this node
  // If not empty, the scan reached a work limit before it had `limit` keys, and ended after this
  // key, which may be a deleted or expired one.
  std::string stopped_after = {};
  uint32_t skipped_keys = 0;  // the deleted and expired keys that were scanned
  // The owners in other sites whose writes of more than a few seconds ago the vnode may lack.
  std::vector<NodeNumber> unsynced_owners = {};
  uint64_t clock_hash = 0;     // of the mutations that the vnode had durably merged before the scan
  uint64_t scanned_bytes = 0;  // the size of the records that were read
  VORDB_FIELDS(KeyListReply, op, error, keys, more, node, stopped_after, skipped_keys,
               unsynced_owners, clock_hash, scanned_bytes)
};

// Coordinator -> vnode: send entries of one key and their causal dependencies (D3) to `targets`.
// Each target acknowledges to the coordinator once the entries are durable.
struct KeyPush {
  OpId op = 0;
  NodeNumber from = 0;
  uint16_t shard = 0;
  uint64_t partition_version = 0;
  PlacementId placement;
  BucketId bucket = 0;
  std::string key;
  std::vector<std::string> subkeys;  // the entries to send, sorted
  crdt::Dot dot;  // if set and `subkeys` is empty, the entries that this mutation changed are sent
  // May include the receiving vnode's own node, which then acknowledges if it has merged `dot`.
  std::vector<NodeNumber> targets;
  VORDB_FIELDS(KeyPush, op, from, shard, partition_version, placement, bucket, key, subkeys, dot,
               targets)
};

// Vnode -> coordinator: `node` has durably stored the data that `source` sent for this operation,
// under the partition version of the request.
struct KeyAck {
  OpId op = 0;
  NodeNumber node = 0;         // 0: this node
  NodeNumber source = 0;       // the node that sent the data
  bool is_rejected = false;    // partition version mismatch, or `node` could not store the entries
  bool is_conflict = false;    // rejected because the two replicas differ without a cause (D24)
  bool is_unverified = false;  // `node` has an unverified copy of another owner (D25)
  VORDB_FIELDS(KeyAck, op, node, source, is_rejected, is_conflict, is_unverified)
};

// Vnode -> coordinator: the key of this waiter may have elements (core/api/key_interest.h). A lost
// message only delays the client until its next renewal.
struct KeyWake {
  uint64_t waiter = 0;
  VORDB_FIELDS(KeyWake, waiter)
};

// Vnode -> vnode: request a HomeStatus. The home sends it to pass its barrier (H2), and a stopping
// owner to learn whether the home has done so (H5). It is ignored until the receiver uses the
// configuration of `home_epoch`.
struct HomeProbe {
  NodeNumber from = 0;  // set by the receiver
  PlacementId placement;
  uint64_t id = 0;  // echoed in the response
  uint64_t home_epoch = 0;

  // ---- for a round of the quorum gate (H7) instead
  bool is_for_quorum = false;
  uint64_t partition_version = 0;  // the receiver responds only under this one
  bool wants_clock = false;        // it responds at once, even if it cannot confirm yet
  crdt::VnodeClock clock = {};     // it confirms once it durably has these dots,
  uint64_t required_ms = 0;        // and its HLC cannot return to before this time
  uint64_t bound_ms =
      0;  // the sender asks to stamp its writes up to this time (H11); 0: it has none
  VORDB_FIELDS(HomeProbe, from, placement, id, home_epoch, is_for_quorum, partition_version,
               wants_clock, clock, required_ms, bound_ms)
};

struct HomeStatus {
  NodeNumber from = 0;  // set by the receiver
  PlacementId placement;
  uint64_t id = 0;
  crdt::VnodeClock clock = {};  // includes all mutations that preceded the probe
  Hlc hlc = {};                 // the highest timestamp that the sender has used
  // Set if the sender is the home, and needs nothing more from the receiver: its home epoch.
  std::optional<uint64_t> ready_epoch = {};
  bool is_for_quorum = false;  // `clock` then has only the durable dots of the sender's site
  bool is_confirmed = false;   // see HomeProbe
  // The highest HomeProbe::bound_ms that the sender has granted. For a quorum, it is also durable.
  uint64_t bound_ms = 0;
  VORDB_FIELDS(HomeStatus, from, placement, id, clock, hlc, ready_epoch, is_for_quorum,
               is_confirmed, bound_ms)
};

// Coordinator -> shard 0 of another member: a Redis command that concerns no key
// (core/coordinator/broadcaster.h).
struct Broadcast {
  NodeNumber from = 0;  // set by the receiver
  uint16_t shard = 0;   // the sender's
  uint64_t query = 0;   // the ID of a query; 0 for a publication
  // ---- for a publication
  uint64_t stream = 0;
  uint64_t offset = 0;
  uint64_t previous_age_us = 0;  // the time since the stream's previous publication
  bool wants_ack = false;
  bool is_last = false;       // the process publishes nothing after `offset`
  bool follows_loss = false;  // set by the receiver: that previous publication may not have arrived

  std::string command = {};  // in RESP; empty if the message only reports the offset
  // Set only within a node: `shard` passes this client's publication to shard 0, which sends it.
  // With `is_last`, the driver ends the stream, and this client gets a reply when the node may
  // exit.
  std::optional<ClientId> client = {};
  VORDB_FIELDS(Broadcast, from, shard, query, stream, offset, previous_age_us, wants_ack, is_last,
               follows_loss, command, client)
};

// The result of a query, or the acknowledgement of a stream up to `offset`.
struct BroadcastReply {
  NodeNumber from = 0;  // set by the receiver
  uint64_t query = 0;
  uint64_t stream = 0;
  uint64_t offset = 0;
  std::string result = {};
  // The node is behind with its publications. Its driver reports each change with `from` 0.
  bool is_busy = false;
  bool has_ended = false;               // the node has received the end of the stream
  std::optional<ClientId> client = {};  // only within a node: this client's publication is sent
  VORDB_FIELDS(BroadcastReply, from, query, stream, offset, result, is_busy, has_ended, client)
};

// Coordinator -> the key's shard on the same node: add the writes that a reply shows to the node
// context (D19). The shard then returns this message to the coordinator.
struct Observation {
  OpId op = 0;
  uint16_t shard = 0;  // the coordinator's shard
  PlacementId placement;
  uint64_t key_hash = 0;
  Hlc hlc;  // for a register
  // For a set or counter, by the replica that has served them.
  std::map<crdt::ReplicaId, crdt::VersionVector> dots;
  VORDB_FIELDS(Observation, op, shard, placement, key_hash, hlc, dots)
};

// Coordinator -> membership: create, delete or flush (empty) a bucket.
struct BucketChange {
  OpId op = 0;
  uint16_t shard = 0;
  enum class Kind : uint8_t { kDelete, kCreate, kFlush } kind = Kind::kCreate;
  BucketConfig config;  // for kDelete, only the name is set; for kFlush, see flush_bucket()
  VORDB_FIELDS(BucketChange, op, shard, kind, config)
};

struct BucketChangeReply {
  OpId op = 0;
  std::optional<ClientError> error;
  VORDB_FIELDS(BucketChangeReply, op, error)
};

// An operator's request to change the cluster, and its reply (Network::reply_to_operator).
struct ClusterChange {
  enum class Kind : uint8_t {
    kJoin,
    kLeave,
    kDown,  // mark a member as down
    kRemove,
    kReplace,
    kForce,   // continue with the surviving members after a majority is lost
    kUser,    // create, modify or delete a user
    kStop,    // hand over this node's home replicas, because its process is about to exit
    kResume,  // undo kStop
    kBucket,  // change the settings of a bucket
  };
  Kind kind = Kind::kJoin;
  uint64_t request = 0;      // request ID, echoed in the reply
  std::string node;          // a node ID; for kJoin, the seed's host:port or name@host[:port]
  bool accept_loss = false;  // proceed even if acknowledged writes may be lost
  UserChange user = {};      // for kUser, which does not use `node`
  // Instead of `node`: the site whose members leave, are removed, or survive a kForce.
  std::string site = {};
  // For kForce: the survivors. Without these and `site`, only the node itself survives.
  std::vector<std::string> survivors = {};
  BucketUpdate bucket = {};  // for kBucket
  VORDB_FIELDS(ClusterChange, kind, request, node, accept_loss, user, site, survivors, bucket)
};
// The hint of the error that describes the loss when a valid kForce lacks `accept_loss`.
inline constexpr char kForceConfirmationHint[] = "set accept_loss to proceed";

struct ClusterChangeReply {
  uint64_t request = 0;
  std::optional<ClientError> error;
  VORDB_FIELDS(ClusterChangeReply, request, error)
};

// Membership -> every shard: switch to this configuration. Each shard responds with
// ConfigurationInUse.
struct ConfigurationChosen {
  std::shared_ptr<const Configuration> configuration;
  VORDB_FIELDS(ConfigurationChosen, configuration)
};
struct ConfigurationInUse {
  uint16_t shard = 0;
  uint64_t epoch = 0;
  VORDB_FIELDS(ConfigurationInUse, shard, epoch)
};

// Membership -> every shard: the address and start ID (process identity) of each other member.
struct MemberEndpoints {
  std::map<NodeNumber, MemberEndpoint> members;
  VORDB_FIELDS(MemberEndpoints, members)
};

// Membership -> every shard: the result of comparing the wall clock with those of the peers (C33).
struct ClockStatus {
  // The local wall clock is ahead by more than max_clock_drift_ms, so mutations are rejected.
  bool is_ahead = false;
  // Cluster time (the median of the nodes' wall clocks) minus local monotonic time. nullopt if no
  // peer's wall clock is known.
  std::optional<int64_t> cluster_offset_ms = std::nullopt;
  bool awaits_peer_clock = false;  // no peer has been reachable for a comparison since startup
  // No peer has confirmed yet that this node's hybrid logical clock (HLC) is plausible. Until one
  // does, only the membership actor may send messages to other nodes (C35).
  bool awaits_hlc_confirmation = false;
  VORDB_FIELDS(ClockStatus, is_ahead, cluster_offset_ms, awaits_peer_clock, awaits_hlc_confirmation)
};

// Membership -> every shard: this node has joined another cluster and its store was erased. All
// vnodes of its previous identity are discarded.
struct NodeRejoined {
  std::shared_ptr<const Configuration> configuration;
  NodeNumber node = 0;
  VORDB_FIELDS(NodeRejoined, configuration, node)
};

// Membership -> every shard: the node now accepts a different set of requests (see ServiceLevel).
struct ServiceLevelChanged {
  ServiceLevel service = ServiceLevel::kNormal;
  VORDB_FIELDS(ServiceLevelChanged, service)
};

// Membership -> every shard: the process is about to exit (H5).
struct NodeStopping {
  bool is_stopping = true;
  VORDB_FIELDS(NodeStopping, is_stopping)
};

// Driver -> shard: start anti-entropy in both directions, and a scrub, on every vnode.
struct ScrubCommand {
  NodeNumber trusted_node = 0;  // its copies win all differences; 0: the majority decides
  VORDB_FIELDS(ScrubCommand, trusted_node)
};

// Driver -> membership: the outbound connection to `address` was opened, or has failed.
struct LinkChanged {
  std::string address;
  bool is_open = false;
  uint64_t start_id = 0;  // if open: the ID of the process at the other end
  VORDB_FIELDS(LinkChanged, address, is_open, start_id)
};

// Every shard -> membership, periodically: the progress of the shard's vnodes (C19, C22).
struct ShardReport {
  uint16_t shard = 0;
  uint16_t shards = 1;     // the node's shard count
  uint64_t epoch = 0;      // the epoch of the configuration that the shard uses
  bool is_paused = false;  // mutations are rejected, and none is in flight
  struct CaughtUpVnode {
    PlacementId placement;
    uint64_t move = 0;  // the configuration epoch in which the partition's move began
    bool operator==(const CaughtUpVnode&) const = default;
    VORDB_FIELDS(CaughtUpVnode, placement, move)
  };
  // The vnodes of moving partitions that have received enough data to become owners.
  std::vector<CaughtUpVnode> caught_up_vnodes;
  // Partitions that this node has handed off: it is listed as a former owner and has no data left.
  std::vector<uint16_t> drained_partitions;
  std::vector<PlacementId> complete_placements = {};  // the vnodes that have a full copy (D16)
  bool has_data = false;          // some vnode stores data that has not been deleted
  bool has_corruption = false;    // a vnode or the disk has detected corruption
  bool has_corrupt_move = false;  // a corrupt vnode's partition is moving, and may wait for it

  // A quorum change is pending, and every vnode has the writes that preceded it (C40).
  bool has_passed_barrier = false;
  std::map<NodeNumber, uint64_t> lags_ms = {};  // behind the members of other sites, unless 0

  // ---- for the placements that have a Redis database (H5)
  bool is_stopping = false;      // the shard has received NodeStopping
  bool awaits_handover = false;  // while stopping: a home is local, or still needs this node
  bool is_catching_up = false;   // a vnode may lack many writes
  // While stopping, the measures of the other owners' catch-up: the mutations that each member of
  // the site lacks, and the total size of the snapshots sent.
  std::map<NodeNumber, uint64_t> missing_dots = {};
  uint64_t snapshot_bytes = 0;
  // While stopping, the homes to give away. Otherwise those to claim.
  std::vector<HomeMove> home_moves = {};
  // The moves that keep fenced databases available (H11), unless other members disagree.
  std::vector<HomeMove> home_replacements = {};
  std::vector<BucketId> written_databases = {};  // unopened, but not empty (H9)

  bool operator==(const ShardReport&) const = default;
  VORDB_FIELDS(ShardReport, shard, shards, epoch, is_paused, caught_up_vnodes, drained_partitions,
               complete_placements, has_data, has_corruption, has_corrupt_move, has_passed_barrier,
               lags_ms, is_stopping, awaits_handover, is_catching_up, missing_dots, snapshot_bytes,
               home_moves, home_replacements, written_databases)
};

using Message =
    std::variant<KeyMutation, KeyMutationReply, KeyRead, KeyReadReply, KeyList, KeyListReply,
                 KeyPush, KeyAck, BucketChange, BucketChangeReply, ConfigurationChosen,
                 ConfigurationInUse, PeerHealth, MemberEndpoints, ClockStatus, NodeRejoined,
                 ServiceLevelChanged, ShardReport, Observation, HomeProbe, HomeStatus, NodeStopping,
                 LinkChanged, Broadcast, BroadcastReply, ScrubCommand, KeyWake>;

// A message and its destination. `node` 0 is this node. Only messages between coordinators and
// vnodes, those of homes, and broadcasts may be addressed to another node.
struct Envelope {
  ActorId to;
  Message message;
  NodeNumber node = 0;
  VORDB_FIELDS(Envelope, to, message, node)
};

// Returns the response to a query. Any shard of the node that has received the query forwards it.
inline Envelope make_reply(const Broadcast& query, std::string result) {
  return {{ActorKind::kCoordinator, query.shard, {}},
          BroadcastReply{.query = query.query, .result = std::move(result)},
          query.from};
}

}  // namespace vordb
