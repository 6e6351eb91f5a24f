// A queue of connections that have responses to write or can continue after a pause. They are
// resumed at the end of the event loop iteration, so that all responses produced in one iteration
// are sent in a single write.
#pragma once

#include <memory>
#include <utility>
#include <vector>

#include "core/env/event_loop.h"

namespace vordb {

// The base class for connections that can be queued.
class Resumable {
 private:
  template <typename Connection>
  friend class ResumeQueue;
  bool is_queued_ = false;
};

// Connection must derive from Resumable, be owned by a shared_ptr and provide resume(). Used only
// by the event loop's thread.
template <typename Connection>
class ResumeQueue {
 public:
  explicit ResumeQueue(EventLoop& loop) : loop_(loop) {}

  // Does nothing if the connection is already queued.
  void add(Connection& connection) {
    if (std::exchange(connection.is_queued_, true)) return;
    queue_->push_back(connection.shared_from_this());
    if (queue_->size() > 1) return;
    loop_.post([queue = queue_] {
      const std::vector<std::shared_ptr<Connection>> ready = std::exchange(*queue, {});
      for (const auto& connection : ready) {
        connection->is_queued_ = false;
        connection->resume();
      }
    });
  }

  // Called when the server is destroyed.
  void drop_all() { queue_->clear(); }

 private:
  using Queue = std::vector<std::shared_ptr<Connection>>;

  EventLoop& loop_;
  const std::shared_ptr<Queue> queue_ = std::make_shared<Queue>();
};

}  // namespace vordb
