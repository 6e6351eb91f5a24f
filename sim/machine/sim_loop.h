// The simulated implementation of EventLoop. It only holds tasks; its machine (SimNode) decides
// when they run.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "core/env/event_loop.h"
#include "sim/machine/event_queue.h"

namespace vordb::sim {

class SimLoop final : public EventLoop {
 public:
  class Host {
   public:
    virtual ~Host() = default;
    // Another loop or the simulator has posted a task.
    virtual void wake(SimLoop& loop) = 0;
    // Must lead to a call of SimLoop::run_timer() with `timer`.
    virtual void schedule_timer(SimLoop& loop, uint64_t delay_ms, uint64_t timer) = 0;
    virtual StreamPtr new_stream(SimLoop& loop) = 0;
  };

  SimLoop(System& process_system, Host& host, uint16_t index)
      : EventLoop(process_system), host_(host), index_(index) {}

  void post(Task task) override {
    tasks_.push_back(std::move(task));
    if (!is_running_) host_.wake(*this);
  }
  bool is_current() override { return is_running_; }
  void post_after(uint64_t delay_ms, Task task) override {
    host_.schedule_timer(*this, delay_ms, timers_.put(std::move(task)));
  }
  StreamPtr new_stream() override { return host_.new_stream(*this); }
  // Each name is its own address.
  std::shared_ptr<void> resolve(const std::string& host,
                                std::function<void(const Addresses&)> done) override {
    const auto lookup = std::make_shared<std::vector<std::string>>(1, host);
    post([weak = std::weak_ptr(lookup), done = std::move(done)] {
      if (const auto addresses = weak.lock()) done(*addresses);
    });
    return lookup;
  }

  uint16_t index() const { return index_; }
  // Adds the handler of a stream operation. It runs at the end of the current or next run(), which
  // saves an event for most reads and writes.
  void complete(Task handler) { completions_.push_back(std::move(handler)); }
  bool has_completions() const { return !completions_.empty(); }
  bool has_tasks() const { return !tasks_.empty(); }

  // Calls `body` as if on the loop's thread.
  template <typename Body>
  void run(Body&& body) {
    is_running_ = true;
    body();
    while (has_completions()) run_all(completions_);
    is_running_ = false;
  }
  // Runs the tasks that are queued, but not those that they post.
  void run_tasks() {
    run([this] { run_all(tasks_); });
  }
  void run_timer(uint64_t timer) { run(timers_.take(timer)); }
  // Destroys all tasks. Returns whether there were any, because their destructors may post more.
  bool clear() {
    const bool has_any = has_tasks() || has_completions() || !timers_.empty() || !batch_.empty();
    const std::tuple dropped(std::exchange(tasks_, {}), std::exchange(completions_, {}),
                             std::exchange(timers_, {}), std::exchange(batch_, {}));
    return has_any;
  }

 private:
  void run_all(std::vector<Task>& queue) {
    batch_.clear();
    batch_.swap(queue);
    for (Task& task : batch_) std::exchange(task, nullptr)();
  }

  Host& host_;
  const uint16_t index_;
  std::vector<Task> tasks_;
  std::vector<Task> completions_;
  std::vector<Task> batch_;
  Pool<Task> timers_;
  bool is_running_ = false;
};

}  // namespace vordb::sim
