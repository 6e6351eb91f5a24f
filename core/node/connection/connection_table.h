// A server's connections, indexed by slot. Slots are reused in FIFO order, and a generation number
// distinguishes a slot's current connection from earlier ones. Used only by the event loop's
// thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <utility>
#include <vector>

#include "core/node/base/backend.h"

namespace vordb {

template <typename Connection>
class ConnectionTable {
 public:
  struct SlotId {
    uint32_t slot = 0;
    uint32_t generation = 0;
  };

  // Reserves a free slot. Returns false if all slots are in use.
  bool reserve(SlotId* slot_id) {
    if (free_slots_.empty()) {
      if (slots_.size() >= kMaxConnectionSlots) return false;
      free_slots_.push_back(uint32_t(slots_.size()));
      slots_.emplace_back();
    }
    slot_id->slot = free_slots_.front();
    free_slots_.pop_front();
    slot_id->generation = slots_[slot_id->slot].generation;
    return true;
  }

  void insert(const SlotId& slot_id, std::shared_ptr<Connection> connection) {
    slots_[slot_id.slot].connection = std::move(connection);
    ++count_;
  }

  // Returns null if the slot is empty or has been reused.
  std::shared_ptr<Connection> find(uint32_t slot, uint32_t generation) const {
    if (slot >= slots_.size() || slots_[slot].generation != generation) return nullptr;
    return slots_[slot].connection;
  }

  // Frees the slot. A connection that releases itself must have another owner until it returns.
  void release(const SlotId& slot_id) {
    Slot& row = slots_[slot_id.slot];
    row.connection.reset();
    row.generation = (row.generation + 1) & kGenerationMask;
    free_slots_.push_back(slot_id.slot);
    --count_;
  }

  // Visits every connection. `visit` may release them.
  template <typename Visitor>
  void for_each(Visitor&& visit) {
    for (size_t slot = 0; slot < slots_.size(); ++slot) {
      if (const std::shared_ptr<Connection> connection = slots_[slot].connection)
        visit(*connection);
    }
  }

  // Called when the server is destroyed, so that requests that never complete do not leak
  // connections.
  void drop_all() {
    for (Slot& row : slots_) row.connection.reset();
  }

  size_t count() const { return count_; }  // thread-safe

 private:
  struct Slot {
    std::shared_ptr<Connection> connection;
    uint32_t generation = 0;
  };

  std::vector<Slot> slots_;
  std::deque<uint32_t> free_slots_;
  std::atomic<size_t> count_ = 0;
};

}  // namespace vordb
