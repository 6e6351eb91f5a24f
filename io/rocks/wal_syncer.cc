#include "io/rocks/wal_syncer.h"

#include <pthread.h>

#include <utility>

namespace vordb::io {

WalSyncer::WalSyncer(uint64_t interval_ms, std::function<void()> sync, LogMarkWriter& mark_writer)
    : interval_(interval_ms),
      sync_(std::move(sync)),
      mark_writer_(mark_writer),
      thread_([this] { run(); }) {
  pthread_setname_np(thread_.native_handle(), "wal sync");
}

WalSyncer::~WalSyncer() {
  {
    const std::lock_guard lock(mutex_);
    stop_ = true;
  }
  state_changed_.notify_all();
  thread_.join();
}

void WalSyncer::wait_for_overdue_sync() {
  std::unique_lock lock(mutex_);
  state_changed_.wait(lock, [this] {
    return !syncing_since_ || SteadyClock::now() - *syncing_since_ <= interval_;
  });
}

void WalSyncer::schedule_sync() {
  const std::lock_guard lock(mutex_);
  if (next_sync_) return;
  next_sync_ = SteadyClock::now() + interval_ / 2;
  state_changed_.notify_all();
}

void WalSyncer::publish_after_sync(LogMark mark) {
  const std::lock_guard lock(mutex_);
  pending_mark_ = std::move(mark);
  state_changed_.notify_all();
}

void WalSyncer::run() {
  std::unique_lock lock(mutex_);
  while (true) {
    state_changed_.wait(lock, [this] { return stop_ || next_sync_ || pending_mark_; });
    if (!next_sync_ && !pending_mark_) return;
    if (next_sync_) state_changed_.wait_until(lock, *next_sync_, [this] { return stop_; });
    // A mark that arrives during the sync may include writes that the sync does not cover.
    std::optional<LogMark> mark = std::exchange(pending_mark_, std::nullopt);
    if (std::exchange(next_sync_, std::nullopt)) {
      syncing_since_ = SteadyClock::now();
      lock.unlock();
      sync_();
      lock.lock();
      syncing_since_.reset();
      state_changed_.notify_all();
    }
    if (mark) mark_writer_.publish(*std::move(mark));
  }
}

}  // namespace vordb::io
