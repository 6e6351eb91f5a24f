// The history of the processes that ran on a disk, used to tell a disk from a stale clone of it
// (C24). Every process gets a random start ID. A clone lacks the Paxos promises and the writes that
// the original made after it was copied. Other members detect this by comparing the clone's history
// with the last process that they saw serving.
//
// Only processes that served requests are compared. A process that never served has made no Paxos
// promises, and counting its boot number would misidentify a healthy disk as a clone.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "core/base/fields.h"

namespace vordb::cluster {

// Identifies a process and the write position of its disk.
struct ProcessRecord {
  uint64_t id = 0;        // random start ID; 0: none, or a version without start IDs
  uint64_t boot = 0;      // incremented durably whenever a process starts
  uint64_t position = 0;  // the highest known Disk::position(), which grows with each write
  bool operator==(const ProcessRecord&) const = default;
  VORDB_FIELDS(ProcessRecord, id, boot, position)
};

inline constexpr size_t kMaxEarlierProcesses = 32;

struct ProcessHistory {
  ProcessRecord current;
  ProcessRecord last_serving;  // last process that served, with its final position
  // The processes that served before it, oldest first. A clone that has served is still recognized,
  // because these lack the original's later processes or writes.
  std::vector<ProcessRecord> earlier_serving = {};
  bool has_handed_over = false;  // `last_serving` has completed its handover (H5)

  // The last process that served before the current one; 0: none.
  uint64_t predecessor_id() const {
    if (last_serving.id != current.id) return last_serving.id;
    return earlier_serving.empty() ? 0 : earlier_serving.back().id;
  }
  // Records the current process as the last to serve.
  void mark_serving() {
    if (last_serving.boot != 0 && last_serving.id != current.id)
      earlier_serving.push_back(last_serving);
    if (earlier_serving.size() > kMaxEarlierProcesses)
      earlier_serving.erase(earlier_serving.begin());
    last_serving = current;
    has_handed_over = false;
  }
  VORDB_FIELDS(ProcessHistory, current, last_serving, earlier_serving, has_handed_over)
};

// Returns true if the disk with this history is at least as recent as the state in which a peer
// last saw it serving.
inline bool descends_from(const ProcessHistory& history, const ProcessRecord& seen_by_peer) {
  if (seen_by_peer.id == 0 || history.current.id == seen_by_peer.id) return true;
  if (history.last_serving.id == seen_by_peer.id)
    return history.last_serving.position >= seen_by_peer.position;
  const std::vector<ProcessRecord>& earlier = history.earlier_serving;
  for (const ProcessRecord& process : earlier) {
    if (process.id == seen_by_peer.id) return process.position >= seen_by_peer.position;
  }
  return (earlier.empty() ? history.last_serving : earlier.front()).boot > seen_by_peer.boot;
}

}  // namespace vordb::cluster
