// The graceful shutdown of a node, in four steps:
//
// 1. It reports that it is not ready, and keeps serving until its load balancers have noticed.
// 2. It hands its home replicas over to other members.
// 3. It ends blocking pops, then stops accepting requests, and completes those in flight.
// 4. It ends its stream of pub/sub messages, once the other members have all of it.
//
// No step has a fixed time limit while it makes progress. The procedure runs on an event loop of
// its own, so that it also ends if a shard is blocked.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "core/node/runtime/node_runtime.h"

namespace vordb {

class Shutdown {
 public:
  // Called on the procedure's loop.
  struct Observer {
    // The shutdown needs up to `ms` more.
    std::function<void(uint64_t ms)> on_extended;
    // The handover has ended, with this error if it has failed.
    std::function<void(const std::optional<ClientError>& error)> on_handover;
    // The process should exit now. `is_complete` is false if other members still depended on this
    // node, or after interrupt(). Clients that do not read, or whose requests keep failing, cannot
    // make it false.
    std::function<void(bool is_complete)> on_done;
  };

  // Must outlive the event loops of `node`. All methods must be called on the thread of `loop`.
  Shutdown(NodeRuntime& node, EventLoop& loop, Observer observer)
      : node_(node), first_(*node.shards().front()), loop_(loop), observer_(std::move(observer)) {}

  // `delay_ms` is the length of step 1, which is skipped if no load balancer is probing the node,
  // or if there is no other member to take its clients.
  void begin(uint64_t delay_ms);
  // Skips the remaining steps. `cause` names the signal.
  void interrupt(std::string_view cause);

 private:
  // Returns a thread-safe function that posts `task`, which runs only if the step has not ended.
  template <typename Function>
  auto in_this_step(Function task);
  // Ends the current step, and begins one in which `on_timeout` runs after `timeout_ms`.
  void begin_step(uint64_t timeout_ms, EventLoop::Task on_timeout);

  void await_load_balancers(uint64_t delay_ms);
  void hand_over();
  void check_first_shard();
  void end_handover(const std::optional<ClientError>& error);
  void drain(bool keeps_serving_probes);
  void check_progress(uint64_t since_us);
  void end_publications();
  void finish();

  NodeRuntime& node_;
  ShardLoop& first_;
  EventLoop& loop_;
  const Observer observer_;
  Timer timer_{loop_};
  uint64_t step_ = 0;
  bool has_ended_handover_ = false;
  bool is_complete_ = true;
  size_t draining_shards_ = 0;
  // The shards set these two.
  std::atomic<bool> has_first_shard_run_ = false;
  std::atomic<uint64_t> progress_us_ = 0;
};

}  // namespace vordb
