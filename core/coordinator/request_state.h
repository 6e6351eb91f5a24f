// The coordinator's per-request state. Most requests take one round trip to a local vnode and need
// only a RequestState. Requests that involve other replicas also have a QuorumState.
// Rule numbers refer to docs/internals/membership.md.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/api/client_api.h"
#include "core/api/messages.h"
#include "core/base/box.h"
#include "core/base/fields.h"
#include "core/coordinator/lock_table.h"
#include "core/coordinator/merge_responses.h"
#include "core/coordinator/owner_sets.h"
#include "core/crdt/dot.h"
#include "core/storage/causal_token.h"

namespace vordb::coordinator {

// The stages of a request. Nothing is applied before kMutating.
enum class Stage : uint8_t {
  kReadingOne,      // trying one owner at a time until one responds
  kReadingQuorum,   // waiting for the responses of a read quorum
  kRepairingOwner,  // pushing the quorum's state to the owner that will execute the mutation
  kWaiting,         // waiting to retry, for a byte reservation, or for a handoff to complete
  kMutating,        // the mutation was sent to one owner; waiting for its reply
  kCollecting,      // waiting for W acknowledgements of the mutation's dot (unique ID)
  kWritingBack,     // waiting until W owners hold the state that the reply reports
};

// The commands of a Redis read, which the coordinator runs on the entries that the owners return.
struct RedisRead {
  std::string commands;
  bool is_resp3 = false;
  uint64_t seed = 0;       // for commands that return random elements
  std::string page_begin;  // the subkey at which a paginated read continues; empty: first page
  VORDB_FIELDS(RedisRead, commands, is_resp3, seed, page_begin)
};

struct QuorumState {
  Stage stage = Stage::kReadingOne;
  OwnerSets sets;                   // of the current attempt
  uint8_t responses_needed = 1;     // read responses required per owner set
  uint8_t w = 1;                    // owners per set that must hold the result before the reply
  bool is_strict = false;           // a read with W+R > N
  bool is_probing_set = false;      // the page was empty: checking whether the set exists
  bool needs_read = false;          // a mutation that needs a quorum read first (C16)
  bool wants_all_replicas = false;  // a read that also waits for the other reachable owners
  bool may_recount = true;          // false once a Redis key proved too large to read in full

  KeyRead read;  // the read that is sent to owners
  // The updates that the result must include; may be null.
  std::shared_ptr<const CausalToken> causal_context;
  Box<KeyMutation> mutation;
  Box<RedisRead> redis_read;

  // The largest quorum that any stage of the request needs.
  unsigned largest_quorum() const {
    return mutation && !needs_read ? w : std::max(w, responses_needed);
  }
  // Whether the partition has too few replicas for the request until a handoff completes.
  bool awaits_handoff() const { return sets.max_quorum() < largest_quorum(); }

  // ---- reads
  OwnerMask tried_owners = 0;  // owners that failed; a mutation goes to another one
  OwnerMask responders = 0;
  std::vector<OwnerResponse> responses;
  CausalToken merged_token;          // union of the responses' causal contexts
  std::optional<ClientError> error;  // the last error from an owner
  void clear_responses() {
    responders = 0;
    responses.clear();
    merged_token = CausalToken{read.placement, {}, {}};
  }

  // ---- read repair and write-back: `senders` push the entries in `subkeys`. An owner counts as
  // storing their merged state if its read response already had that state, or once it has
  // acknowledged the push of every sender.
  std::vector<std::string> subkeys;
  OwnerMask senders = 0;
  // The owners that need no push, because their read response had the merged state of `subkeys`.
  // After the mutation was sent: the owners that have acknowledged it.
  OwnerMask holders = 0;
  std::vector<OwnerMask> acked_senders;  // per owner: the senders whose pushes it acknowledged

  // ---- the mutation
  NodeNumber mutator = 0;    // the owner that executes the mutation
  bool was_resent = false;   // if so, a rejection does not prove that nothing was applied
  bool ignore_acks = false;  // the partition version changed after the mutation was sent
  // For the deletion of a set or counter: all entries that any owner returned in the quorum read.
  // For a Redis write: the returned entries whose merged state fewer than W owners had.
  std::vector<std::string> reported_subkeys;
  // The reported entries that the deletion may not touch, although some owners still have them. The
  // coordinator copies their state to W owners before it replies. There are two cases:
  // - The entry is present in the merged result, but `mutator` did not have that state.
  // - The entry is already removed in the merged result, but fewer than W owners had the removal.
  std::vector<std::string> uncovered_subkeys;
  crdt::Dot dot;
  bool is_applied() const { return dot.counter != 0; }  // false for a no-op
  bool may_be_applied() const { return stage == Stage::kMutating || is_applied(); }

  ClientReply reply;  // sent when the request completes

  uint64_t retry_us = UINT64_MAX;  // monotonic time of the next retry
  uint8_t retry_round = 0;
  VORDB_FIELDS(QuorumState, stage, sets, responses_needed, w, is_strict, is_probing_set, needs_read,
               wants_all_replicas, may_recount, read, causal_context, mutation, redis_read,
               tried_owners, responders, responses, merged_token, error, subkeys, senders, holders,
               acked_senders, mutator, was_resent, ignore_acks, reported_subkeys, uncovered_subkeys,
               dot, reply, retry_us, retry_round)
};

// The state of a key listing (list_keys.cc). Each partition is a separate operation (ListingPart).
struct ListingState {
  BucketId bucket = 0;
  uint8_t replication_n = 0;
  std::vector<OpId> parts;  // in partition order
  uint32_t next_partition = 0;
  std::vector<std::string> keys;
  // With `wants_all_replicas`, each partition is listed on all reachable owners, and on at least
  // `min_responses`. Owners that did not respond are not waited for again.
  bool wants_all_replicas = false;
  uint8_t min_responses = 1;
  std::vector<NodeNumber> missing_nodes;
  uint32_t max_parts = 1;  // the number of partitions that may be queried concurrently
  VORDB_FIELDS(ListingState, bucket, replication_n, parts, next_partition, keys, wants_all_replicas,
               min_responses, missing_nodes, max_parts)
};

struct ListingPart {
  OpId listing = 0;
  std::string after;
  uint32_t limit = 0;
  OwnerMask tried_owners = 0;
  uint64_t retry_us = 0;
  bool is_done = false;
  std::vector<std::string> keys;
  // Only with `wants_all_replicas`.
  std::vector<NodeNumber> responders;
  std::vector<NodeNumber> failed_nodes;
  uint8_t attempts = 0;
  VORDB_FIELDS(ListingPart, listing, after, limit, tried_owners, retry_us, is_done, keys,
               responders, failed_nodes, attempts)
};

struct RequestState {
  ClientId client = 0;
  LockRequest locks;  // held until the reply is sent
  Operation operation = Operation::kPing;
  BucketType type = BucketType::kLww;
  PlacementId placement;
  uint32_t limit = 0;           // page size
  bool is_uncontended = false;  // see ConcurrencyLimit
  // The request does not count toward the concurrency limit, because it waits for a byte
  // reservation or for unresponsive replicas.
  bool is_exempt = false;
  bool awaits_bytes = false;  // waits for a byte reservation (Coordinator::wait_for_bytes)
  uint64_t reserved_bytes = 0;
  uint64_t transfer_bytes = 0;  // the granted reservation, even if it was released early
  uint64_t transfer_start_us = 0;
  uint64_t deadline_us = 0;
  uint64_t now_ms = 0;             // reads: the time at which expiry is evaluated
  uint64_t partition_version = 0;  // as sent to the vnode
  Box<QuorumState> quorum;
  Box<ListingState> listing;
  Box<ListingPart> part;
  VORDB_FIELDS(RequestState, client, locks, operation, type, placement, limit, is_uncontended,
               is_exempt, awaits_bytes, reserved_bytes, transfer_bytes, transfer_start_us,
               deadline_us, now_ms, partition_version, quorum, listing, part)
};

}  // namespace vordb::coordinator
