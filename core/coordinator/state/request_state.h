// The coordinator's per-request state. Each request in flight has a RequestState. One for a key
// also has a QuorumState, except for a mutation that was sent directly to the local vnode. That
// one gets it later if it is retried or its owners change.
//
// An owner is a node that stores a replica of the key. A key is stored as entries, such as one per
// set element, each identified by a subkey. To push entries is to send them from one owner to
// another on the coordinator's request. merge_responses.h defines when an owner is "up to date".
// To write back entries is to push them until W owners hold them. A partition has two owner sets
// while it moves. The ByteBudget limits the total size of the large values in flight. The home of a
// placement is the owner that executes its Redis commands (home_route.h).
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/api/client_api.h"
#include "core/api/messages.h"
#include "core/base/box.h"
#include "core/base/fields.h"
#include "core/coordinator/state/home_route.h"
#include "core/coordinator/state/lock_table.h"
#include "core/coordinator/state/merge_responses.h"
#include "core/coordinator/state/owner_sets.h"
#include "core/coordinator/state/turn.h"
#include "core/crdt/dot.h"
#include "core/storage/causal_token.h"
#include "core/types/data_type.h"

namespace vordb::coordinator {

// The wait states of a request, not in chronological order. Nothing is applied until a
// mutation is sent, in kMutating.
enum class Stage : uint8_t {
  kReadingOne,      // trying one owner at a time until one responds
  kReadingQuorum,   // waiting for the responses of a read quorum
  kRepairingOwner,  // bringing the executing owner up to date before it gets the mutation
  kWaiting,         // waiting to retry, for the ByteBudget, or for a partition move to end
  kMutating,        // the mutation was sent to one owner; waiting for its reply
  kCollecting,      // the mutation was applied; waiting until W owners have stored it
  // Waiting until W owners have stored the state that the reply reports. Despite its name, it is
  // also the stage of a RemovalCheck, during which no reply exists and no mutation has been sent.
  kWritingBack,
};

// Determines whether a write that only some responses have was removed, or lost by a disk (D24).
// The state without the write is pushed to the other owners, which accept or reject the removal.
struct RemovalCheck {
  OwnerMask contestants = 0;         // the responders that have the write
  std::vector<OwnerMask> rejectors;  // by sender's index: the owners that rejected its push
  OwnerMask holders = 0;             // the owners that have the removal; 0 until it is confirmed
  VORDB_FIELDS(RemovalCheck, contestants, rejectors, holders)
};

// The owners' responses to the read of a key, for a client or before a mutation.
struct ReadResponses {
  bool wants_all_replicas = false;  // whether the read waits for every reachable owner
  // The monotonic time at which that wait ends, or the one that `copies` have caused; 0: no wait.
  uint64_t all_replicas_until_us = 0;
  // The writes that the client has seen, which the result of its read must include. May be null.
  std::shared_ptr<const CausalToken> causal_context;
  OwnerMask responders = 0;  // the owners that have an item in `responses`
  OwnerMask copies = 0;      // the owners known to be unverified copies of another one (D25)
  std::vector<OwnerResponse> responses;
  CausalToken merged_token;         // union of the responses' causal contexts
  Box<RemovalCheck> removal_check;  // set once the responses have disagreed on a removal
  OwnerMask outvoted_owners = 0;    // owners whose copy of the key a RemovalCheck has found corrupt

  bool is_checking_removal() const { return removal_check && removal_check->holders == 0; }
  VORDB_FIELDS(ReadResponses, wants_all_replicas, all_replicas_until_us, causal_context, responders,
               copies, responses, merged_token, removal_check, outvoted_owners)
};

// The progress of a push, in the stages kRepairingOwner and kWritingBack.
struct PushProgress {
  std::vector<std::string> subkeys;  // the entries to push
  OwnerMask senders = 0;             // the owners that push their copies of these entries
  OwnerMask entry_holders = 0;       // the owners that were up to date before the push
  // For each owner in `sets.nodes`, the senders whose pushes it has acknowledged. An owner is up to
  // date once it has acknowledged all senders.
  std::vector<OwnerMask> acked_senders;
  bool is_declined = false;  // a sender has rejected the latest request, so no data is in flight
  VORDB_FIELDS(PushProgress, subkeys, senders, entry_holders, acked_senders, is_declined)
};

// The state that only a client's read has (reader.h). All zero for a mutation.
struct ReadState {
  bool is_strict = false;        // whether W owners must hold the result (C15)
  bool began_alone = false;      // whether it would be strict, but its node was the only owner
  bool counts_replicas = false;  // see ClientRequest::replica_wait_ms
  bool is_checking_set_exists = false;  // whether it is checking that a set exists (probe_set())
  // The owners that have confirmed a removal, if that has caused the current read (D24).
  OwnerMask confirming_owners = 0;
  VORDB_FIELDS(ReadState, is_strict, began_alone, counts_replicas, is_checking_set_exists,
               confirming_owners)
};

// The state that only a mutation has (writer.h).
struct WriteState {
  KeyMutation mutation;
  // Whether each attempt begins with a quorum read (C16, D19). It stays true after that read.
  bool needs_read = false;
  NodeNumber mutator = 0;          // the owner that executes the mutation
  crdt::Dot dot;                   // the unique ID that `mutator` gave to it; zero for a no-op
  OwnerMask mutation_holders = 0;  // the owners that have stored it
  bool was_resent = false;         // if true, a rejection does not prove that nothing was applied
  bool ignore_acks = false;        // true if the owners changed after the mutation was sent
  uint8_t rereads = 0;             // rejections because of KeyMutation::min_input_weight
  // For the deletion of a set or counter: the entries to write back if it turns out to be a no-op.
  // These are all entries that the quorum read returned.
  std::vector<std::string> write_back_if_no_op;
  // The subset of `write_back_if_no_op` to write back even if the mutation has an effect,
  // because replicating the mutation might not remove these entries from the other owners. Either
  // - the entry exists, but `mutator` was not up to date for it, or
  // - the entry was already removed, but fewer than W owners had seen the removal.
  std::vector<std::string> write_back_always;
  std::vector<ShownWrites> required_writes;  // what the read first must include (D19)
  VORDB_FIELDS(WriteState, mutation, needs_read, mutator, dot, mutation_holders, was_resent,
               ignore_acks, rereads, write_back_if_no_op, write_back_always, required_writes)
};

// The progress of a request that may involve several owners. Reads and mutations share two
// procedures, each with its own state: reading from owners, and pushing entries between them.
struct QuorumState {
  Stage stage = Stage::kReadingOne;
  OwnerSets sets;                    // the owners for the current attempt
  Quorum responses_needed = 1;       // read responses required per owner set
  Quorum w = 1;                      // owners to await per set for a write or write-back; 0: none
  HomeRoute home;                    // for a Redis request: the choice of the executing owner
  OwnerMask tried_owners = 0;        // owners to skip, because they were already tried or failed
  std::optional<ClientError> error;  // the last error, to report if the request gives up
  uint64_t retry_us = UINT64_MAX;    // the monotonic time at which the current stage is retried
  uint8_t retry_round = 0;           // for exponential backoff; some stages restart it at 0

  ReadState client_read;
  Box<WriteState> write;  // null for a read

  KeyRead read;  // the read that is sent to owners
  ReadResponses reads;
  PushProgress push;

  ClientReply reply;             // sent when the request completes
  Box<Observation> observation;  // the writes in the reply that the local replica may lack (D19)

  // The largest quorum that any stage of the request needs.
  Quorum largest_quorum() const {
    return joint(joint(w, write && !write->needs_read ? w : responses_needed),
                 joint(owner_quorums().read, owner_quorums().write));
  }
  // The quorums that the executing owner of a Redis command obtains instead of the coordinator.
  const OwnerQuorums& owner_quorums() const {
    return write ? write->mutation.quorums : read.quorums;
  }
  // Whether the partition has too few owners for the quorum until its move to other nodes ends.
  bool awaits_handoff() const { return !sets.has_quorum(sets.members, largest_quorum()); }
  NodeNumber mutator() const { return write ? write->mutator : 0; }
  bool is_applied() const { return write && write->dot.counter != 0; }  // false for a no-op
  bool may_be_applied() const { return stage == Stage::kMutating || is_applied(); }
  void clear_responses() {
    reads.removal_check = {};
    reads.responders = reads.copies = 0;
    reads.responses.clear();
    reads.merged_token = CausalToken{read.placement, {}, {}};
  }

  // The owners that the current stage may be waiting for. This includes owners that it has not
  // queried and, in kWritingBack, those that have acknowledged the push.
  OwnerMask awaited_replicas() const {
    switch (stage) {
      case Stage::kWaiting:
        return 0;
      case Stage::kMutating:
      case Stage::kRepairingOwner:
        return sets.bit(write->mutator);
      case Stage::kReadingOne:
        if (home.executor() != 0) return sets.bit(home.executor());
        [[fallthrough]];
      case Stage::kReadingQuorum:
        return sets.members & ~reads.responders;
      case Stage::kCollecting:
        return sets.members & ~write->mutation_holders;
      case Stage::kWritingBack:
        return sets.members & ~push.entry_holders;
    }
    return 0;
  }

  VORDB_FIELDS(QuorumState, stage, sets, responses_needed, w, home, tried_owners, error, retry_us,
               retry_round, client_read, write, read, reads, push, reply, observation)
};

// The state of a key listing (key_lister.h). Each partition is a separate operation (ListingPart).
struct ListingState {
  BucketId bucket = 0;
  uint8_t replication_n = 0;
  uint32_t limit = 0;             // the page size
  std::vector<OpId> parts;        // the operations in flight, in partition order
  uint32_t next_partition = 0;    // the first partition that has not been queried
  std::vector<std::string> keys;  // the keys collected for the reply
  uint64_t key_bytes = 0;         // their total size
  uint64_t skipped_keys = 0;      // the deleted and expired keys that the owners have scanned
  uint64_t scanned_bytes = 0;     // the size of the records that they have read
  uint32_t max_parts = 1;         // the number of partitions that may be queried concurrently
  // Whether each partition is listed on all reachable owners instead of one. The three fields that
  // follow apply only in this case.
  bool wants_all_replicas = false;
  bool replicas_agree = true;  // whether each partition's owners have reported equal clocks
  Quorum min_responses = 1;    // the number of owners that must respond for each partition
  std::vector<NodeNumber> missing_nodes;  // unreachable owners, which are not waited for again
  bool needs_home = false;                // whether each partition is listed on its home (H1)
  // The quorums that the owner that lists a partition obtains itself before it replies. They are 0
  // (none) with `wants_all_replicas`.
  OwnerQuorums quorums;
  VORDB_FIELDS(ListingState, bucket, replication_n, limit, parts, next_partition, keys, key_bytes,
               skipped_keys, scanned_bytes, max_parts, wants_all_replicas, replicas_agree,
               min_responses, missing_nodes, needs_home, quorums)
};

// The state of the query for one partition of a key listing.
struct ListingPart {
  OpId listing = 0;    // the operation that holds the ListingState
  std::string after;   // the listing resumes after this key; empty: at the first key
  uint32_t limit = 0;  // the number of keys that the page lacked when this part began
  OwnerMask tried_owners = 0;
  HomeRoute home;
  uint64_t retry_us = 0;  // the monotonic time at which the query is sent again
  bool is_done = false;
  std::vector<std::string> keys;
  std::string stopped_after;  // as in KeyListReply
  uint32_t skipped_keys = 0;
  uint64_t scanned_bytes = 0;
  // The remaining fields are used only with ListingState::wants_all_replicas.
  std::vector<NodeNumber> responders;
  std::vector<NodeNumber> failed_nodes;
  uint8_t attempts = 0;     // the number of times that the query was sent
  uint64_t clock_hash = 0;  // the hash of the vnode clock in the latest response
  VORDB_FIELDS(ListingPart, listing, after, limit, tried_owners, home, retry_us, is_done, keys,
               stopped_after, skipped_keys, scanned_bytes, responders, failed_nodes, attempts,
               clock_hash)
};

// Divides the time of a request between the replicas whose responses it has waited for.
struct RequestTimer {
  uint64_t last_event_us = 0;
  RequestTiming timing;
  // Attributes the time since the last event to the local replica or to the other ones.
  void record_event(bool is_local, const Turn& turn) {
    const uint64_t now_us = turn.env.clock.monotonic_us();
    (is_local ? timing.local_us : timing.remote_us) +=
        now_us - std::exchange(last_event_us, now_us);
  }
  void add_to(Fingerprint&) const {}  // excludes it from state hashes
  VORDB_FIELDS(RequestTimer, last_event_us, timing)
};

// The state of any operation in flight. At most one of `quorum`, `listing` and `part` is set.
struct RequestState {
  ClientId client = 0;
  LockRequest locks;  // held until the reply is sent
  Operation operation = Operation::kPing;
  BucketType type = BucketType::kLww;
  PlacementId placement;  // the key's partition and replication factor
  // Whether few requests were in flight when this one began, so that its latency may count as that
  // of an idle shard. exempt_transfer() clears it when the request waits for the ByteBudget.
  bool is_uncontended = false;
  // Whether the request is left out of the concurrency limit, because it has had to wait for the
  // ByteBudget or for unresponsive replicas. It stays exempt until it ends.
  bool is_exempt = false;
  bool awaits_bytes = false;       // whether it is queued in the ByteBudget
  bool has_skipped_wait = false;   // whether it has left that queue without a reservation
  uint64_t reserved_bytes = 0;     // currently reserved in the ByteBudget
  uint64_t transfer_bytes = 0;     // the size of the reservation, even after its early release
  uint64_t transfer_start_us = 0;  // when the reservation was granted
  uint64_t deadline_us = 0;
  uint64_t now_ms = 0;             // reads: the time at which expiry is evaluated; 0: no expiry
  uint64_t partition_version = 0;  // the version of the owner sets that the request was sent with
  // The bucket whose quorums raise_quorums() adopts. It is 0 if the request is not for a key, names
  // its own quorum (w for a mutation, r for a read), or leaves its write quorum to the mutator.
  BucketId quorum_bucket = 0;
  // The bucket's name for a Redis write, and otherwise empty. A flush replaces the bucket with an
  // empty one that has another ID, so a write in flight needs the name to find the new bucket.
  std::string database;
  RequestTimer timer;
  Box<QuorumState> quorum;
  Box<ListingState> listing;
  Box<ListingPart> part;

  // Adopts the quorums of the bucket if they have been raised since the request began (C39). A
  // read that began without overlapping quorums has no guarantee, and stays as it is.
  void raise_quorums(const Configuration& configuration) {
    const Bucket* bucket = configuration.bucket(quorum_bucket);
    if (!bucket || !(mutates(operation) || quorum->client_read.is_strict)) return;
    quorum->w = joint(quorum->w, bucket->quorums().write);
    quorum->responses_needed = joint(quorum->responses_needed, bucket->quorums().read);
    if (quorum->client_read.is_strict)
      quorum->responses_needed = joint(quorum->responses_needed, quorum->w);
  }
  // The Redis bucket that now has the name `database`, or null.
  const Bucket* current_database(const Configuration& configuration) const {
    const Bucket* bucket = configuration.bucket(std::string_view(database));
    return bucket && bucket->config.type == type ? bucket : nullptr;
  }
  bool has_single_entry() const { return types::data_type(type).layout().is_single_entry(); }
  // The time since the timeout began.
  uint64_t elapsed_us(const Turn& turn) const {
    return turn.env.clock.monotonic_us() + timeout_us(operation, turn) - deadline_us;
  }
  // The time at which a read stops waiting for the home, so that another owner can serve it (H4).
  uint64_t fallback_us(const Turn& turn) const {
    return deadline_us - timeout_us(operation, turn) / 4;
  }
  // The time that a replica has to apply a mutation: 3/4 of the remaining timeout, and at least 1
  // ms. The rest is left for the response, so that the client of an overdue mutation learns that it
  // was rejected.
  uint32_t apply_timeout_ms(const Turn& turn) const {
    const uint64_t now_us = turn.env.clock.monotonic_us();
    const uint64_t left_ms = (std::max(deadline_us, now_us) - now_us) / 1000;
    return uint32_t(left_ms - left_ms / 4 + 1);
  }
  VORDB_FIELDS(RequestState, client, locks, operation, type, placement, is_uncontended, is_exempt,
               awaits_bytes, has_skipped_wait, reserved_bytes, transfer_bytes, transfer_start_us,
               deadline_us, now_ms, partition_version, quorum_bucket, database, timer, quorum,
               listing, part)
};

}  // namespace vordb::coordinator
