// The tasks of a vnode: operations that may have to wait for disk reads. A task is a plain value
// without references, so that it can be parked in the TaskTable until its read completes.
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
#include "core/vnode/state/causal_delta.h"
#include "core/vnode/state/dot_log.h"
#include "core/vnode/state/redis_load.h"
#include "core/vnode/state/scrub.h"
#include "core/vnode/state/snapshot_page.h"

namespace vordb::vnode {

// The limit on the total size of the subkeys that one dot (mutation ID) affects. Larger mutations
// are split into several steps.
inline constexpr size_t kMaxDotBytes = 4 << 20;

// The reads that a key task needs before it can be applied, and their results. The results include
// uncommitted writes.
struct KeyLoad {
  std::optional<std::string> request_token;  // idempotency key to look up first
  bool reads_range = false;                  // read all entries with a subkey after `range_after`
  std::optional<std::string> range_after;
  uint32_t limit = 0;                      // maximum entries in the range; 0: unlimited
  std::vector<std::string> point_subkeys;  // subkeys to read, last one first
  std::vector<KeyRange> probes;            // ranges to test for any record, last one first
  Box<RedisLoad> redis;                    // for a Redis key; replaces the range and the points

  KeyState state;
  std::optional<StoredResult> stored_result;
  bool probe_matched = false;  // one of `probes` contains a record
  bool has_more = false;
  std::string last_subkey;  // last subkey read, if the range was truncated (`has_more`)
  // The key's uncommitted writes at the time the range read began. Empty entries are removals.
  std::vector<KeyEntry> uncommitted_entries;
  absl::Status status;
  bool is_complete = false;  // `state` is the whole key
  // `probe_matched` refers to the key's logged expiry removals. For a Redis key, it refers to all
  // its logged mutations.
  bool purges_probed = false;
  VORDB_FIELDS(KeyLoad, request_token, reads_range, range_after, limit, point_subkeys, probes,
               redis, state, stored_result, probe_matched, has_more, last_subkey,
               uncommitted_entries, status, is_complete, purges_probed)
};

// A client's mutation.
struct MutateTask {
  KeyMutation mutation;
  std::vector<crdt::Dot> dots;             // dots assigned so far
  bool is_purging = false;                 // the expired key is being cleared before the mutation
  bool is_purged = false;                  // clearing has finished
  std::optional<std::string> purge_after;  // the last subkey cleared
  uint32_t purge_steps = 0;
  uint64_t deadline_us = UINT64_MAX;  // monotonic; applies until the first dot is assigned
  bool is_duplicate = false;          // never applied; only a stored result is sent again
  uint64_t seed = 0;                  // for Redis commands that choose random members
  std::string result;                 // their replies
  VORDB_FIELDS(MutateTask, mutation, dots, is_purging, is_purged, purge_after, purge_steps,
               deadline_us, is_duplicate, seed, result)
};

// A coordinator waiting for data sent by one owner to become durable at another.
struct Origin {
  OpId op = 0;
  NodeNumber node = 0;
  uint16_t shard = 0;
  VORDB_FIELDS(Origin, op, node, shard)
};

// Merges entries of one key received from another owner.
struct MergeTask {
  crdt::ReplicaId from;
  crdt::VersionVector base;  // the gap-free prefix of the sender's clock
  Hlc hlc;
  std::vector<KeyEntry> entries;
  std::vector<LoggedDot> dots;
  std::vector<Origin> origins;     // coordinators to notify once this is durable
  uint64_t partition_version = 0;  // at the sender
  uint64_t fetch_session = 0;      // receiver_session if part of a snapshot, otherwise 0
  bool is_background = false;      // gossip or snapshot data, for which no client waits
  VORDB_FIELDS(MergeTask, from, base, hlc, entries, dots, origins, partition_version, fetch_session,
               is_background)
};

// Deletes an entry that is due for garbage collection, or purges (clears) its expired key, unless
// the entry has changed since it was indexed.
struct SweepTask {
  std::string subkey;
  Hlc due_time;
  std::optional<std::string> purge_after;
  VORDB_FIELDS(SweepTask, subkey, due_time, purge_after)
};

// Strips an entry: removes from its stored causal context the dots that are now within the gap-free
// prefix of the vnode clock, and therefore redundant.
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
  KeyLoad load;
  VORDB_FIELDS(KeyTask, bucket, hash, key, action, load)
};

// A client's read, which sees only durable data.
struct ReadTask {
  KeyRead read;
  std::shared_ptr<const ReadToken> token;  // taken before the first disk read
  uint64_t groups_at_start = 0;            // durable batches at the start; later ones may be missed
  crdt::VersionVector base;                // the gap-free prefix of the durable clock
  bool is_reading_meta = false;            // reading the entry with the key's expiration time
  size_t next_subkey = 0;
  KeyState state;
  std::vector<KeyRead> followers;  // later reads of the whole key that wait for this one
  Box<RedisLoad> redis;            // for a Redis key
  VORDB_FIELDS(ReadTask, read, token, groups_at_start, base, is_reading_meta, next_subkey, state,
               followers, redis)
};

// A client's request to list keys.
struct ListTask {
  KeyList list;
  std::string from;  // entry name at which to continue
  std::vector<std::string> keys;
  bool exposes_expiry = false;  // omitted a key whose expiry is after the durable HLC upper bound
  // The Redis key whose header is being read, and its entries so far.
  std::string redis_key;
  KeyState redis_header;
  VORDB_FIELDS(ListTask, list, from, keys, exposes_expiry, redis_key, redis_header)
};

// One page of a garbage collection scan of the due entries, the stored results, the log or the
// unstripped entries.
struct ScanTask {
  enum class Kind : uint8_t { kDue, kResults, kDotLog, kUnstripped } kind = Kind::kDue;
  crdt::Dot last = {};  // kDotLog: the end of the range being trimmed
  VORDB_FIELDS(ScanTask, kind, last)
};

// A round of gossip (anti-entropy) to one peer.
struct GossipRound {
  NodeNumber to = 0;
  bool is_peer_incomplete = false;  // it has no full copy: a dot not in the log requires a snapshot
  std::optional<crdt::Dot> last;    // last dot looked up, if the peer may lack later ones
  bool is_requested = false;        // the peer requested it to catch up
  VORDB_FIELDS(GossipRound, to, is_peer_incomplete, last, is_requested)
};

// Changed entries that must be sent with the mutations that they depend on, for example after a
// purge of the key.
struct ClosedDelta {
  NodeNumber to = 0;
  std::vector<Origin> origins;  // coordinators waiting for acknowledgements
  VORDB_FIELDS(ClosedDelta, to, origins)
};

// Collects mutations with their dependencies, to send them to other owners.
struct CollectTask {
  std::variant<GossipRound, ClosedDelta, KeyPush> purpose;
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
  std::string from;
  // Changing a Redis entry requires the key's header and the other entries of its member. These are
  // the records of the current ones, and whether the snapshot lacks any of the latter.
  std::vector<Record> redis_header = {};
  std::vector<Record> redis_member = {};
  bool has_local_only_entry = false;
  VORDB_FIELDS(SnapshotScanTask, from, redis_header, redis_member, has_local_only_entry)
};

using Task = std::variant<KeyTask, ReadTask, ListTask, ScanTask, CollectTask, SnapshotSendTask,
                          SnapshotScanTask, ScrubTask>;

// Whether the task's reads may be scheduled behind client reads (ReadRequest::background).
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
