// The reads and key listings of a vnode that are *parked* (suspended) while they wait for the disk.
// This state is private to Reader and KeyLister. The *vnode clock* is the set of merged dots, and a
// *causal token* tells a client which of them it has seen. A key consists of a *header* and
// members (core/types/layout.h). HLC stands for hybrid logical clock.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "core/api/key_interest.h"
#include "core/api/messages.h"
#include "core/base/box.h"
#include "core/storage/causal_token.h"
#include "core/vnode/state/entry_load.h"
#include "core/vnode/state/parked_tasks.h"

namespace vordb::vnode {

// A client's read, which sees only durable data.
struct ReadTask {
  static constexpr TaskKind kKind = TaskKind::kRead;
  static bool is_background() { return false; }

  KeyRead read;
  std::shared_ptr<const ReadToken> token;  // causal token, taken before the first disk read
  // DurableState::durable_commit_count() when the read began. If that count has changed by the end
  // of the read, the result may be older or newer than the durable state and must not be cached.
  uint64_t commit_count_at_start = 0;
  crdt::VersionVector base;  // the gap-free prefix of the durable vnode clock
  KeyInterest interest;
  EntryLoad load;
  KeyState state;
  // Concurrent reads of the whole key that wait for this result.
  std::vector<KeyRead> coalesced_reads;
  VORDB_FIELDS(ReadTask, read, token, commit_count_at_start, base, interest, load, state,
               coalesced_reads)
};

// A client's request to list keys.
struct ListTask {
  static constexpr TaskKind kKind = TaskKind::kListing;
  static bool is_background() { return false; }

  KeyList list;
  std::string from;  // entry name at which to continue
  std::vector<std::string> keys;
  // Whether a key was omitted as expired although a restart could move the HLC back before its
  // expiration time. The reply must then wait for a commit (see DelayedReply).
  bool needs_durable_hlc = false;
  std::string last_key;       // the key of the latest record
  uint32_t scanned_keys = 0;  // including deleted and expired ones
  uint64_t scanned_key_bytes = 0;
  uint64_t scanned_bytes = 0;  // see KeyListReply
  KeyState header;             // the header entries of `last_key` read so far
  uint64_t clock_hash = 0;     // see KeyListReply
  VORDB_FIELDS(ListTask, list, from, keys, needs_durable_hlc, last_key, scanned_keys,
               scanned_key_bytes, scanned_bytes, header, clock_hash)
};

// Identifies a KeyRead or KeyList by its coordinator and operation. A retry has the same ID.
using RequestId = std::pair<uint64_t, OpId>;
RequestId id_of(const auto& request) {
  return {uint64_t{request.from} << 16 | request.shard, request.op};
}

// Like ParkedTasks, but also finds a read of a whole key, so that further reads can share it.
class ParkedReads {
 public:
  void park(OpId op, ReadTask&& task) {
    if (task.read.is_whole_key()) whole_key_reads_[task.read.key_hash] = op;
    ids_.insert(id_of(task.read));
    tasks_.park(op, std::move(task));
  }
  ReadTask unpark(OpId op) {
    ReadTask task = tasks_.unpark(op);
    whole_key_reads_.erase(task.read.key_hash);
    ids_.erase(id_of(task.read));
    return task;
  }
  bool contains(const KeyRead& read) const { return ids_.contains(id_of(read)); }
  // Returns a parked task that reads all entries of the key of `read`, or null.
  ReadTask* find_whole_key_read(const KeyRead& read) {
    const auto it = whole_key_reads_.find(read.key_hash);
    if (it == whole_key_reads_.end()) return nullptr;
    ReadTask& task = tasks_.at(it->second);
    return task.read.bucket == read.bucket && task.read.key == read.key ? &task : nullptr;
  }

  void add_to(Fingerprint& fingerprint) const { tasks_.add_to(fingerprint); }

 private:
  ParkedTasks<ReadTask> tasks_;
  absl::btree_map<uint64_t, OpId> whole_key_reads_;  // by key hash
  std::set<RequestId> ids_;
  VORDB_FIELDS(ParkedReads, tasks_, whole_key_reads_, ids_)
};

class ReadState {
  friend class KeyLister;
  friend class Reader;
  ParkedReads reads_;
  ParkedTasks<ListTask> listings_;
  std::set<RequestId> listing_ids_;
  uint8_t ticks_until_sweep_ = 0;  // 0: no listing has requested a sweep
  VORDB_FIELDS(ReadState, reads_, listings_, listing_ids_, ticks_until_sweep_)
};

}  // namespace vordb::vnode
