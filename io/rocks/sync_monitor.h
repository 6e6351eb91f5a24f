// Measures the latency of write-ahead log syncs. Thread-safe.
#pragma once

#include <chrono>
#include <mutex>

#include "core/node/base/latency_histogram.h"
#include "rocksdb/listener.h"

namespace vordb::io {

class SyncMonitor : public rocksdb::EventListener {
 public:
  LatencyHistogram durations() const {
    const std::lock_guard lock(mutex_);
    return durations_;
  }

  bool ShouldBeNotifiedOnFileIO() override { return true; }
  void OnFileSyncFinish(const rocksdb::FileOperationInfo& info) override {
    if (!info.path.ends_with(".log")) return;
    const std::lock_guard lock(mutex_);
    durations_.record(uint64_t(info.duration / std::chrono::microseconds(1)));
  }

 private:
  mutable std::mutex mutex_;
  LatencyHistogram durations_;
};

}  // namespace vordb::io
