// A server's connections, indexed by slot. Slots are reused in FIFO order, and a generation number
// distinguishes a slot's current connection from earlier ones. Used only by the event loop's
// thread.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <utility>
#include <vector>

#include "io/net/backend.h"

namespace vordb::io {

template <typename Connection>
class ConnectionTable {
 public:
  struct Place {
    uint32_t slot = 0;
    uint32_t generation = 0;
  };

  // Reserves a free slot. Returns false if all slots are in use.
  bool reserve(Place* place) {
    if (free_.empty()) {
      if (rows_.size() >= kMaxConnectionSlots) return false;
      free_.push_back(uint32_t(rows_.size()));
      rows_.emplace_back();
    }
    place->slot = free_.front();
    free_.pop_front();
    place->generation = rows_[place->slot].generation;
    return true;
  }

  void put(const Place& place, std::shared_ptr<Connection> connection) {
    rows_[place.slot].connection = std::move(connection);
    ++count_;
  }

  // Returns null if the slot is empty or has been reused.
  Connection* find(uint32_t slot, uint32_t generation) const {
    if (slot >= rows_.size() || rows_[slot].generation != generation) return nullptr;
    return rows_[slot].connection.get();
  }

  // Frees the slot. The connection stays alive while a handler refers to it.
  void release(const Place& place) {
    Row& row = rows_[place.slot];
    row.connection.reset();
    row.generation = (row.generation + 1) & kGenerationMask;
    free_.push_back(place.slot);
    --count_;
  }

  // Visits every connection. `visit` may release them.
  template <typename Visitor>
  void for_each(Visitor&& visit) {
    for (size_t slot = 0; slot < rows_.size(); ++slot) {
      if (const std::shared_ptr<Connection> connection = rows_[slot].connection) visit(*connection);
    }
  }

  // Called when the server is destroyed, so that requests that never complete do not leak
  // connections.
  void drop_all() {
    for (Row& row : rows_) row.connection.reset();
  }

  size_t count() const { return count_; }

 private:
  struct Row {
    std::shared_ptr<Connection> connection;
    uint32_t generation = 0;
  };

  std::vector<Row> rows_;
  std::deque<uint32_t> free_;
  size_t count_ = 0;
};

}  // namespace vordb::io
