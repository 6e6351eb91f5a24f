// The interface to one thread's event loop, on which the connections, timers and peer links of
// core/node/ run. io/ implements it with Boost.Asio, and sim/ with virtual time and simulated TCP.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "core/env/byte_stream.h"
#include "core/env/system.h"

namespace vordb {

class EventLoop {
 public:
  using Task = std::move_only_function<void()>;
  using Addresses = absl::StatusOr<std::vector<std::string>>;

  explicit EventLoop(System& process_system) : system(process_system) {}
  virtual ~EventLoop() = default;

  // Runs `task` on the loop's thread, after the tasks that were posted earlier. Thread-safe.
  virtual void post(Task task) = 0;
  // Like post(), but runs the task at once if the caller is on the loop's thread.
  template <typename Function>
  void dispatch(Function&& task) {
    if (is_current()) return task();
    post(std::forward<Function>(task));
  }
  virtual bool is_current() = 0;
  // Runs `task` after at least `delay_ms`. Thread-safe. See also Timer.
  virtual void post_after(uint64_t delay_ms, Task task) = 0;

  // Returns a closed stream, for ByteStream::connect().
  virtual StreamPtr new_stream() = 0;
  // Looks up the IP addresses of `host`, and posts `done` with at least one address or with the
  // cause of the failure. Destroying the result abandons the lookup.
  virtual std::shared_ptr<void> resolve(const std::string& host,
                                        std::function<void(const Addresses&)> done) = 0;

  System& system;
};

// Runs a task after a delay, unless it is restarted, cancelled or destroyed first. Used only on the
// loop's thread. The task may destroy the timer.
class Timer {
 public:
  explicit Timer(EventLoop& loop) : loop_(loop) {}

  void start(uint64_t delay_ms, EventLoop::Task task) {
    task_ = std::make_shared<EventLoop::Task>(std::move(task));
    loop_.post_after(delay_ms, [weak = std::weak_ptr(task_)] {
      if (const auto due = weak.lock()) std::exchange(*due, nullptr)();
    });
  }
  void cancel() { task_.reset(); }

 private:
  EventLoop& loop_;
  std::shared_ptr<EventLoop::Task> task_;
};

}  // namespace vordb
