// Reads causal deltas from the disk.
#pragma once

#include <optional>
#include <span>

#include "absl/status/status.h"
#include "core/vnode/part.h"
#include "core/vnode/state/tasks.h"

namespace vordb::vnode {

class CausalDeltaReader : Part {
 public:
  explicit CausalDeltaReader(const Part& part) : Part(part) {}

  // The bounds of a causal delta for these owners, with a view of what is durable now.
  CausalDelta::Bounds begin(std::span<const NodeNumber> to) const;
  // Reads on, after the result that the task has waited for, if any. Returns whether all could be
  // read; nullopt: the disk does not answer at once, and the task was parked.
  std::optional<absl::Status> read(CollectTask& task, ReadResult* arrived);
};

}  // namespace vordb::vnode
