// Pushes changed entries to the other owners: immediately after each mutation becomes durable, and
// on a coordinator's request. Gossip repairs lost deltas.
#pragma once

#include <optional>
#include <vector>

#include "core/vnode/part.h"
#include "core/vnode/state/commit_group.h"
#include "core/vnode/state/tasks.h"

namespace vordb::vnode {

class Deltas : Part {
 public:
  explicit Deltas(const Part& part) : Part(part) {}

  // Sends the deltas of a commit group that has become durable.
  void tell(const CommitGroup& group);
  // Sends a delta whose causal closure has been collected.
  void end_closed(const ClosedDelta& delta, const CausalDelta& causal_delta);

  // Begins a read repair or write-back, which copies entries to other owners so that a quorum has
  // them. A coordinator requests a push when read responses differ, or to resend a dot after the
  // owners have changed.
  void begin_push(KeyPush push);
  // Sends the push once its causal delta has been collected. `ok` is false after a read error.
  void end_push(const KeyPush& push, const CausalDelta& causal_delta, bool complete);

 private:
  std::optional<Origin> waits_for(const Delta& delta) const;
  void begin_closed(std::span<const Delta* const> deltas);
};

}  // namespace vordb::vnode
