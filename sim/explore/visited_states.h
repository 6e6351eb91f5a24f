// The visited set of the model checker: a lock-free open-addressing table of state fingerprints
// (hash compaction), each with the transition that first reached the state. The table may be in
// memory shared by several processes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

namespace vordb::sim::explore {

class VisitedStates {
 public:
  struct Slot {
    uint64_t key = 0;     // the state's fingerprint, or 0 if the slot is free
    uint32_t parent = 0;  // the slot of the preceding state
    uint32_t choice = 0;  // the index of the step taken from the preceding state
  };

  // All slots must be free, and their number must be a power of two, at most 2^32.
  explicit VisitedStates(std::span<Slot> slots) : slots_(slots) {}

  // Inserts a state and returns its slot, or nullopt if the key is already present or the table is
  // full. `choice` is the index of the step that led here from the state in slot `parent`. For n
  // states, the probability of a fingerprint collision is about n^2 / 2^65.
  std::optional<uint32_t> add(uint64_t key, uint32_t parent, size_t choice);
  // Whether a state was dropped because the table was full. If so, the search is incomplete.
  bool has_overflowed() const { return has_overflowed_; }
  // Returns the choices that lead from the initial state, in slot `first`, to the state in `slot`.
  std::vector<size_t> path(uint32_t first, uint32_t slot) const;

 private:
  std::span<Slot> slots_;
  bool has_overflowed_ = false;
};

}  // namespace vordb::sim::explore
