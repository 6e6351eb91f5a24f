// Records corruption that RocksDB finds while compacting a data column family, and suppresses the
// resulting background error.
//
// That error would stop all writes, although the corruption may be limited to a single block.
// Corruption in the metadata column family is not suppressed, because the node cannot run without
// it.
#pragma once

#include <atomic>
#include <string>
#include <utility>

#include "rocksdb/listener.h"

namespace vordb::io {

class CorruptionListener : public rocksdb::EventListener {
 public:
  // Tolerates corruption in the column families whose names start with `tolerated_prefix`.
  explicit CorruptionListener(std::string tolerated_prefix)
      : tolerated_prefix_(std::move(tolerated_prefix)) {}

  // Whether corruption was found since the last clear(). Thread-safe.
  bool has_corruption() const { return has_corruption_.load(std::memory_order_relaxed); }
  // Records that the corruption is being handled. Returns true if an earlier call has already done
  // so.
  bool mark_handled() { return is_handled_.exchange(true, std::memory_order_relaxed); }
  void clear() { has_corruption_ = is_handled_ = false; }

  void OnCompactionCompleted(rocksdb::DB* db, const rocksdb::CompactionJobInfo& job) override;
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* status) override;

 private:
  const std::string tolerated_prefix_;
  std::atomic<bool> has_corruption_{false};
  std::atomic<bool> is_handled_{false};
};

}  // namespace vordb::io
