// The tasks of a vnode that may wait for the disk. They are plain values without references, parked
// in a table by the operation id of the read that they wait for.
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
#include "core/base/fields.h"
#include "core/crdt/key_state.h"
#include "core/env/disk.h"
#include "core/storage/answers.h"
#include "core/storage/causal_token.h"
#include "core/storage/codec.h"
#include "core/vnode/state/causal_delta.h"
#include "core/vnode/state/dot_log.h"
#include "core/vnode/state/scrub.h"
#include "core/vnode/state/snapshot_page.h"

namespace vordb::vnode {

// The subkeys that one dot touches have at most this many bytes; larger mutations take several
// steps.
inline constexpr size_t kDotBytesMax = 4 << 20;

// The reads that a key task needs before it can act, and their results: the newest state, with
// uncommitted writes.
struct Load {
  std::optional<std::string> token;  // read this answer first
  bool whole_range = false;          // read all entries with a subkey after `range_after`
  std::optional<std::string> range_after;
  uint32_t limit = 0;               // of a range; 0: all
  std::vector<std::string> points;  // read the entries of these subkeys, from the back
  std::vector<KeyRange> probes;     // look for records in these ranges, from the back

  KeyState state;
  std::optional<Answer> answer;
  bool found = false;  // one of `probes` holds a record
  bool more = false;
  std::string last;  // the last subkey of a range that was cut off
  // Uncommitted writes in the range, as of when the read began; vacant entries are removals.
  std::vector<KeyEntry> uncommitted;
  absl::Status status;
  bool complete = false;       // `state` is the whole key
  bool purges_probed = false;  // `found` tells whether the log has a purge of the key
  VORDB_FIELDS(Load, token, whole_range, range_after, limit, points, probes, state, answer, found,
               more, last, uncommitted, status, complete, purges_probed)
};

// A client's mutation.
struct MutateTask {
  KeyMutation mutation;
  std::vector<crdt::Dot> dots;             // dots that it was given
  bool purging = false;                    // the key had expired and is being cleared first
  bool purged = false;                     // the clearing is done
  std::optional<std::string> purge_after;  // cleared up to this subkey
  uint32_t purge_steps = 0;
  uint64_t deadline_us = UINT64_MAX;  // for its first effect
  VORDB_FIELDS(MutateTask, mutation, dots, purging, purged, purge_after, purge_steps, deadline_us)
};

// A coordinator that waits until data sent by one owner is durable at another.
struct Origin {
  OpId op = 0;
  NodeNumber node = 0;
  uint16_t shard = 0;
  VORDB_FIELDS(Origin, op, node, shard)
};

// Entries of one key from another owner.
struct MergeTask {
  crdt::ReplicaId from;
  crdt::VersionVector base;
  Hlc hlc;
  std::vector<KeyEntry> entries;
  std::vector<LoggedDot> dots;
  std::vector<Origin> origins;  // coordinators that wait until this is durable here
  uint64_t pv = 0;              // the placement's version at the sender
  uint64_t fetch = 0;           // receiver_session of the snapshot that it came in; 0: none
  bool background = false;      // a repair or a snapshot, for which no client waits
  VORDB_FIELDS(MergeTask, from, base, hlc, entries, dots, origins, pv, fetch, background)
};

// An entry that is due: delete it, or purge the expired key, unless the entry has changed since.
struct SweepTask {
  std::string subkey;
  Hlc when;
  std::optional<std::string> purge_after;
  VORDB_FIELDS(SweepTask, subkey, when, purge_after)
};

// An unstripped entry with a context that the base covers by now.
struct StripTask {
  std::string subkey;
  VORDB_FIELDS(StripTask, subkey)
};

// A task that changes one key. Tasks of one key run one after the other.
struct KeyTask {
  // A task with the key and its hash; the caller sets `what`.
  static KeyTask of(BucketId bucket, std::string_view key);

  BucketId bucket = 0;
  uint64_t hash = 0;
  std::string key;
  std::variant<MutateTask, MergeTask, SweepTask, StripTask> what;
  Load load;
  VORDB_FIELDS(KeyTask, bucket, hash, key, what, load)
};

// A client's read. Sees only what is durable.
struct ReadTask {
  KeyRead read;
  std::shared_ptr<const ReadToken> token;  // as of before the first read
  uint64_t begun_at = 0;  // durable commit groups when it began: later ones may be missing
  crdt::VersionVector base;
  bool reading_meta = false;
  size_t next_subkey = 0;
  KeyState found;
  VORDB_FIELDS(ReadTask, read, token, begun_at, base, reading_meta, next_subkey, found)
};

// A client's listing of keys.
struct ListTask {
  KeyList list;
  std::string from;  // entry name to go on at
  std::vector<std::string> keys;
  bool shows_expiry = false;  // a key was left out that has not expired yet by the durable time
  VORDB_FIELDS(ListTask, list, from, keys, shows_expiry)
};

// One page of a garbage collection scan: of the due entries, the old answers, or the dot log.
struct ScanTask {
  enum class Kind : uint8_t { kDue, kAnswers, kForget } kind = Kind::kDue;
  crdt::Dot last = {};  // of kForget: the end of the range that is being trimmed
  VORDB_FIELDS(ScanTask, kind, last)
};

// A round of gossip to one peer.
struct GossipRound {
  NodeNumber to = 0;
  bool to_new = false;            // to a peer that is not complete: one unlogged dot makes it fetch
  std::optional<crdt::Dot> last;  // last dot looked up, if the peer may lack later ones
  bool requested = false;         // by a peer that is catching up
  VORDB_FIELDS(GossipRound, to, to_new, last, requested)
};

// A delta that must be sent with its causal delta, such as after a purge of the key.
struct ClosedDelta {
  std::vector<NodeNumber> to;
  std::vector<Origin> origins;  // coordinators that wait for it
  VORDB_FIELDS(ClosedDelta, to, origins)
};

// A causal delta being collected: a peer lacks it, or a coordinator wants it pushed.
struct CollectTask {
  std::variant<GossipRound, ClosedDelta, KeyPush> why;
  CausalDelta causal_delta;
  VORDB_FIELDS(CollectTask, why, causal_delta)
};

// The next part of a snapshot that is being sent.
struct ServeTask {
  NodeNumber to = 0;
  std::optional<SnapshotPage> page;  // of entries
  VORDB_FIELDS(ServeTask, to, page)
};

// The end of a received snapshot: a page of the entries held here, to find those that the snapshot
// lacks.
struct FetchScanTask {
  std::string from;
  VORDB_FIELDS(FetchScanTask, from)
};

using Task = std::variant<KeyTask, ReadTask, ListTask, ScanTask, CollectTask, ServeTask,
                          FetchScanTask, ScrubTask>;

// Whether the task's reads may wait behind those of clients (ReadRequest::background).
template <typename AnyTask>
bool is_background(const AnyTask& task) {
  if constexpr (std::is_same_v<AnyTask, KeyTask>) {
    const auto* merge = std::get_if<MergeTask>(&task.what);
    return merge ? merge->background : !std::holds_alternative<MutateTask>(task.what);
  } else if constexpr (std::is_same_v<AnyTask, CollectTask>) {
    return std::holds_alternative<GossipRound>(task.why);
  } else {
    return !std::is_same_v<AnyTask, ReadTask> && !std::is_same_v<AnyTask, ListTask>;
  }
}

}  // namespace vordb::vnode
