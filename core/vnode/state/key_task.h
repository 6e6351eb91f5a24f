// Key tasks: the operations that change one key, namely mutations, merges and garbage collection.
// A task is a plain value without references, so that it can be parked (suspended) in the TaskTable
// while it waits for the disk or for an earlier task on its key.
//
// A key is stored as one or more entries, each identified by a subkey. An entry name combines the
// bucket, key and subkey. A dot is a mutation ID, and the vnode clock is the set of merged dots. A
// purge is a mutation that removes expired data.  A key consists of a header, which may begin with
// a summary, and of members (core/types/layout.h).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "core/api/messages.h"
#include "core/api/script_progress.h"
#include "core/base/box.h"
#include "core/base/fields.h"
#include "core/cluster/config/ring.h"
#include "core/crdt/key_state.h"
#include "core/env/disk.h"
#include "core/storage/causal_token.h"
#include "core/storage/codec.h"
#include "core/storage/stored_result.h"
#include "core/vnode/state/dot_log.h"
#include "core/vnode/state/entry_load.h"
#include "core/vnode/state/parked_tasks.h"

namespace vordb::vnode {

// The data that a KeyTask must load before it can be applied. The task lists the reads, and
// KeyLoader performs them and stores the results, which include uncommitted writes.
struct KeyLoadState {
  // ---- reads to perform
  // The idempotency key whose stored result is read first.
  std::optional<std::string> request_token;
  std::vector<KeyRange> probes;  // replication log index ranges to test for any record
  EntryLoad entries;
  bool is_deferred = false;  // nothing is loaded, and the task plans again after its wait

  // ---- results
  KeyState state;
  std::optional<StoredResult> stored_result;
  bool has_log_record = false;  // one of `probes` contains a record
  absl::Status status;
  // Whether the replication log is probed for purges of this key (for a key with a summary, for any
  // of its mutations). The result is in `has_log_record`.
  bool is_log_checked = false;
  VORDB_FIELDS(KeyLoadState, request_token, probes, entries, is_deferred, state, stored_result,
               has_log_record, status, is_log_checked)
};

// A client's mutation.
struct MutateTask {
  KeyMutation mutation;
  std::vector<crdt::Dot> dots;  // dots assigned so far
  bool is_admitted = false;
  bool has_begun = false;    // it has reached the front of its key's queue in time
  bool is_disk_low = false;  // at the time of the admission
  bool is_purging = false;   // the key has expired, and its old data is being purged first
  bool is_purged = false;    // that purge has finished
  // A multi-step purge or deletion resumes after this subkey.
  std::optional<std::string> resume_after_subkey;
  uint32_t purge_steps = 0;
  uint64_t executed_version =
      0;  // the vnode's partition version at the first step that is no purge
  // Monotonic time. Once a dot is assigned, it determines only when progress is reported.
  uint64_t deadline_us = UINT64_MAX;
  bool is_duplicate = false;        // the message was received before; only resend its result
  std::string result;               // the response to the client, from the first step
  Box<ScriptProgress> script = {};  // set once a script has needed more entries
  uint64_t waiting_since_us = UINT64_MAX;  // for the ExpansionBudget; UINT64_MAX: not waiting
  // The disk reads that no comparison with other owners has covered, until one begins (H12).
  std::vector<SubkeyRange> uncompared_ranges = {};
  bool has_compared_ranges = false;
  VORDB_FIELDS(MutateTask, mutation, dots, is_admitted, has_begun, is_disk_low, is_purging,
               is_purged, resume_after_subkey, purge_steps, executed_version, deadline_us,
               is_duplicate, result, script, waiting_since_us, uncompared_ranges,
               has_compared_ranges)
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
  uint64_t bytes = 0;                // the approximate memory of `entries` and `dots`
  bool is_background = false;        // anti-entropy or snapshot data; no client waits for it
  bool is_repair = false;            // a push or gossip, which has the dots of all its changes (D3)
  bool must_forward = false;  // snapshot data that needs a local dot instead of its own (D16)
  VORDB_FIELDS(MergeTask, from, base, hlc, entries, dots, origins, partition_version,
               snapshot_session_id, bytes, is_background, is_repair, must_forward)
};

// Garbage-collects one entry from Table::kGcQueue: deletes the entry, or purges its expired key. If
// the entry's due time has changed since it was queued, only the queue row is moved.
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

// Replaces an entry that a scrub has found to be wrong. Null means absent.
struct RepairTask {
  std::string subkey;
  SharedEntry before;
  SharedEntry after;
  VORDB_FIELDS(RepairTask, subkey, before, after)
};

// Computes the summary of a key from its entries, page by page, and stores it.
struct RecountTask {
  SharedEntry stored_summary;
  // The header with the summary of the entries so far, and the last member, which may continue.
  KeyState state;
  VORDB_FIELDS(RecountTask, stored_summary, state)
};

// Lists the live dots of a key for a comparison with other owners (home/key_comparer.h).
struct CompareTask {
  uint64_t id = 0;
  NodeNumber requester = 0;           // 0: this vnode
  std::vector<std::string> members;   // subkeys, sorted and unique
  uint32_t limit = 0;                 // all members are listed if the key has at most this many
  Hlc hlc;                            // entries that may be collected by this time are omitted
  std::vector<SubkeyRange> ranges;    // further entries to list
  bool shares_latch = false;          // with a mutation that waits for the comparison
  uint64_t deadline_us = UINT64_MAX;  // monotonic; the requester has given up by then
  VORDB_FIELDS(CompareTask, id, requester, members, limit, hlc, ranges, shares_latch, deadline_us)
};

// Tasks on the same key are serialized.
struct KeyTask {
  // Returns a task with the key and its hash set. The caller sets `action`.
  static KeyTask of(BucketId bucket, std::string_view key) {
    return {bucket, cluster::ring_hash(bucket, key), std::string(key)};
  }

  static constexpr TaskKind kKind = TaskKind::kKey;
  bool is_background() const {
    const auto* merge = std::get_if<MergeTask>(&action);
    if (merge) return merge->is_background;
    return !std::holds_alternative<MutateTask>(action) &&
           !std::holds_alternative<CompareTask>(action);
  }

  BucketId bucket = 0;
  uint64_t hash = 0;
  std::string key;
  std::variant<MutateTask, MergeTask, SweepTask, StripTask, RepairTask, RecountTask, CompareTask>
      action;
  KeyLoadState load;
  VORDB_FIELDS(KeyTask, bucket, hash, key, action, load)
};

// The state of a key task after a call that runs it.
enum class TaskStatus : uint8_t {
  kFinished,  // the next task on the key may run
  kWaiting,   // the task was moved into a queue, and will be run again
  kRejected,  // the task was discarded before it took its place among the tasks on the key
};

// The data with which a key task is run. At most one field is set.
struct TaskInput {
  ReadResult* read_result = nullptr;      // the disk read that the task has waited for
  KeyLoadState* previous_load = nullptr;  // the current entries, from the previous task on the key
};

}  // namespace vordb::vnode
