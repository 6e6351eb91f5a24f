// The tasks of a vnode: operations that may have to wait for disk reads. A task is a plain value
// without references, so that it can be parked (suspended) in the TaskTable until its read
// completes.
//
// A key is stored as one or more entries, each identified by a subkey. An entry name combines the
// bucket, key and subkey. A dot is a mutation ID, and the vnode clock is the set of merged dots. A
// purge is a mutation that removes expired data. In a Redis key, a member is a set element or hash
// field, and the header consists of all entries that do not belong to a member.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "core/api/messages.h"
#include "core/base/box.h"
#include "core/base/fields.h"
#include "core/crdt/key_state.h"
#include "core/env/disk.h"
#include "core/storage/causal_token.h"
#include "core/storage/codec.h"
#include "core/storage/stored_result.h"
#include "core/vnode/replication/causal_delta.h"
#include "core/vnode/state/dot_log.h"
#include "core/vnode/state/redis_load.h"
#include "core/vnode/scrub/scrub_task.h"
#include "core/vnode/snapshot/snapshot_page.h"

namespace vordb::vnode {

// The limit on the total size of the subkeys that one mutation affects. A larger mutation is split
// into several steps, each with its own dot.
inline constexpr size_t kMaxDotBytes = 4 << 20;

// The data that a KeyTask must load before it can be applied. The task lists the reads, and
// KeyLoader performs them and stores the results, which include uncommitted writes.
struct KeyLoadState {
  // ---- reads to perform
  // The idempotency key whose stored result is read first.
  std::optional<std::string> request_token;
  bool reads_range = false;  // read all entries with a subkey after `range_after`
  std::optional<std::string> range_after;
  uint32_t limit = 0;                      // maximum entries in the range; 0: unlimited
  std::vector<std::string> point_subkeys;  // subkeys to read, taken from the back
  std::vector<KeyRange> probes;            // replication log index ranges to test for any record
  Box<RedisLoad> redis;                    // for a Redis key; replaces range and point reads

  // ---- results
  KeyState state;
  std::optional<StoredResult> stored_result;
  bool has_log_record = false;  // one of `probes` contains a record
  bool has_more = false;        // the range was truncated, so the task needs another step
  std::string last_subkey;      // last subkey read, if `has_more`
  // The key's uncommitted writes at the time the range read began. Empty entries are removals.
  std::vector<KeyEntry> uncommitted_entries;
  absl::Status status;
  bool is_complete = false;  // `state` contains all entries of the key
  // Whether the replication log is probed for purges of this key (for a Redis key, for any of its
  // mutations). The result is in `has_log_record`.
  bool is_log_checked = false;
  VORDB_FIELDS(KeyLoadState, request_token, reads_range, range_after, limit, point_subkeys, probes,
               redis, state, stored_result, has_log_record, has_more, last_subkey,
               uncommitted_entries, status, is_complete, is_log_checked)
};

// A client's mutation.
struct MutateTask {
  KeyMutation mutation;
  std::vector<crdt::Dot> dots;  // dots assigned so far
  bool is_purging = false;      // the key has expired, and its old data is being purged first
  bool is_purged = false;       // that purge has finished
  // A multi-step purge or deletion resumes after this subkey.
  std::optional<std::string> resume_after_subkey;
  uint32_t purge_steps = 0;
  // Monotonic time. Once a dot is assigned, it determines only when progress is reported.
  uint64_t deadline_us = UINT64_MAX;
  bool is_duplicate = false;  // the message was received before; only resend its result
  uint64_t seed = 0;          // random seed for Redis commands such as SPOP
  std::string result;         // the replies to the Redis commands
  VORDB_FIELDS(MutateTask, mutation, dots, is_purging, is_purged, resume_after_subkey, purge_steps,
               deadline_us, is_duplicate, seed, result)
};

// The coordinator operation on whose behalf data is replicated. The receiving owner sends the
// coordinator an acknowledgement once the data is durable.
struct Origin {
  OpId op = 0;
  NodeNumber node = 0;
  uint16_t shard = 0;
  VORDB_FIELDS(Origin, op, node, shard)
};

// Merges entries of one key received from another owner.
struct MergeTask {
  crdt::ReplicaId from;
  crdt::VersionVector base;  // the gap-free prefix of the sender's vnode clock
  Hlc hlc;
  std::vector<KeyEntry> entries;
  std::vector<LoggedDot> dots;
  std::vector<Origin> origins;       // coordinators to notify once the merge is durable
  uint64_t partition_version = 0;    // the sender's partition version
  uint64_t snapshot_session_id = 0;  // the receiver's snapshot session ID; 0: not snapshot data
  bool is_background = false;        // anti-entropy or snapshot data; no client waits for it
  VORDB_FIELDS(MergeTask, from, base, hlc, entries, dots, origins, partition_version,
               snapshot_session_id, is_background)
};

// Garbage-collects one entry from Table::kGcQueue: deletes the entry, or purges its expired key. If
// the entry's due time has changed since it was queued, only the stale queue row is deleted.
struct SweepTask {
  std::string subkey;
  Hlc due_time;                                    // the time from which the entry may be collected
  std::optional<std::string> resume_after_subkey;  // the subkey at which a multi-step purge resumes
  VORDB_FIELDS(SweepTask, subkey, due_time, resume_after_subkey)
};

// Removes redundant dots from an entry's stored causal context: those that the gap-free prefix of
// the vnode clock now covers.
struct StripTask {
  std::string subkey;
  VORDB_FIELDS(StripTask, subkey)
};

// A task that changes one key. Tasks on the same key are serialized.
struct KeyTask {
  // Returns a task with the key and its hash set. The caller sets `action`.
  static KeyTask of(BucketId bucket, std::string_view key);

  BucketId bucket = 0;
  uint64_t hash = 0;
  std::string key;
  std::variant<MutateTask, MergeTask, SweepTask, StripTask> action;
  KeyLoadState load;
  VORDB_FIELDS(KeyTask, bucket, hash, key, action, load)
};

// A client's read, which sees only durable data.
struct ReadTask {
  KeyRead read;
  std::shared_ptr<const ReadToken> token;  // causal token, taken before the first disk read
  // DurableState::durable_commit_count() when the read began. If that count has changed by the end
  // of the read, the result may be older or newer than the durable state and must not be cached.
  uint64_t commit_count_at_start = 0;
  crdt::VersionVector base;        // the gap-free prefix of the durable vnode clock
  bool is_reading_expiry = false;  // the current read fetches the key's expiration time
  size_t next_subkey = 0;          // index in `read.subkeys`
  KeyState state;
  // Concurrent reads of the whole key that wait for this result.
  std::vector<KeyRead> coalesced_reads;
  Box<RedisLoad> redis;  // for a Redis key
  VORDB_FIELDS(ReadTask, read, token, commit_count_at_start, base, is_reading_expiry, next_subkey,
               state, coalesced_reads, redis)
};

// A client's request to list keys.
struct ListTask {
  KeyList list;
  std::string from;  // entry name at which to continue
  std::vector<std::string> keys;
  // Whether a key was omitted as expired although a restart could move the HLC back before its
  // expiration time. The reply must then wait for a commit (see DelayedReply).
  bool needs_durable_hlc = false;
  std::string last_key;       // the key of the latest record
  uint32_t scanned_keys = 0;  // including deleted and expired ones
  uint64_t scanned_key_bytes = 0;
  KeyState redis_header;  // the header entries of `last_key` read so far
  VORDB_FIELDS(ListTask, list, from, keys, needs_durable_hlc, last_key, scanned_keys,
               scanned_key_bytes, redis_header)
};

// Reads one page of a table for the garbage collector.
struct ScanTask {
  enum class Kind : uint8_t {
    kDue,         // entries that are due for garbage collection
    kResults,     // stored results of idempotent requests
    kDotLog,      // replication log records that all owners have
    kUnstripped,  // entries that still store a causal context
  } kind = Kind::kDue;
  crdt::Dot last = {};  // for kDotLog: the last dot of the range being trimmed
  VORDB_FIELDS(ScanTask, kind, last)
};

// A round of gossip (anti-entropy) to one peer.
struct GossipRound {
  NodeNumber to = 0;
  // The peer has no full copy of the partition. The round then stops at the first dot that is not
  // in the dot log, because the peer needs a snapshot anyway.
  bool is_peer_incomplete = false;
  std::optional<crdt::Dot> last;  // the round's last dot, if the round reached its dot limit
  bool is_requested = false;      // the peer requested this round to fetch its backlog
  VORDB_FIELDS(GossipRound, to, is_peer_incomplete, last, is_requested)
};

// Describes where to send new mutations that must arrive together with the mutations that they
// depend on. For example, a write that follows a purge must not arrive before the purge.
struct DeltaWithDependencies {
  NodeNumber to = 0;
  std::vector<Origin> origins;  // coordinators waiting for acknowledgements
  VORDB_FIELDS(DeltaWithDependencies, to, origins)
};

// Reads mutations and their dependencies from disk, to send them to other owners.
struct CollectTask {
  std::variant<GossipRound, DeltaWithDependencies, KeyPush> purpose;
  CausalDelta causal_delta;
  VORDB_FIELDS(CollectTask, purpose, causal_delta)
};

// Reads the next part of an outgoing snapshot.
struct SnapshotSendTask {
  NodeNumber to = 0;
  std::optional<SnapshotPage> page;  // set if the part consists of entries
  VORDB_FIELDS(SnapshotSendTask, to, page)
};

// Scans the local entries at the end of an incoming snapshot, to find those that the snapshot
// lacks.
struct SnapshotScanTask {
  std::string from;  // record key at which to continue
  // The header records of the Redis key being scanned. Changing any entry of the key requires them.
  std::vector<Record> redis_header = {};
  // The records of the member being scanned. Changing one of them requires the others too.
  std::vector<Record> redis_member_records = {};
  // Whether the snapshot lacks an entry of the member, or of the header, that is being scanned.
  bool has_local_only_entry = false;
  VORDB_FIELDS(SnapshotScanTask, from, redis_header, redis_member_records, has_local_only_entry)
};

using Task = std::variant<KeyTask, ReadTask, ListTask, ScanTask, CollectTask, SnapshotSendTask,
                          SnapshotScanTask, ScrubTask>;

// Whether the task's reads may be scheduled behind client reads (ReadRequest::is_background).
template <typename AnyTask>
bool is_background(const AnyTask& task) {
  if constexpr (std::is_same_v<AnyTask, KeyTask>) {
    const auto* merge = std::get_if<MergeTask>(&task.action);
    return merge ? merge->is_background : !std::holds_alternative<MutateTask>(task.action);
  } else if constexpr (std::is_same_v<AnyTask, CollectTask>) {
    return std::holds_alternative<GossipRound>(task.purpose);
  } else {
    return !std::is_same_v<AnyTask, ReadTask> && !std::is_same_v<AnyTask, ListTask>;
  }
}

}  // namespace vordb::vnode
