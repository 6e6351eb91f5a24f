// A task is an operation of a vnode that may have to wait for disk reads. While it waits, it is
// parked under the operation ID of its read. Each feature of the vnode keeps its own parked tasks,
// and the TaskTable records only which kind of task waits for each read.
//
// A task type declares `kKind` and `is_background()`, which is true if its reads may be scheduled
// behind those of clients.
#pragma once

#include <cstdint>
#include <utility>

#include "absl/container/btree_map.h"
#include "core/base/assert.h"
#include "core/base/fields.h"
#include "core/base/ids.h"

namespace vordb::vnode {

enum class TaskKind : uint8_t {
  kKey,           // a mutation, merge or garbage collection of one key
  kRead,          // a client's read
  kListing,       // a listing of keys
  kCausalDelta,   // collects mutations to send to another owner
  kSnapshotSend,  // reads a part of a full copy for another owner
  kSnapshotScan,  // compares the local entries with a received copy
  kGarbageScan,   // searches for data to collect
  kScrub,         // hashes entries to compare them with another owner's
};

template <typename Task>
class ParkedTasks {
 public:
  void park(OpId read, Task&& task) { tasks_.emplace(read, std::move(task)); }
  // Removes and returns the task that waits for `read`.
  Task unpark(OpId read) {
    const auto it = tasks_.find(read);
    VORDB_ASSERT(it != tasks_.end(), "a completed read must have a parked task");
    Task task = std::move(it->second);
    tasks_.erase(it);
    return task;
  }
  Task& at(OpId read) { return tasks_.at(read); }

  // Omits the operation IDs, which TaskTable hashes in a form that is equal for equivalent states.
  void add_to(Fingerprint& fingerprint) const {
    fingerprint.add(tasks_.size());
    for (const auto& [read, task] : tasks_) add_fields(task, fingerprint);
  }

 private:
  absl::btree_map<OpId, Task> tasks_;
  VORDB_FIELDS(ParkedTasks, tasks_)
};

}  // namespace vordb::vnode
