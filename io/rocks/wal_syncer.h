// Syncs the write-ahead log of a store in `buffered` (periodic sync) mode on its own thread, so
// that writes continue meanwhile.
//
// A sync starts half an interval after the oldest unsynced write. If syncs take at most the other
// half, every write is durable within one interval. Only the commit thread may call the methods.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <thread>

#include "io/rocks/rocks_log_mark.h"

namespace vordb::io {

class WalSyncer {
 public:
  // `sync` makes all earlier writes durable, or exits the process. `marker` must outlive the
  // syncer.
  WalSyncer(uint64_t interval_ms, std::function<void()> sync, LogMarkWriter& marker);
  // Completes the pending sync and publishes the pending mark.
  ~WalSyncer();
  WalSyncer(const WalSyncer&) = delete;
  WalSyncer& operator=(const WalSyncer&) = delete;

  // Call before a write. Blocks while a sync has been running for longer than the interval, which
  // bounds the acknowledged writes that a slow or stalled disk can lose.
  void wait_for_overdue_sync();
  // Call after a write.
  void schedule_sync();
  // Publishes `mark` (the synced WAL position) once the writes so far are durable.
  void publish_after_sync(LogMark mark);

 private:
  using SteadyClock = std::chrono::steady_clock;

  void run();

  const std::chrono::milliseconds interval_;
  const std::function<void()> sync_;
  LogMarkWriter& marker_;

  std::mutex mutex_;  // guards the state below
  std::condition_variable state_changed_;
  std::optional<SteadyClock::time_point> next_sync_;
  std::optional<SteadyClock::time_point> syncing_since_;
  std::optional<LogMark> mark_;
  bool stop_ = false;
  std::thread thread_;
};

}  // namespace vordb::io
