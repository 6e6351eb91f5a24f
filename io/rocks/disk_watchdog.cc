#include "io/rocks/disk_watchdog.h"

#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "io/net/steady_time.h"
#include "rocksdb/listener.h"

namespace vordb::io {

namespace {

constexpr uint64_t kWatchdogIntervalUs = 100'000;
constexpr const char* kDiskOperationNames[] = {"a commit", "a probe write", "a read",
                                               "opening or closing the store"};

// Set on a background thread of RocksDB while it runs a compaction.
thread_local bool is_compacting = false;

}  // namespace

class DiskWatchdog::ProgressListener : public rocksdb::EventListener {
 public:
  explicit ProgressListener(DiskWatchdog& watchdog) : watchdog_(watchdog) {}

  bool ShouldBeNotifiedOnFileIO() override { return true; }
  void OnFileWriteFinish(const rocksdb::FileOperationInfo& info) override {
    if (info.path.ends_with(".sst") || info.path.ends_with(".blob")) watchdog_.record_progress();
  }
  void OnFileSyncFinish(const rocksdb::FileOperationInfo&) override { watchdog_.record_progress(); }
  // A compaction of deleted data reads for a long time without writing.
  void OnFileReadFinish(const rocksdb::FileOperationInfo&) override {
    if (is_compacting) watchdog_.record_progress();
  }
  void OnSubcompactionBegin(const rocksdb::SubcompactionJobInfo&) override { is_compacting = true; }
  void OnSubcompactionCompleted(const rocksdb::SubcompactionJobInfo&) override {
    is_compacting = false;
  }

 private:
  DiskWatchdog& watchdog_;
};

DiskWatchdog::DiskWatchdog(uint64_t timeout_ms, TimeoutCallback on_timeout)
    : on_timeout_(std::move(on_timeout)),
      timeout_us_(timeout_ms == 0 ? UINT64_MAX : timeout_ms * 1000),
      thread_([this] { run(); }) {
  pthread_setname_np(thread_.native_handle(), "disk watchdog");
}

DiskWatchdog::~DiskWatchdog() {
  {
    const std::lock_guard lock(mutex_);
    stop_ = true;
  }
  wake_.notify_one();
  thread_.join();
}

DiskWatchdog::Operation DiskWatchdog::track(Kind kind, uint64_t bytes) {
  Queue& queue = queues_[size_t(kind)];
  std::unique_lock lock(mutex_);
  const auto entry = queue.started_us.insert(queue.started_us.end(), now_us_);
  pending_bytes_ += bytes;
  lock.unlock();
  return {nullptr, [this, &queue, entry, bytes](void*) {
            const std::lock_guard completion_lock(mutex_);
            queue.started_us.erase(entry);
            queue.progress_us = now_us_;
            pending_bytes_ -= bytes;
          }};
}

DiskBacklog DiskWatchdog::backlog() const {
  const std::lock_guard lock(mutex_);
  DiskBacklog backlog{.bytes = pending_bytes_};
  for (const Queue& queue : queues_) {
    if (!queue.started_us.empty())
      backlog.age_us = std::max(backlog.age_us, now_us_ - queue.started_us.front());
  }
  return backlog;
}

void DiskWatchdog::begin_shutdown() {
  const std::lock_guard lock(mutex_);
  timeout_us_ = std::min(timeout_us_, DiskBacklog::kStalledUs);
}

std::shared_ptr<rocksdb::EventListener> DiskWatchdog::new_progress_listener() {
  return std::make_shared<ProgressListener>(*this);
}

void DiskWatchdog::record_progress() {
  const std::lock_guard lock(mutex_);
  for (Queue& queue : queues_) queue.progress_us = now_us_;
}

void DiskWatchdog::run() {
  std::unique_lock lock(mutex_);
  uint64_t woke_us = steady_us();
  while (!wake_.wait_for(lock, std::chrono::microseconds(kWatchdogIntervalUs),
                         [this] { return stop_; })) {
    // A longer gap means that the process was paused, which must not count as a stall.
    const uint64_t before_us = std::exchange(woke_us, steady_us());
    now_us_ += std::min(woke_us - before_us, 2 * kWatchdogIntervalUs);
    for (size_t kind = 0; kind < queues_.size(); ++kind) {
      const Queue& queue = queues_[kind];
      if (queue.started_us.empty()) continue;
      const uint64_t stuck_us = now_us_ - std::max(queue.started_us.front(), queue.progress_us);
      // The operation may have started at the very end of its first interval.
      if (stuck_us - std::min(stuck_us, 2 * kWatchdogIntervalUs) < timeout_us_) continue;
      lock.unlock();
      return on_timeout_(absl::StrCat(
          "the disk is stalled: ", kDiskOperationNames[kind], " has made no progress for ",
          stuck_us / 1000, " ms (see disk_stall_timeout_ms); check the data_dir volume"));
    }
  }
}

}  // namespace vordb::io
