// Group commit: writes a vnode's open commit group as one batch, and sends the replies and
// replication messages that depend on it once the batch is durable (D1).
#pragma once

#include <vector>

#include "core/vnode/component.h"
#include "core/vnode/state/commit_group.h"

namespace vordb::vnode {

class Commits : Component {
 public:
  explicit Commits(const Component& component) : Component(component) {}

  // Commits the open group, if it is in use, together with the vnode's changed metadata.
  void flush();
  // Keeps the durable HLC upper bound ahead of the clock while an owner waits for a later time.
  void renew_upper_bound();
  // After a configuration change, makes the stored own-dot counter exact if the vnode now has peers
  // (state/own_clock_row.h).
  void end_sole_ownership();
  // Erases the data of dropped buckets with the next batch.
  void erase_dropped_buckets();
  // Completes the oldest group in flight, whose batch is now durable: updates the cache and sends
  // its replies and deltas. Returns the multi-step tasks that can resume.
  std::vector<KeyTask> on_durable(CommitGroup&& group);

 private:
  void put_clock(CommitGroup& group);
  void replicate(const CommitGroup& group);
};

}  // namespace vordb::vnode
