// A commit group: the mutations and merges that are written to disk in one batch, and the responses
// and messages that wait for that batch. Nothing derived from a group is sent before its batch is
// durable (D1). A dot is a mutation ID, and the vnode clock is the set of merged dots.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/api/messages.h"
#include "core/base/fields.h"
#include "core/base/ids.h"
#include "core/crdt/dot.h"
#include "core/crdt/hlc.h"
#include "core/crdt/key_state.h"
#include "core/crdt/vnode_clock.h"
#include "core/env/batch.h"
#include "core/storage/stored_result.h"
#include "core/vnode/state/durable_state.h"
#include "core/vnode/state/key_task.h"

namespace vordb::vnode {

// A coordinator waiting for its mutation to become durable. `op`, `from` and `shard` identify the
// coordinator's operation, node and shard.
struct Waiter {
  OpId op = 0;
  NodeNumber from = 0;
  uint16_t shard = 0;
  uint64_t partition_version = 0;  // identifies the set of owners that the coordinator knew
  uint64_t timestamp_ms = 0;
  crdt::Dot dot;
  std::string causal_token;  // lets the client's later requests observe this mutation
  std::string result = {};   // the data type's response to the client (types::Edit::result)
  BucketId bucket = 0;
  Quorum write_quorum = 0;        // OwnerQuorums::write
  uint64_t executed_version = 0;  // MutateTask::executed_version
  bool is_repeated = false;       // see KeyMutationReply
  VORDB_FIELDS(Waiter, op, from, shard, partition_version, timestamp_ms, dot, causal_token, result,
               bucket, write_quorum, executed_version, is_repeated)
};
// A coordinator waiting for data sent by another owner (`source`) to become durable locally.
struct AckWaiter {
  OpId op = 0;
  NodeNumber from = 0;
  uint16_t shard = 0;
  uint64_t partition_version = 0;
  NodeNumber source = 0;
  VORDB_FIELDS(AckWaiter, op, from, shard, partition_version, source)
};
// The new value of one entry, used to update the cache and to build replication messages.
struct Change {
  BucketId bucket = 0;
  uint64_t hash = 0;
  std::string key;
  std::string subkey;
  SharedEntry entry;          // empty for a removal
  bool is_whole_key = false;  // the key has no other entry
  VORDB_FIELDS(Change, bucket, hash, key, subkey, entry, is_whole_key)
};
// A coordinator that waits for the other owners to acknowledge a local mutation.
struct AckRequest {
  Origin origin;
  uint64_t partition_version = 0;  // the version under which the coordinator sent the mutation
  VORDB_FIELDS(AckRequest, origin, partition_version)
};
// A local mutation to replicate once it is durable.
struct Delta {
  BucketId bucket = 0;
  std::string key;
  LoggedDot logged_dot;
  std::optional<AckRequest> ack_request;
  bool needs_dependencies = false;  // must be sent with the earlier mutations of its entries
  VORDB_FIELDS(Delta, bucket, key, logged_dot, ack_request, needs_dependencies)
};
// Notes that the group writes the log rows of a mutation of a key that can expire. Tasks check
// these notes because they cannot find an uncommitted record on disk.
struct LoggedKey {
  BucketId bucket = 0;
  std::string key;
  bool affects_data = false;  // the mutation touches more than the key's expiration time
  bool is_purge = false;      // it removes expired data or is a step of a large deletion
  VORDB_FIELDS(LoggedKey, bucket, key, affects_data, is_purge)
};
// A reply that may have to wait: for a commit, and for the confirmation of other owners (H7). One
// that reports a key as expired waits until the persisted bound on timestamps has passed the
// expiration time. Otherwise the key could reappear after a restart (D14).
struct DelayedReply {
  Envelope envelope;
  uint64_t partition_version = 0;  // the one under which the request was executed
  BucketId bucket = 0;
  Quorum write_quorum = 0;  // OwnerQuorums::write
  uint64_t expiry_ms = 0;   // if the reply may show a recent expiration, the time of the reply
  VORDB_FIELDS(DelayedReply, envelope, partition_version, bucket, write_quorum, expiry_ms)
};

struct CommitGroup {
  OpId op = 0;
  Batch batch;
  std::vector<crdt::Dot> dots;  // dots that this batch adds to the vnode clock
  size_t unlogged_dots = 0;     // number of `dots` whose log record is still to be written
  size_t journaled_dots = 0;    // number of `dots` that the journal stores instead of rows
  // For replica IDs that are no longer in use: the counters up to which this batch declares all
  // mutations merged, including lost ones (D9).
  std::vector<crdt::Dot> sealed_bases;
  crdt::VnodeClock snapshot_clock;  // vnode clock of a snapshot that this batch completes
  std::vector<Change> changes;
  std::vector<Waiter> waiters;
  std::vector<AckWaiter> acks;
  std::vector<DelayedReply> delayed_replies;
  std::vector<KeyRead> deferred_reads;   // reads that must see writes that are not durable yet
  std::vector<KeyTask> suspended_tasks;  // multi-step tasks that resume once this batch is durable
  std::vector<KeyTask> next_tasks;       // new tasks that start once this batch is durable
  std::vector<std::string> deferred_messages;  // encoded peer messages that wait for a spill
  std::vector<HomeProbe> home_probes;          // answered once this batch is durable
  std::vector<Delta> deltas;
  std::vector<KeyedResult> stored_results;  // results of requests with idempotency keys
  std::vector<LoggedKey> logged_keys;
  std::optional<ReplicaStatus> status;  // the status as of this batch, if it changed
  // Per replica, the highest counter in any entry's stored causal context, as of this batch.
  crdt::VersionVector unstripped_contexts;
  Hlc lowest_hlc = Hlc{UINT64_MAX};    // lowest timestamp of the group's local mutations
  Hlc highest_hlc;                     // the vnode's hybrid logical clock when the batch was closed
  std::optional<Hlc> hlc_upper_bound;  // set if this batch raises the shard's HlcUpperBound
  uint64_t expanded_bytes = 0;         // bytes charged to the shard's ExpansionBudget
  bool resumes_scans = false;          // garbage collection resumes once the batch is durable
  bool stores_clock = false;           // the batch must bring the clock rows up to date
  bool is_compared = false;            // a comparison has seen changes up to this batch (H12)
  bool is_spill = false;               // the batch writes the journaled records as rows (D20)
  bool erases_vnode = false;           // the batch erases the whole vnode
  bool record_changed = false;         // the batch must include the vnode's state record
  VORDB_FIELDS(CommitGroup, op, batch, dots, unlogged_dots, journaled_dots, sealed_bases,
               snapshot_clock, changes, waiters, acks, delayed_replies, deferred_reads,
               suspended_tasks, next_tasks, deferred_messages, home_probes, deltas, stored_results,
               logged_keys, status, unstripped_contexts, lowest_hlc, highest_hlc, hlc_upper_bound,
               expanded_bytes, resumes_scans, stores_clock, is_compared, is_spill, erases_vnode,
               record_changed)
};

}  // namespace vordb::vnode
