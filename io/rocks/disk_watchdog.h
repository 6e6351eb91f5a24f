// Tracks the incomplete disk operations of a store, and reports a device that has stopped making
// progress. It runs on its own thread and never touches the disk, so it works while all other
// threads are blocked. All methods are thread-safe.
#pragma once

#include <array>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <string_view>
#include <thread>

#include "core/env/disk.h"

namespace rocksdb {
class EventListener;
}

namespace vordb::io {

class DiskWatchdog {
 public:
  // Operations of one kind wait for each other, so when one completes, the timeout restarts for all
  // operations of that kind. kProbe is a small periodic write that detects a stall on an idle node.
  enum class Kind : uint8_t { kCommit, kProbe, kRead, kOpenOrClose };
  // An operation is pending until the last copy of its handle is destroyed, which must happen
  // before the watchdog is destroyed.
  using Operation = std::shared_ptr<void>;
  // Called at most once, on the watchdog's thread, with a message for the log.
  using TimeoutCallback = std::function<void(std::string_view)>;

  // Calls `on_timeout` if an operation makes no progress for `timeout_ms`; 0: never.
  DiskWatchdog(uint64_t timeout_ms, TimeoutCallback on_timeout);
  ~DiskWatchdog();

  // Starts tracking an operation. `bytes` is added to the backlog until it completes.
  [[nodiscard]] Operation track(Kind kind, uint64_t bytes = 0);
  // Returns the total size of the pending operations and the age of the oldest one. The age has a
  // resolution of 100 ms, and excludes time during which the process was paused.
  DiskBacklog backlog() const;
  // Lowers the timeout to at most DiskBacklog::kStalledUs, even if it was disabled, so that a
  // stalled disk cannot block shutdown.
  void begin_shutdown();
  // A listener that counts the I/O of flushes and compactions as progress: RocksDB stalls commits
  // until these catch up. The database must be closed before the watchdog is destroyed.
  std::shared_ptr<rocksdb::EventListener> new_progress_listener();

 private:
  class ProgressListener;
  struct Queue {
    std::list<uint64_t> started_us;  // oldest first
    uint64_t progress_us = 0;        // when operations of this kind last made progress
  };

  void run();
  void record_progress();

  const TimeoutCallback on_timeout_;
  mutable std::mutex mutex_;
  std::condition_variable wake_;
  std::array<Queue, size_t(Kind::kOpenOrClose) + 1> queues_;
  uint64_t timeout_us_;
  uint64_t now_us_ = 0;  // the watchdog's clock, which stops while the process is paused
  uint64_t pending_bytes_ = 0;
  bool stop_ = false;
  std::thread thread_;
};

}  // namespace vordb::io
