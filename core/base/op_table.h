// A table of pending operations, indexed by ID. An ID combines a slot index with the slot's
// generation, so IDs are not reused. Iteration is in slot order, which is the same on every
// platform.
//
// If IDs are sent to other processes, start at a random generation, so that late responses
// addressed to an earlier process do not match a new operation.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "core/base/fields.h"
#include "core/base/ids.h"

namespace vordb {

template <typename T>
class OpTable {
 public:
  explicit OpTable(uint64_t first_generation = 0)
      : first_generation_(first_generation & (kGenerations - 1)) {}

  OpId insert(T value) {
    if (free_slots_.empty()) {
      VORDB_ASSERT(slots_.size() < kMaxSlots, "too many pending operations (limit 2^24)");
      free_slots_.push_back(uint32_t(slots_.size()));
      slots_.emplace_back();
      slots_.back().generation = first_generation_;
    }
    const uint32_t index = free_slots_.back();
    free_slots_.pop_back();
    Slot& slot = slots_[index];
    slot.generation = (slot.generation + 1) & (kGenerations - 1);
    slot.is_used = true;
    slot.value = std::move(value);
    return slot.generation << kIndexBits | index;
  }

  // Returns null if the operation is not in the table.
  auto* find(this auto& self, OpId op) {
    const size_t index = op & (kMaxSlots - 1);
    auto* slot = index < self.slots_.size() ? &self.slots_[index] : nullptr;
    return slot && slot->is_used && slot->generation == op >> kIndexBits ? &slot->value : nullptr;
  }

  // Removes and returns the operation, which must be in the table.
  T take(OpId op) {
    T* found = find(op);
    VORDB_ASSERT(found, "operation is not in the table");
    T value = std::move(*found);
    Slot& slot = slots_[op & (kMaxSlots - 1)];
    slot.is_used = false;
    slot.value = T{};
    free_slots_.push_back(uint32_t(op & (kMaxSlots - 1)));
    return value;
  }

  size_t size() const { return slots_.size() - free_slots_.size(); }
  bool empty() const { return size() == 0; }

  // Calls visit(OpId, const T&) for each pending operation.
  template <typename Visitor>
  void for_each(Visitor&& visit) const {
    for (size_t index = 0; index < slots_.size(); ++index) {
      const Slot& slot = slots_[index];
      if (slot.is_used) visit(slot.generation << kIndexBits | index, slot.value);
    }
  }

 private:
  static constexpr int kIndexBits = 24;
  static constexpr size_t kMaxSlots = size_t{1} << kIndexBits;

  static constexpr uint64_t kGenerations = uint64_t{1} << (64 - kIndexBits);

  struct Slot {
    uint64_t generation = 0;
    bool is_used = false;
    T value{};
    VORDB_FIELDS(Slot, generation, is_used, value)
  };

  uint64_t first_generation_;
  std::vector<Slot> slots_;
  std::vector<uint32_t> free_slots_;
  VORDB_FIELDS(OpTable, first_generation_, slots_, free_slots_)
};

}  // namespace vordb
