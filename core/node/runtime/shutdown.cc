#include "core/node/runtime/shutdown.h"

#include <algorithm>

namespace vordb {
namespace {

// The time that a drain waits without progress, for example for clients to read their responses.
// Unless requests are still executing, a shutdown must take at most 5 s, including closing the
// store.
constexpr uint64_t kDrainMs = 3500;
// The time for queue workers to record or acknowledge the jobs that they have just popped (B1).
constexpr uint64_t kLastJobsMs = 500;
constexpr uint64_t kExtensionMs = 60'000;
// These three are limits for a blocked shard. Otherwise the shard responds at once, the membership
// actor ends a handover that stalls, and the broadcaster gives up on silent members.
constexpr uint64_t kShardResponseMs = 1000;
constexpr uint64_t kHandoverCheckMs = 4000;
constexpr uint64_t kPublicationsMs = 10'000;

ClientError handover_error(std::string message) {
  return {ErrorCode::kUnavailable, Outcome::kUnknown, std::move(message), ""};
}

}  // namespace

template <typename Function>
auto Shutdown::in_this_step(Function task) {
  return [this, step = step_, task](const auto&... results) {
    loop_.post([this, step, task, results...] {
      if (step == step_) task(results...);
    });
  };
}

void Shutdown::begin_step(uint64_t timeout_ms, EventLoop::Task on_timeout) {
  ++step_;
  timer_.start(timeout_ms, std::move(on_timeout));
}

void Shutdown::begin(uint64_t delay_ms) {
  node_.admin().begin_shutdown();
  NodeActivity& activity = node_.activity();
  activity.set_draining(true);
  const uint64_t since_us = activity.draining_since_us();
  if (!activity.is_probed(Protocol::kHttp, since_us) &&
      !activity.is_probed(Protocol::kRedis, since_us))
    return hand_over();
  begin_step(kShardResponseMs, [this] { hand_over(); });
  const auto done = in_this_step([this, delay_ms, since_us](bool has_others) {
    const uint64_t elapsed_ms = (loop_.system.steady_us() - since_us) / 1000;
    has_others&& elapsed_ms < delay_ms ? await_load_balancers(delay_ms - elapsed_ms) : hand_over();
  });
  first_.post([this, done] { done(first_.configuration()->has_other_members(first_.node())); });
}

void Shutdown::await_load_balancers(uint64_t delay_ms) {
  loop_.system.info("serving for another {} ms, so that load balancers notice (shutdown_delay_ms)",
                    delay_ms);
  observer_.on_extended(delay_ms + kExtensionMs);
  begin_step(delay_ms, [this] { hand_over(); });
}

void Shutdown::hand_over() {
  begin_step(kHandoverCheckMs, [this] { check_first_shard(); });
  first_.post([this] { has_first_shard_run_ = true; });
  node_.admin().hand_over(in_this_step([this](const AdminOutcome& outcome) {
    end_handover(outcome.error);
    NodeActivity& activity = node_.activity();
    // A load balancer whose probes are refused may cut the connections that still await responses.
    const auto next = [this, &activity] {
      drain(activity.is_probed(Protocol::kHttp, activity.draining_since_us()));
    };
    activity.end_blocking_pops() ? begin_step(kLastJobsMs, next) : next();
  }));
}

void Shutdown::check_first_shard() {
  if (!has_first_shard_run_.exchange(false)) {
    end_handover(handover_error("the first server thread is blocked"));
    return drain(/*keeps_serving_probes=*/false);
  }
  loop_.system.info(
      "waiting for the other members to take over; send SIGTERM or SIGINT again to stop at once");
  observer_.on_extended(kExtensionMs);
  first_.post([this] { has_first_shard_run_ = true; });
  timer_.start(kHandoverCheckMs, [this] { check_first_shard(); });
}

void Shutdown::end_handover(const std::optional<ClientError>& error) {
  has_ended_handover_ = true;
  // kNotReady means that no member is left to take over.
  if (error && error->code == ErrorCode::kNotReady) {
    loop_.system.warn("stopping without a handover: {}", error->message);
  } else if (error) {
    is_complete_ = false;
    loop_.system.log(
        LogLevel::kError,
        "cannot hand over the home replicas of Redis keys: " + error->message +
            "; the other members may lack the latest writes until this node is started again");
  }
  observer_.on_handover(error);
}

void Shutdown::drain(bool keeps_serving_probes) {
  const uint64_t now_us = progress_us_ = loop_.system.steady_us();
  begin_step(kDrainMs, [this, now_us] { check_progress(now_us); });
  draining_shards_ = node_.shards().size();
  first_.post(
      [this, keeps_serving_probes] { node_.platform().stop_listening(keeps_serving_probes); });
  const auto on_progress = [this] { progress_us_ = loop_.system.steady_us(); };
  const auto on_drained = in_this_step([this, keeps_serving_probes] {
    if (--draining_shards_ != 0) return;
    keeps_serving_probes ? drain(/*keeps_serving_probes=*/false) : end_publications();
  });
  for (const auto& shard : node_.shards())
    shard->drain({on_progress, on_drained, kDrainMs}, keeps_serving_probes);
}

void Shutdown::check_progress(uint64_t since_us) {
  const uint64_t latest_us = progress_us_;
  if (latest_us == since_us) {
    loop_.system.warn("requests or disk writes were still in flight after {} ms without progress",
                      kDrainMs);
    return end_publications();
  }
  loop_.system.info(
      "waiting for the requests in flight; send SIGTERM or SIGINT again to stop at once");
  observer_.on_extended(kExtensionMs);
  const uint64_t elapsed_ms = (loop_.system.steady_us() - latest_us) / 1000;
  timer_.start(kDrainMs - std::min(kDrainMs, elapsed_ms),
               [this, latest_us] { check_progress(latest_us); });
}

void Shutdown::end_publications() {
  begin_step(kPublicationsMs, [this] { finish(); });
  first_.end_publications(in_this_step([this] { finish(); }));
}

void Shutdown::interrupt(std::string_view cause) {
  if (!has_ended_handover_) end_handover(handover_error("the handover was interrupted"));
  loop_.system.warn("{} during the shutdown: abandoning the requests in flight", cause);
  is_complete_ = false;
  finish();
}

void Shutdown::finish() {
  ++step_;
  timer_.cancel();
  observer_.on_done(is_complete_);
}

}  // namespace vordb
