// Syncs the write-ahead log (WAL) on a background thread, so that writes can continue during a
// sync. It is used in `buffered` mode, in which a commit completes before it is synced. It also
// passes the synced WAL position (a LogMark) to LogMarkWriter, which stores it so that recovery can
// detect lost writes.
//
// A sync starts half an interval after the oldest unsynced write. If syncs take at most the other
// half, every write is durable within one interval. Only the GroupCommit thread may call the
// methods.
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
  // `sync` makes all earlier writes durable, or exits the process. `mark_writer` must outlive the
  // syncer.
  WalSyncer(uint64_t interval_ms, std::function<void()> sync, LogMarkWriter& mark_writer);
  // Performs the scheduled sync, if any, and passes on the last WAL position.
  ~WalSyncer();
  WalSyncer(const WalSyncer&) = delete;
  WalSyncer& operator=(const WalSyncer&) = delete;

  // Call before a write. Blocks while a sync has been running for longer than the interval, which
  // bounds the acknowledged writes that a slow or stalled disk can lose.
  void wait_for_overdue_sync();
  // Call after a write. Schedules a sync unless one is already scheduled.
  void schedule_sync();
  // Passes the WAL position `mark` to the LogMarkWriter once all earlier writes are durable.
  void publish_after_sync(LogMark mark);

 private:
  using SteadyClock = std::chrono::steady_clock;

  void run();

  const std::chrono::milliseconds interval_;
  const std::function<void()> sync_;
  LogMarkWriter& mark_writer_;

  std::mutex mutex_;  // guards the state below
  std::condition_variable state_changed_;
  std::optional<SteadyClock::time_point> next_sync_;      // when the scheduled sync starts, if any
  std::optional<SteadyClock::time_point> syncing_since_;  // when the running sync started, if any
  std::optional<LogMark> pending_mark_;                   // the position from publish_after_sync()
  bool stop_ = false;
  std::thread thread_;
};

}  // namespace vordb::io
