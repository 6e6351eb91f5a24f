#include "io/rocks/corruption_listener.h"

#include "rocksdb/status.h"

namespace vordb::io {

namespace {

// Set if this thread's last compaction failed with corruption in a tolerated family. The next
// background error that RocksDB raises on this thread belongs to that compaction.
thread_local bool suppress_next_error = false;

}  // namespace

void CorruptionListener::OnCompactionCompleted(rocksdb::DB*,
                                               const rocksdb::CompactionJobInfo& job) {
  suppress_next_error = job.status.IsCorruption() && job.cf_name.starts_with(tolerated_prefix_);
  if (suppress_next_error) has_corruption_.store(true, std::memory_order_relaxed);
}

void CorruptionListener::OnBackgroundError(rocksdb::BackgroundErrorReason reason,
                                           rocksdb::Status* status) {
  if (reason != rocksdb::BackgroundErrorReason::kCompaction || !status->IsCorruption()) return;
  if (std::exchange(suppress_next_error, false)) *status = rocksdb::Status::OK();
}

}  // namespace vordb::io
