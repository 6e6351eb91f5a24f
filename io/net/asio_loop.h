// The production implementation of EventLoop (core/env/event_loop.h).
#pragma once

#include <memory>
#include <string>

#include "core/env/event_loop.h"
#include "io/net/asio.h"
#include "io/net/host_lookup.h"

namespace vordb::io {

class AsioLoop final : public EventLoop {
 public:
  using EventLoop::EventLoop;

  void post(Task task) override { boost::asio::post(context, std::move(task)); }
  bool is_current() override { return context.get_executor().running_in_this_thread(); }
  void post_after(uint64_t delay_ms, Task task) override;
  StreamPtr new_stream() override;
  std::shared_ptr<void> resolve(const std::string& host,
                                std::function<void(const Addresses&)> done) override;

  Resolver resolver = resolve_host;  // tests replace it before the first lookup
  // run() continues until stop() is called.
  boost::asio::io_context context{1};

 private:
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_guard_{
      context.get_executor()};
};

}  // namespace vordb::io
